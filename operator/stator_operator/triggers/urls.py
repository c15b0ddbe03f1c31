"""The index, bucket, queue or topic that a Trigger names by a URL, and its credentials. Pure.

Invariants: a URL leads to a Service of the object's namespace, as in `target.py`, unless the
StoragePool lists it in `allowedTargets`; no message has any part of a Secret's value. The
supervisor checks the rest of the URL, and `own_secrets.py` which Secrets may be named.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Mapping
from typing import Final
from urllib.parse import urlsplit

from stator_core import text_files
from stator_core.features.triggers.trigger import AUTHORITY, CREDENTIALS
from stator_operator.backups.allowed_targets import is_allowed, not_allowed
from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.kinds import Object
from stator_operator.teams.shares import Team
from stator_operator.triggers.target import VALUE_BYTES_MAX, check_service

AUTHORITY_BYTES_MAX: Final = 1 << 18
_ENTRIES: Final = {"credentialsSecretName": CREDENTIALS, "authoritySecretName": (AUTHORITY,)}


def secret_names(named: Object) -> list[str]:
    """Return the names of the Secrets in `named`, which is `spec.target` or `spec.onFailure`."""
    return [named[member] for member in _ENTRIES if member in named]


def service_name(
    named: Object, namespace: str, pool: Object, team: Team | None = None
) -> str | None:
    """Return the name of the Service that must be checked, or None if the pool allows the URL.

    Raises Blocked.
    """
    place = named["url"].partition("?")[0].rstrip("/")
    try:
        url = urlsplit(place)
    except ValueError:
        raise Blocked("InvalidSpec", f"{place} has no IPv6 address in its brackets") from None
    if {".", ".."} & {*url.path.split("/")}:
        raise Blocked("InvalidSpec", f"{place} has . or .. in its path: write the path itself")
    if is_allowed(place, pool, team):
        return None
    if url.scheme == "s3":
        raise not_allowed(place, pool, team)
    found = re.fullmatch(rf"([-a-z0-9]+)\.{re.escape(namespace)}\.svc", url.hostname or "")
    if found is None:
        raise not_allowed(place, pool, team, f"name a Service as the host NAME.{namespace}.svc")
    return found[1]


def target_of(
    body: Object,
    named: Object,
    pool: Object,
    found: Mapping[tuple[str, str], Object | None],
    team: Team | None = None,
) -> Object:
    """Return a Trigger's URL as a target in the supervisor's form. Raises Blocked.

    `found` has objects by kind and name.
    """
    service = service_name(named, body["metadata"]["namespace"], pool, team)
    url = urlsplit(named["url"])
    if service is not None:
        port = url.port or (443 if url.scheme.endswith("https") else 80)
        check_service(service, port, found["Service", service], "the URL's port")
    if url.scheme == "s3" and "archive" not in pool["spec"]:
        text = f"StoragePool {pool['metadata']['name']} has no object store: set its spec.archive"
        raise Blocked("NoArchive", text)
    secrets: dict[str, str] = {}
    for member, entries in _ENTRIES.items():
        if (name := named.get(member)) is not None:
            secrets |= _entries(name, found["Secret", name], entries)
    seconds = body["spec"]["timeoutSeconds"]
    return {"url": named["url"], "secrets": secrets, "timeout_seconds": seconds}


def _entries(name: str, secret: Object | None, wanted: tuple[str, ...]) -> dict[str, str]:
    if secret is None:
        raise Blocked("SecretUnusable", f"this namespace has no Secret {name}: make it")
    values = {}
    for key in secret.get("data", {}).keys() & wanted:
        value = base64.b64decode(secret["data"][key])
        size = AUTHORITY_BYTES_MAX if key == AUTHORITY else VALUE_BYTES_MAX
        if len(value.strip()) > size:
            raise Blocked("SecretUnusable", f"cut the entry {key} of Secret {name} to {size} bytes")
        try:
            if text := text_files.decoded(value).strip():  # A file ends with a newline.
                values[key] = text
        except text_files.NotText as error:
            raise Blocked("SecretUnusable", f"the entry {key} of Secret {name}, {error}") from None
    if not values:
        text = f"Secret {name} has no entry {' or '.join(wanted)}: add what the target needs"
        raise Blocked("SecretUnusable", text)
    return values
