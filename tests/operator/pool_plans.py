"""What the planner makes of a pool, in the forms that tests compare."""

from __future__ import annotations

from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.actions import Apply, DeleteClaim
from stator_operator.pools.planning.plan import plan
from stator_operator.resources.storage_pool import Pool


class Deleted:
    """Equals the deletion of this claim on any evidence. `test_evidence.py` tells those apart."""

    def __init__(self, name, uid):
        self.claim = name, uid

    def __eq__(self, other):
        is_deletion = isinstance(other, DeleteClaim)
        return is_deletion and (other.evidence.claim, other.evidence.uid) == self.claim

    __hash__ = None


def kinds(pool: Pool, world: ObservedPool) -> list[type]:
    return [type(each) for each in plan(pool, world).actions if not isinstance(each, Apply)]


def reasons(pool: Pool, world: ObservedPool) -> list[str]:
    return [each.reason for each in plan(pool, world).waiting]


def applied_sets(pool: Pool, world: ObservedPool) -> dict[str, int]:
    bodies = [each.body for each in plan(pool, world).actions if isinstance(each, Apply)]
    return {
        body["metadata"]["name"]: body["spec"]["replicas"]
        for body in bodies
        if body["kind"] == "StatefulSet"
    }
