"""Plans a pool's gateways: as many as its spec says, or as their HorizontalPodAutoscaler has set.

In: a `Pool` and what is there. Out: actions into the plan of `plan.py`, and a condition. Invariant:
a number that the autoscaler has set is never written over. It is not left out of the Deployment
either: the API server would then put it back to one.
"""

from __future__ import annotations

from dataclasses import replace

from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition
from stator_operator.objects.gateway_autoscaler import AUTOSCALER, gateway_autoscaler
from stator_operator.objects.gateway_deployment import gateway_deployment
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.actions import Apply, Delete, Plan
from stator_operator.resources.storage_pool import Pool

CONDITION = "GatewayAutoScaling"


def plan_gateways(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    scaling, autoscaler = pool.gateway_scaling, observed.autoscaler
    if scaling is None and autoscaler is not None:
        draft.do(Delete(AUTOSCALER, naming.gateway_name(pool.name), autoscaler.uid))
    if scaling is not None and observed.gateway_replicas and not pool.is_suspended:
        as_set = replace(pool, gateways=observed.gateway_replicas)
        draft.do(Apply(gateway_deployment(as_set), if_unchanged=True))
    else:
        draft.do(Apply(gateway_deployment(pool)))
    if scaling is not None:
        draft.do(Apply(gateway_autoscaler(pool, scaling)))


def gateway_conditions(pool: Pool, observed: ObservedPool) -> tuple[Condition, ...]:
    """Return the condition that says whether the autoscaler can follow the load.

    It posts the Events of its decisions itself.
    """
    if pool.gateway_scaling is None or pool.is_suspended:
        return ()
    name = f"HorizontalPodAutoscaler {naming.gateway_name(pool.name)}"
    reasons = frozenset() if observed.autoscaler is None else observed.autoscaler.reasons
    if any(reason.startswith("FailedGet") and "Metric" in reason for reason in reasons):
        text = f"{name} gets no metrics, and the gateways stay as they are: install metrics-server"
        return (Condition(CONDITION, False, "NoMetrics", text),)
    if "TooManyReplicas" in reasons:
        text = "the load needs more gateways: raise spec.gateway.autoScaling.maxReplicas"
        return (Condition(CONDITION, False, "AtMaximum", text),)
    if "ValidMetricFound" in reasons:
        return (Condition(CONDITION, True, "WithinTargets", f"{name} sets the number of gateways"),)
    return (Condition(CONDITION, None, "NotAsked", f"{name} has not measured yet"),)
