"""What the planner makes of a pool, in the forms that tests compare."""

from __future__ import annotations

from stator_operator import naming
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.actions import Apply
from stator_operator.pools.planning.plan import plan
from stator_operator.resources.storage_pool import Pool


def kinds(pool: Pool, world: ObservedPool) -> list[type]:
    return [type(each) for each in plan(pool, world).actions if not isinstance(each, Apply)]


def reasons(pool: Pool, world: ObservedPool) -> list[str]:
    return [each.reason for each in plan(pool, world).waiting]


def applied_sets(pool: Pool, world: ObservedPool) -> dict[str, int]:
    bodies = [each.body for each in plan(pool, world).actions if isinstance(each, Apply)]
    return {
        body["metadata"]["name"]: body["spec"]["replicas"]
        for body in bodies
        if naming.ZONE_LABEL in body["metadata"]["labels"]
    }
