"""One replica's Raft log: the stable part on disk, and the tail in memory.

`replication.py` appends and truncates, and `ready.py` takes what the shell must write and apply.
This code only reads the stable part, through `Storage`. The shell writes it as each Ready says.

                      tail_first                                    last_index
    1 ...... first_index ... | ------------------ tail ---------------- |
                    handed_out <= commit      persisted <= emitted

Writes are pipelined: `emitted` is what the shell was told to write, and `persisted` what it has
reported durable. A new leader's entries may replace some whose write is still under way. That
write's acknowledgement must not count for the new entries, although index and even term may agree
again later (etcd's "ABA race"). So each write has a number, and a truncation lowers the index that
the writes under way will confirm.

Invariants: applied <= handed_out <= commit, handed_out <= persisted <= emitted <= last_index. The
tail begins no later than the first entry that is not yet durable or not yet handed out.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from typing import Final, Protocol

from stator_core.raft.messages import (
    ENTRY_OVERHEAD_BYTES,
    MEMBERSHIP,
    Configuration,
    Entry,
    HardState,
    SnapshotMetadata,
)
from stator_core.raft.refusals import Compacted, EntriesLost, ReplicaDamaged

# A new group's replicas all start after an imaginary snapshot of an empty state. So a replica that
# joins later must fetch a real one, and learns the configuration from it.
BOOTSTRAP_INDEX: Final = 1
BOOTSTRAP_TERM: Final = 1  # nobody ever leads it


class Storage(Protocol):
    """The durable log, read only. It shows every write that was acknowledged by `persisted`."""

    def hard_state(self) -> HardState: ...

    def first_index(self) -> int:
        """Return the index after the snapshot that replaced all earlier entries."""
        ...

    def last_index(self) -> int:
        """Return the last entry's index, or the snapshot's if there is no entry."""
        ...

    def term(self, index: int) -> int:
        """Return the term at an index from `first_index() - 1` on. Raises Compacted below that."""
        ...

    def entries(self, low: int, high: int, bytes_max: int) -> Sequence[Entry]:
        """Return entries of [low, high) up to `bytes_max`, but at least one. Raises Compacted."""
        ...

    def is_at_hand(self, low: int, high: int, bytes_max: int) -> bool:
        """Return whether these entries, and the term before them, can be read without waiting.

        If not, the shell loads them, and then calls `Raft.entries_loaded`. Only a leader asks, for
        a peer that is behind.
        """
        ...

    def snapshot(self) -> SnapshotMetadata | None:
        """Return the snapshot that could be sent to a peer now, or None if there is none yet."""
        ...


def bootstrap_snapshot(configuration: Configuration) -> SnapshotMetadata:
    """Return the imaginary snapshot from which every replica of a new group starts."""
    return SnapshotMetadata(BOOTSTRAP_INDEX, BOOTSTRAP_TERM, configuration)


def size_of(entry: Entry) -> int:
    """Return the bytes that an entry counts for in the limits of `Settings`."""
    return len(entry.data) + ENTRY_OVERHEAD_BYTES


class Log:
    """One replica's log. Callers must keep indexes within [first_index - 1, last_index]."""

    __slots__ = (
        "applied",
        "before_tail_term",
        "commit",
        "emitted",
        "handed_out",
        "last_index",
        "persisted",
        "snapshot",
        "snapshot_given",
        "storage",
        "tail",
        "tail_bytes",
        "tail_first",
        "writes",
    )

    def __init__(self, storage: Storage, applied: int) -> None:
        """Raises ReplicaDamaged if the log, the hard state and `applied` contradict each other."""
        last = storage.last_index()
        commit = max(storage.hard_state().commit, applied)
        if commit > last:
            raise ReplicaDamaged(f"entry {commit} was committed, but the log ends at {last}")
        if applied < storage.first_index() - 1:
            raise ReplicaDamaged(
                f"the state stands at {applied}, but the log begins at {storage.first_index()}"
            )
        self.storage = storage
        self.tail: list[Entry] = []
        self.tail_bytes = 0
        self.tail_first = last + 1
        self.before_tail_term = storage.term(last)
        self.last_index = self.persisted = self.emitted = last
        self.commit = commit
        self.handed_out = self.applied = applied
        self.snapshot: SnapshotMetadata | None = None  # to be installed, not yet durable
        self.snapshot_given = False  # the shell was told to install it
        self.writes: deque[list[int]] = deque()  # under way: [number, last index that it confirms]

    # ------------------------------------------------------------------------------- reading

    @property
    def first_index(self) -> int:
        if self.snapshot is not None:
            return self.snapshot.index + 1
        return self.storage.first_index()

    @property
    def last_term(self) -> int:
        return self.tail[-1].term if self.tail else self.before_tail_term

    def term(self, index: int) -> int:
        """Return the term of the entry at `index`. Raises Compacted."""
        offset = index - self.tail_first
        if offset >= 0:
            return self.tail[offset].term
        if offset == -1:
            return self.before_tail_term
        if self.snapshot is not None:
            raise Compacted(index)
        return self.storage.term(index)

    def matches(self, index: int, term: int) -> bool:
        """Return whether the entry at `index` is there and of this term."""
        if not 0 <= index <= self.last_index:
            return False
        try:
            return self.term(index) == term
        except Compacted:
            return False

    def entries(self, low: int, bytes_max: int) -> list[Entry]:
        """Return entries from `low` on, up to `bytes_max` but at least one. Raises Compacted."""
        offset = low - self.tail_first
        if offset < 0:
            if self.snapshot is not None:
                raise Compacted(low)
            return list(self.storage.entries(low, self.tail_first, bytes_max))
        tail = self.tail
        if len(tail) - offset <= 1:
            return tail[offset:]
        return tail[offset : offset + _fitting(tail, offset, len(tail), bytes_max)]

    def up_to_date(self, last_log_index: int, last_log_term: int) -> bool:
        """Return whether a candidate's log is at least as current as this one (section 5.4.1)."""
        own_term = self.last_term
        if last_log_term != own_term:
            return last_log_term > own_term
        return last_log_index >= self.last_index

    def agreeing(self, index: int, term: int) -> tuple[int, int]:
        """Return the last index up to `index` whose term is at most `term`, and that term.

        No later entry can match a log that has `term` at `index`. So a probe skips whole terms
        instead of single entries (end of section 5.3).
        """
        index = min(index, self.last_index)
        while index > 0:
            try:
                own_term = self.term(index)
            except Compacted:
                return index, 0
            if own_term <= term:
                return index, own_term
            index -= 1
        return 0, 0

    def holds_membership(self, low: int, high: int) -> bool:
        """Return whether an entry in (low, high] changes the configuration."""
        while low < high:
            page = self.entries(low + 1, 1 << 20)
            if any(e.kind is MEMBERSHIP and e.index <= high for e in page):
                return True
            low = page[-1].index
        return False

    # ------------------------------------------------------------------------------- writing

    def append(self, entry: Entry) -> None:
        """Append an entry that this replica proposes as the leader."""
        assert entry.index == self.last_index + 1
        self.tail.append(entry)
        self.last_index = entry.index
        self.tail_bytes += len(entry.data) + ENTRY_OVERHEAD_BYTES

    def accept(self, previous_index: int, previous_term: int, entries: list[Entry]) -> bool:
        """Append a leader's entries if the previous one matches (5.3). Return whether it did.

        Raises ReplicaDamaged if a committed entry would have to be replaced.
        """
        if previous_index != self.last_index:
            if not self.matches(previous_index, previous_term):
                return False
            entries = self._after_overlap(entries)
        elif self.last_term != previous_term:
            return False
        self.tail.extend(entries)
        self.last_index += len(entries)
        for entry in entries:
            self.tail_bytes += len(entry.data) + ENTRY_OVERHEAD_BYTES
        return True

    def _after_overlap(self, entries: list[Entry]) -> list[Entry]:
        """Return the entries that this log lacks, after truncating it at the first conflict.

        Without a conflict nothing is cut, or a late append would remove acknowledged entries.
        """
        last = self.last_index
        for position, entry in enumerate(entries):
            if entry.index > last:
                return entries[position:]
            if self.term(entry.index) != entry.term:
                self._truncate_from(entry.index)
                return entries[position:]
        return []

    def _truncate_from(self, index: int) -> None:
        if index <= self.commit:
            raise EntriesLost(
                f"a leader replaces entry {index}, but {self.commit} was committed here"
            )
        before = self.term(index - 1)
        offset = index - self.tail_first
        if offset > 0:
            self.tail_bytes -= sum(size_of(entry) for entry in self.tail[offset:])
            del self.tail[offset:]
        else:
            self.tail, self.tail_bytes = [], 0
            self.tail_first, self.before_tail_term = index, before
        self.last_index = index - 1
        self.emitted = min(self.emitted, index - 1)
        self.persisted = min(self.persisted, index - 1)
        for write in self.writes:
            # This write holds the old entries, so its completion must not confirm the new ones.
            write[1] = min(write[1], index - 1)

    def commit_to(self, index: int) -> bool:
        """Raise the commit index, and return whether it rose. Raises ReplicaDamaged."""
        if index <= self.commit:
            return False
        if index > self.last_index:
            raise EntriesLost(
                f"this replica vouched for entry {index}, but its log ends at {self.last_index}"
            )
        self.commit = index
        return True

    def restore(self, snapshot: SnapshotMetadata) -> None:
        """Replace the whole log with a snapshot."""
        assert snapshot.index > self.commit
        self.snapshot, self.snapshot_given = snapshot, False
        self.tail, self.tail_bytes = [], 0
        self.tail_first, self.before_tail_term = snapshot.index + 1, snapshot.term
        self.last_index = self.commit = self.emitted = snapshot.index
        # Earlier writes, finished or not, confirm nothing of the new log.
        self.persisted = self.handed_out
        for write in self.writes:
            write[1] = self.persisted

    # --------------------------------------------------------------- handing out, acknowledging

    @property
    def has_unwritten(self) -> bool:
        """Whether there is an entry or a snapshot that the shell was not told to write."""
        if self.snapshot is not None and not self.snapshot_given:
            return True
        return self.emitted < self.last_index

    def take_snapshot(self) -> SnapshotMetadata | None:
        """Return, once, the snapshot that the shell must install."""
        if self.snapshot is None or self.snapshot_given:
            return None
        self.snapshot_given = True
        return self.snapshot

    def take_unwritten(self, number: int) -> list[Entry]:
        """Return the entries that are still to be written, and note them as write `number`."""
        entries = self.tail[self.emitted + 1 - self.tail_first :]
        self.emitted = self.last_index
        self.writes.append([number, self.emitted])
        return entries

    def written(self, number: int) -> bool:
        """Note that the writes up to `number` are durable. Return whether `persisted` rose."""
        before = self.persisted
        while self.writes and self.writes[0][0] <= number:
            self.persisted = max(self.persisted, self.writes.popleft()[1])
        snapshot = self.snapshot
        if snapshot is not None and self.persisted >= snapshot.index:
            # The snapshot is installed, so the state machine stands at its index.
            self.handed_out = self.applied = snapshot.index
            self.snapshot = None
        return self.persisted > before

    def take_committed(self, bytes_max: int) -> list[Entry]:
        """Hand out the next entries that are committed and durable here.

        They stop after a membership entry, because a Ready carries one configuration, for its last
        entry.
        """
        high = min(self.commit, self.persisted)
        if high <= self.handed_out or self.snapshot is not None:
            return []
        entries = self.entries(self.handed_out + 1, bytes_max)
        if entries[-1].index > high:
            del entries[high - entries[-1].index :]
        for position, entry in enumerate(entries):
            if entry.kind is MEMBERSHIP:
                del entries[position + 1 :]
                break
        self.handed_out = entries[-1].index
        return entries

    def applied_to(self, index: int) -> None:
        assert index <= self.handed_out, "applied what was never handed out"
        if index > self.applied:
            self.applied = index

    def trim(self, wanted_from: int, bytes_max: int) -> None:
        """Drop from the tail what is durable, handed out and below `wanted_from`.

        While the tail exceeds `bytes_max`, entries that a slow peer still needs are dropped too.
        That peer is then served from storage.
        """
        droppable = min(self.persisted, self.handed_out) + 1 - self.tail_first
        if droppable <= 0 or self.snapshot is not None:
            return
        tail = self.tail
        wanted = wanted_from - self.tail_first
        count = dropped_bytes = 0
        if wanted >= droppable and droppable == len(tail):
            count, dropped_bytes = droppable, self.tail_bytes
        while count < droppable:
            if count >= wanted and self.tail_bytes - dropped_bytes <= bytes_max:
                break
            dropped_bytes += len(tail[count].data) + ENTRY_OVERHEAD_BYTES
            count += 1
        if count:
            self.before_tail_term = tail[count - 1].term
            del tail[:count]
            self.tail_first += count
            self.tail_bytes -= dropped_bytes


def _fitting(entries: list[Entry], start: int, stop: int, bytes_max: int) -> int:
    """Return how many entries from `start` on fit in `bytes_max`, but at least one."""
    total = 0
    for position in range(start, stop):
        total += len(entries[position].data) + ENTRY_OVERHEAD_BYTES
        if total > bytes_max:
            return max(1, position - start)
    return stop - start
