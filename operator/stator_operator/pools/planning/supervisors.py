"""Plans a pool's supervisors: a Deployment of two, whose pods have no volume."""

from __future__ import annotations

from stator_operator.objects.supervisor import supervisor_deployment
from stator_operator.pools.observation import (
    ObservedPod,
    ObservedPool,
)
from stator_operator.pools.planning.actions import (
    Apply,
    Plan,
    RestartPod,
)
from stator_operator.resources.storage_pool import Pool


def plan_supervisors(pool: Pool, observed: ObservedPool, draft: Plan) -> None:
    draft.do(Apply(supervisor_deployment(pool)))
    for pod in observed.supervisors.pods:
        if _needs_new_folder(pod) and not pod.is_ending:
            draft.do(RestartPod(pod.name, pod.uid))
            return


def _needs_new_folder(pod: ObservedPod) -> bool:
    """Return whether a supervisor's pod should be replaced.

    A new pod has an empty directory, and loads its copy of the records from the storage pods.
    """
    return pod.is_to_be_replaced or (bool(pod.damage) and not pod.is_in_maintenance)
