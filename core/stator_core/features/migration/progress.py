"""How far the migration of one table has come: its stored form, its state, and when to switch.

Invariant: what is stored is never ahead of the target, and any older version is safe to go on from.
"""

from __future__ import annotations

import zlib
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final

import orjson

from stator_core.features.migration import shards
from stator_core.features.migration.comparison import Tally
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.features.migration.shards import Shard

VERSION: Final = 1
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
    """Times are the source's, but `finished_at` is the target's: the way back begins there."""

    source: str  # `definition.identity`
    target: str
    stream: str
    origin: str  # SCAN, BACK or an export's ARN
    since: float  # The copy has every change before this.
    parts: list[Part]
    items_expected: int = 0
    shards: dict[str, Shard] = field(default_factory=dict)
    changes: int = 0
    last_write_at: float = 0.0  # when a client's record was last read
    comparison: Tally | None = None
    notes: list[str] = field(default_factory=list)  # what the target lacks
    finished_at: float | None = None

    @property
    def read_until(self) -> float:
        return shards.read_until(dict(self.shards), self.since)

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

    def is_safe(self, asked_at: float, quiet_seconds: float) -> bool:
        """Whether both are equal, and the stream has been without writes since the user asked."""
        quiet_since = max(asked_at, self.last_write_at)
        return self.state is State.READY and self.read_until >= quiet_since + quiet_seconds

    def line(self, now: float) -> str:
        copied = sum(each.items for each in self.parts)
        if self.state is State.FINISHED:
            return f"finished: {copied:,} items copied, {self.changes:,} changes applied"
        facts = [f"{self.changes:,} changes applied", f"lag {max(now - self.read_until, 0):.1f} s"]
        if self.state is State.COPYING:
            expected = f" of about {self.items_expected:,}" if self.items_expected > copied else ""
            facts.insert(0, f"{copied:,}{expected} items")
        elif self.state is State.READY and self.last_write_at:
            facts.append(f"last write {max(now - self.last_write_at, 0):.0f} s ago")
        elif self.comparison is not None and self.state is not State.READY:
            facts.insert(0, f"{self.comparison.items:,} items")
        return f"{self.state}: {', '.join(facts)}"

    def check_is_of(self, source: str, target: str, origin: str) -> None:
        """Raises NeedsDecision for the progress of another migration."""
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
    """A byte of the version, then JSON in zlib's format, which has a checksum."""
    return bytes([VERSION]) + zlib.compress(orjson.dumps(progress))


def decode(stored: bytes) -> Progress:
    """Raises NeedsDecision."""
    if stored and stored[0] > VERSION:
        raise NeedsDecision(
            f"the progress has version {stored[0]}, and this Stator reads {VERSION}: "
            "it is damaged, or a later Stator wrote it. Go on with that one"
        )
    try:
        if stored[:1] != bytes([VERSION]):
            raise ValueError("it has no version")
        members = orjson.loads(zlib.decompress(stored[1:]))
        members["parts"] = [Part(**each) for each in members["parts"]]
        members["shards"] = {name: Shard(**each) for name, each in members["shards"].items()}
        members["comparison"] = members["comparison"] and Tally(**members["comparison"])
        return Progress(**members)
    except (zlib.error, ValueError, TypeError, KeyError, AttributeError) as error:
        raise NeedsDecision(f"the progress is damaged ({error}). {BEGIN_AGAIN}") from None
