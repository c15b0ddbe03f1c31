"""How far the migration of one table has come: its stored form, and its state.

Invariant: what is stored is never ahead of the target, and any earlier save is safe to go on from.
"""

from __future__ import annotations

import zlib
from dataclasses import dataclass, field, fields
from enum import StrEnum
from typing import Any, Final

import orjson

from stator_core.converters import converted
from stator_core.features.migration import shards
from stator_core.features.migration.comparison import Tally
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.features.migration.shards import Shard

VERSION: Final = 2
SCAN: Final = "a Scan"
BACK: Final = "the way back"


class State(StrEnum):
    COPYING = "copying"
    CATCHING_UP = "catching up"
    COMPARING = "comparing"
    DIFFERENT = "different"
    READY = "ready"
    FINISHED = "finished"


@dataclass(frozen=True, slots=True)
class Part:
    """A segment of a Scan, or a file of an export. `position` is the Scan's last key."""

    items: int = 0
    position: dict[str, Any] | None = None
    is_done: bool = False


@dataclass(slots=True)
class Progress:
    """The stored progress of one table.

    Times are by the source's clock, but `finished_at` is by the target's, because the way back
    begins there.
    """

    source: str  # `definition.identity`
    target: str
    stream: str
    origin: str  # SCAN, BACK or an export's ARN
    since: float  # The copy has every change before this.
    parts: list[Part]
    items_expected: int = 0
    shards: dict[str, Shard] = field(default_factory=dict)  # the current ones: see `lineage.py`
    ended: list[str] = field(default_factory=list)  # the last shards that were read to their end
    passed_over: dict[str, float] = field(default_factory=dict)  # unlisted parents, and since when
    changes: int = 0
    last_write_at: float = 0.0  # when a client's record was last read
    comparison: Tally | None = None
    last_comparison: Tally | None = None  # that of `finish`, while nobody writes
    source_ahead: float = 0.0  # by how many seconds its clock is ahead of the target's
    notes: list[str] = field(default_factory=list)  # what the target lacks
    finished_at: float | None = None

    @property
    def read_until(self) -> float:
        return shards.read_until(self.shards, self.since)

    @property
    def state(self) -> State:
        if self.finished_at is not None:
            return State.FINISHED
        if not all(each.is_done for each in self.parts):
            return State.COPYING
        if self.comparison is None:
            return State.CATCHING_UP
        if not self.comparison.is_complete:
            return State.COMPARING
        return State.READY if self.comparison.is_equal else State.DIFFERENT

    @property
    def is_scanning_for_finish(self) -> bool:
        tally = self.last_comparison
        return tally is not None and not tally.is_complete and not tally.awaited

    def line(self, now: float) -> str:
        copied = sum(each.items for each in self.parts)
        if self.state is State.FINISHED:
            return f"finished: {copied:,} items copied, {self.changes:,} changes applied"
        facts = [f"{self.changes:,} changes applied", f"lag {max(now - self.read_until, 0):.1f} s"]
        if self.state is State.COPYING:
            expected = f" of about {self.items_expected:,}" if self.items_expected > copied else ""
            facts.insert(0, f"{copied:,}{expected} items")
        elif self.state is State.READY and self.last_comparison is not None:
            facts.insert(0, f"the last comparison has {self.last_comparison.so_far()}")
        elif self.state is State.READY and self.last_write_at:
            facts.append(f"last write {max(now - self.last_write_at, 0):.0f} s ago")
        elif self.comparison is not None and self.state is not State.READY:
            facts.insert(0, self.comparison.so_far())
        return f"{self.state}: {', '.join(facts)}"

    def check_is_of(self, source: str, target: str, origin: str) -> None:
        """Raise NeedsDecision if this is the progress of another migration."""
        for what, stored, given in (
            ("from", self.source, source),
            ("into", self.target, target),
            ("by", self.origin, origin),
        ):
            if stored != given:
                raise NeedsDecision(
                    f"the target has the progress of another migration: {what} {stored}, "
                    f"not {given}. {BEGIN_AGAIN}"
                )


def encode(progress: Progress) -> bytes:
    """Encode the progress as a byte of the version, then JSON in zlib's checksummed format.

    Other threads go on meanwhile. `ended` is copied before `shards`, so it is never the newer one.
    """
    ended, current = list(progress.ended), dict(progress.shards)
    members = {each.name: getattr(progress, each.name) for each in fields(progress)}
    members |= {"ended": ended, "shards": {name: _row(each) for name, each in current.items()}}
    return bytes([VERSION]) + zlib.compress(orjson.dumps(members))


def decode(stored: bytes) -> Progress:
    """Decode a stored progress. Raises NeedsDecision."""
    if stored and stored[0] > VERSION:
        raise NeedsDecision(
            f"the progress has version {stored[0]}, and this Stator reads {VERSION}: "
            "it is damaged, or a later Stator wrote it. Go on with that one"
        )
    try:
        if not stored or not stored[0]:
            raise ValueError("it has no version")
        members = orjson.loads(zlib.decompress(stored[1:]))
        members = converted("migration progress", members, stored[0], VERSION)
        members["parts"] = [Part(**each) for each in members["parts"]]
        members["shards"] = {name: Shard(*row) for name, row in members["shards"].items()}
        members["last_comparison"] = _tally(members["last_comparison"])
        members["comparison"] = _tally(members["comparison"])
        return Progress(**members)
    except (zlib.error, ValueError, TypeError, KeyError, AttributeError) as error:
        raise NeedsDecision(f"the progress is damaged ({error}). {BEGIN_AGAIN}") from None


def _row(shard: Shard) -> tuple[Any, ...]:
    """Return a shard's fields in their order, with its time cut to tenths of a second.

    Further digits would take a fifth of the progress.
    """
    until = int(shard.read_until * 10) / 10
    flags = shard.is_old, shard.is_skipping, shard.has_ended
    return until, *flags, shard.sequence, shard.sequence_time


def _tally(members: dict[str, Any] | None) -> Tally | None:
    return None if members is None else Tally(**members)
