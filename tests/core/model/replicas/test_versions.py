"""The version of a write, and the bytes that keep it."""

from stator_core.model.formats import change_format
from stator_core.model.formats.change_format import ChangeFlag
from stator_core.model.replicas.versions import following, tombstone_writes, version_of


def test_a_write_beats_what_it_replaces_whatever_the_clock_says():
    assert following((100, 9), 500, 2, by_service=False) == (500, 2)
    assert following((100, 9), 50, 2, by_service=False) == (101, 2)


def test_an_expiry_loses_to_any_write_of_a_client():
    expiry = following((100, 9), 500, 9, by_service=True)
    assert (100, 9) < expiry < following((100, 9), 0, 1, by_service=False)


def test_a_tombstone_has_the_bytes_of_version_1():
    ((_, key, stored),) = tombstone_writes(b"k", (5, 6), (3, 4), existed=True, exists=False)
    assert key == b"tombstone/k"
    assert stored[8:] == bytes.fromhex("01 00 0000000000000005 0006 00000000 01")
    assert version_of(b"k", None, {key: stored}.get) == (5, 6)


def test_a_change_has_the_bytes_of_version_3():
    key = change_format.change_key(1, 2)
    stored = change_format.encode(key, 3, b"k", b"a", b"b", 7, ((5, 6), (3, 4)))
    assert stored[8:] == bytes.fromhex(
        "03 03 00000001 00000001 6b 61 62 0000000000000007"
        "0000000000000005 0006 0000000000000003 0004"
    )
    assert change_format.decode(key, stored) == (2, 3, b"k", b"a", b"b", 7, None)
    assert change_format.own_write(key, stored) == (b"k", (5, 6), b"b", (3, 4))


def test_older_records_and_those_that_arrived_are_not_sent():
    key = change_format.change_key(1, 2)
    for flags, *more in ((2,), (2, 7), (ChangeFlag.ARRIVED, 0, ((5, 6), (3, 4)))):
        stored = change_format.encode(key, flags, b"k", b"", b"b", *more)
        assert change_format.decode(key, stored).after == b"b"
        assert change_format.own_write(key, stored) is None
