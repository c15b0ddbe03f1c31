"""Reads the parts of RocksDB's table files (.sst) that rocksdict gives no access to.

`damage_of` is for `verify.py`, which reads the data blocks through RocksDB itself. A flipped byte
in a filter or in the properties is not met that way, since RocksDB does without them where it must.
`read_index` is for `rocks_misses.py`, which needs to know where in a file a range of keys lies.
Housekeeping needs that too, and the `deleted_ranges` of a file.

The layout (RocksDB: table/format.h; format version 6, checksum XXH3), integers little-endian:

    blocks ... | metaindex block | footer of 53 bytes
    block      content | compression u8 | checksum u32
    footer     checksum type u8 | 3e 00 7a 00 | footer checksum u32 | base context u32 |
               metaindex size u32 | 24 zeros | format version u32 | magic u64
    metaindex  entries (shared, unshared and value length as varints, key, value = offset and size
               of a block as varints), then the restart points; never compressed
    properties as the metaindex, with names and their values
    deletions  as the metaindex, with the start of each range and 8 more bytes, and its end
    index      entries (0, key length, key, offset and size of a block, all but the key as varints),
               then the offset of each entry and their number as u32. No key of the block is above
               its entry's key. The top of the index lists its partitions, which list data blocks.
               The top of the filter lists the filter's partitions in the same form.

RocksDB also reads a file whose index and filter are one block each. Of that, no index is read here.
"""

from __future__ import annotations

import os
import struct
from bisect import bisect_left
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from itertools import islice
from pathlib import Path
from struct import Struct
from typing import NamedTuple

from xxhash import xxh3_64_intdigest

FOOTER = Struct("<B4sIII24sIQ")
MAGIC = 0x88E241B785F4CFF7
EXTENDED_MAGIC = b"\x3e\x00\x7a\x00"
FORMAT_VERSION = 6
CHECKSUM_XXH3 = 4
TRAILER_BYTES = 5
FOOTER_CHECKSUM_AT = 5
INDEX = "rocksdb.index"
PROPERTIES = "rocksdb.properties"
RANGE_DELETIONS = "rocksdb.range_del"
FILTER_TOP = "partitionedfilter.rocksdb.BuiltinBloomFilter"
TAIL_BYTES = 16 * 1024  # hold the footer, the metaindex and the properties, and mostly the index
NEAR_ENTRIES = 5
DELETED_RANGES_MAX = 10_000  # that are read of one file
_OFFSET = Struct("<I")
_LAST_BYTE_FACTOR = 0x6B9083D9
_U32 = 0xFFFFFFFF

assert FOOTER.size == 53


class Extent(NamedTuple):
    """A range of a file's bytes. A block's extent does not include its trailer."""

    offset: int
    size: int


class IndexBlock:
    """The top or a partition of an index. Raises ValueError or IndexError for other bytes."""

    __slots__ = ("_content", "_offsets_at", "count")

    def __init__(self, content: bytes) -> None:
        self._content = content
        self.count = int.from_bytes(content[-4:], "little")
        self._offsets_at = len(content) - 4 - 4 * self.count
        if self._offsets_at <= 0 or not self.count:
            raise ValueError("this is no block of an index")

    def place_of(self, key: bytes) -> int:
        """Return the entry whose block would hold a key; the last one for a key above all."""
        return bisect_left(range(self.count - 1), key, key=lambda at: self._key(at)[0])

    def place_near(self, key: bytes, near: int) -> int:
        """Like `place_of`, but faster if the key is in the block of `near` or a few after it."""
        if near == 0 or self._key(near - 1)[0] < key:
            for at in range(near, min(near + NEAR_ENTRIES, self.count)):
                if at == self.count - 1 or self._key(at)[0] >= key:
                    return at
        return self.place_of(key)

    def block(self, place: int) -> Extent:
        return _extent(self._content, self._key(place)[1])

    def _key(self, place: int) -> tuple[bytes, int]:
        """Return an entry's key, and where its value begins."""
        (entry_at,) = _OFFSET.unpack_from(self._content, self._offsets_at + 4 * place)
        size, at = self._content[entry_at + 1], entry_at + 2
        if size >= 0x80:
            size, at = _varint(self._content, entry_at + 1)
        return self._content[at : at + size], at + size


@dataclass(frozen=True, slots=True, eq=False)
class TableIndex:
    """The top of a table file's index."""

    top: IndexBlock
    data_bytes: int  # at the start of the file
    file_bytes: int

    def extent(
        self, start: bytes, end: bytes, reverse: bool, size: int, read: Callable[[Extent], bytes]
    ) -> Extent:
        """Return the data blocks of [start, end), up to `size` bytes beyond a scan's first block.

        `read` gives the partitions of the index. Raises what it does, and ValueError.
        """
        near_key, far_key = (end, start) if reverse else (start, end)
        try:
            near_at = self.top.place_of(near_key)
            far_at = self.top.place_near(far_key, near_at)
            partition = self._partition(near_at, read)
            near = partition.block(place := partition.place_of(near_key))
            if abs(far_at - near_at) > 1:  # A partition lists a megabyte of blocks or so.
                far = Extent(0 if reverse else self.data_bytes - TRAILER_BYTES, 0)
            else:
                if far_at != near_at:
                    partition, place = self._partition(far_at, read), 0
                far = partition.block(partition.place_near(far_key, place))
        except IndexError:
            raise ValueError("the index is damaged") from None
        if reverse:
            low, high = max(far.offset, near.offset - size), sum(near)
        else:
            low, high = near.offset, min(sum(far), sum(near) + size)
        if not low < high <= self.data_bytes:
            raise ValueError("the index is damaged")
        return Extent(low, high + TRAILER_BYTES - low)

    def share_below(self, path: str, key: bytes) -> float | None:
        """Return the fraction of the data that precedes a key's block, or None if it is unknown."""
        try:
            with open(path, "rb", buffering=0) as file:
                partition = self._partition(self.top.place_of(key), partial(_read, file.fileno()))
            return min(1.0, partition.block(partition.place_of(key)).offset / self.data_bytes)
        except OSError, ValueError, LookupError, ZeroDivisionError, struct.error:
            return None

    def _partition(self, place: int, read: Callable[[Extent], bytes]) -> IndexBlock:
        """Read an index partition. The top's checksum is unverified, so check its bounds."""
        block = self.top.block(place)
        if not self.data_bytes <= block.offset <= sum(block) <= self.file_bytes:
            raise ValueError("the index is damaged")
        return IndexBlock(read(block))


def read_index(path: str) -> TableIndex | None:
    """Read a file's top index, which may block. None if it is gone, damaged or unpartitioned."""
    try:
        with open(path, "rb", buffering=0) as file:  # Its caller has thousands.
            tail_at = max(0, file.seek(0, os.SEEK_END) - TAIL_BYTES)
            tail = os.pread(file.fileno(), TAIL_BYTES, tail_at)
            file_bytes = tail_at + len(tail)

            def read(block: Extent) -> bytes:
                if block.offset >= tail_at or sum(block) > file_bytes:
                    return tail[block.offset - tail_at :][: block.size]
                return os.pread(file.fileno(), block.size, block.offset)

            size = FOOTER.unpack(tail[-FOOTER.size :])[4]
            metaindex = Extent(file_bytes - FOOTER.size - TRAILER_BYTES - size, size)
            blocks = _blocks(read(metaindex))
            if FILTER_TOP not in blocks:
                return None
            properties = dict(_entries(read(blocks[PROPERTIES])))
            data_bytes, _ = _varint(properties["rocksdb.data.size"], 0)
            top = IndexBlock(read(blocks[INDEX]))
            return TableIndex(top, data_bytes, file_bytes)
    except OSError, ValueError, LookupError, struct.error:
        return None


def deleted_ranges(path: str) -> list[tuple[bytes, bytes]]:
    """Read a file's range deletions, which may block. Return none if it is gone or damaged."""
    try:
        with open(path, "rb", buffering=0) as file:
            read, footer_at = partial(_read, file.fileno()), file.seek(-FOOTER.size, os.SEEK_END)
            size = FOOTER.unpack(read(Extent(footer_at, FOOTER.size)))[4]
            blocks = _blocks(read(Extent(footer_at - TRAILER_BYTES - size, size)))
            entries = islice(_raw_entries(read(blocks[RANGE_DELETIONS])), DELETED_RANGES_MAX)
            return [(start[:-8], end) for start, end in entries]
    except OSError, ValueError, LookupError, struct.error:
        return []


def _read(descriptor: int, block: Extent) -> bytes:
    if block.offset < 0 or sum(block) > os.fstat(descriptor).st_size:
        raise ValueError("the block is not within the file")
    return os.pread(descriptor, block.size, block.offset)


def damage_of(path: Path) -> str | None:
    """Return what is wrong with the footer, or with a block that holds no entries.

    Raises OSError.
    """
    content = path.read_bytes()
    footer_at = len(content) - FOOTER.size
    if footer_at < 0:
        return "shorter than a footer"
    footer = content[footer_at:]
    kind, extended, checksum, context, metaindex_size, _, version, magic = FOOTER.unpack(footer)
    if magic != MAGIC or (version == FORMAT_VERSION and extended != EXTENDED_MAGIC):
        return "the footer is not one"
    if version != FORMAT_VERSION or kind != CHECKSUM_XXH3:
        # Not what this version of Stator writes, so the footer itself is the suspect.
        return f"the footer names format version {version} and checksum type {kind}"
    blank = footer[:FOOTER_CHECKSUM_AT] + bytes(4) + footer[FOOTER_CHECKSUM_AT + 4 :]
    if checksum != (_checksum(blank) + _of_place(context, footer_at)) & _U32:
        return "the checksum of the footer does not match"
    metaindex_at = footer_at - TRAILER_BYTES - metaindex_size
    if metaindex_at < 0 or not _is_whole(content, metaindex_at, metaindex_size, context):
        return "the checksum of the metaindex does not match"
    blocks = _blocks(content[metaindex_at : metaindex_at + metaindex_size])
    for name, (offset, size) in blocks.items():
        if not _is_whole(content, offset, size, context):
            return f"the checksum of {name} at byte {offset} does not match"
    for name in (FILTER_TOP, INDEX) if FILTER_TOP in blocks else ():
        top = IndexBlock(content[blocks[name].offset : sum(blocks[name])])
        for offset, size in map(top.block, range(top.count)):
            if not _is_whole(content, offset, size, context):
                return f"the checksum of a partition of {name} at byte {offset} does not match"
    return None


def _blocks(metaindex: bytes) -> dict[str, Extent]:
    return {name: _extent(value, 0) for name, value in _entries(metaindex)}


def _entries(block: bytes) -> Iterator[tuple[str, bytes]]:
    """Yield the names and values of the metaindex or of the properties."""
    return ((name.decode("ascii", "replace"), value) for name, value in _raw_entries(block))


def _raw_entries(block: bytes) -> Iterator[tuple[bytes, bytes]]:
    restarts = int.from_bytes(block[-4:], "little")
    end = len(block) - 4 - 4 * restarts
    position = 0
    name = b""
    while position < end:
        shared, position = _varint(block, position)
        unshared, position = _varint(block, position)
        value_size, position = _varint(block, position)
        name = name[:shared] + block[position : position + unshared]
        position += unshared + value_size
        yield name, block[position - value_size : position]


def _extent(content: bytes, position: int) -> Extent:
    offset, position = _varint(content, position)
    return Extent(offset, _varint(content, position)[0])


def _varint(content: bytes, position: int) -> tuple[int, int]:
    value = shift = 0
    while True:
        byte = content[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value, position
        shift += 7


def _is_whole(content: bytes, offset: int, size: int, context: int) -> bool:
    """Return whether a block's checksum matches its content and its offset in this file."""
    end = offset + size
    stored = content[end + 1 : end + TRAILER_BYTES]
    expected = (_checksum(content[offset : end + 1]) + _of_place(context, offset)) & _U32
    return int.from_bytes(stored, "little") == expected and len(stored) == TRAILER_BYTES - 1


def _checksum(content: bytes) -> int:
    """Return the lower half of XXH3 over all but the last byte, with the last byte mixed in."""
    low = xxh3_64_intdigest(content[:-1]) & _U32
    return low ^ ((content[-1] * _LAST_BYTE_FACTOR) & _U32)


def _of_place(context: int, offset: int) -> int:
    """Return what RocksDB adds to a checksum, so that a block at another offset fails it."""
    if context == 0:
        return 0
    return context ^ ((offset & _U32) + (offset >> 32) & _U32)
