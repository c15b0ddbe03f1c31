"""What is known of a pool's recovery: its generations, and the word of pods and supervisor."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from stator_core.json_types import Members
from stator_operator.pools.generations import leading_number
from stator_operator.pools.observation import ObservedClaim, ObservedNode, ObservedPod, ObservedPool
from stator_operator.resources.storage_pool import Pool


@dataclass(frozen=True, slots=True)
class PodWord:
    """What a storage pod says of its volume. `seal` is the id of the plan that has sealed it."""

    incarnation: str = ""
    is_provisional: bool = False
    seal: str = ""
    is_accepted: bool = False  # that plan

    @classmethod
    def from_json(cls, told: Members) -> PodWord:
        return cls(told["incarnation"], told["is_provisional"], told["seal"], told["is_accepted"])

    @property
    def may_have_served(self) -> bool:
        return bool(self.incarnation) and not self.is_provisional


@dataclass(frozen=True, slots=True)
class RecoveryStatus:
    """One of the recoveries that the leading supervisor lists."""

    plan_id: str
    state: str
    message: str = ""

    @classmethod
    def from_json(cls, told: Members) -> RecoveryStatus:
        return cls(told["PlanId"], told["State"], told.get("Message", ""))

    @property
    def is_open(self) -> bool:
        return self.state not in ("ACCEPTED", "CANCELLED")


@dataclass(frozen=True, slots=True)
class ObservedRecovery:
    """`present` is what the pool's planner sees, and `others` the same for each other generation.

    `words` are by pod. `cut_off` are the supervisors and gateways whose machines are silent.
    """

    pool: Pool
    present: ObservedPool
    others: dict[int, ObservedPool]
    words: dict[str, PodWord]
    statuses: tuple[RecoveryStatus, ...] = ()
    cut_off: tuple[tuple[str, str], ...] = ()  # name and uid

    @property
    def sources(self) -> list[ObservedClaim]:
        """The claims whose pods were sealed, for the copy into the present generation."""
        return [
            claim
            for claim in self.present.earlier_claims
            if leading_number(claim.successor) == self.pool.storage_generation
        ]

    @property
    def plan_id(self) -> str:
        """The plan for which the sources were sealed, or nothing if there is no source."""
        return min(map(plan_of, self.sources), default="")

    @property
    def other_pods(self) -> list[ObservedPod]:
        return [pod for generation in self.others.values() for pod in generation.pods]

    @property
    def result_serves(self) -> bool:
        """Whether the pool that serves is the copy of the sources. Only that lists their plan."""
        return bool(self.present.incarnation) and self.state_of(self.plan_id) is not None

    def claims_of(self, generations: Iterable[int]) -> tuple[ObservedClaim, ...]:
        """Return the claims of these other generations that are not being deleted."""
        claims = (claim for number in generations for claim in self.others[number].claims)
        return tuple(claim for claim in claims if not claim.is_ending)

    def state_of(self, plan_id: str) -> str | None:
        return next((status.state for status in self.statuses if status.plan_id == plan_id), None)

    def word_of(self, claim: ObservedClaim) -> PodWord:
        """Return what the claim's pod says. A silent one names no incarnation and no seal."""
        return self.words.get(claim.pod_name, PodWord())

    def nodes_on(self, claims: tuple[ObservedClaim, ...]) -> list[ObservedNode]:
        """Return the nodes that the pool which serves has on these volumes."""
        pods = {claim.pod_name for claim in claims}
        nodes = self.present.nodes if self.present.incarnation else None
        return [node for node in nodes or () if node.pod in pods]

    def is_superseded(self, incarnation: str) -> bool:
        """Return whether a later incarnation is known to have served."""
        present = self.present
        known = [present.incarnation or "", self.pool.last_incarnation or ""]
        # A birth that still names its nodes has not been seen to succeed.
        known += [claim.birth for claim in present.claims if " " not in claim.birth]
        known += [word.incarnation for word in self.words.values() if word.may_have_served]
        return max(known) > incarnation


def plan_of(claim: ObservedClaim) -> str:
    """Return the plan whose source a claim is, or nothing."""
    return claim.successor.partition(" ")[2]


def successor_text(generation: int, plan_id: str) -> str:
    """Return the annotation of a source."""
    return f"{generation} {plan_id}"
