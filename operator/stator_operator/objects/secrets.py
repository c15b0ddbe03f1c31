"""The Secrets of a pool as objects. What is in them comes from `pools/secrets.py`.

Invariant: the pool's certificates are its children and go with it; access keys and the pool key
stay as volumes do.
"""

from __future__ import annotations

import base64

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.resources.custom_resource import owner_reference
from stator_operator.resources.storage_pool import Pool

SECURITY = "security"
ACCESS_KEYS_KEY = "access-keys"
POOL_KEY_ENTRY = "keys"
# With label tracking, Argo CD prunes any ownerless object whose instance label names its app.
NEVER_PRUNED = {
    "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
    "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
    "kustomize.toolkit.fluxcd.io/prune": "disabled",
}


def authority_secret(pool: Pool, data: dict[str, bytes], annotations: dict[str, str]) -> Object:
    """Return the Secret with the authorities' keys."""
    own = pool.metadata(naming.authority_secret_name(pool.name), SECURITY)
    return _secret({**own, "annotations": NEVER_PRUNED | annotations}, "Opaque", data)


def tls_secret(pool: Pool, data: dict[str, bytes], annotations: dict[str, str]) -> Object:
    """Return the Secret with the certificate that pods mount."""
    own = pool.metadata(naming.tls_secret_name(pool.name), SECURITY)
    return _secret({**own, "annotations": NEVER_PRUNED | annotations}, "kubernetes.io/tls", data)


def access_keys_secret(pool: Pool, text: str) -> Object:
    """Return the Secret with the keys that may sign requests."""
    own = pool.metadata(naming.access_keys_secret_name(pool.name), SECURITY)
    del own["ownerReferences"]
    own["annotations"] = dict(NEVER_PRUNED)
    return _secret(own, "Opaque", {ACCESS_KEYS_KEY: text.encode()})


def pool_key_secret(pool: Pool, text: bytes) -> Object:
    """Return the Secret with the key that seals the account."""
    own = pool.metadata(naming.pool_key_secret_name(pool.name), SECURITY)
    del own["ownerReferences"]
    own["annotations"] = dict(NEVER_PRUNED)
    return _secret(own, "Opaque", {POOL_KEY_ENTRY: text})


def key_secret(key: Object, name: str, entries: dict[str, str]) -> Object:
    """Return the Secret for a new key of an AccessKey. It is deleted with that object."""
    own = key["metadata"]
    made = {
        "name": name,
        "namespace": own["namespace"],
        "labels": dict(naming.MANAGED_BY_US),
        "ownerReferences": [owner_reference(key["kind"], own["name"], own["uid"])],
    }
    return _secret(made, "Opaque", {entry: text.encode() for entry, text in entries.items()})


def team_secret(namespace: str, name: str, entries: dict[str, str]) -> Object:
    """Return the Secret with a team's endpoint and key.

    It has no owner, because the pool is in another namespace.
    """
    own = {"name": name, "namespace": namespace, "labels": dict(naming.TEAM_SECRET_LABELS)}
    return _secret(own, "Opaque", {entry: text.encode() for entry, text in entries.items()})


def _secret(own: Object, type_: str, data: dict[str, bytes]) -> Object:
    encoded = {name: base64.b64encode(each).decode() for name, each in data.items()}
    return new_object("Secret", own, type=type_, data=encoded)
