"""The encrypting item store: its callers see plaintext, the store below only ciphertext.

What the store below held before there was a key is read as it is, until it is written or `move`d.
Either encrypts an entry and deletes the plain one in one batch. So no progress has to be stored.
Invariants: a key is in one of the two forms, never in both; no new plain byte reaches the disk but
the deletion of a key that is there already.

RocksDB's own encrypted environment is not used, because rocksdict does not expose it.

A damaged block holds up the encryption of a plain directory until its replica is rebuilt.
"""

from __future__ import annotations

import heapq
import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from stator_core.model.formats.transaction_format import KINDS
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, successor
from stator_node.engine.commit.sliced_walk import one_by_one
from stator_node.engine.disk_reads.background import next_part
from stator_node.engine.disk_reads.misses import Walk
from stator_node.features.encryption.entries import Entries
from stator_node.features.encryption.key_layout import (
    ENCRYPTED,
    FAMILY_TAGS,
    anchor_before,
    anchor_end,
    check_known,
)
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.owners import Owners
from stator_node.features.encryption.scratch import EphemeralCipher
from stator_node.features.encryption.stored_items import StoredItems, stored_items
from stator_node.features.encryption.unused_key_sets import unused
from stator_node.features.encryption.walk import stored_ranges_of_hash, walk
from stator_node.interfaces import (
    FAMILIES,
    TAKE_BYTES,
    Cursor,
    Family,
    Operation,
    SeekingStore,
    StorageDamaged,
    StorageFailed,
    StorageLocked,
)
from stator_node.memory import WalkCursor

MOVED_ENTRIES: Final = 8  # in one batch, which requests wait for
MOVED_BYTES: Final = 16 * 1024
_END: Final = ENCRYPTED + ENCRYPTED


class _Cursor:
    """A cursor that fails again once it has failed, so that its walk does not seem complete."""

    __slots__ = ("_failure", "_walk", "is_exhausted")

    def __init__(self, found: Cursor) -> None:
        self._walk = found
        self.is_exhausted = False
        self._failure: str | None = None

    def __iter__(self) -> Iterator[tuple[bytes, bytes]]:
        return iter(self._walk)

    def take(self, count: int, bytes_max: int = TAKE_BYTES) -> list[tuple[bytes, bytes]]:
        if self._failure is not None:
            raise StorageFailed(self._failure)
        try:
            found = self._walk.take(count, bytes_max)
        except StorageFailed as error:
            self._failure = str(error)
            raise
        self.is_exhausted = self._walk.is_exhausted
        return found


class EncryptedStore:
    """An `interfaces.DiskStore` for one event loop; `sync` alone may be called by a thread."""

    def __init__(
        self, store: SeekingStore, key_sets: DataKeySets, *, syncs_moves: bool = False
    ) -> None:
        """Set `syncs_moves` if the store reopens by itself, which could undo moves unnoticed.

        Raises StorageFailed, and StorageDamaged where a table's key set is gone.
        """
        self._syncs_moves = syncs_moves
        self._store = store
        self.key_sets = key_sets
        self.scratch_cipher = EphemeralCipher()  # for the scratch files beside this store
        self.owners = Owners()
        self.entries = Entries(key_sets, self.owners)
        # The families that have plain entries, and from where `move` looks for them.
        self.plain: dict[Family, bytes] = {}
        self._passed_over: set[Family] = set()
        self.moved = 0
        self.disk_reads: object = None
        # Plain and encrypted, by the plain one's `id`, which stays unique while it is kept here.
        self._ahead: dict[int, tuple[Operation, Operation]] = {}
        key_sets.on_removal.append(self._ahead.clear)
        self.on_close: Callable[[], None] = lambda: None
        self.get: Callable[[bytes], bytes | None] = self._get
        self._take_up()
        for identifier in self._beginnings("items", ENCRYPTED, IDENTIFIER_BYTES):
            if identifier not in key_sets.key_records:
                raise StorageDamaged(f"the file keys/{identifier} is missing")

    def _take_up(self) -> None:
        firsts = {each: self._first_plain(each) for each in FAMILIES}
        self.plain = {family: first for family, first in firsts.items() if first is not None}
        partitions = [*self._beginnings("log", b"", 8), *self._beginnings("log", ENCRYPTED, 8)]
        self.owners.read(self, partitions)

    def _first_plain(self, family: Family) -> bytes | None:
        try:
            found = self._store.cursor(family, b"", ENCRYPTED).take(1)
        except StorageDamaged:
            return b""
        return found[0][0] if found else None

    def _plain_from(self, family: Family) -> bytes:
        """Return where plain entries may begin.

        Below that there are only deletions, which a walk would have to step over one by one.
        """
        return b"" if family in self._passed_over else self.plain.get(family, ENCRYPTED)

    def _beginnings(self, family: Family, space: bytes, size: int) -> Iterator[int]:
        """Yield the numbers that the plain or encrypted keys begin with, up to a damaged block."""
        start, end = (space, _END) if space else (self._plain_from(family), ENCRYPTED)
        try:
            while start < end and (found := self._store.cursor(family, start, end).take(1)):
                beginning = found[0][0][: len(space) + size]
                yield int.from_bytes(beginning[len(space) :], "big")
                start = successor(beginning)
        except StorageDamaged:
            return

    def plain_tables(self) -> list[int]:
        """Return the identifiers of the tables and global indexes that have plain items."""
        return [*self._beginnings("items", b"", IDENTIFIER_BYTES)]

    def unused_key_sets(self, numbers: set[int]) -> set[int]:
        """Return those of these key sets that nothing needs. Raises StorageFailed."""
        return unused(self._store, self.owners, numbers)

    # Reading.

    def _get(self, key: bytes) -> bytes | None:
        entries, get = self.entries, self._store.get
        known = entries.collection("items", key)
        stored = known[1] + key[len(known[0]) :] if known else entries.stored_key("items", key)
        if stored is not None and (encrypted := get(stored)) is not None:
            return entries.value("items", key, encrypted)
        return get(key) if "items" in self.plain else None

    def get_from(self, family: Family, key: bytes) -> bytes | None:
        stored = self.entries.stored_key(family, key)
        if stored is not None and (encrypted := self._store.get_from(family, stored)) is not None:
            return self.entries.value(family, key, encrypted)
        return self._store.get_from(family, key) if family in self.plain else None

    def cursor(self, family: Family, start: bytes, end: bytes, *, reverse: bool = False) -> Cursor:
        end = min(end, ENCRYPTED)
        if start >= end:
            return WalkCursor(iter(()))
        found = walk(self._store, self.entries, family, start, end, reverse)
        if family in self.plain and (start := max(start, self._plain_from(family))) < end:
            plain = self._store.cursor(family, start, end, reverse=reverse)
            found = WalkCursor(iter(heapq.merge(found, plain, reverse=reverse)))
        return _Cursor(found)

    def sealed_items(self, start: bytes, end: bytes) -> StoredItems | None:
        """Return the items of [start, end) as stored, or None if they must be decrypted."""
        if "items" in self.plain:
            return None
        return stored_items(self._store, self.entries, start, end)

    # Writing.

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        self._store.write(self._encrypted(operations), sync=sync)

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        return self._store.offer(self._encrypted(operations), sync=sync)

    def encrypt_ahead(self, operations: Sequence[Operation]) -> None:
        """Encrypt index entries now, so that the batch that writes them takes less time."""
        batch = self.entries.sealed(operations)
        if len(batch) == len(operations):  # A deletion is left out if its table has no key set yet.
            self._ahead.update(
                zip(map(id, operations), zip(operations, batch, strict=True), strict=True)
            )

    def forget_encrypted_ahead(self) -> None:
        self._ahead.clear()

    def _partly_encrypted_ahead(self, operations: Sequence[Operation]) -> list[Operation]:
        batch: list[Operation] = []
        for each in operations:
            if (known := self._ahead.get(id(each))) is not None:
                batch.append(known[1])
            else:
                batch += self.entries.sealed((each,))
        return batch

    def _encrypted(self, operations: Sequence[Operation]) -> list[Operation]:
        batch = (self._partly_encrypted_ahead if self._ahead else self.entries.sealed)(operations)
        for family, key, _ in operations if self.plain else ():
            if family in self.plain and self._may_have_plain(family, key):
                batch.append((family, key, None))
        return batch

    def _may_have_plain(self, family: Family, key: bytes) -> bool:
        try:
            return self._store.get_from(family, key) is not None
        except StorageDamaged:
            return True  # A write must not fail for the block that it would replace.

    def delete_range(self, family: Family, start: bytes, end: bytes) -> None:
        """Delete the plain keys [start, end). Raises ValueError for a bound of an unknown layout.

        It decrypts no value, and works without the table's key. The store below keeps the bounds.
        """
        end = min(end, ENCRYPTED)
        if start >= end:
            return
        stored = self._stored_ranges(family, start, end)
        if family in self.plain:
            stored.append(
                (self._stored_bound(family, b"", start), self._stored_bound(family, b"", end))
            )
        for first, behind in stored:
            if first < behind:
                self._store.delete_range(family, first, behind)

    def _stored_ranges(self, family: Family, start: bytes, end: bytes) -> list[tuple[bytes, bytes]]:
        """Return the ranges of encrypted keys that hold exactly the plain keys [start, end)."""
        low, high = start, end
        if 0 < (at := anchor_end(family, start)) < len(start):
            low = min(successor(start[:at]), end)
        if 0 < (at := anchor_end(family, end)) < len(end):
            high = max(end[:at], low)
        stored: list[tuple[bytes, bytes]] = []
        if low < high:
            first = self._stored_bound(family, ENCRYPTED, low)
            stored.append((first, self._stored_bound(family, ENCRYPTED, high)))
        for first, behind in ((start, low), (high, end)):
            if first < behind:
                stored += stored_ranges_of_hash(self._store, self.entries, family, first, behind)
        return stored

    def _stored_bound(self, family: Family, space: bytes, bound: bytes) -> bytes:
        """Return a bound that divides readable keys as `bound` does, but shows nothing new.

        That is the next stored key of its hash, or the end of that hash.
        """
        if not (anchor := anchor_before(family, bound)):
            check_known(family, bound)
            return space + bound
        end = space + successor(anchor)
        try:
            found = self._store.cursor(family, space + bound, end).take(1)
        except StorageDamaged:
            # Plain entries must go all the same, and their migration ends by purging the files.
            # Of the encrypted records with readable keys, an index has none.
            return end if space else bound
        return found[0][0] if found else end

    def next_moved(self) -> Iterator[Walk]:
        """Yield the walk that `move` will read next."""
        for family, start in itertools.islice(self.plain.items(), 1):
            yield next_part(family, start, ENCRYPTED)

    def move(self) -> bool:
        """Encrypt some plain entries. Return False if the caller should wait. Raises StorageFailed.

        What is damaged, or of a table whose key is unavailable, stays, and is tried again after the
        rest.
        """
        family, start = next(iter(self.plain.items()))
        batch: list[Operation] = []
        size, position = 0, None
        try:
            for count, (key, value) in enumerate(
                one_by_one(self._store.cursor(family, start, ENCRYPTED))
            ):
                if count == MOVED_ENTRIES or size >= MOVED_BYTES:
                    position = key
                    break
                size += len(value)
                if FAMILY_TAGS[family] == b"m" and key.startswith(KINDS) != (
                    family == "transactions"
                ):
                    # It is of the other family in this column, whose queued writes do not show.
                    continue
                try:
                    batch += *self.entries.sealed([(family, key, value)]), (family, key, None)
                except StorageLocked:
                    self._passed_over.add(family)
        except StorageDamaged:
            self.plain[family] = self.plain.pop(family)
            raise
        if batch and not self._store.offer(batch, sync=self._syncs_moves):
            return False
        self.moved += len(batch) // 2
        if position is not None:
            self.plain[family] = position
            return True
        del self.plain[family]
        if family not in self._passed_over:
            return True
        self._passed_over.remove(family)
        self.plain[family] = b""
        return False

    def sync(self) -> None:
        self._store.sync()

    def flush(self) -> None:
        self._store.flush()

    def reopen(self) -> None:
        """Reopen the store.

        Look for plain entries again, since moves that were not synced may be undone.
        """
        if self.plain or self.moved:
            self.plain = dict.fromkeys(FAMILIES, b"")
        self._store.reopen()
        self._take_up()

    def close(self) -> None:
        self.on_close()
        self._store.close()
