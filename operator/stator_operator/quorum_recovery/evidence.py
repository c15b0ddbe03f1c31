"""The evidence on which a recovery's volumes are deleted. Pure.

An empty pod of one generation may have joined the pool that runs on another. Its volume goes only
when that pool has nothing on it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar

from stator_operator.pools.evidence import VolumeEvidence
from stator_operator.pools.observation import ObservedClaim
from stator_operator.quorum_recovery.observation import ObservedRecovery, plan_of


@dataclass(frozen=True, slots=True)
class ResultAccepted(VolumeEvidence):
    plan_id: str

    @property
    def reason(self) -> str:
        return f"a person has accepted the result of recovery {self.plan_id}"


def is_accepted(recovery: ObservedRecovery) -> bool:
    return recovery.result_serves and recovery.state_of(recovery.plan_id) == "ACCEPTED"


def accepted_generations(recovery: ObservedRecovery) -> dict[int, str]:
    """Return the earlier generations that may go, each with the plan that it was read for.

    Only its sources can say that an earlier recovery is accepted. The command looks for their
    tables in the pool before it tells them, and cannot do so while they are silent.
    """
    present = recovery.present
    serves = bool(present.incarnation) and present.nodes is not None
    if not (is_accepted(recovery) if recovery.sources else serves):
        return {}
    accepted = {recovery.plan_id, *(it.seal for it in recovery.words.values() if it.is_accepted)}
    return {
        number: min(plans)
        for number in recovery.others
        if (plans := set(map(plan_of, recovery.claims_of([number]))) - {""}) and plans <= accepted
    }


def result_accepted(recovery: ObservedRecovery) -> list[ResultAccepted] | None:
    """Return the evidence for the claims of those generations. The ones that prove it are last."""
    plans = accepted_generations(recovery)
    if not plans or not _hold_nothing(recovery.claims_of(plans), recovery):
        return None
    return [
        ResultAccepted(claim.name, claim.uid, plan_id)
        for number, plan_id in plans.items()
        for claim in sorted(
            recovery.claims_of([number]),
            key=lambda claim: (bool(claim.successor), recovery.word_of(claim).is_accepted),
        )
    ]


@dataclass(frozen=True, slots=True)
class CopyCancelled(VolumeEvidence):
    plan_id: str
    is_audited: ClassVar[bool] = False  # The earlier pool still lacks its control store.

    @property
    def reason(self) -> str:
        return f"recovery {self.plan_id} was cancelled before its copy served"


def is_cancelled(recovery: ObservedRecovery) -> bool:
    """Return whether the supervisor says so, or the sources do.

    No supervisor may be leading. But seals are final before a copy serves, so a source that has its
    data and has lost its seal proves that the copy never will.
    """
    if not (plan_id := recovery.plan_id):
        return False
    if recovery.state_of(plan_id) == "CANCELLED":
        return True
    if any(word.seal == plan_id for word in recovery.words.values()):
        return False
    words = [word for word in map(recovery.word_of, recovery.sources) if word.may_have_served]
    return any(not recovery.is_superseded(word.incarnation) for word in words)


def copy_cancelled(recovery: ObservedRecovery) -> list[CopyCancelled] | None:
    """Return the evidence for the present claims, and for earlier ones that the copy has used."""
    present = recovery.present
    claims = tuple(claim for claim in present.claims if not claim.is_ending)
    if not is_cancelled(recovery) or not _hold_nothing(claims, recovery):
        return None
    if present.incarnation is None and any(
        claim.birth or recovery.word_of(claim).may_have_served for claim in claims
    ):
        return None  # It has joined the earlier pool, and no supervisor says what it holds.
    used = [claim for claim in present.earlier_claims if recovery.word_of(claim).is_provisional]
    return [CopyCancelled(claim.name, claim.uid, recovery.plan_id) for claim in (*claims, *used)]


def _hold_nothing(claims: tuple[ObservedClaim, ...], recovery: ObservedRecovery) -> bool:
    """A node that answers and is not being drained may still be given replicas."""
    nodes = recovery.nodes_on(claims)
    return not any(node.replicas or (node.is_heard and not node.is_draining) for node in nodes)
