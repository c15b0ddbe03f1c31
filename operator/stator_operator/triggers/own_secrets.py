"""Refuses a Trigger that names a Secret of a pool. Pure.

The operator may read every Secret of the namespace, and a Trigger's author perhaps none. Without
this check, a Trigger could have the archive's key or an administrator's key sent to a Service.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from stator_core.features.access.manifests.manifest import SECRET_KEY
from stator_core.features.triggers.trigger import CREDENTIALS
from stator_operator import naming
from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.kinds import Object
from stator_operator.objects.secrets import SECURITY
from stator_operator.pools.secrets import own_secret_names

# The Secrets of AccessKeys, of Caches and for pulling images are in no pool's spec, so they are
# recognized by these entries. None of them is ever the value of a header.
_PRIVATE_ENTRIES: Final = SECRET_KEY, "tls.key", ".dockerconfigjson", ".dockercfg"
_HEADER_FIELD: Final = "spec.header.secretKeyRef"


class SecretUse(NamedTuple):
    """The `field` of a Trigger that asks for `entries` of the Secret `name`."""

    field: str
    name: str
    entries: tuple[str, ...]


def uses_of(spec: Object) -> Iterator[SecretUse]:
    """Yield the Secrets that a Trigger's spec uses.

    `authoritySecretName` is left out, because it reads only a public certificate.
    """
    if "header" in spec:
        reference = spec["header"]["secretKeyRef"]
        yield SecretUse(_HEADER_FIELD, reference["name"], (reference["key"],))
    for field in ("target", "onFailure"):
        if name := spec.get(field, {}).get("credentialsSecretName"):
            yield SecretUse(f"spec.{field}.credentialsSecretName", name, CREDENTIALS)


def check(use: SecretUse, secret: Object | None, pools: Sequence[Object]) -> None:
    """Raise Blocked if the Secret is a pool's own, or the entry is a key that is never sent.

    `pools` are all those of the namespace, not only the table's.
    """
    if owner := _owner_of(use, secret, pools):
        why = f"Secret {use.name} has the pool's own credentials (StoragePool {owner})"
    elif use.field == _HEADER_FIELD and use.entries[0] in _PRIVATE_ENTRIES:
        why = f"the entry {use.entries[0]} of Secret {use.name} is a key that is never sent"
    else:
        return
    raise Blocked("SecretUnusable", f"{why}: in {use.field}, name a Secret made for this Trigger")


def _owner_of(use: SecretUse, secret: Object | None, pools: Sequence[Object]) -> str | None:
    for pool in pools:
        name: str = pool["metadata"]["name"]
        if use.name in (*own_secret_names(name), *_named_in(pool["spec"], use.entries)):
            return name
    # The keys of a deleted pool stay for its volumes, and only their labels tell whose they are.
    labels = (secret or {}).get("metadata", {}).get("labels") or {}
    return labels.get(naming.POOL_LABEL) if labels.get(naming.COMPONENT_LABEL) == SECURITY else None


def _named_in(part: object, entries: Collection[str]) -> Iterator[str]:
    """Yield the Secrets that a part of a spec uses, as a whole or by one of `entries`.

    Fields are found by their names, so a field that is added to the spec is covered too.
    """
    if isinstance(part, list):
        for each in part:
            yield from _named_in(each, entries)
    elif isinstance(part, dict):
        for field, value in part.items():
            if field.lower().endswith("secretname"):
                if "key" not in part or part["key"] in entries:
                    yield value
            elif field == "secretKeyRef" and isinstance(value, dict) and value["key"] in entries:
                yield value["name"]
            else:
                yield from _named_in(value, entries)
