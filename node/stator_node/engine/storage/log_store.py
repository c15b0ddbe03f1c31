"""The durable Raft log of one partition replica, in the family `log` of the pod's database.

This implements `stator_core.raft.log.Storage`. The writing methods only return operations, which go
into the pod's next synced batch (`sync_loop.py`). Raft has the newest entries in its own memory, so
entries are read here only for slow peers and after a restart. Invariant: Raft sees appended entries
only once they are durable, because `written` is called only then.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from operator import itemgetter
from typing import Any, Final

import orjson

from stator_core.engine.partitions import received
from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.received import Received
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats import log_format
from stator_core.model.formats.log_format import entry_key, record_key
from stator_core.raft.log import BOOTSTRAP_INDEX, BOOTSTRAP_TERM, size_of
from stator_core.raft.messages import MEMBERSHIP, Configuration, Entry, HardState, SnapshotMetadata
from stator_core.raft.refusals import Compacted
from stator_node.engine.commit.sliced_walk import one_by_one
from stator_node.engine.disk_reads import background
from stator_node.engine.disk_reads.misses import PointRead, Walk
from stator_node.interfaces import ItemStore, Operation, StorageLocked

NEW_HARD_STATE: Final = HardState(term=0, vote=0, commit=0)
NOTHING_PROMISED: Final = HardState(BOOTSTRAP_TERM, vote=0, commit=BOOTSTRAP_INDEX)


@dataclass(frozen=True, slots=True)
class ReplicaRecord:
    """A replica's durable state other than its log and items.

    - `needs_snapshot`: the replica has no state, and is at most a witness until it has a snapshot
      of at least this index.
    - `has_lost_entries`: its log lacks entries that it acknowledged, so it must not be a witness.
    - `destroyed`: it is no longer a member. The record stays so that a late message cannot bring
      the replica back.
    - `received`: how far a snapshot by files has come.
    """

    replica_id: int
    state: PartitionState | None
    configuration: Configuration
    needs_snapshot: int | None = None
    destroyed: bool = False
    received: Received | None = None
    has_lost_entries: bool = False


def stored_partitions(store: ItemStore) -> Iterator[int]:
    """Yield the ids of the partitions that this database has records of."""
    position = b""
    while found := store.cursor("log", position, b"\xff" * 9).take(1):
        partition_id = log_format.partition_of(found[0][0])
        yield partition_id
        position = log_format.partition_bounds(partition_id)[1]


def first_records(
    partition_id: int,
    record: ReplicaRecord,
    promised: HardState = NOTHING_PROMISED,
    timestamp: int = 0,
) -> list[Operation]:
    """Return the records of a new partition's replica, whose log follows an empty snapshot.

    `promised` is the term and vote that the replica gave before it knew its state, if any.
    `timestamp` is that of the split that made the partition. Its own entries have greater ones.
    """
    hard_state = NOTHING_PROMISED
    if promised.term > BOOTSTRAP_TERM:
        hard_state = HardState(promised.term, promised.vote, BOOTSTRAP_INDEX)
    before, state = record_key(partition_id, b"B"), record_key(partition_id, b"H")
    applied = record_key(partition_id, b"A")
    return [
        ("log", before, log_format.encode_position(before, BOOTSTRAP_INDEX, BOOTSTRAP_TERM)),
        ("log", state, log_format.encode_hard_state(state, hard_state)),
        ("log", applied, log_format.encode_applied(applied, BOOTSTRAP_INDEX, timestamp)),
        replica_operation(partition_id, record),
    ]


def replica_operation(partition_id: int, record: ReplicaRecord) -> Operation:
    """Return the operation that writes a replica's record."""
    members: dict[str, Any] = {
        "version": 1,
        "replica_id": record.replica_id,
        "state": None if record.state is None else partition_state.to_json(record.state).decode(),
        "configuration": log_format.configuration_members(record.configuration),
        "needs_snapshot": record.needs_snapshot,
        "destroyed": record.destroyed,
    }
    if record.received is not None:
        members["received"] = received.to_json(record.received)
    if record.has_lost_entries:
        members["has_lost_entries"] = True
    key = record_key(partition_id, b"R")
    return ("log", key, log_format.with_checksum(key, orjson.dumps(members)))


def ended_record(state: PartitionState | None) -> ReplicaRecord:
    """Return the record of a partition that was merged away, so no replica of it may return.

    `state` says what is left to delete, and is None if nothing is.
    """
    return ReplicaRecord(log_format.REPLICA_MAX, state, Configuration(), destroyed=True)


def read_replica(store: ItemStore, partition_id: int) -> ReplicaRecord | None:
    """Return the record of this pod's replica of a partition. Raises log_format.LogDamaged."""
    key = record_key(partition_id, b"R")
    stored = store.get_from("log", key)
    return None if stored is None else decode_replica(key, stored)


def decode_replica(key: bytes, stored: bytes) -> ReplicaRecord:
    """Raises log_format.LogDamaged."""
    content, partition_id = log_format.without_checksum(key, stored), log_format.partition_of(key)
    try:
        return _replica_of(orjson.loads(content))
    except (KeyError, TypeError, AttributeError, ValueError) as error:
        raise log_format.LogDamaged(f"partition {partition_id}: replica record: {error}") from None


def _replica_of(members: dict[str, Any]) -> ReplicaRecord:
    if members["version"] != 1:
        raise ValueError(f"version {members['version']!r}, this code reads 1")
    state = members["state"]
    return ReplicaRecord(
        members["replica_id"],
        None if state is None else partition_state.from_json(state.encode()),
        log_format.configuration_of(members["configuration"]),
        members["needs_snapshot"],
        members["destroyed"],
        received.from_json(members.get("received")),
        members.get("has_lost_entries", False),
    )


class LogStore:
    """The log of one replica. Raises log_format.LogDamaged where the disk cannot be trusted."""

    def __init__(self, store: ItemStore, partition_id: int) -> None:
        """Open what is there; a replica without records is empty."""
        self.partition_id = partition_id
        self._store = store
        self._applied_key = record_key(partition_id, b"A")
        self._hard_state = NEW_HARD_STATE
        self._before = (0, 0)  # index and term of the position before the first entry
        self.applied = 0
        self.newest_timestamp = 0  # of the entries up to `applied`
        # The Raft configuration at `applied`; set by the owner of this log.
        self.configuration: Callable[[], Configuration] = Configuration
        self.on_loaded: Callable[[], None] = lambda: None  # See `is_at_hand`; set by the owner.
        self._is_loaded: dict[int, bool] = {}  # by the first index of what a leader waits for
        # The first index and the term of each run of entries that this process has written.
        self._terms: list[tuple[int, int]] = []
        self._read_records()
        self._last = self._find_last()
        # The last index and the hard state as they will be after the writes under way.
        self._submitted_last = self._last
        self._submitted_hard_state = self._hard_state
        self._under_way = 0  # writes that `written` has not been called for
        self._overtaken = 0  # those among them whose entries an `install` has replaced
        self._forgotten = 0  # those that a `wipe` has replaced

    @property
    def promised(self) -> HardState:
        """The newest term and vote, those of writes under way included."""
        return self._submitted_hard_state

    # What Raft reads.

    def hard_state(self) -> HardState:
        return self._hard_state

    def first_index(self) -> int:
        return self._before[0] + 1

    def last_index(self) -> int:
        return self._last

    def term(self, index: int) -> int:
        before, term = self._before
        if index == before:
            return term
        if index < before:
            raise Compacted(index)
        if self._knows_term(index):
            return self._terms[bisect_right(self._terms, index, key=itemgetter(0)) - 1][1]
        return self._entry(index).term

    def is_at_hand(self, low: int, high: int, bytes_max: int) -> bool:
        """Return whether these entries can be read without waiting for the disk.

        If not, start loading them, and call `on_loaded` afterwards. Loaded entries are not checked
        again, so that a wrong guess cannot hold a peer back for ever.
        """
        if low <= self._before[0]:
            return True
        if low in self._is_loaded:
            return self._is_loaded[low] and self._is_loaded.pop(low)
        key = partial(entry_key, self.partition_id)
        reads: list[PointRead] = [] if self._knows_term(low - 1) else [("log", key(low - 1))]
        # Twice, because `entries` reads a few beyond the last that fits.
        walk = Walk("log", key(low), key(high), False, 2 * bytes_max)
        if (loaded := background.loading(self._store, reads, [walk])) is None:
            return True
        self._is_loaded[low] = False
        loaded.listen(lambda _: self._note_loaded(low))
        return False

    def entries(self, low: int, high: int, bytes_max: int) -> Sequence[Entry]:
        if low <= self._before[0]:
            raise Compacted(low)
        found: list[Entry] = []
        total = 0
        expected = low
        start, end = entry_key(self.partition_id, low), entry_key(self.partition_id, high)
        for key, stored in one_by_one(self._store.cursor("log", start, end)):
            entry = log_format.decode_entry(key, stored)
            if entry.index != expected:
                break
            expected += 1
            total += size_of(entry)
            if found and total > bytes_max:
                return found
            found.append(entry)
        if expected != high:
            raise log_format.LogDamaged(
                f"partition {self.partition_id}: entry {expected} is missing from the log"
            )
        return found

    def snapshot(self) -> SnapshotMetadata | None:
        """Describe the applied state. No snapshot is stored: the state machine itself is one."""
        if self.applied < max(self._before[0], BOOTSTRAP_INDEX):
            return None
        return SnapshotMetadata(self.applied, self.term(self.applied), self.configuration())

    # What the shell writes. Each returns operations; the state shows them once `written` is called.

    def write(self, hard_state: HardState | None, entries: Sequence[Entry]) -> list[Operation]:
        """Return the operations that store these entries, replacing all from their first index on.

        A new commit index is not stored along with ordinary entries, because the applied index
        follows it soon. It is stored with a change of members, so that a restarted replica knows
        that the previous change is committed.
        """
        operations: list[Operation] = []
        self._under_way += 1
        before = self._submitted_hard_state
        if hard_state is not None:
            self._submitted_hard_state = hard_state
        newest = self._submitted_hard_state
        is_due = newest.term != before.term or newest.vote != before.vote or not entries
        for entry in entries:
            key = entry_key(self.partition_id, entry.index)
            operations.append(("log", key, log_format.encode_entry(key, entry)))
            is_due = is_due or entry.kind is MEMBERSHIP
        if is_due and (entries or hard_state is not None):
            operations.append(self._hard_state_operation(newest))
        if entries:
            # If the log gets shorter, delete its old tail, including entries whose write is still
            # under way. They would otherwise come back after a restart.
            last = entries[-1].index
            if last < self._submitted_last:
                operations += self._deleted(last + 1, self._submitted_last + 1)
            self._submitted_last = last
        return operations

    def written(self, hard_state: HardState | None, entries: Sequence[Entry]) -> None:
        """Note that the operations of a `write` are durable. Call in the order of the writes."""
        if self._forgotten:
            self._forgotten -= 1
            return
        assert self._under_way > 0
        self._under_way -= 1
        if hard_state is not None:
            self._hard_state = hard_state
        if self._overtaken:
            self._overtaken -= 1
        elif entries:
            terms = self._terms
            if not terms or entries[0].index <= self._last or entries[-1].term != terms[-1][1]:
                self._note_terms(entries)
            self._last = entries[-1].index

    def apply(self, index: int, timestamp: int) -> Operation:
        """Return the operation that records `index` as applied. It belongs in that entry's batch.

        `timestamp` is the newest among all entries up to there.
        """
        self.applied, self.newest_timestamp = index, timestamp
        key = self._applied_key
        return ("log", key, log_format.encode_applied(key, index, timestamp))

    def install(self, snapshot: SnapshotMetadata, timestamp: int) -> list[Operation]:
        """Replace the whole log by a snapshot whose content is already written."""
        self._overtaken = self._under_way
        return self._replaced_by(snapshot.index, snapshot.term, timestamp)

    def wipe(self) -> list[Operation]:
        """Forget the log and the state, but not the term and the vote: it must not vote twice.

        As with `install`, the operations must be written after the writes under way.
        """
        self._forgotten += self._under_way
        self._under_way = self._overtaken = 0
        promised = self._submitted_hard_state
        self._hard_state = HardState(promised.term, promised.vote, commit=0)
        self._submitted_hard_state = self._hard_state
        return [*self._replaced_by(0, 0, 0), self._hard_state_operation(self._hard_state)]

    def reach_term(self, term: int) -> list[Operation]:
        """Raise the stored term to a snapshot's, if that is later. No write may be under way."""
        assert self._under_way == 0
        if term <= self._hard_state.term:
            return []
        self._hard_state = HardState(term, vote=0, commit=self._hard_state.commit)
        self._submitted_hard_state = self._hard_state
        return [self._hard_state_operation(self._hard_state)]

    def compact(self, to: int) -> list[Operation]:
        """Forget the entries up to `to`, which are applied."""
        before = self._before[0]
        if to <= before:
            return []
        assert to <= self.applied <= self._last
        operations = self._deleted(before + 1, to + 1)
        operations.append(self._begin_behind(to, self.term(to)))
        return operations

    # Inside.

    def _knows_term(self, index: int) -> bool:
        return bool(self._terms) and self._terms[0][0] <= index <= self._last

    def _note_terms(self, entries: Sequence[Entry]) -> None:
        """Note the terms of entries that replace all from their first index on."""
        terms = self._terms
        while terms and terms[-1][0] >= entries[0].index:
            terms.pop()
        for entry in entries:
            if not terms or terms[-1][1] != entry.term:
                terms.append((entry.index, entry.term))

    def _note_loaded(self, low: int) -> None:
        self._is_loaded[low] = True
        self.on_loaded()

    def _deleted(self, low: int, high: int) -> list[Operation]:
        """Delete the entries from `low` to before `high`."""
        key = self.partition_id
        return [("log", entry_key(key, index), None) for index in range(low, high)]

    def _replaced_by(self, index: int, term: int, timestamp: int) -> list[Operation]:
        """Empty the log, and set both its start and the applied index to this position."""
        operations = self._deleted(self.first_index(), self._submitted_last + 1)
        operations.append(self._begin_behind(index, term))
        operations.append(self.apply(index, timestamp))
        self._last = self._submitted_last = index
        self._terms.clear()
        return operations

    def _begin_behind(self, index: int, term: int) -> Operation:
        self._before = (index, term)
        self._is_loaded = {low: it for low, it in self._is_loaded.items() if low > index}
        while len(self._terms) > 1 and self._terms[1][0] <= index:
            del self._terms[0]
        key = record_key(self.partition_id, b"B")
        return ("log", key, log_format.encode_position(key, index, term))

    def _hard_state_operation(self, hard_state: HardState) -> Operation:
        key = record_key(self.partition_id, b"H")
        return ("log", key, log_format.encode_hard_state(key, hard_state))

    def _entry(self, index: int) -> Entry:
        key = entry_key(self.partition_id, index)
        stored = self._store.get_from("log", key)
        if stored is None:
            raise log_format.LogDamaged(
                f"partition {self.partition_id}: entry {index} is missing from the log"
            )
        return log_format.decode_entry(key, stored)

    def _record(self, letter: bytes) -> tuple[bytes, bytes | None]:
        key = record_key(self.partition_id, letter)
        return key, self._store.get_from("log", key)

    def _read_records(self) -> None:
        key, stored = self._record(b"H")
        if stored is not None:
            self._hard_state = log_format.decode_hard_state(key, stored)
        key, stored = self._record(b"B")
        if stored is not None:
            self._before = log_format.decode_position(key, stored)
        key, stored = self._record(b"A")
        if stored is not None:
            self.applied, self.newest_timestamp = log_format.decode_applied(key, stored)

    def _find_last(self) -> int:
        start = entry_key(self.partition_id, self._before[0] + 1)
        end = entry_key(self.partition_id, 2**64 - 1)
        newest = self._store.cursor("log", start, end, reverse=True).take(1)
        return log_format.index_of(newest[0][0]) if newest else self._before[0]


class LockedLog(LogStore):
    """The log of a replica whose table's key is unavailable: only its first and last index show.

    Such a replica has stopped, and can only be reported or destroyed.
    """

    def term(self, index: int) -> int:
        before, term = self._before
        return term if index <= before else self._hard_state.term

    def _find_last(self) -> int:
        try:
            return super()._find_last()
        except StorageLocked as locked:
            return log_format.index_of(locked.key)
