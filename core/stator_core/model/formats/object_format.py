"""The form of an object of the archive, version 1, before compression and encryption.

    checksum u64 | version u8 | head length u32 | head, JSON | entries
    entry   key length u32 | value length u32 | key | value

The checksum is xxh3_64 over the object's name and what follows it. Golden bytes in
tests/core/features/backups/archive/test_objects.py pin the layout: DO NOT CHANGE IT,
make a version 2.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from struct import Struct
from typing import Any, Final

import orjson
from xxhash import xxh3_64

VERSION: Final = 1
_CHECKSUM_BYTES: Final = 8
_HEAD: Final = Struct(">BI")
_ENTRY: Final = Struct(">II")

Entry = tuple[bytes, bytes]  # a stored key and its value


class NotRestorable(Exception):
    """The archive cannot give this moment. The text says why, and names the object."""


def encode(
    name: str, head: object, entries: Iterable[Entry] = (), packed: Iterable[bytes] = ()
) -> bytes:
    text = orjson.dumps(head)
    parts = [_HEAD.pack(VERSION, len(text)), text, *_parts(entries), *packed]
    return b"".join([_checksum(name, parts), *parts])


def pack(entries: Iterable[Entry]) -> bytes:
    return b"".join(_parts(entries))


def _parts(entries: Iterable[Entry]) -> list[bytes]:
    parts, lengths = list[bytes](), _ENTRY.pack
    for key, value in entries:
        parts += (lengths(len(key), len(value)), key, value)
    return parts


def _checksum(name: str, parts: Iterable[bytes | memoryview]) -> bytes:
    checksum = xxh3_64(name.encode())
    for part in parts:  # Megabytes: they are not copied for it.
        checksum.update(part)
    return checksum.digest()


def read(name: str, stored: bytes) -> tuple[Any, Iterator[Entry]]:
    if _checksum(name, (memoryview(stored)[_CHECKSUM_BYTES:],)) != stored[:_CHECKSUM_BYTES]:
        raise NotRestorable(f"{name} is damaged: its checksum does not match")
    version, head_bytes = _HEAD.unpack_from(stored, _CHECKSUM_BYTES)
    if version != VERSION:
        raise NotRestorable(f"{name} has format version {version}, this code reads {VERSION}")
    head_at = _CHECKSUM_BYTES + _HEAD.size
    end = head_at + head_bytes
    return orjson.loads(stored[head_at:end]), _entries(stored, end)


def _entries(content: bytes, position: int) -> Iterator[Entry]:
    unpack, head_bytes, end = _ENTRY.unpack_from, _ENTRY.size, len(content)
    while position < end:
        key_bytes, value_bytes = unpack(content, position)
        key_at = position + head_bytes
        value_at = key_at + key_bytes
        position = value_at + value_bytes
        yield content[key_at:value_at], content[value_at:position]
