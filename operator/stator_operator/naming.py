"""Names and labels of everything that the operator makes.

Read by the builders in `objects/` and by whoever looks for what they made. Invariants: the same
pool, zone and generation always give the same name; two StatefulSets of a pool never share one;
every name is a DNS label that leaves room for what Kubernetes appends to it.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from typing import Any, Final

GROUP_LABEL: Final = "stator.dev"
POOL_LABEL: Final = f"{GROUP_LABEL}/pool"
ZONE_LABEL: Final = f"{GROUP_LABEL}/zone"
GENERATION_LABEL: Final = f"{GROUP_LABEL}/storage-generation"  # `pools/generations.py`
CERTIFIED_LABEL: Final = (
    f"{GROUP_LABEL}/certified"  # of a Service that the pool's certificate names
)
CLUSTER_ANNOTATION: Final = f"{GROUP_LABEL}/cluster-id"
# On a claim: its pool's incarnation, and the first nodes' ids until that has led.
BIRTH_ANNOTATION: Final = f"{GROUP_LABEL}/birth"
# On a claim: the number of the generation that takes over from its own, and then why.
SUCCESSOR_ANNOTATION: Final = f"{GROUP_LABEL}/successor"
# What people ask for, of a pool or of one pod, by any value but `false`.
MAINTENANCE_ANNOTATION: Final = f"{GROUP_LABEL}/maintenance"
FENCED_ANNOTATION: Final = f"{GROUP_LABEL}/fenced"
REPLACE_ANNOTATION: Final = f"{GROUP_LABEL}/replace"
ALLOW_DELETION_ANNOTATION: Final = f"{GROUP_LABEL}/allow-deletion"  # the chart's policies read it
# On the own pool of a deleted Table: the name of its table. The pool goes when it is empty.
LEFT_BY_ANNOTATION: Final = f"{GROUP_LABEL}/left-by"
# What the operator notes on a claim: `observation.Departure`.
DEPARTURE_ANNOTATION: Final = f"{GROUP_LABEL}/departure"
# On a claim whose StatefulSet got another claim template: the class that the former one named.
FORMER_TEMPLATE_ANNOTATION: Final = f"{GROUP_LABEL}/former-template"
# On the claim of a pod that only holds replicas while other pods get new volumes.
SPARE_ANNOTATION: Final = f"{GROUP_LABEL}/spare"
# And that the account on its volume may be sealed by the pool key in the Secret of this name.
POOL_KEY_ANNOTATION: Final = f"{GROUP_LABEL}/pool-key"
# What the operator notes on a gateway's pod: `access_key_propagation.py`.
ACCESS_KEYS_VERSION_ANNOTATION: Final = f"{GROUP_LABEL}/access-keys-version"
NAME_LABEL: Final = "app.kubernetes.io/name"
INSTANCE_LABEL: Final = "app.kubernetes.io/instance"
COMPONENT_LABEL: Final = "app.kubernetes.io/component"
MANAGED_BY_US: Final = {"app.kubernetes.io/managed-by": "stator-operator"}
# On a pool's objects and in its workloads' selectors, where it keeps out operators before this
# release. A selector cannot change, so the value stays as it is in later releases.
MIN_RELEASE: Final = {f"{GROUP_LABEL}/min-release": "0.6.0"}
NOT_BACKED_UP: Final = {"velero.io/exclude-from-backup": "true"}
STORAGE: Final = "storage"
GATEWAY: Final = "gateway"
SUPERVISOR: Final = "supervisor"
CACHE: Final = "cache"
TEAM_SECRET_LABELS: Final = {**MANAGED_BY_US, COMPONENT_LABEL: "team-credentials"}

NAMESPACE_PATTERN: Final = "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"
POOL_NAME_CHARACTERS_MAX: Final = 30
POOL_NAME_PATTERN: Final = "^[a-z]([-a-z0-9]*[a-z0-9])?$"
# A StatefulSet's pods carry its name and a hash of ten characters in one label of 63.
STATEFUL_SET_NAME_CHARACTERS_MAX: Final = 52
_DIGEST_CHARACTERS = 8
_PLAIN_ZONE = re.compile("[a-z0-9]([-a-z0-9]*[a-z0-9])?")
_ENDINGS = (STORAGE, GATEWAY, SUPERVISOR)  # a zone must not be able to take one of them


def referenced_pool(reference: str, namespace: str) -> tuple[str, str]:
    """Return the namespace and name of the pool that an object of `namespace` refers to."""
    other, _, name = reference.rpartition("/")
    return other or namespace, name


def pool_reference(pool: tuple[str, str], namespace: str) -> str:
    """Return how objects of `namespace` refer to a pool: as NAME, or as NAMESPACE/NAME."""
    return pool[1] if pool[0] == namespace else "/".join(pool)


def team_secret_name(pool: tuple[str, str]) -> str:
    """Name the Secret in a team's namespace. Neither name has a dot, so no two pools share one."""
    return f"{pool[1]}.{pool[0]}"


def stateful_set_name(pool: str, zone: str, generation: int = 0) -> str:
    """Name the StatefulSet of a pool's pods in a zone.

    The name has the zone as it is if that is valid. Otherwise it has the zone's valid characters
    and a digest of the whole zone. A plain zone that looks like that gets a digest too, so no two
    zones share a name. So does every zone in a later generation.
    """
    room = STATEFUL_SET_NAME_CHARACTERS_MAX - len(pool) - 1
    looks_digested = re.fullmatch(rf"(.*-)?x[0-9a-f]{{{_DIGEST_CHARACTERS}}}", zone)
    if _PLAIN_ZONE.fullmatch(zone) and len(zone) <= room and not looks_digested:
        if zone not in _ENDINGS and not generation:
            return f"{pool}-{zone}"
    whole = f"{zone}/{generation}" if generation else zone  # No label's value has a slash.
    digest = "x" + hashlib.sha256(whole.encode()).hexdigest()[:_DIGEST_CHARACTERS]
    readable = re.sub("[^a-z0-9]+", "-", zone.lower())[: room - len(digest) - 1].strip("-")
    return f"{pool}-{readable}-{digest}" if readable else f"{pool}-{digest}"


def storage_service_name(pool: str) -> str:
    """Name the headless Service that finds every storage pod of a pool."""
    return f"{pool}-{STORAGE}"


def gateway_name(pool: str) -> str:
    """Name the Deployment of the gateways, and the Service that clients speak to."""
    return f"{pool}-{GATEWAY}"


def region_service_name(pool: str) -> str:
    """Name the Service at which other Regions reach the gateways."""
    return f"{pool}-region"


def supervisor_name(pool: str) -> str:
    """Name the supervisors' Deployment, and their Service."""
    return f"{pool}-{SUPERVISOR}"


def tls_secret_name(pool: str) -> str:
    """Name the Secret of the certificate that a pool's pods show each other."""
    return f"{pool}-tls"


def next_tls_secret_name(pool: str) -> str:
    """Name the Secret in which a new issuer's certificate waits until the pods trust it."""
    return f"{pool}-tls-next"


def authority_secret_name(pool: str) -> str:
    """Name the Secret of the keys that sign a pool's certificate."""
    return f"{pool}-authority"


def access_keys_secret_name(pool: str) -> str:
    """Name the Secret of the access keys that a pool's gateways take."""
    return f"{pool}-access-keys"


def pool_key_secret_name(pool: str) -> str:
    """Name the Secret of the key that seals a pool's account."""
    return f"{pool}-pool-key"


def service_names(service: str, namespace: str) -> list[str]:
    """Return the DNS names of a Service, the longest last."""
    endings = ("", f".{namespace}", f".{namespace}.svc", f".{namespace}.svc.cluster.local")
    return [f"{service}{ending}" for ending in endings]


def certificate_names(pool: str, namespace: str, more: tuple[str, ...] = ()) -> tuple[str, ...]:
    """Return the DNS names in a pool's certificate: those of its Services, and of `more`."""
    services = (gateway_name(pool), storage_service_name(pool), supervisor_name(pool), *more)
    return *(name for each in services for name in service_names(each, namespace)), "localhost"


def peer_name(pool: str, namespace: str) -> str:
    """Return the DNS name that a pool's pods look for in each other's certificates."""
    return f"{storage_service_name(pool)}.{namespace}.svc"


def is_asked(annotations: Mapping[str, str], annotation: str) -> bool:
    """Return whether a person asks for something by this annotation."""
    return annotations.get(annotation, "false") not in ("", "false")


def selector_text(labels: dict[str, str]) -> str:
    """Format labels as a request's labelSelector."""
    return ",".join(map("=".join, labels.items()))


def storage_selector_text(pool: str) -> str:
    """Return the selector of a pool's storage pods, as statuses have it."""
    return selector_text(dict(sorted(selector(pool, STORAGE).items())))


def pool_selector(pool: str) -> dict[str, str]:
    """Return the labels that all objects of a pool have."""
    return {NAME_LABEL: "stator", POOL_LABEL: pool}


def selector(pool: str, component: str) -> dict[str, str]:
    """Return the labels that pods are found by.

    They never change, since a workload's selector cannot.
    """
    return pool_selector(pool) | {COMPONENT_LABEL: component}


def generation_selector(pool: str, generation: int) -> dict[str, str]:
    """Return the labels of a generation's storage pods and claims.

    The first generation's may be older than the label, so they are found without it.
    """
    return selector(pool, STORAGE) | ({GENERATION_LABEL: str(generation)} if generation else {})


def selects_min_release(workload: Mapping[str, Any]) -> bool:
    """Return whether a StatefulSet or Deployment has `MIN_RELEASE` in its selector."""
    selected: dict[str, str] = workload["spec"]["selector"]["matchLabels"]
    return MIN_RELEASE.items() <= selected.items()


def labels(pool: str, component: str) -> dict[str, str]:
    """Return the labels of an object of a pool."""
    return selector(pool, component) | {INSTANCE_LABEL: pool} | MANAGED_BY_US | MIN_RELEASE
