"""The HorizontalPodAutoscaler of a pool's gateways.

Kubernetes: "Horizontal Pod Autoscaling". It leaves a Deployment of no pods alone, so a suspended
pool keeps it.
"""

from __future__ import annotations

from typing import Final

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.resources.storage_pool import GatewayScaling, Pool

AUTOSCALER: Final = "HorizontalPodAutoscaler"
# A gateway that ends takes its clients' connections along: they go late, and one by one.
SCALE_DOWN = {
    "stabilizationWindowSeconds": 600,
    "policies": [{"type": "Pods", "value": 1, "periodSeconds": 60}],
}


def gateway_autoscaler(pool: Pool, scaling: GatewayScaling) -> Object:
    """Return the autoscaler.

    It goes by the gateway's own container, because a mesh's sidecar has another budget.
    """
    name = naming.gateway_name(pool.name)
    millicores = max(1, round(1_000 * scaling.target_cores))
    target = {"type": "AverageValue", "averageValue": f"{millicores}m"}
    cpu = {"name": "cpu", "container": "gateway", "target": target}
    spec = {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name},
        "minReplicas": pool.gateways,
        "maxReplicas": scaling.replicas_max,
        "metrics": [{"type": "ContainerResource", "containerResource": cpu}],
        "behavior": {"scaleDown": SCALE_DOWN},
    }
    return new_object(AUTOSCALER, pool.metadata(name, naming.GATEWAY), spec=spec)
