"""A pool's archive, encryption keys, Region and pool key, as flags and mounts of its pods.

Each function adds one of them to the spec of a pod, if the pool has it, and returns that spec.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.pod import mount_secret
from stator_operator.objects.secrets import POOL_KEY_ENTRY
from stator_operator.resources.pool_schema.encryption import KMS_PATH
from stator_operator.resources.storage_pool import Pool

ARCHIVE_KEYS_PATH = "/etc/stator/archive-keys"
STORE_CREDENTIALS_PATH = "/etc/stator/store-credentials"
ENCRYPTION_KEYS_PATH = "/etc/stator/encryption-keys"
REGION_TLS_PATH = "/etc/stator/region-tls"
POOL_KEY_PATH = "/etc/stator/pool-key"


def with_archive(pool: Pool, spec: Object) -> Object:
    """Add the archive. Its Secrets are optional: a pod that lacks one serves, and says so."""
    if (archive := pool.archive) is None:
        return spec
    (container,) = spec["containers"]
    credentials = archive.get("credentialsSecretName")
    flags = {
        "archive": archive["url"],
        "archive-keys": f"{ARCHIVE_KEYS_PATH}/keys",
        "store-endpoint": archive.get("endpoint"),
        "store-region": archive.get("region"),
        "store-credentials": credentials and STORE_CREDENTIALS_PATH,
    }
    # Kubernetes would expand $(NAME).
    container["args"] += [
        f"--{flag}={value.replace('$', '$$')}" for flag, value in flags.items() if value
    ]
    mount_secret(spec, archive["keysSecretName"], ARCHIVE_KEYS_PATH, optional=True)
    if credentials is not None:
        mount_secret(spec, credentials, STORE_CREDENTIALS_PATH, optional=True)
    return spec


def with_encryption(pool: Pool, spec: Object) -> Object:
    """Add the keys.

    Their Secret is optional: a pod that needs it and lacks it ends, and says so.
    """
    if (encryption := pool.encryption) is None:
        return spec
    (container,) = spec["containers"]
    if (secret := encryption.get("keysSecretName")) is not None:
        container["args"].append(f"--encryption-key={ENCRYPTION_KEYS_PATH}/keys")
        mount_secret(spec, secret, ENCRYPTION_KEYS_PATH, optional=True)
    if (socket := encryption.get("kmsSocketName")) is not None:
        container["args"].append(f"--kms-socket={KMS_PATH}/{socket}")
        if (old_socket := encryption.get("oldKmsSocketName")) is not None:
            container["args"].append(f"--old-kms-socket={KMS_PATH}/{old_socket}")
        # The directory and not the socket: a plugin that starts again makes a new one.
        container["volumeMounts"].append({"name": "kms", "mountPath": KMS_PATH, "readOnly": True})
        spec["volumes"].append({"name": "kms", "hostPath": {"path": KMS_PATH, "type": "Directory"}})
    return spec


def with_region(pool: Pool, spec: Object) -> Object:
    """Add the Region. Its Secret is optional: a pod that lacks it serves its own clients."""
    if (region := pool.region) is not None:
        (container,) = spec["containers"]
        container["args"] += [f"--own-region={region['name']}", f"--region-tls={REGION_TLS_PATH}"]
        mount_secret(spec, region["tlsSecretName"], REGION_TLS_PATH, optional=True)
    return spec


def with_pool_key(pool: Pool, spec: Object) -> Object:
    """Add the pool key, which storage pods never get.

    While its Secret is missing, a running pod keeps it.
    """
    (container,) = spec["containers"]
    container["args"].append(f"--pool-key={POOL_KEY_PATH}/{POOL_KEY_ENTRY}")
    mount_secret(spec, naming.pool_key_secret_name(pool.name), POOL_KEY_PATH)
    return spec
