"""Log entries, version 1: golden bytes, round trips, refusals."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.model.formats import change_format, item_format
from stator_core.model.formats.entry_format import (
    EntryKind,
    EntryRefused,
    change_body,
    decode_writes,
    encode_change,
    encode_with_deltas,
    encode_writes,
    is_of_writes,
    read_header,
)

WRITES = st.lists(
    st.tuples(
        st.sampled_from(["items", "indexes"]),
        st.binary(max_size=20),
        st.none() | st.binary(max_size=40),
    )
)
TIMESTAMPS = st.integers(0, 2**64 - 1)


def test_the_bytes_of_an_entry_never_change() -> None:
    data = encode_writes(
        0x0102,
        [
            ("items", b"k", b"vv"),
            ("indexes", b"kk", None),
            ("changes", b"c", None),
            ("expiries", b"e", None),
        ],
    )

    header = "01 01 0000000000000102"
    put = "00 00000001 00000002 6b 7676"
    delete = "01 00000002 ffffffff 6b6b"
    rest = "02 00000001 ffffffff 63 03 00000001 ffffffff 65"
    assert data == bytes.fromhex(header + put + delete + rest)
    assert [kind.value for kind in EntryKind] == [*range(1, 14)]


@given(TIMESTAMPS, WRITES)
def test_writes_come_back_as_they_were_written(timestamp: int, writes: list) -> None:
    data = encode_writes(timestamp, writes)

    assert read_header(data) == (EntryKind.WRITES, timestamp)
    assert decode_writes(data) == writes


@given(TIMESTAMPS, st.binary())
def test_a_change_of_the_partition_comes_back(timestamp: int, body: bytes) -> None:
    data = encode_change(EntryKind.SPLIT, timestamp, body)

    assert read_header(data) == (EntryKind.SPLIT, timestamp)
    assert change_body(data) == body


@given(st.binary(max_size=60))
def test_foreign_bytes_are_refused_and_nothing_else_happens(data: bytes) -> None:
    try:
        kind, _ = read_header(data)
    except EntryRefused:
        return
    if kind is EntryKind.WRITES:
        try:
            decode_writes(data)
        except EntryRefused:
            return


@given(WRITES.filter(bool), st.data())
def test_an_entry_cut_short_within_a_write_is_refused(writes: list, data: st.DataObject) -> None:
    whole = encode_writes(1, writes)
    last = encode_writes(1, writes[-1:])
    cut = data.draw(st.integers(1, len(last) - len(encode_writes(1, [])) - 1))

    with pytest.raises(EntryRefused):
        decode_writes(whole[:-cut])


def test_an_entry_of_a_newer_version_or_kind_is_refused() -> None:
    with pytest.raises(EntryRefused, match="version 3"):
        read_header(b"\x03" + encode_writes(1, [])[1:])
    with pytest.raises(EntryRefused, match="kind 99"):
        read_header(b"\x01\x63" + encode_writes(1, [])[2:])


ITEM = b"i" * 32_768
REPEATING = [("items", b"k", ITEM), ("indexes", b"x", None), ("changes", b"c", ITEM + b"end")]


def test_the_bytes_of_version_2_are_pinned() -> None:
    golden = b"".join(
        [
            bytes.fromhex("02 01 0000000000000007  00 00000001 00008000") + b"k" + ITEM,
            bytes.fromhex("01 00000001 ffffffff") + b"x",
            bytes.fromhex("82 00000001 0000008b") + b"c",
            *(bytes.fromhex(f"{start:08x} 00000800") for start in range(0, 0x8000, 0x800)),
            bytes.fromhex("ffffffff 00000003") + b"end",
        ]
    )
    assert encode_with_deltas(7, REPEATING) == golden
    assert (read_header(golden), decode_writes(golden)) == ((EntryKind.WRITES, 7), REPEATING)
    with pytest.raises(EntryRefused, match="family 130"):
        decode_writes(b"\x01" + golden[1:])


@pytest.mark.parametrize("item", [None, b"small", b"o" * len(ITEM)], ids=["none", "small", "other"])
def test_version_2_is_not_written_unless_the_last_item_is_repeated(item) -> None:
    assert encode_with_deltas(7, [REPEATING[0], ("items", b"l", item), REPEATING[2]]) is None


SMALL = b'{"a":{"S":"%b"}}' % (b"n" * 900)


@pytest.mark.parametrize("commit_time", [0, 9], ids=["alone", "of a transaction"])
@pytest.mark.parametrize("before", [b"", b"o" * 900, SMALL], ids=["new", "other", "same"])
def test_the_new_image_of_a_small_item_is_not_logged_again(before, commit_time) -> None:
    after = SMALL
    record = change_format.encode(b"c", 0, b"k", before, after, commit_time)
    writes = [("items", b"k", item_format.encode(b"k", after, 900, 7)), ("changes", b"c", record)]

    data = encode_with_deltas(7, writes)

    assert len(data) <= len(encode_writes(7, writes)) - len(after) + 24
    assert decode_writes(data) == writes
    assert is_of_writes(data)


@given(
    st.binary(min_size=1, max_size=40), st.binary(max_size=80), st.binary(max_size=80), st.data()
)
def test_any_value_near_a_small_item_is_read_back(piece, head, tail, data) -> None:
    item = bytes(item_format.HEADER_BYTES) + piece * (600 // len(piece))
    value = head + item[data.draw(st.integers(0, 60)) :] + tail
    writes = [("items", b"k", item), ("indexes", b"x", value), ("changes", b"c", None)]

    assert decode_writes(encode_with_deltas(7, writes) or encode_writes(7, writes)) == writes


@pytest.mark.parametrize("data", [b"", b"\x01", b"\x01\x02", b"\x03\x01", b"\x00\x01"])
def test_other_kinds_and_unknown_versions_are_not_taken_for_writes(data) -> None:
    assert not is_of_writes(data)
