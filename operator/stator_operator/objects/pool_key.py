"""The pool key as a mount of gateways and supervisors. Storage pods never get it.

A variable and not `--pool-key`: a pool that keeps the image of an earlier release passes over it.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.objects.metadata import Object
from stator_operator.objects.pod import mount_secret
from stator_operator.objects.secrets import POOL_KEY_ENTRY
from stator_operator.resources.storage_pool import Pool

PATH = "/etc/stator/pool-key"


def with_pool_key(pool: Pool, spec: Object) -> Object:
    """Add the key to the spec of a pod. While its Secret is missing, a running pod keeps it."""
    (container,) = spec["containers"]
    container["env"].append({"name": "STATOR_POOL_KEY_FILE", "value": f"{PATH}/{POOL_KEY_ENTRY}"})
    mount_secret(spec, naming.pool_key_secret_name(pool.name), PATH)
    return spec
