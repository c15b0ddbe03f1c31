"""One Region's member of a cross-Region log: Raft, pending requests, and entries to apply.

The shell takes one `turn` at a time: it makes sure that it still hosts the member, sends `early`,
gives the `outcomes`, stores `records`, says `stored`, and sends `late`. Beside that it applies what
`unapplied` gives. Times are monotonic milliseconds. Calls raise Damaged, and ReplicaDamaged where
this member has forgotten what it promised.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from xxhash import xxh3_64_intdigest

from stator_core.features.global_tables.batches import WRITES_MAX, Write
from stator_core.features.global_tables.strong.log import DROPPED_MAX, Applied, Mark, StoredLog
from stator_core.features.global_tables.strong.messages import (
    Head,
    Kind,
    LogRequest,
    Note,
    Reply,
    read_request,
)
from stator_core.features.global_tables.strong.ordering import Ordering
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.tables.replication import Strong, region_number
from stator_core.raft.messages import NO_REPLICA, Configuration, Entry
from stator_core.raft.raft import Raft, Start
from stator_core.raft.ready import Ready
from stator_core.raft.refusals import Refusal, ReplicaDamaged
from stator_core.raft.settings import Settings

# Reads always ask a quorum: a lease would trust the clocks of machines that others run.
SETTINGS = Settings(
    election_timeout=2_000,
    heartbeat_interval=250,
    commit_notice_delay=0,
    quiesce_after=0,
    inflight_bytes_max=8 << 20,
    tail_bytes_max=1 << 20,
    uncommitted_bytes_max=16 << 20,
)
RESEND_MILLISECONDS = 750
MARK_MILLISECONDS = 1_000  # how long a changed mark may wait to be stored along with entries
APPLY_BYTES_MAX = 2 << 20


class Outcome(NamedTuple):
    """The end of a request. This Region has applied the log up to the index `applied`.

    A write that is not `is_written` never will be, so the caller may try it again.
    """

    applied: int
    is_written: bool
    sealed_by: str | None


class Unapplied(NamedTuple):
    """Committed writes to apply. `own` has this Region's requests among them."""

    writes: list[Write]
    own: list[LogRequest]
    reached: Applied


@dataclass(slots=True)
class Turn:
    """What one turn has to store and send. Each note comes with the number of its receiver."""

    mark: Mark
    number: int = 0
    records: list[StoredWrite] = field(default_factory=list)
    early: list[tuple[int, Note]] = field(default_factory=list)
    late: list[tuple[int, Note]] = field(default_factory=list)
    has_more: bool = False


@dataclass(slots=True)
class _Waiting:
    ask: LogRequest
    resend_at: int = 0
    needs: int | None = None
    is_written: bool = False


class Member:
    """One Region's member of the log. Members are numbered from 1, as in `strong.regions`."""

    def __init__(
        self, strong: Strong, region: str, log: StoredLog, now: int, chance: Callable[[int], int]
    ) -> None:
        mark, everyone = log.mark, frozenset(range(1, len(strong.regions) + 1))
        self.applied = mark.applied
        self.settled = mark.dropped
        self._regions = strong.regions
        self._log = log
        self._own = strong.regions.index(region) + 1
        start = Start(self._own, max(mark.commit, mark.applied.entry), Configuration(everyone), now)
        self._raft = Raft(start, log, SETTINGS, chance)
        self._ordering: Ordering | None = None
        self._others_applied = dict.fromkeys(everyone - {self._own}, 0)
        self._waiting: dict[int, _Waiting] = {}
        self._notes: list[tuple[int, Note]] = []
        self._asked = 0
        self._marked_at = now

    @property
    def leader(self) -> str | None:
        return self.region_of(self._raft.leader)

    def region_of(self, member: int) -> str | None:
        return None if member == NO_REPLICA else self._regions[member - 1]

    def deadline(self, now: int) -> int:
        """Return when the next turn is due at the latest."""
        return min(now + RESEND_MILLISECONDS, self._raft.deadline() or now)

    def ask(self, ask: LogRequest) -> int:
        """Queue a request, and return the number by which `outcomes` will name it."""
        self._asked = number = self._asked + 1
        own = ask._replace(origin=self._own, life=self._log.mark.life, number=number, term=0)
        self._waiting[number] = _Waiting(own)
        return number

    def give_up(self, number: int) -> bool:
        """Forget a request. Return whether it may have been sent, and so may still take effect."""
        waiting = self._waiting.pop(number, None)
        return waiting is None or waiting.ask.term > 0

    def receive(self, now: int, head: Head, notes: Iterable[Note]) -> None:
        """Take in another member's message. Call this only between turns."""
        # We once reported more than we have now, so this Region was put back from a copy.
        if head.settled > self._log.mark.applied.entry:
            raise ReplicaDamaged(f"this Region has forgotten entry {head.settled}")
        sender = self._regions.index(head.source_region) + 1
        self._others_applied[sender] = head.applied
        self.settled = max(self.settled, head.settled)
        for note in notes:
            self._take(now, sender, note)

    def unreachable(self, now: int, region: str) -> None:
        self._raft.unreachable(now, self._regions.index(region) + 1)

    def turn(self, now: int) -> Turn:
        self._raft.tick(now)
        self._send_asks(now)
        turn, ready = Turn(self._log.mark), self._raft.ready()
        if ready is not None:
            self._follow(now, ready, turn)
        turn.early += self._notes
        self._notes = []
        if turn.number or now >= self._marked_at + MARK_MILLISECONDS:
            self._mark(turn, ready.entries if ready else [])
            self._marked_at = now
        return turn

    def stored(self, now: int, turn: Turn) -> None:
        self._log.mark = turn.mark
        if turn.number:
            self._raft.persisted(now, turn.number)

    def outcomes(self) -> dict[int, Outcome]:
        applied, over = self.applied, {}
        for number, each in self._waiting.items():
            is_answered = each.needs is not None and each.needs <= applied.entry
            # Terms never fall along the log, so no entry of the write's term can follow.
            is_outlived = each.ask.kind is Kind.WRITE and 0 < each.ask.term < applied.term
            if each.is_written or is_answered or is_outlived or applied.sealed_by:
                sealed_by = self.region_of(applied.sealed_by)
                over[number] = Outcome(applied.entry, each.is_written, sealed_by)
        for number in over:
            del self._waiting[number]
        return over

    def unapplied(self) -> Unapplied | None:
        """Return the next committed writes. Their versions grow, so applying twice is harmless."""
        index, _, stamp, sealed_by = self.applied
        last = min(self._raft.applied_index, index + WRITES_MAX)
        if last == index:
            return None
        entries, writes, own = self._log.entries(index + 1, last + 1, APPLY_BYTES_MAX), [], []
        for ask in (read_request(each.data) for each in entries if each.data):
            if sealed_by or ask.kind is Kind.SEAL:
                sealed_by = sealed_by or ask.origin
                break
            stamp = max(stamp + 1, ask.stamp)
            version = stamp, region_number(self._regions[ask.origin - 1])
            writes.append(Write(ask.key, version, version, xxh3_64_intdigest(ask.item), ask.item))
            if ask.origin == self._own:
                own.append(ask)
        reached = Applied(entries[-1].index, entries[-1].term, stamp, sealed_by)
        return Unapplied(writes, own, reached)

    def was_applied(self, done: Unapplied) -> None:
        self.applied = done.reached
        # A Region that was put back from a copy uses a life and its numbers again.
        for ask in done.own:
            if (waiting := self._waiting.get(ask.number)) and waiting.ask == ask:
                waiting.is_written = True

    def _send_asks(self, now: int) -> None:
        """Send or resend the waiting requests to the leader.

        A write is never sent in a second term, because `outcomes` judges it by its first.
        """
        leader, term = self._raft.leader, self._raft.term
        for each in self._waiting.values() if leader != NO_REPLICA else ():
            if each.ask.term != term and not (each.ask.kind is Kind.WRITE and each.ask.term):
                each.ask, each.resend_at = each.ask._replace(term=term), now
            if each.ask.term == term and each.needs is None and each.resend_at <= now:
                each.resend_at = now + RESEND_MILLISECONDS
                self._send(now, leader, each.ask)

    def _send(self, now: int, receiver: int, note: Note) -> None:
        if receiver == self._own:
            self._take(now, receiver, note)
        else:
            self._notes.append((receiver, note))

    def _take(self, now: int, sender: int, note: Note) -> None:
        raft = self._raft
        with suppress(Refusal):  # Whatever matters is sent again.
            if isinstance(note, Reply):
                if note.life == self._log.mark.life and note.number in self._waiting:
                    self._waiting[note.number].needs = note.needs
            elif not isinstance(note, LogRequest):
                if note.sender == sender:
                    raft.step(now, note)
            elif raft.leads and (note.term, note.origin) == (raft.term, sender):
                if self._ordering is None or self._ordering.term != raft.term:
                    self._ordering = Ordering(raft)
                if (needs := self._ordering.take(now, note)) is not None:
                    self._send(now, sender, Reply(note.life, note.number, needs))

    def _follow(self, now: int, ready: Ready, turn: Turn) -> None:
        turn.number, turn.has_more = ready.number, bool(ready.number or ready.committed)
        turn.early += ((each.receiver, each) for each in ready.messages)
        turn.late += ((each.receiver, each) for each in ready.messages_after_persistence)
        if (hard := ready.hard_state) is not None:
            turn.mark = turn.mark._replace(term=hard.term, vote=hard.vote, commit=hard.commit)
        if ready.committed:  # They are read from the log again, as fast as they can be applied.
            self._raft.applied(now, ready.committed[-1].index)
        for read in ready.read_states:
            ask = read.context
            assert isinstance(ask, LogRequest)
            self._send(now, ask.origin, Reply(ask.life, ask.number, read.index))

    def _mark(self, turn: Turn, entries: list[Entry]) -> None:
        before = self._log.mark
        self.settled = max(self.settled, min(before.applied.entry, *self._others_applied.values()))
        # A leader sends again what was not acknowledged, and has no snapshot to send instead.
        needless = min(self.settled, self._raft.applied_and_replicated())
        dropped = min(max(needless, before.dropped), before.dropped + DROPPED_MAX)
        self._raft.compact(dropped)
        turn.mark = turn.mark._replace(
            dropped=dropped,
            dropped_term=self._log.term(dropped),
            last=entries[-1].index if entries else before.last,
            applied=self.applied,
        )
        if entries or turn.mark != before:
            turn.records = self._log.writes(turn.mark, entries)
