"""Decides the transactions that were open at a loss, and finds those that may be torn.

A lock becomes its item if a surviving decision commits it. Logs keep their last entries, so they
also show a transaction that one partition has finished and another's survivor has never seen. A
partition's timestamps grow, and a commit's is greater than those of its locks. So a source that has
logged something since a commit has all of its locks.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import NamedTuple

from stator_core.engine.transactions.messages import ABORTED, CANCELLED, Finish
from stator_core.features.quorum_recovery.sources import Source
from stator_core.json_types import Json
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import (
    ANCHOR_BYTES,
    DECISION,
    LOCK,
    Attempt,
    Decision,
    Effect,
    Lock,
    read_decision,
    read_lock,
)


class Touched(NamedTuple):
    """An item of an attempt. Of one that a survivor has never seen, `key` is only the anchor."""

    attempt_id: bytes
    primary: bytes
    key: bytes

    @property
    def attempt(self) -> Attempt:
        return Attempt(self.attempt_id, self.primary)


class Horizon:
    """How far the sources have come."""

    def __init__(self, sources: Iterable[Source]) -> None:
        self._sources = sorted(sources, key=lambda source: source.start)
        self._starts = [source.keys[0] for source in self._sources]

    def source_of(self, key: bytes) -> Source | None:
        at = bisect_right(self._starts, key) - 1
        return self._sources[at] if at >= 0 and key < self._sources[at].keys[1] else None

    def ends_before(self, key: bytes, stamp: int) -> bool:
        source = self.source_of(key)
        return source is not None and source.logged_until < stamp


@dataclass(slots=True)
class Traces:
    """What the replicas show of the transactions that have to do with a source.

    `locks` are open. `written` are the items of commits that may be later than some source.
    `undone` are locks that were rolled back, though a deposed leader may have logged a commit.
    """

    locks: list[Touched] = field(default_factory=list)
    written: list[Touched] = field(default_factory=list)
    decisions: list[Decision] = field(default_factory=list)
    undone: list[Touched] = field(default_factory=list)

    def add_entry(
        self,
        stamp: int,
        writes: Sequence[StoredWrite],
        taken: dict[bytes, Lock],
        of: Horizon,
        sought: Set[bytes],
    ) -> None:
        """Add what the next entry of a log shows, and all that it shows of the `sought` attempts.

        `taken` has the locks that the log has taken so far, and not ended.
        """
        items = {key for family, key, _ in writes if family == "items"}
        for family, key, value in writes:
            if family != "transactions":
                continue
            if key.startswith(DECISION) and value is not None:
                found = read_decision(key, value)
                is_late = any(of.ends_before(anchor, found.commit_time) for anchor in found.anchors)
                if is_late or found.attempt_id in sought:
                    self._add_commit(key[len(DECISION) :][:ANCHOR_BYTES], found, items)
            elif key.startswith(LOCK) and value is not None:
                taken[key] = read_lock(key, value)
            elif (lock := taken.pop(key, None)) is None:
                continue
            elif lock.item_key in items:
                if of.ends_before(lock.attempt.primary, stamp):
                    self.written.append(touched_by(lock))
            elif lock.attempt.id in sought and lock.effect in (Effect.PUT, Effect.DELETE):
                self.undone.append(touched_by(lock))

    def _add_commit(self, primary: bytes, found: Decision, items: Set[bytes]) -> None:
        self.decisions.append(found)
        own = (item for item in sorted(items) if item.startswith(primary))
        self.written += (Touched(found.attempt_id, primary, item) for item in own)

    @property
    def attempt_ids(self) -> set[bytes]:
        decided = {found.attempt_id for found in self.decisions}
        return decided | {touched.attempt_id for touched in (*self.locks, *self.written)}

    def to_json(self) -> Json:
        return {
            "locks": [[part.hex() for part in touched] for touched in self.locks],
            "written": [[part.hex() for part in touched] for touched in self.written],
            "undone": [[part.hex() for part in touched] for touched in self.undone],
            "decisions": [
                [found.attempt_id.hex(), found.commit_time, [each.hex() for each in found.anchors]]
                for found in self.decisions
            ],
        }

    def add_json(self, members: Json) -> None:
        self.locks += (Touched(*map(bytes.fromhex, parts)) for parts in members["locks"])
        self.written += (Touched(*map(bytes.fromhex, parts)) for parts in members["written"])
        self.undone += (Touched(*map(bytes.fromhex, parts)) for parts in members["undone"])
        for attempt_id, commit_time, anchors in members["decisions"]:
            decoded = [bytes.fromhex(anchor) for anchor in anchors]
            self.decisions.append(Decision(bytes.fromhex(attempt_id), commit_time, decoded))


def touched_by(lock: Lock) -> Touched:
    return Touched(lock.attempt.id, lock.attempt.primary, lock.item_key)


class Resolution(NamedTuple):
    """`committed` are the attempts whose locks in the sources become items.

    `finishes` end the decided locks of other tables, once the copies serve.
    """

    committed: list[bytes]
    finishes: list[Finish]
    doubtful: list[Touched]


def undecided_elsewhere(traces: Traces, horizon: Horizon) -> set[Attempt]:
    """Return the attempts that hold locks in a source, and whose primary is in no source."""
    return {lock.attempt for lock in traces.locks if horizon.source_of(lock.primary) is None}


def resolve(traces: Traces, horizon: Horizon, answered: Mapping[bytes, int]) -> Resolution:
    """`answered` has the resolutions of `undecided_elsewhere`, by the attempt's id."""
    decisions = {found.attempt_id: found for found in traces.decisions}
    times = {attempt_id: found.commit_time for attempt_id, found in decisions.items()}
    times |= {key: time for key, time in answered.items() if time != ABORTED}
    commits = {attempt_id for attempt_id, time in times.items() if time != CANCELLED}
    lacking = [
        Touched(found.attempt_id, b"", anchor)
        for found in decisions.values()
        if found.attempt_id in commits
        for anchor in _lacking_anchors(found, traces, horizon)
    ]
    lacking += (touched for touched in traces.undone if touched.attempt_id in commits)
    torn = {touched.attempt_id for touched in lacking}
    seen = (*traces.locks, *traces.written)
    doubtful = [each for each in seen if each.attempt_id in torn or each.attempt_id not in times]
    finishes = [
        Finish(anchor, found.attempt_id, found.commit_time)
        for found in decisions.values()
        for anchor in found.anchors
        if horizon.source_of(anchor) is None
    ]
    committed = commits.intersection(lock.attempt_id for lock in traces.locks)
    return Resolution(sorted(committed), finishes, sorted({*doubtful, *lacking}))


def _lacking_anchors(found: Decision, traces: Traces, horizon: Horizon) -> Iterator[bytes]:
    locked = [lock.key for lock in traces.locks if lock.attempt_id == found.attempt_id]
    for anchor in found.anchors:
        is_locked = any(key.startswith(anchor) for key in locked)
        if not is_locked and horizon.ends_before(anchor, found.commit_time):
            yield anchor
