"""A pool's archive as flags and mounts of its storage pods and its supervisor.

The Secrets are optional to Kubernetes: a pod that lacks one serves, and says what is missing.
"""

from __future__ import annotations

from stator_operator.objects.metadata import Object
from stator_operator.objects.pod import mount_secret
from stator_operator.resources.storage_pool import Pool

KEYS_PATH = "/etc/stator/archive-keys"
CREDENTIALS_PATH = "/etc/stator/store-credentials"


def with_archive(pool: Pool, spec: Object) -> Object:
    """Add the archive, where the pool has one, to the spec of a pod."""
    archive = pool.archive
    if archive is None:
        return spec
    (container,) = spec["containers"]
    flags = {
        "archive": archive.url,
        "archive-keys": f"{KEYS_PATH}/keys",
        "store-endpoint": archive.endpoint,
        "store-region": archive.region,
        "store-credentials": archive.credentials_secret and CREDENTIALS_PATH,
    }
    # Kubernetes would expand $(NAME).
    container["args"] += [
        f"--{flag}={value.replace('$', '$$')}" for flag, value in flags.items() if value
    ]
    secrets = {KEYS_PATH: archive.keys_secret, CREDENTIALS_PATH: archive.credentials_secret}
    for path, secret in secrets.items():
        if secret is not None:
            mount_secret(spec, secret, path, optional=True)
    return spec
