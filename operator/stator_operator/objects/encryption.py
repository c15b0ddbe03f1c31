"""A pool's encryption keys as flags and mounts of its storage pods and its supervisor.

The Secret is optional to Kubernetes: a pod that needs it and lacks it ends, and says what it lacks.
"""

from __future__ import annotations

from stator_operator.objects.metadata import Object
from stator_operator.objects.pod import mount_secret
from stator_operator.resources.storage_pool import Pool
from stator_operator.resources.storage_pool_resource import KMS_PATH

KEYS_PATH = "/etc/stator/encryption-keys"


def with_encryption(pool: Pool, spec: Object) -> Object:
    """Add the keys, where the pool has any, to the spec of a pod."""
    encryption = pool.encryption
    if encryption is None:
        return spec
    (container,) = spec["containers"]
    if encryption.keys_secret is not None:
        container["args"].append(f"--encryption-key={KEYS_PATH}/keys")
        mount_secret(spec, encryption.keys_secret, KEYS_PATH, optional=True)
    if encryption.kms_socket is not None:
        container["args"].append(f"--kms-socket={KMS_PATH}/{encryption.kms_socket}")
        if encryption.old_kms_socket is not None:
            container["args"].append(f"--old-kms-socket={KMS_PATH}/{encryption.old_kms_socket}")
        # The folder and not the socket: a plugin that starts again makes a new one.
        container["volumeMounts"].append({"name": "kms", "mountPath": KMS_PATH, "readOnly": True})
        spec["volumes"].append({"name": "kms", "hostPath": {"path": KMS_PATH, "type": "Directory"}})
    return spec
