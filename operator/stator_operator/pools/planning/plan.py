"""Plans a pool: from its desired and observed state to actions. Pure.

In: a `Pool` and an `ObservedPool`. Out: actions that may all be carried out now, in this order, and
the reasons why others must wait. Called again and again; whoever carries the actions out may stop
between any two of them. Invariants: those of the parts, `sets.py`, `scale_in.py`,
`gateways.py`, `stuck_pods.py`, `replacement.py`, `migration.py`, `supervisors.py` and
`restarts.py`; a plan takes pods down for only one purpose: stuck pods first, then a replacement, a
migration, a restart; what belongs to somebody else, and a pool in maintenance, is left alone.
"""

from __future__ import annotations

from collections.abc import Iterator

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.network_policies import gateway_policy, storage_policy
from stator_operator.objects.pod_disruption_budgets import (
    gateway_budget,
    storage_budget,
    supervisor_budget,
)
from stator_operator.objects.services import gateway_service, region_service, storage_service
from stator_operator.objects.supervisor import (
    supervisor_policy,
    supervisor_service,
)
from stator_operator.pools.observation import ObservedPod, ObservedPool
from stator_operator.pools.planning.actions import Apply, Delete, Plan, Reason
from stator_operator.pools.planning.disruption import pods_to_stay
from stator_operator.pools.planning.gateways import plan_gateways
from stator_operator.pools.planning.migration import Migration
from stator_operator.pools.planning.replacement import plan_replacement, plan_successions
from stator_operator.pools.planning.restarts import plan_restart
from stator_operator.pools.planning.scale_in import plan_scale_in
from stator_operator.pools.planning.sets import is_foreign, plan_set, pods_to_have
from stator_operator.pools.planning.spares import report_crowding
from stator_operator.pools.planning.stuck_pods import plan_stuck_pods
from stator_operator.pools.planning.supervisors import plan_supervisors
from stator_operator.resources.storage_pool import Pool


def plan(pool: Pool, observed: ObservedPool) -> Plan:
    """Plan what to do now."""
    draft = Plan()
    if pool.is_in_maintenance:
        draft.wait(
            Reason.MAINTENANCE,
            f"nothing is changed while the pool has the annotation {naming.MAINTENANCE_ANNOTATION}",
        )
        return draft
    migration = Migration(pool, observed)
    interim = migration.interim
    draft.do(*(Apply(body) for body in common_children(pool, pods_to_stay(interim, observed))))
    if not pool.has_network_policies:
        # The caches' go first: left alone, they would let only cache nodes reach the pool's pods.
        policies = sorted(observed.policies, key=lambda each: not each.is_of_cache)
        draft.do(*(Delete("NetworkPolicy", each.name, each.uid) for each in policies))
    plan_gateways(pool, observed, draft)
    migration.mark_spares(draft)
    for zone in interim.zones:
        if not is_foreign(pool, observed.set_of(zone)):
            plan_scale_in(interim, zone, observed, draft, migration.drained_claim)
        plan_set(pool, zone, pods_to_have(interim, zone, observed), observed, draft)
    plan_supervisors(pool, observed, draft)
    if not pool.is_suspended:
        is_busy = plan_stuck_pods(interim, observed, draft)
        is_busy = is_busy or plan_replacement(interim, observed, draft)
        is_busy = migration.plan_step(draft, is_busy=is_busy) or is_busy
        if not is_busy:
            plan_restart(interim, observed, draft)
        plan_successions(pool, observed, draft)
        report_crowding(pool, observed, draft)
        for pod in (*observed.pods, *observed.supervisors.pods):
            _say_what_is_asked(pod, draft)
    return draft


def common_children(pool: Pool, staying: int) -> Iterator[Object]:
    """Yield the children that a pool has once.

    `staying` counts the storage pods that no drain may take.
    """
    yield storage_service(pool)
    yield storage_budget(pool, staying)
    yield supervisor_service(pool)
    yield supervisor_budget(pool)
    yield gateway_service(pool)
    yield gateway_budget(pool)
    if pool.has_network_policies:
        yield from (storage_policy(pool), supervisor_policy(pool), gateway_policy(pool))
    if pool.region is not None:
        yield region_service(pool, pool.region)


def _say_what_is_asked(pod: ObservedPod, draft: Plan) -> None:
    """Report what a person has asked for of one pod, or must do about it."""
    if pod.is_fenced:
        text = f"pod {pod.name} serves nothing while it has {naming.FENCED_ANNOTATION}"
        draft.wait(Reason.POD_FENCED, text)
    elif pod.is_in_maintenance:
        text = f"pod {pod.name} is left alone while it has {naming.MAINTENANCE_ANNOTATION}"
        draft.wait(Reason.MAINTENANCE, text)
    elif pod.refusal and not pod.is_ready:
        draft.wait(Reason.POD_REFUSES, f"pod {pod.name} does not start: {pod.refusal}")
