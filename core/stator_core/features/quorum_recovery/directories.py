"""Decides from its nodes' seals what `stator local --zones 3` does with their directories."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from stator_core.evidence import Evidence
from stator_core.features.quorum_recovery.recovery import Scope, Seal, furthest, plan_id_of
from stator_core.features.quorum_recovery.survey import Survey


def plan_that_seals(surveys: Sequence[Survey]) -> str | None:
    """Return the plan for which the pool of these nodes waits to be copied.

    A sealed node beside those of another incarnation is an old one, put back into a living pool.
    """
    incarnations = {survey.incarnation for survey in surveys if survey.incarnation}
    stored = furthest(copy for survey in surveys for copy in survey.recoveries)
    for plan_id, recovery in stored.items():
        is_waiting = recovery.scope is Scope.POOL and recovery.seal is Seal.SEALED
        if is_waiting and incarnations == {recovery.incarnation}:
            return plan_id
    return None


def seal_of(plan_id: str, sources: Sequence[Survey]) -> Seal:
    """Return how far a recovery is. It counts as cancelled only once no source holds on to it."""
    stored = [copy for survey in sources for copy in survey.recoveries if copy.plan_id == plan_id]
    if not stored:
        return Seal.SEALED
    seal = furthest(stored)[plan_id].seal
    is_disputed = seal is Seal.CANCELLED and any(copy.seal is not seal for copy in stored)
    return Seal.SEALED if is_disputed else seal


def nodes_of_successor(plan_id: str, surveys: Iterable[Survey]) -> list[str]:
    """Return the nodes that hold nothing but this recovery's copy, if anything."""
    return [
        survey.node_id
        for survey in surveys
        if not survey.incarnation
        or (survey.is_provisional and plan_id_of(survey.incarnation) == plan_id)
    ]


@dataclass(frozen=True, slots=True)
class DirectoryEvidence(Evidence):
    plan_id: str


@dataclass(frozen=True, slots=True)
class SuccessorAccepted(DirectoryEvidence):
    """Holds for the directories that the recovery has read."""

    @property
    def reason(self) -> str:
        return f"a person has accepted the result of recovery {self.plan_id}"


@dataclass(frozen=True, slots=True)
class SuccessorCancelled(DirectoryEvidence):
    """Holds for the directories that the recovery was filling."""

    @property
    def reason(self) -> str:
        return f"a person has cancelled recovery {self.plan_id} before its result served"


def directories_unwanted(plan_id: str, seal: Seal, *, has_served: bool) -> DirectoryEvidence | None:
    """Return the evidence once a recovery has ended. A result that has served is never given up."""
    if seal is Seal.ACCEPTED:
        return SuccessorAccepted(plan_id)
    return SuccessorCancelled(plan_id) if seal is Seal.CANCELLED and not has_served else None
