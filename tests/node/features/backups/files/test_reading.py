"""What holds for every format: compression, checks of items, and bounded memory."""

import gzip
import threading
import tracemalloc

import pytest
import zstandard

from stator_node.features.backups.files import reading
from stator_node.item_files import unpacking
from stator_node.item_files.rows import (
    ROW_CHARACTERS_MAX,
    ROW_TOKENS_MAX,
    TOO_LONG,
    TOO_MANY_VALUES,
)
from support.backups.file_rows import boat, read, read_chunks

JSON = "DYNAMODB_JSON"
PIP = b'{"Item":{"name":{"S":"Pip"}}}\n'
PACK = {"GZIP": gzip.compress, "ZSTD": zstandard.compress}


@pytest.mark.parametrize("compression", PACK)
def test_joined_files_are_read_whole_and_a_cut_is_reported(compression):
    packed = PACK[compression](PIP)

    assert read(packed * 2 + b"\0\0", JSON, compression) == [boat("Pip")] * 2
    assert "is cut off" in read(packed + packed[:-1], JSON, compression)[-1]


@pytest.mark.parametrize("compression", PACK)
def test_a_thread_unpacks_a_chunk_up_to_its_damage(monkeypatch, compression):
    def noted(pieces):
        threads.add(threading.current_thread())
        return next_pieces(pieces)

    threads, next_pieces = set(), unpacking._next_pieces
    monkeypatch.setattr(unpacking, "THREAD_BYTES", 100)
    monkeypatch.setattr(unpacking, "_next_pieces", noted)
    packed = PACK[compression](PIP) * 10

    assert read_chunks([packed, packed], JSON, compression) == [boat("Pip")] * 20
    *items, fault = read_chunks([packed + b"damaged!"], JSON, compression)
    assert items == [boat("Pip")] * 10 and "cannot be unpacked" in fault
    assert threads and threading.current_thread() not in threads


@pytest.mark.parametrize("compression", PACK)
def test_a_wrong_compression_is_named(compression):
    assert f"set InputCompressionType to {compression}" in read(PACK[compression](PIP), JSON)[0]
    assert f"cannot be unpacked as {compression}" in read(PIP, JSON, compression)[0]


@pytest.mark.parametrize("input_format", [JSON, "ION", "CSV"])
def test_an_empty_file_has_no_rows(input_format):
    assert read(b"", input_format) == read(gzip.compress(b"\n"), input_format, "GZIP") == []


@pytest.mark.parametrize(
    "row,cause",
    [
        (b'{"Item":{}}', "Missing the key name in the item"),
        (b'{"Item":{"name":{"S":"a"},"n":{"N":"twelve"}}}', "numeric value: twelve"),
        (b'{"Item":{"name":{"N":"1"}}}', "Type mismatch for key name"),
        (b'{"Item":{"name":{"S":1}}}', "cannot be converted to String"),
        (b'{"Item":{"name":{"S":"M\xf6we"}}}', "0xF6 is not UTF-8"),
        (b'{"name":{"S":"a"}}', 'one {"Item"'),
        (b'{"Item":{"name":{"S":"a"}},"crew":{"S":"Jo"}}', "'crew' stands next to Item"),
        (b'{"Item":{"name":{"S":"a"}},"Item":{"name":{"S":"b"}}}', "Item twice"),
        (b"[]", 'one {"Item"'),
        (b'{"Item":{"name":{"S":"a"},"n":' + b'{"L":[' * 500 + b"]}" * 500 + b"}}", "Nesting"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_rows_after_a_wrong_one_are_read(row, cause):
    fault, item = read_chunks([b"\r\n" + row + b"\r\n" + PIP.strip()], JSON)

    assert fault.startswith("2: ") and cause in fault
    assert item == boat("Pip")


def test_a_row_that_is_no_json_ends_its_file():
    item, fault = read(PIP + b'{"Item":\n' + PIP, JSON)

    assert item == boat("Pip")
    assert fault.startswith("2: No JSON at column 9")


def test_values_in_an_odd_spelling_become_canonical():
    row = '{"Item":{"name":{"S":"Pip","N":null},"berth":{"N":"1.20e1"}}}'

    assert read(row, JSON) == [boat("Pip", 12)]


AROUND_A_VALUE = {
    JSON: (b'\n{"Item":{"name":{"S":"a"},"v":{"S":"', b'"}}}\n' + PIP),
    "ION": (b'\n{Item:{name:"a",v:"', b'"}} {Item:{name:"Pip"}}'),
    "CSV": (b'name,v\na,"', b'"\nPip,'),
}


@pytest.mark.parametrize("input_format", AROUND_A_VALUE)
def test_the_largest_item_is_read_and_no_larger_one(input_format):
    before, after = AROUND_A_VALUE[input_format]
    value = "x" * (409_600 - len("nameav"))

    assert read_chunks([before, value.encode(), after], input_format)[0] == boat("a", v=value)
    assert read_chunks([before, value.encode(), b"x", after], input_format)[0] == f"2: {TOO_LONG}"


@pytest.mark.long
@pytest.mark.parametrize(
    "input_format,compression", [(JSON, "GZIP"), ("ION", "ZSTD"), ("CSV", "ZSTD")]
)
def test_a_huge_row_is_refused_without_being_held(input_format, compression):
    packed = PACK[compression]((b"x" * (2 * ROW_CHARACTERS_MAX)).join(AROUND_A_VALUE[input_format]))

    tracemalloc.start()
    try:
        rows = read_chunks([packed], input_format, compression)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()

    assert rows == [f"2: {TOO_LONG}", boat("Pip")]
    assert peak < ROW_CHARACTERS_MAX + (16 << 20)


def test_no_member_of_an_ion_row_is_dropped():
    beside, twice = read('{Item:{name:"a"},crew:1} {Item:{name:"a"},Item:{name:"b"}}', "ION")

    assert "'crew' stands next to Item" in beside and "Item twice" in twice


@pytest.mark.parametrize("input_format", [JSON, pytest.param("ION", marks=pytest.mark.long)])
def test_a_row_has_no_more_values_than_an_item(input_format):
    wide = b'{"Item":{"name":{"S":"a"},"v":{"L":[' + b"{}," * (ROW_TOKENS_MAX // 2) + b"{}]}}}\n"

    assert read_chunks([wide], input_format) == [f"1: {TOO_MANY_VALUES}"]


@pytest.mark.parametrize("input_format", AROUND_A_VALUE)
def test_a_long_row_is_not_checked_in_the_event_loop(input_format, monkeypatch):
    threads, checked = [], reading._checked

    def noting(*arguments):
        threads.append(threading.current_thread())
        return checked(*arguments)

    monkeypatch.setattr(reading, "_checked", noting)
    read_chunks([(b"x" * 200_000).join(AROUND_A_VALUE[input_format])], input_format)

    assert threads[0] is not threading.current_thread()
