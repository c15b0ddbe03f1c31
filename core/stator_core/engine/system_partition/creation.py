"""Agrees on the first replicas of the system partition. Version 1.

No Raft group exists yet that could decide it, and supervisors may race. So this one value is chosen
by Paxos (Lamport, "Paxos Made Simple"): supervisors propose, and storage nodes accept.
Invariant: once a majority of the nodes has accepted a proposal, every later one equals it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

VERSION: Final = 1
REPLICAS: Final = 3
NODES_MIN: Final = 2  # with fewer no table could be made


class Ballot(NamedTuple):
    """Numbers one attempt.

    No two may share a ballot, or `latest` could not tell which proposal was chosen.
    """

    number: int = 0
    supervisor: str = ""


NO_BALLOT: Final = Ballot()


class Proposal(NamedTuple):
    """The first replicas' nodes. `is_new`: the cluster held nothing, so no record is moved in."""

    node_ids: tuple[str, ...]
    is_new: bool


@dataclass(frozen=True, slots=True)
class Acceptor:
    """What one node has promised and accepted. It must be durable before it is reported."""

    promised: Ballot = NO_BALLOT
    accepted_at: Ballot = NO_BALLOT
    accepted: Proposal | None = None

    def asked(self, ballot: Ballot, proposal: Proposal | None) -> Acceptor:
        """Return the state after promising `ballot`, or accepting `proposal` if one is given.

        A ballot below the promised one changes nothing.
        """
        if ballot < self.promised:
            return self
        if proposal is None:
            return replace(self, promised=ballot)
        return Acceptor(ballot, ballot, proposal)

    def to_json(self) -> dict[str, Any]:
        return {
            "version": VERSION,
            "promised": list(self.promised),
            "accepted_at": list(self.accepted_at),
            "accepted": None if self.accepted is None else list(self.accepted),
        }


def proposal_of(members: list[Any] | None) -> Proposal | None:
    return None if members is None else Proposal(tuple(members[0]), members[1])


def from_json(members: dict[str, Any]) -> Acceptor:
    """Read an acceptor from JSON. Raises ValueError for another version."""
    if (version := members["version"]) != VERSION:
        raise ValueError(f"a node's promise is of version {version}, this code reads {VERSION}")
    ballots = Ballot(*members["promised"]), Ballot(*members["accepted_at"])
    return Acceptor(*ballots, proposal_of(members["accepted"]))


def is_quorum(count: int, nodes: int) -> bool:
    """Return whether `count` is a quorum. `nodes` includes silent nodes and silent addresses."""
    return count >= NODES_MIN and 2 * count > nodes


def latest(acceptors: Iterable[Acceptor]) -> Proposal | None:
    """Return the proposal accepted at the highest ballot, which must be proposed again, or None."""
    return max(acceptors, key=lambda each: each.accepted_at, default=Acceptor()).accepted


def first_nodes(zones: Mapping[str, str]) -> tuple[str, ...]:
    """Choose up to three of these nodes, in as many zones as possible."""
    taken: Counter[str] = Counter()
    ranks = {}
    for node_id in sorted(zones):
        ranks[node_id] = taken[zones[node_id]]
        taken[zones[node_id]] += 1
    return tuple(sorted(ranks, key=ranks.__getitem__)[:REPLICAS])
