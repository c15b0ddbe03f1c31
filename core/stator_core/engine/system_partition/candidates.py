"""Compares supervisors, so that an impaired leader resigns if another could do better.

Standbys describe themselves whenever they look at the lease, and the system partition's leader
passes that on. None of it is stored or needed for safety: epochs alone decide who may write.
Invariant: a supervisor resigns only for one of a strictly better rank, so equally impaired ones do
not take turns.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Set
from dataclasses import asdict, dataclass
from typing import Any, Final

PRESENT_SECONDS: Final = 1.5  # A standby looks four times a second.
WAITING_SECONDS: Final = 5.0  # A gateway without a supervisor reads the account more often.
LOOK_SECONDS: Final = 0.5
# Looks are counted instead of seconds, so a process that was stopped does not resign on waking.
PATIENCE_LOOKS: Final = 10
RETRY_SECONDS: Final = 120.0  # before a supervisor that did no better is tried again


@dataclass(frozen=True, slots=True)
class Candidate:
    """A supervisor's health.

    `has_key`: its pool key opens the account. `disk`: what is wrong with its disk, if anything.
    `is_unreached`: gateways could not reach it when it last led. `nodes`: the storage nodes that it
    has links to.
    """

    name: str
    has_key: bool = True
    disk: str = ""
    is_unreached: bool = False
    nodes: frozenset[str] = frozenset()

    def to_json(self) -> dict[str, Any]:
        return asdict(self) | {"nodes": sorted(self.nodes)}


def from_json(members: Mapping[str, Any]) -> Candidate:
    nodes = frozenset(members["nodes"])
    said = members["name"], members["has_key"], members["disk"], members["is_unreached"]
    return Candidate(*said, nodes)


@dataclass(frozen=True, slots=True)
class Pool:
    """The storage nodes that a supervisor knows of, and the system partition's voters."""

    nodes: Set[str]
    voters: Set[str]

    def has_majority(self, of: Candidate) -> bool:
        return 2 * len(of.nodes & self.voters) > len(self.voters)

    def better(self, own: Candidate, others: Iterable[Candidate]) -> list[Candidate]:
        rank = self._rank(own)
        return [each for each in others if each.name != own.name and self._rank(each) > rank]

    def trouble(self, own: Candidate, beside: Candidate) -> str:
        """Return, for people, why `own` ranks below `beside`."""
        if own.disk and not beside.disk:
            return own.disk
        if own.is_unreached and self.has_majority(own):
            return "no gateway reaches it"
        missing = ", ".join(sorted(self.nodes - own.nodes))
        return f"it does not reach the storage nodes {missing}"

    def _rank(self, of: Candidate) -> tuple[bool, bool, bool, bool, int]:
        reached = len(of.nodes & self.nodes)
        return of.has_key, not of.disk, self.has_majority(of), not of.is_unreached, reached


class Candidates:
    """The standbys that the system partition's leader has heard lately. Times are monotonic."""

    def __init__(self) -> None:
        self._heard: dict[str, tuple[float, Candidate]] = {}
        self._gateway_at: float | None = None

    def note(self, candidate: Candidate, now: float) -> None:
        self._heard[candidate.name] = now, candidate

    def present(self, now: float) -> list[Candidate]:
        heard = self._heard.items()
        self._heard = {name: each for name, each in heard if now - each[0] <= PRESENT_SECONDS}
        return [candidate for _, candidate in self._heard.values()]

    def note_read(self, by: str, now: float) -> None:
        """Note who has read the account. A "gateway" does so only while it has no supervisor."""
        if by == "gateway":
            self._gateway_at = now

    def gateway_waits(self, now: float) -> bool:
        """Return whether some gateway gets no answer from a supervisor."""
        return self._gateway_at is not None and now - self._gateway_at <= WAITING_SECONDS


class Resigning:
    """Decides when a supervisor resigns. One instance serves all of a process's terms as leader."""

    def __init__(self) -> None:
        self._looks = 0
        self._offered: tuple[list[str], float] = [], 0.0  # to whom last, and until when that counts

    def look(
        self, own: Candidate, others: Iterable[Candidate], pool: Pool, now: float
    ) -> str | None:
        """Return why to resign, once another has ranked higher at PATIENCE_LOOKS looks.

        It does not resign for the same name again within RETRY_SECONDS. A supervisor takes a new
        name after it has led, so one that still has its name did not take the lease.
        """
        tried = self._offered[0] if now < self._offered[1] else []
        better = [each for each in pool.better(own, others) if each.name not in tried]
        # A new leader of the system partition has heard no standby and no gateway at first. If such
        # a look began the count again, each election there would cost the whole patience again.
        self._looks = self._looks + 1 if better else max(0, self._looks - 1)
        if self._looks < PATIENCE_LOOKS:
            return None
        self._looks = 0
        self._offered = [*tried, *(each.name for each in better)], now + RETRY_SECONDS
        return pool.trouble(own, better[0])
