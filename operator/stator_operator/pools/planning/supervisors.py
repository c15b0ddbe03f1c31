"""Plans a pool's supervisors: a Deployment of two, whose pods have no volume.

A pool that may still run version 0.1 is planned by `volume_of_0_1.py` instead.
"""

from __future__ import annotations

from stator_operator.objects.supervisor import supervisor_deployment
from stator_operator.pools.observation import (
    ObservedPod,
    ObservedPool,
)
from stator_operator.pools.planning import volume_of_0_1
from stator_operator.pools.planning.actions import (
    Apply,
    Plan,
    RestartPod,
)
from stator_operator.resources.storage_pool import Pool


def plan_supervisors(pool: Pool, observed: ObservedPool, draft: Plan) -> bool:
    """Plan the supervisors' next steps.

    Return whether a volume is being replaced, in which case no other pod may go now.
    """
    found = observed.supervisors
    if volume_of_0_1.is_needed(pool, found):
        return volume_of_0_1.plan_until_moved(pool, observed, draft)
    draft.do(Apply(supervisor_deployment(pool)))
    volume_of_0_1.plan_removal(pool, observed, draft)
    asked = [each for each in found.pods if _needs_new_folder(each) and not each.is_ending]
    draft.do(*(RestartPod(each.name, each.uid) for each in asked[:1]))
    return False


def _needs_new_folder(pod: ObservedPod) -> bool:
    """Return whether a supervisor's pod should be replaced.

    A new pod has an empty directory, and loads its copy of the records from the storage pods.
    """
    return pod.is_to_be_replaced or (bool(pod.damage) and not pod.is_in_maintenance)
