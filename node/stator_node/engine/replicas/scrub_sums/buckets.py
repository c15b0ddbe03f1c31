"""Adds up the hashes of entries, and remembers the sums of encrypted items by their ciphertext.

A bucket is one of the equal parts of a partition's range of key hashes. Its record has a hash of
its stored bytes, and the sum and size of its plain items. Invariant: a record is used only for the
bytes from which it was made. So an outdated or damaged memory costs time, and changes no result.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from struct import Struct
from typing import Final

from xxhash import xxh3_64_intdigest

from stator_core.model.formats.item_format import Damaged, check_all, total_size, total_stored_bytes
from stator_core.model.keys.key_format import PREFIX_BYTES, prefix_number
from stator_node.engine.storage.staged_files.staging import SealedItems
from stator_node.engine.storage.worker.range_walks import SLICE_ENTRIES, Entries
from stator_node.interfaces import Family

MODULUS: Final = 1 << 64
RECORD: Final = Struct("<QQI")  # the stored bytes' hash XOR the other two, the sum, and the size
SIZE_MAX: Final = (1 << 32) - 1
# A bucket is held until its end is read. One that outgrows these limits is not remembered.
HELD_ENTRIES_MAX: Final = 400
HELD_BYTES_MAX: Final = 4 << 20


def sum_of(family: Family, entries: Entries) -> int:
    """Return the sum of plain entries' hashes. Replicas compare it: DO NOT CHANGE IT."""
    hashed = xxh3_64_intdigest
    seed = hashed(family.encode())
    return sum([hashed(value, hashed(key, seed)) for key, value in entries]) % MODULUS


def has_damage(entries: Entries) -> bool:
    """Return whether a plain entry has a wrong checksum."""
    try:
        check_all("indexes", entries)  # This family's rule allows for counters.
    except Damaged:
        return True
    return False


class Buckets:
    """One scan of the encrypted items of [start, end). Its methods raise StorageFailed."""

    def __init__(self, sealed: SealedItems, start: bytes, end: bytes, memory: bytes) -> None:
        """`memory` has a record for each bucket: those of an earlier scan, or zeros."""
        self._sealed = sealed
        self._prefix = sealed.key_prefix
        self._low = prefix_number(start)
        self._width = (prefix_number(end) - self._low) // (len(memory) // RECORD.size) + 1
        self.memory = bytearray(memory)
        self.total = 0  # of all that `add` was given
        self.is_damaged = False

    def slices(self) -> Iterator[tuple[Entries, bool]]:
        """Yield all stored entries: whole buckets with True, or a part of a large one."""
        held: Entries = []
        large_end = b""
        while found := self._sealed.take(SLICE_ENTRIES):
            if at := bisect_left(found, (large_end,)):
                yield found[:at], False
            held += found[at:]
            if not held:
                continue
            last = self._number_of(held[-1][0])
            if at := bisect_left(held, (self._start_of(last),)):
                yield held[:at], True
                held = held[at:]
            if len(held) > HELD_ENTRIES_MAX or total_stored_bytes(held) > HELD_BYTES_MAX:
                yield held, False
                held, large_end = [], self._start_of(last + 1)
        if held:
            yield held, True

    def add(self, found: Entries) -> int:
        """Add whole buckets to the total, and return their items' size as DynamoDB counts it."""
        at = size = 0
        while at < len(found):
            number = self._number_of(found[at][0])
            end = bisect_left(found, (self._start_of(number + 1),), at + 1)
            size += self._add_bucket(number * RECORD.size, found[at:end])
            at = end
        return size

    def _add_bucket(self, offset: int, found: Entries) -> int:
        hashed, stored = xxh3_64_intdigest, 0
        for key, value in found:
            stored = hashed(value, hashed(key, stored))
        size: int
        check, total, size = RECORD.unpack_from(self.memory, offset)
        if check != stored ^ total ^ size:
            plain = self._sealed.opened(found)
            total, size = sum_of("items", plain), total_size(plain)
            if has_damage(plain):
                self.is_damaged = True
            elif size <= SIZE_MAX:
                RECORD.pack_into(self.memory, offset, stored ^ total ^ size, total, size)
        self.total += total
        return size

    def _number_of(self, stored_key: bytes) -> int:
        return (prefix_number(stored_key[len(self._prefix) :]) - self._low) // self._width

    def _start_of(self, number: int) -> bytes:
        return self._prefix + (self._low + number * self._width).to_bytes(PREFIX_BYTES, "big")
