"""Checks RocksDB's write-ahead logs and MANIFEST, and tells a crash's torn end from damage.

In: the directory of a database that nobody has open. Out: what is damaged, file by file. Called by
`rocksdb.py` before each opening and by `verify.py`. Reads only.

A crash leaves an incomplete last record, which was never acknowledged and which RocksDB drops. But
RocksDB also drops a record whose length is damaged, and all that follows. A record whose type has
become a "recycled" one makes it stop early, or hang. So one flipped bit could silently lose
acknowledged writes or, in MANIFEST, whole table files. This module looks for such damage; see
docs/design/storage.md. Invariant: a log that a crash has cut short is never called damaged.

The layout (RocksDB: db/log_format.h), integers little-endian: blocks of 32 KB, each of them

    checksum u32 | length u16 | type u8 | content      and so on; the last 6 bytes may be empty

The checksum is CRC-32C, masked, over type and content. Types: 1 whole record, 2 its first part, 3 a
middle one, 4 the last. Others are not written with the options of `rocksdb.py`.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator
from pathlib import Path
from struct import Struct

from stator_node.interfaces import StorageFailed

BLOCK_BYTES = 32 * 1024
HEADER = Struct("<IHB")
WHOLE, FIRST, MIDDLE, LAST = 1, 2, 3, 4
TYPES = frozenset((WHOLE, FIRST, MIDDLE, LAST))
_CURRENT = re.compile(rb"MANIFEST-\d{6,}\n")
_MASK_DELTA = 0xA282EAD8
_POLYNOMIAL = 0x82F63B78
_U32 = 0xFFFFFFFF

assert HEADER.size == 7


def damages(database: Path, *, thorough: bool = False) -> list[str]:
    """Describe the damage in a database's logs, file by file. Raises OSError.

    By default it reads every record's header, and verifies checksums only in each file's last
    block, the one place where RocksDB may take damage for a crash. `thorough` verifies all
    checksums, at 10 MB a second, to locate damage that RocksDB has reported without a position.
    """
    found: list[str] = []
    current = database / "CURRENT"
    if not current.exists():
        return found  # RocksDB reports this itself, or creates the database.
    named = current.read_bytes()
    manifest = database / named.decode("ascii", "replace").strip()
    if _CURRENT.fullmatch(named) is None or not manifest.is_file():
        return [f"file CURRENT: it names {named!r}, and there is no such file"]
    for path in (manifest, *sorted(database.glob("*.log"))):
        damage = damage_of(path, thorough=thorough)
        if damage is not None:
            found.append(f"file {path.name}: {damage}")
    return found


def damage_of(path: Path, *, thorough: bool = False) -> str | None:
    """Describe a log file's damage, or return None if a crash could explain it. Raises OSError."""
    blank_at: int | None = None
    for offset, block, is_last in _blocks(path):
        position = 0
        while position + HEADER.size <= len(block):
            checksum, length, kind = HEADER.unpack_from(block, position)
            where = f"the record at byte {offset + position}"
            if kind == 0 and length == 0 and not any(block[position:]):
                blank_at = offset + position if blank_at is None else blank_at
                break  # Space that was laid out and not written yet.
            if blank_at is not None:
                return f"nothing stands between byte {blank_at} and {where}"
            if kind not in TYPES:
                return f"{where} is of no known type ({kind})"
            end = position + HEADER.size + length
            if end > len(block):
                if is_last and not _is_whole_with_other_length(block, position, checksum):
                    return None  # A crash cut it short.
                return f"the length of {where} is wrong"
            if is_last or thorough:
                if checksum != masked(crc32c(block[position + HEADER.size - 1 : end])):
                    return f"the checksum of {where} does not match"
            position = end
    return None


def log_sizes(path: Path) -> dict[str, int]:
    """Return the sizes of a database's write-ahead logs, by name. Raises StorageFailed."""
    sizes = {}
    try:
        for each in path.iterdir():
            if each.suffix == ".log":
                with contextlib.suppress(FileNotFoundError):
                    sizes[each.name] = each.stat().st_size
    except OSError as error:
        raise StorageFailed(str(error)) from error
    return sizes


def record_heads(path: Path, size: int) -> Iterator[bytes]:
    """Yield the first `size` bytes of each complete record of an undamaged log. Raises OSError."""
    head = b""
    for _, block, _ in _blocks(path):
        position = 0
        while (start := position + HEADER.size) <= len(block):
            _, length, kind = HEADER.unpack_from(block, position)
            position = start + length
            if kind not in TYPES or position > len(block):
                return
            part = block[start : start + min(length, size)]
            head = part if kind in (WHOLE, FIRST) else (head + part)[:size]
            if kind in (WHOLE, LAST):
                yield head


def _blocks(path: Path) -> Iterator[tuple[int, bytes, bool]]:
    """(offset, content, is it the last) of each block of a file."""
    size = path.stat().st_size
    with path.open("rb") as file:
        for offset in range(0, size, BLOCK_BYTES):
            yield offset, file.read(BLOCK_BYTES), offset + BLOCK_BYTES >= size


def _is_whole_with_other_length(block: bytes, position: int, checksum: int) -> bool:
    """Return whether the checksum fits a shorter record, so that the length is what is damaged.

    If a crash cut the record short, each shorter length fits only by a chance of 1 in 2**32.
    """
    crc = _U32
    table = _TABLE
    for byte in block[position + HEADER.size - 1 :]:
        crc = table[(crc ^ byte) & 0xFF] ^ (crc >> 8)
        if masked(crc ^ _U32) == checksum:
            return True
    return False


def crc32c(content: bytes) -> int:
    """Return the Castagnoli checksum, which Python's standard library lacks."""
    crc = _U32
    table = _TABLE
    for byte in content:
        crc = table[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ _U32


def masked(crc: int) -> int:
    """Mask a checksum as RocksDB does before storing it."""
    return (((crc >> 15) | (crc << 17)) + _MASK_DELTA) & _U32


def _table() -> tuple[int, ...]:
    table = []
    for byte in range(256):
        crc = byte
        for _ in range(8):
            crc = (crc >> 1) ^ (_POLYNOMIAL if crc & 1 else 0)
        table.append(crc)
    return tuple(table)


_TABLE = _table()
