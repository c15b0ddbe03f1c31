"""The evidence on which the operator deletes a volume or a pool. Pure.

A volume that may be sound goes only when every partition has three whole copies without it. One
that is known to be of no more use goes while every partition keeps a majority. A timeout or the
scheduler's message may make a replacement due, but allows none.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import ClassVar

from stator_core.evidence import Evidence
from stator_core.problems import Cause
from stator_operator.pools.observation import ObservedClaim, ObservedPod, ObservedPool

NOBODY_ANSWERS = "the supervisor does not answer"


@dataclass(frozen=True, slots=True)
class VolumeEvidence(Evidence):
    """The evidence for deleting one claim. It does not hold for a later claim of that name."""

    claim: str
    uid: str
    is_audited: ClassVar[bool] = True


@dataclass(frozen=True, slots=True)
class NeverProvided(VolumeEvidence):
    is_audited: ClassVar[bool] = False  # The control store may be waiting for its pod.

    @property
    def reason(self) -> str:
        return "it has never had a volume"


def never_provided(claim: ObservedClaim) -> NeverProvided | None:
    return NeverProvided(claim.name, claim.uid) if claim.is_unprovided else None


@dataclass(frozen=True, slots=True)
class CopiesElsewhere(VolumeEvidence):
    @property
    def reason(self) -> str:
        return "every partition has three whole copies on other volumes"


def copies_elsewhere(claim: ObservedClaim, observed: ObservedPool) -> CopiesElsewhere | None:
    return None if lack_of_copies(claim, observed) else CopiesElsewhere(claim.name, claim.uid)


def lack_of_copies(claim: ObservedClaim, observed: ObservedPool) -> str | None:
    """Return why a volume that may be sound must stay.

    Nobody knows which partitions a silent volume once held, so all of them must be whole.
    """
    if observed.nodes is None:
        return NOBODY_ANSWERS
    if observed.lacking is None or not observed.hears_any_node:
        return "nobody knows whether all partitions have their replicas"
    if observed.unseen_kept:
        return with_kept_table("not every partition is known to be whole", observed)
    # A node that nobody has met may be on any volume.
    own = [each for each in observed.nodes if each.pod in (claim.pod_name, "")]
    if held := sum(max(each.replicas, each.needed) for each in own):
        return f"it still holds {held} replicas"
    if any(each.is_heard and not each.is_draining for each in own):
        return "its node may still be given replicas"
    if observed.lacking:
        return f"{observed.lacking} partitions lack a replica"
    holders = {each.node_id for each in observed.nodes if each.replicas}
    for problem in observed.problems:
        if problem.cause == Cause.FILE_DAMAGED.value and problem.node_id in holders:
            return f"pod {problem.pod} has a damaged file"
    return None


def with_kept_table(obstacle: str, observed: ObservedPool) -> str:
    """Add what a person can do about a kept table that can be neither repaired nor moved."""
    if not observed.unseen_kept:
        return obstacle
    name = observed.unseen_kept[0]
    return (
        f"{obstacle}; the deleted table {name} lacks its key or a majority: bring that back, or"
        f" give the table up with `kubectl stator purge {name}`"
    )


@dataclass(frozen=True, slots=True)
class ReplacementRequested(VolumeEvidence):
    @property
    def reason(self) -> str:
        return "a person asked for its replacement"


@dataclass(frozen=True, slots=True)
class DamageReported(VolumeEvidence):
    damage: str

    @property
    def reason(self) -> str:
        return f"its node has reported a damaged file: {self.damage}"


@dataclass(frozen=True, slots=True)
class MachineDeleted(VolumeEvidence):
    machine: str

    @property
    def reason(self) -> str:
        return f"its volume was on Node {self.machine}, which has been deleted"


def unusable(
    claim: ObservedClaim, pod: ObservedPod, observed: ObservedPool
) -> VolumeEvidence | None:
    """Return the evidence for a volume that need not wait for a third copy elsewhere."""
    return None if lack_of_majority(claim, observed) else _cause(claim, pod, observed)


def may_be_sound(claim: ObservedClaim, pod: ObservedPod, observed: ObservedPool) -> bool:
    return not claim.is_unprovided and _cause(claim, pod, observed) is None


def _cause(claim: ObservedClaim, pod: ObservedPod, observed: ObservedPool) -> VolumeEvidence | None:
    if claim.is_ending or pod.is_to_be_replaced:
        return ReplacementRequested(claim.name, claim.uid)
    if pod.damage:
        return DamageReported(claim.name, claim.uid, pod.damage)
    if claim.deleted_machine and not observed.is_heard(pod.name):
        return MachineDeleted(claim.name, claim.uid, claim.deleted_machine)
    return None


def lack_of_majority(claim: ObservedClaim, observed: ObservedPool) -> str | None:
    """Return why even a volume that is of no more use must stay."""
    if observed.nodes is None:
        return NOBODY_ANSWERS
    node = observed.node_of(claim.pod_name)
    if needed := sum(each.needed for each in observed.nodes if not each.is_heard or each is node):
        text = f"{needed} partitions would have no majority of good copies without it"
        return with_kept_table(text, observed)
    return None


def lack_of_leaders(observed: ObservedPool) -> str | None:
    """Return why a volume must stay while partitions may have no leader.

    A partition that no running node reports may have its only copy on any silent volume.
    """
    if observed.leaderless is None:
        return NOBODY_ANSWERS
    return f"{observed.leaderless} partitions have no leader" if observed.leaderless else None


@dataclass(frozen=True, slots=True)
class PoolEmptied(VolumeEvidence):
    table_name: str

    @property
    def reason(self) -> str:
        return f"its pool was to go with table {self.table_name}, and neither has nor keeps a table"


def pool_emptied(
    table_name: str, tables: Collection[str], observed: ObservedPool
) -> tuple[PoolEmptied, ...] | None:
    """Return the evidence for all claims of the pool that the deleted `table_name` has left.

    `tables` are those that its leading supervisor has just listed: living, kept or witnesses.
    """
    if tables or not observed.hears_any_node:
        return None
    return tuple(PoolEmptied(each.name, each.uid, table_name) for each in observed.claims)
