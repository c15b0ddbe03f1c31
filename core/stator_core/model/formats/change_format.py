"""The bytes of a change record: what one write did to one item, for feed consumers.

In: a write as `partition.py` has evaluated it. Out: what stands under `partition | stamp` in the
family `changes`, and back. Read by streams and by the feeder of global indexes. Golden bytes in
tests/core/model/formats/test_change_format.py pin the layout: DO NOT CHANGE IT, make a version 7.

    key    partition u64 | timestamp u64
    value  checksum u64 | version u8 | flags u8 | item key length u32 | before length u32
           | item key | before | after

That is version 1. Version 2 is written for a transaction's changes alone: it ends with their common
commit time, u64. Version 3 is written for global tables alone, and ends with

    commit time or 0, u64 | the item's timestamp u64 and region u16 | the same of what it replaced

Versions 4 to 6 are 1 to 3 for a table whose stream shows images. They end with 8 bytes more:

    DynamoDB's size of the item before u32 | and after u32

Integers are big-endian. The timestamp is of `clock.py`; a partition gives no two changes the same
one. The item key is the stored one (`key_format.py`). `before` and `after` are the item's JSON
where there was, or is, an item and the image was wanted; else empty, and the flags say whether the
item was there. If only global indexes read the feed, an image may lack the attributes that they do
not need. The checksum is xxh3_64 over key and content. Invariant: bytes that nobody encoded under
this key raise ChangeDamaged.
"""

from __future__ import annotations

from enum import IntFlag
from functools import cache
from struct import Struct
from typing import Final, NamedTuple

from xxhash import xxh3_64_digest

VERSION: Final = 1
TRANSACTION_VERSION: Final = 2
REGIONS_VERSION: Final = 3
_SIZED: Final = 3  # is added to the version of a record with sizes
_SIZES: Final = Struct(">II")
_COMMIT_TIME_BYTES: Final = 8
_REGIONS_END: Final = Struct(">QQHQH")
_END_BYTES: Final = {VERSION: 0, TRANSACTION_VERSION: 8, REGIONS_VERSION: _REGIONS_END.size}
_KEY: Final = Struct(">QQ")
_HEADER: Final = Struct(">BBII")
_CHECKSUM_BYTES: Final = 8
_HEADER_BYTES: Final = _CHECKSUM_BYTES + _HEADER.size
PARTITION_BYTES: Final = 8

Version = tuple[int, int]  # of an item of a global table: its timestamp, and its Region's number


class ChangeFlag(IntFlag):
    """What a record says besides its images. DO NOT REUSE: the bits are stored."""

    EXISTED = 1  # there was an item before
    EXISTS = 2  # there is one afterwards
    BY_SERVICE = 4  # its time to live was over; no client asked
    ARRIVED = 8  # it began in another Region
    SILENT = 16  # no stream shows it: only the version has changed, or it is for indexes alone


_EXISTED: Final = ChangeFlag.EXISTED.value
_EXISTS: Final = ChangeFlag.EXISTS.value
_ARRIVED: Final = ChangeFlag.ARRIVED.value
_flags_of: Final = cache(ChangeFlag)  # The enumeration's own look-up takes ten times as long.


class Change(NamedTuple):
    """One record. The images are the JSON of the item, empty where absent or not wanted."""

    stamp: int
    flags: ChangeFlag
    item_key: bytes
    before: bytes
    after: bytes
    commit_time: int = 0  # 0: a single write
    sizes: tuple[int, int] | None = None  # of the items before and after, if they were recorded

    @property
    def lacks_image(self) -> bool:
        """Whether the item existed before or after the write, and that image was not recorded."""
        recorded = (_EXISTED if self.before else 0) | (_EXISTS if self.after else 0)
        return int(self.flags) & (_EXISTED | _EXISTS) & ~recorded != 0


class ChangeDamaged(Exception):
    """The bytes under a key of the feed are not what was written there."""


def change_key(partition_id: int, stamp: int) -> bytes:
    return _KEY.pack(partition_id, stamp)


def stamp_of(key: bytes) -> int:
    """Return the timestamp in the key of a record."""
    return int.from_bytes(key[PARTITION_BYTES:], "big")


def partition_of(key: bytes) -> int:
    """Return the partition in the key of a record."""
    return int.from_bytes(key[:PARTITION_BYTES], "big")


def feed_bounds(partition_id: int, after: int = -1, until: int = 2**64) -> tuple[bytes, bytes]:
    """Return the key range [start, end) of a partition's records with after < stamp < until."""
    return _bound(partition_id, after + 1), _bound(partition_id, until)


def _bound(partition_id: int, stamp: int) -> bytes:
    """Return the least key of a partition's records from this timestamp on."""
    if stamp < 2**64:
        return change_key(partition_id, stamp)
    return (partition_id + 1).to_bytes(PARTITION_BYTES, "big")


def encode(
    key: bytes,
    flags: int,
    item_key: bytes,
    before: bytes,
    after: bytes,
    commit_time: int = 0,
    versions: tuple[Version, Version] | None = None,
    sizes: tuple[int, int] | None = None,
) -> bytes:
    """Return the stored form of a record under its key.

    `versions`: the new one, and the replaced.
    """
    version = VERSION
    if versions is not None:
        version = REGIONS_VERSION
        after += _REGIONS_END.pack(commit_time, *versions[0], *versions[1])
    elif commit_time:
        version = TRANSACTION_VERSION
        after += commit_time.to_bytes(_COMMIT_TIME_BYTES, "big")
    sized = b""
    if sizes is not None:
        version, sized = version + _SIZED, _SIZES.pack(*sizes)
    header = _HEADER.pack(version, flags, len(item_key), len(before))
    content = b"".join((header, item_key, before, after, sized))
    return xxh3_64_digest(key + content) + content


def checked_size(key: bytes, stored: bytes) -> int:
    """Verify a stored record's checksum, and return its size. Raises ChangeDamaged."""
    if len(stored) < _HEADER_BYTES:
        raise ChangeDamaged(f"change under key {key.hex()}: {len(stored)} bytes")
    if xxh3_64_digest(key + stored[_CHECKSUM_BYTES:]) != stored[:_CHECKSUM_BYTES]:
        raise ChangeDamaged(f"change under key {key.hex()}: the checksum does not match")
    return len(stored)


def decode(key: bytes, stored: bytes) -> Change:
    """Return a stored record. Raises ChangeDamaged."""
    checked_size(key, stored)
    version, flags, key_bytes, before_bytes = _HEADER.unpack_from(stored, _CHECKSUM_BYTES)
    before_at = _HEADER_BYTES + key_bytes
    after_at = before_at + before_bytes
    end = len(stored)
    sizes: tuple[int, int] | None = None
    if version > _SIZED:
        version, end = version - _SIZED, end - _SIZES.size
        sizes = _SIZES.unpack_from(stored, end)
    end -= _END_BYTES.get(version, 0)
    if version not in _END_BYTES or after_at > end:
        raise ChangeDamaged(f"change under key {key.hex()}: no record of the versions 1 to 6")
    return Change(
        stamp_of(key),
        _flags_of(flags),
        stored[_HEADER_BYTES:before_at],
        stored[before_at:after_at],
        stored[after_at:end],
        0 if version == VERSION else int.from_bytes(stored[end : end + _COMMIT_TIME_BYTES], "big"),
        sizes,
    )


def own_write(key: bytes, stored: bytes) -> tuple[bytes, Version, bytes, Version] | None:
    """Return the item key, version, item and replaced version of a global table's write.

    The result is None unless the write began in this Region.

    Raises ChangeDamaged.
    """
    checked_size(key, stored)
    version, flags, key_bytes, before_bytes = _HEADER.unpack_from(stored, _CHECKSUM_BYTES)
    if version not in (REGIONS_VERSION, REGIONS_VERSION + _SIZED) or flags & _ARRIVED:
        return None
    before_at, end = _HEADER_BYTES + key_bytes, len(stored) - _REGIONS_END.size
    if version > _SIZED:
        end -= _SIZES.size
    _, stamp, region, old_stamp, old_region = _REGIONS_END.unpack_from(stored, end)
    item = stored[before_at + before_bytes : end]
    return stored[_HEADER_BYTES:before_at], (stamp, region), item, (old_stamp, old_region)
