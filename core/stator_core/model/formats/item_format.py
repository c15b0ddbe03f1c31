"""The bytes of a stored item, version 1: a header with a checksum, then its JSON.

In: the payload (an item as DynamoDB JSON, orjson's bytes), its size and the time of its write. Out:
the value that stands under a stored key in `items` or `indexes`, and back. Called by the partition
on every write and read. A read without projection hands the payload on as it is. Golden bytes in
tests/core/model/formats/test_item_format.py pin the layout: DO NOT CHANGE IT, make a version 2.

    checksum u64 | version u8 | flags u8 | timestamp u64 | origin region u16 | item size u32 | JSON

Integers are big-endian. The timestamp is of `clock.py`. The region is 0 outside global tables.
The size is DynamoDB's, of capacity and the 400 KB; for a vector it is that of capacity alone. The
checksum is xxh3_64 over the key and all that follows it, so an item under a wrong key is as damaged
as one with a flipped bit.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from struct import Struct
from typing import Final, NamedTuple

from xxhash import xxh3_64_digest

VERSION: Final = 1
_CHECKED: Final = Struct(">BBQHI")
_CHECKSUM_BYTES: Final = 8
_HEADER: Final = Struct(">8sBxxxxxxxxxxxI")  # checksum, version and item size of a whole header
HEADER_BYTES: Final = _CHECKSUM_BYTES + _CHECKED.size
_SIZE_AT: Final = HEADER_BYTES - 4

assert HEADER_BYTES == _HEADER.size == 24
_pack: Final = _CHECKED.pack
_unpack_from: Final = _CHECKED.unpack_from
_big_endian: Final = int.from_bytes
_TABLE_AND_HASH_BYTES: Final = 12  # as in `keys/key_format.py`


def shown_key(key: bytes, at: int = 0) -> str:
    """Return a key for the log: only up to the table and hash at `at`, without its attributes."""
    end = at + _TABLE_AND_HASH_BYTES
    return key[:end].hex() + ("..." if len(key) > end else "")


class Damaged(Exception):
    """The bytes under `key` are not what was written there. The answer to a client is a 500."""

    def __init__(self, key: bytes, reason: str) -> None:
        super().__init__(f"stored item under key {shown_key(key)}: {reason}")
        self.key = key


class StoredItem(NamedTuple):
    """A stored item: JSON bytes, DynamoDB's size in bytes, hybrid clock timestamp, region."""

    payload: bytes
    size: int
    timestamp: int
    origin_region: int


def encode(key: bytes, payload: bytes, size: int, timestamp: int, origin_region: int = 0) -> bytes:
    """Return the stored form of an item's JSON under its stored key."""
    header = _pack(VERSION, 0, timestamp, origin_region, size)
    return xxh3_64_digest(key + header + payload) + header + payload


def encode_record(key: bytes, payload: bytes) -> bytes:
    """Return the stored form of JSON that is no item, such as a descriptor.

    `payload_of` reads it.
    """
    return encode(key, payload, len(payload), 0)


def payload_of(key: bytes, stored: bytes) -> bytes:
    """Return the JSON of a stored item. Raises Damaged."""
    if xxh3_64_digest(key + stored[_CHECKSUM_BYTES:]) != stored[:_CHECKSUM_BYTES]:
        raise Damaged(key, "the checksum does not match")
    if len(stored) < HEADER_BYTES:
        raise Damaged(key, f"{len(stored)} bytes, shorter than a header")
    if stored[_CHECKSUM_BYTES] != VERSION:
        raise Damaged(key, f"format version {stored[_CHECKSUM_BYTES]}, this code reads {VERSION}")
    return stored[HEADER_BYTES:]


def payload_and_size(key: bytes, stored: bytes) -> tuple[bytes, int]:
    """Return the JSON and the size of a stored item. Raises Damaged."""
    if (
        xxh3_64_digest(key + stored[_CHECKSUM_BYTES:]) != stored[:_CHECKSUM_BYTES]
        or len(stored) < HEADER_BYTES
        or stored[_CHECKSUM_BYTES] != VERSION
    ):
        payload_of(key, stored)  # It says what is wrong.
    return stored[HEADER_BYTES:], _big_endian(stored[_SIZE_AT:HEADER_BYTES])


def contents_of(found: Sequence[tuple[bytes, bytes]]) -> tuple[list[bytes], list[int]]:
    """Return the JSON and sizes of many stored items, for a Query's page. Raises Damaged.

    The work of `payload_and_size` without a call for each item.
    """
    payloads: list[bytes] = []
    sizes: list[int] = []
    digest, header_of = xxh3_64_digest, _HEADER.unpack_from
    for key, stored in found:
        if len(stored) < HEADER_BYTES:
            payload_of(key, stored)  # It says what is wrong.
        checksum, version, size = header_of(stored)
        if digest(key + stored[_CHECKSUM_BYTES:]) != checksum or version != VERSION:
            payload_of(key, stored)
        payloads.append(stored[HEADER_BYTES:])
        sizes.append(size)
    return payloads, sizes


def check_all(family: str, found: Iterable[tuple[bytes, bytes]]) -> None:
    """Raise Damaged unless all these entries of a partition have their checksums.

    The values of every family begin with the same checksum as items. Only the counter of an item
    collection has none: it is a bare u64, and so shorter than any other entry of `indexes`.
    """
    for key, stored in found:
        if len(stored) == _CHECKSUM_BYTES and family == "indexes":
            continue
        if xxh3_64_digest(key + stored[_CHECKSUM_BYTES:]) != stored[:_CHECKSUM_BYTES]:
            payload_of(key, stored)  # It says what is wrong.


def payloads_of(found: Sequence[tuple[bytes, bytes]]) -> list[bytes]:
    """Return the JSON of many stored items: all that most pages need. Raises Damaged."""
    payloads: list[bytes] = []
    digest = xxh3_64_digest
    for key, stored in found:
        if (
            digest(key + stored[_CHECKSUM_BYTES:]) != stored[:_CHECKSUM_BYTES]
            or len(stored) < HEADER_BYTES
            or stored[_CHECKSUM_BYTES] != VERSION
        ):
            payload_of(key, stored)  # It says what is wrong.
        payloads.append(stored[HEADER_BYTES:])
    return payloads


def moved(
    found: Iterable[tuple[bytes, bytes]], identifier: bytes, timestamp: int | None = None
) -> list[tuple[bytes, bytes]]:
    """Return stored items under the keys of another table. Raises Damaged.

    With a `timestamp` they are as if written then, and else they keep their versions. It does the
    work of `payload_and_size` and `encode` without a call for each item.
    """
    entries, digest, skipped = [], xxh3_64_digest, len(identifier)
    head = b"" if timestamp is None else _pack(VERSION, 0, timestamp, 0, 0)[:-4]  # up to the size
    kept_at = _CHECKSUM_BYTES + len(head)
    for key, stored in found:
        if (
            digest(key + stored[_CHECKSUM_BYTES:]) != stored[:_CHECKSUM_BYTES]
            or len(stored) < HEADER_BYTES
            or stored[_CHECKSUM_BYTES] != VERSION
        ):
            payload_of(key, stored)  # It says what is wrong.
        own, checked = identifier + key[skipped:], head + stored[kept_at:]
        entries.append((own, digest(own + checked) + checked))
    return entries


def size_of(stored: bytes) -> int:
    """Return DynamoDB's size of a stored item from its unverified header, for counting only."""
    return _big_endian(stored[_SIZE_AT:HEADER_BYTES])


def total_size(found: list[tuple[bytes, bytes]]) -> int:
    """Return the sum of `size_of` over stored items, without a call for each."""
    total, at = 0, _SIZE_AT
    for _, it in found:
        if len(it) >= HEADER_BYTES:
            total += it[at] << 24 | it[at + 1] << 16 | it[at + 2] << 8 | it[at + 3]
    return total


def total_stored_bytes(found: list[tuple[bytes, bytes]]) -> int:
    """Return the bytes of the keys and values of stored entries."""
    total = 0
    for key, stored in found:
        total += len(key) + len(stored)
    return total


def version_of(stored: bytes) -> tuple[int, int]:
    """Return the timestamp and the region of a stored item, from its header alone."""
    _, _, timestamp, origin_region, _ = _unpack_from(stored, _CHECKSUM_BYTES)
    return timestamp, origin_region


def read(key: bytes, stored: bytes) -> StoredItem:
    """Return a stored item with what its header says. Raises Damaged."""
    payload = payload_of(key, stored)
    _, _, timestamp, origin_region, size = _unpack_from(stored, _CHECKSUM_BYTES)
    return StoredItem(payload, size, timestamp, origin_region)
