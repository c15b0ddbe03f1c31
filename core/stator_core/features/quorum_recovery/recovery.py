"""A confirmed recovery, as each node stores it beside its data.

    SEALED -> FINAL -> ACCEPTED
          `-> CANCELLED

While it is SEALED or FINAL, its sources are stopped. A result serves only after the nodes that it
was read from have stored FINAL, and those then refuse to cancel. So a source and its copy never
both serve. Nodes remember ended recoveries, so that one which missed the end starts nothing again.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Final

from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.system_partition import birth
from stator_core.records import Record

ENDED_KEPT: Final = 8
PLAN_ID_DIGITS: Final = 12


class Scope(StrEnum):
    NONE = "NONE"
    TABLES = "TABLES"
    POOL = "POOL"  # The system partition is lost, so a new incarnation restores everything.


class Seal(StrEnum):
    SEALED = "SEALED"
    FINAL = "FINAL"
    ACCEPTED = "ACCEPTED"
    CANCELLED = "CANCELLED"


class Wish(StrEnum):
    CANCEL = "CANCEL"
    ACCEPT = "ACCEPT"


@dataclass(frozen=True, slots=True)
class Recovery(Record):
    """`tables` and `indexes` are identifiers, and `token_partitions` ids of partitions."""

    plan_id: str
    scope: Scope
    incarnation: str  # of its sources
    confirmed_at: float = 0.0
    confirmed_by: str = ""
    is_audited: bool = False  # It has passed a gateway, whose audit has therefore seen it.
    accepts_empty: bool = False
    tables: tuple[int, ...] = ()  # that its plan has shown as copied
    indexes: tuple[int, ...] = ()
    token_partitions: tuple[int, ...] | None = None  # that have survivors. None: none is lost.
    source_nodes: tuple[str, ...] = ()  # that the plan has counted on, in the order of asking
    nodes_needed: int = 0
    bytes_needed: int = 0  # in each zone
    seal: Seal = Seal.SEALED
    successor: str = ""  # the incarnation that is born for it
    first_nodes: tuple[str, ...] = ()  # of that birth
    given_up: tuple[str, ...] = ()  # earlier recoveries of its sources, whose results are lost

    @property
    def has_ended(self) -> bool:
        return self.seal in (Seal.ACCEPTED, Seal.CANCELLED)

    @property
    def replaces_pool(self) -> bool:
        """Whether its successor may have served, and so have writes that its sources lack."""
        return self.scope is Scope.POOL and self.seal in (Seal.FINAL, Seal.ACCEPTED)

    def holds(self, state: PartitionState | None) -> bool:
        """Return whether a replica is one of its sources. One without a state has no table."""
        if self.has_ended:
            return self.scope is Scope.POOL and self.seal is Seal.ACCEPTED
        if self.scope is Scope.POOL:
            return True
        return state is not None and state.table.identifier in self.tables

    def cancels_between(self, node_id: str, peer: str) -> bool:
        """Return whether one of these nodes may take a cancellation from the other.

        A source that has cancelled proves that no result serves. Two other nodes prove nothing.
        """
        return node_id in self.source_nodes or peer in self.source_nodes

    def in_order(self, node_ids: Iterable[str]) -> list[str]:
        """Return nodes in the order in which all ask them, so that the first one decides."""
        return sorted(node_ids, key=lambda node_id: (node_id not in self.source_nodes, node_id))


def plan_id_of(successor: str) -> str:
    """Return the recovery that an incarnation was born for. Its random part ends with that."""
    return birth.own_part(successor)[-PLAN_ID_DIGITS:]


def advanced(stored: Recovery | None, told: Recovery, *, is_decided: bool) -> Recovery:
    """Return what a node stores after it is told of a recovery.

    A recovery leaves SEALED once, and gets one successor. Only the supervisor's job knows whether
    a result serves, so its word `is_decided`, and settles a tie between two nodes. So is the
    acceptance of an orphan (`acceptance.py`).
    """
    if stored is None:
        return told
    if told.successor and not stored.successor:
        stored = replace(stored, successor=told.successor, first_nodes=told.first_nodes)
    may_change = stored.seal is Seal.SEALED or (is_decided and stored.seal is not Seal.ACCEPTED)
    return replace(stored, seal=told.seal) if may_change and told.seal != Seal.SEALED else stored


def furthest(copies: Iterable[Recovery]) -> dict[str, Recovery]:
    """Return each recovery by its id, as the node has it that has heard the most."""
    order = [Seal.SEALED, Seal.CANCELLED, Seal.FINAL, Seal.ACCEPTED]
    ranked = sorted(copies, key=lambda copy: (order.index(copy.seal), copy.successor))
    by_id = {copy.plan_id: copy for copy in ranked}
    return dict(sorted(by_id.items(), key=lambda entry: entry[1].confirmed_at))


def without_oldest(recoveries: Iterable[Recovery]) -> list[Recovery]:
    """Return those that hold a source, and the last few others."""
    ordered = sorted(recoveries, key=lambda recovery: recovery.confirmed_at)
    over = [recovery for recovery in ordered if recovery.has_ended and not recovery.holds(None)]
    return [recovery for recovery in ordered if recovery not in over[:-ENDED_KEPT]]
