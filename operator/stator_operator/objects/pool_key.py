"""The pool key as a mount of gateways and supervisors. Storage pods never get it.

A variable and not `--pool-key`: a pool that keeps the image of an earlier release passes over it.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.objects.metadata import Object
from stator_operator.objects.pod import secret_volume
from stator_operator.objects.secrets import POOL_KEY_ENTRY
from stator_operator.resources.storage_pool import Pool

VOLUME = "pool-key"
PATH = "/etc/stator/pool-key"


def with_pool_key(pool: Pool, spec: Object) -> Object:
    """Add the key to the spec of a pod. While its Secret is missing, a running pod keeps it."""
    (container,) = spec["containers"]
    container["env"].append({"name": "STATOR_POOL_KEY_FILE", "value": f"{PATH}/{POOL_KEY_ENTRY}"})
    container["volumeMounts"].append({"name": VOLUME, "mountPath": PATH, "readOnly": True})
    spec["volumes"].append(secret_volume(VOLUME, naming.pool_key_secret_name(pool.name)))
    return spec
