"""RocksDB's table files: a flipped byte in what no read of an item touches is found too."""

from __future__ import annotations

import bisect
import itertools
import struct
from pathlib import Path

import pytest

from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.table_files import FOOTER, IndexBlock, damage_of, read_index
from support.storage.damaged_files import flip


@pytest.fixture
def table_file(tmp_path: Path) -> Path:
    store = RocksItemStore(tmp_path / "rocksdb")
    for number in range(500):
        store.write([("items", b"key%05d" % number, b"value" * 10)], sync=False)
    store.delete_range("items", b"key00001", b"key00002")
    store.flush()
    store.close()
    (path,) = (tmp_path / "rocksdb").glob("*.sst")
    return path


def test_a_file_as_it_was_written_is_sound(table_file: Path) -> None:
    assert damage_of(table_file) is None


def test_every_flipped_byte_of_the_footer_is_found(table_file: Path) -> None:
    size = table_file.stat().st_size
    for offset in range(size - FOOTER.size, size):
        flip(table_file, offset, offset % 8)
        assert "footer" in (damage_of(table_file) or ""), offset
        flip(table_file, offset, offset % 8)


def test_every_flipped_byte_behind_the_data_is_found(table_file: Path) -> None:
    """Filter, index, properties, deleted ranges, metaindex: they fill the rest of the file."""
    size = table_file.stat().st_size
    data_end = first_found(table_file)
    assert 0 < data_end < size - FOOTER.size - 500
    for offset in range(data_end, size, 17):
        flip(table_file, offset, offset % 8)
        assert damage_of(table_file) is not None, offset
        flip(table_file, offset, offset % 8)


def test_every_partition_of_a_large_file_s_filter_and_index_is_checked(tmp_path: Path) -> None:
    store = RocksItemStore(tmp_path / "rocksdb")
    store.write([("items", b"key%05d" % number, bytes(500)) for number in range(8_000)], sync=False)
    store.flush()
    store.close()
    (path,) = (tmp_path / "rocksdb").glob("*.sst")
    index = read_index(str(path))
    assert index.top.count > 2

    for offset in range(index.data_bytes, index.file_bytes, 499):
        flip(path, offset)
        assert damage_of(path) is not None, offset
        flip(path, offset)


def first_found(path: Path) -> int:
    """Where the data ends: the first offset whose flip is found, to a few bytes."""
    for offset in range(0, path.stat().st_size, 13):
        flip(path, offset)
        found = damage_of(path)
        flip(path, offset)
        if found is not None:
            return offset
    raise AssertionError("nothing is found")


@pytest.mark.parametrize("size", [0, 10, 52, 53, 200])
def test_a_file_cut_short_is_found(table_file: Path, size: int) -> None:
    table_file.write_bytes(table_file.read_bytes()[:size])
    assert damage_of(table_file) is not None


def test_a_search_from_any_place_finds_what_the_whole_search_does():
    keys = [b"%03d" % number + b"x" * (number % 3 * 70) for number in range(0, 40, 2)]
    entries = [b"\0" + bytes([len(key)] if len(key) < 128 else [len(key), 1]) + key for key in keys]
    offsets = itertools.accumulate(map(len, entries[:-1]), initial=0)
    block = IndexBlock(b"".join(entries) + struct.pack("<21I", *offsets, 20))

    for key in (*keys, *(b"%03d" % number for number in range(42))):
        place = min(bisect.bisect_left(keys, key), 19)
        assert {block.place_of(key), *(block.place_near(key, at) for at in range(20))} == {place}
