"""Plans a pool's birth, which the operator gives once. Pure.

    no record -> claims name the incarnation and its first nodes -> given -> claims name it alone

Invariants: a birth is given only when every claim records it, so a repeat names the same nodes, and
new empty volumes can never satisfy it. While a claim or the status names an incarnation, there is
no other birth. Only a person discards one. Nor is there any while an earlier generation has claims.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from stator_core.engine.system_partition.birth import new_incarnation
from stator_operator import naming
from stator_operator.kubernetes.applied import digest
from stator_operator.pools.observation import ObservedPool, Unborn
from stator_operator.pools.planning.actions import (
    Annotate,
    AnnotateClaim,
    Delete,
    GiveBirth,
    Plan,
    Reason,
)
from stator_operator.resources.storage_pool import Pool

# On a pool: the incarnation whose volumes are gone. It is removed if that one leads again.
DISCARD_ANNOTATION: Final = f"{naming.GROUP_LABEL}/discard-incarnation"


@dataclass(frozen=True, slots=True, order=True)
class _Record:
    """A claim's annotation. Only a birth that has not been seen to succeed names its nodes."""

    incarnation: str
    node_ids: tuple[str, ...] = ()

    @property
    def text(self) -> str:
        return " ".join((self.incarnation, *self.node_ids))


def plan_birth(pool: Pool, observed: ObservedPool, now: float, draft: Plan) -> None:
    """Record, give, adopt or discard a birth. `now` is in epoch seconds."""
    recorded = _latest_record(pool, observed)
    if observed.incarnation is not None:
        if _is_discarded(pool, _Record(observed.incarnation)):  # Its volumes were not gone.
            draft.do(Annotate("StoragePool", pool.name, pool.uid, {DISCARD_ANNOTATION: None}))
        _write(observed.incarnation, observed, draft)
    elif _is_discarded(pool, recorded):
        # A supervisor that has met an incarnation takes no birth, so they all start again.
        running = (pod for pod in observed.supervisors.pods if not pod.is_ending)
        draft.do(*(Delete("Pod", pod.name, pod.uid) for pod in running))
        _write(None, observed, draft)
    elif observed.unborn is not None and not observed.earlier_claims:
        _plan_unborn(pool, observed, observed.unborn, recorded, now, draft)


def incarnation_for_status(pool: Pool, observed: ObservedPool) -> str | None:
    """Return the last incarnation that has led, unless that is discarded. It outlasts claims."""
    if observed.incarnation is not None:
        return observed.incarnation
    return None if _is_discarded(pool, _latest_record(pool, observed)) else pool.last_incarnation


def how_to_discard(pool: Pool, observed: ObservedPool) -> str:
    """Return a sentence on how to give up the pool's birth, or nothing if it has had none."""
    if (recorded := _latest_record(pool, observed)) is None:
        return ""
    return (
        ". If all its volumes are gone for good, start without tables by annotating the pool"
        f" {DISCARD_ANNOTATION}={recorded.incarnation}"
    )


def _plan_unborn(
    pool: Pool,
    observed: ObservedPool,
    unborn: Unborn,
    recorded: _Record | None,
    now: float,
    draft: Plan,
) -> None:
    """Plan for a pool in which no storage node that answers has an incarnation."""
    if why := _silent_volume(pool, observed, unborn) or unborn.waits:
        draft.wait(Reason.BIRTH_WAITS, f"no storage pod that answers has data, and {why}")
    elif recorded is None:
        # The nodes' ids are random, so the incarnation is too.
        chance = digest({"pool": pool.uid, "nodes": unborn.first_nodes}).hex()
        name = new_incarnation(now, chance, pool.annotations.get(DISCARD_ANNOTATION, ""))
        _write(_Record(name, unborn.first_nodes).text, observed, draft)
        draft.wait(Reason.BIRTH_WAITS, "the pool's birth is being recorded on its claims")
    elif not recorded.node_ids or not unborn.pods.keys() >= set(recorded.node_ids):
        text = (
            f"the volumes of incarnation {recorded.incarnation} are missing, and those that are"
            " there are empty: bring them back under their claims"
        )
        draft.wait(Reason.VOLUMES_LOST, text + how_to_discard(pool, observed))
    else:
        if all(claim.birth == recorded.text for claim in observed.claims):
            draft.do(GiveBirth(recorded.incarnation, recorded.node_ids))
        _write(recorded.text, observed, draft)
        draft.wait(Reason.BIRTH_WAITS, f"the pool is born as incarnation {recorded.incarnation}")


def _silent_volume(pool: Pool, observed: ObservedPool, unborn: Unborn) -> str | None:
    """Name a volume that may have data, though its pod has no address for the supervisor to ask."""
    for claim in observed.claims:
        is_wanted = claim.zone in pool.zones and claim.ordinal < pool.pods_in(claim.zone)
        if is_wanted and not claim.is_unprovided and claim.pod_name not in unborn.pods.values():
            return (
                f"pod {claim.pod_name} does not answer: if that lasts, start it, or give its volume"
                f" up by deleting claim {claim.name} and then the pod"
            )
    return None


def _latest_record(pool: Pool, observed: ObservedPool) -> _Record | None:
    texts = (pool.last_incarnation or "", *(claim.birth for claim in observed.claims))
    records = (_Record(words[0], tuple(words[1:])) for words in map(str.split, texts) if words)
    return max(records, default=None)


def _is_discarded(pool: Pool, recorded: _Record | None) -> bool:
    return recorded is not None and pool.annotations.get(DISCARD_ANNOTATION) == recorded.incarnation


def _write(text: str | None, observed: ObservedPool, draft: Plan) -> None:
    for claim in observed.claims:
        if claim.birth != (text or ""):
            draft.do(AnnotateClaim(claim.name, claim.uid, naming.BIRTH_ANNOTATION, text))
