"""A pool's Region as flags and a mount of all its pods.

The Secret is optional to Kubernetes: a pod that lacks it serves its own Region's clients.
"""

from __future__ import annotations

from stator_operator.objects.metadata import Object
from stator_operator.objects.pod import mount_secret
from stator_operator.resources.storage_pool import Pool

REGION_PORT = 8_002  # of the gateways
TLS_PATH = "/etc/stator/region-tls"


def with_region(pool: Pool, spec: Object) -> Object:
    """Add the Region, where the pool has one, to the spec of a pod."""
    if pool.region is not None:
        (container,) = spec["containers"]
        container["args"] += [f"--own-region={pool.region.name}", f"--region-tls={TLS_PATH}"]
        mount_secret(spec, pool.region.tls_secret, TLS_PATH, optional=True)
    return spec
