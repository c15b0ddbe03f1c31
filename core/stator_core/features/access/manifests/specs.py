"""One manifest's spec as an entity of a declaration.

A file gives every scalar as text, and the API server gives numbers and truths, so both are taken.
Invariant: a member that is not known is a flaw, since it may be a misspelt `disabled`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from stator_core.features.access.accounts.entities import Provider
from stator_core.features.access.manifests.manifest import (
    GROUP,
    KEY,
    POLICY,
    ROLE,
    SECRET_KEY,
    USER,
    Flaw,
    Manifest,
    Path,
)
from stator_core.json_types import Members
from stator_core.model.policies import ineffective
from stator_core.model.policies.documents import MANAGED_MAX, TRUST_NOBODY, parse
from stator_core.model.policies.mistakes import hint, quoted
from stator_core.model.policies.policy import Kind, PolicyRefused

_TRUTHS: Final = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
# If one of these lost its value, somebody could do more.
_LIMITS: Final = ("disabled", "expiresAt", "permissionsBoundary", "boundsAccount")
_LABEL: Final = "[a-z0-9](?:[-a-z0-9.]*[a-z0-9])?"
_SERVICE_ACCOUNT: Final = re.compile(f"(?:({_LABEL})/)?({_LABEL})")


@dataclass(frozen=True, slots=True)
class Cluster:
    """The Kubernetes cluster whose service accounts roles may name.

    `issuer` is a provider's name, or empty if the cluster does not reveal its issuer.
    """

    namespace: str
    issuer: str
    provider: Members


def members_of(manifest: Manifest, number: str, cluster: Cluster | None) -> Members:
    """Convert a spec into an entity's members. Raises Flaw.

    `accounts/declared.py` checks lengths and ranges.
    """
    known = _KNOWN[manifest.kind]
    members: Members = {"uid": manifest.uid, "created": manifest.created}
    for name, value in manifest.spec.items():
        if name not in known and name != "pool":
            text = f"there is no member {quoted(name)}{hint(name, known) or _only(known)}"
            raise Flaw("InvalidSpec", text, (name,))
        if value is None and name in _LIMITS:
            raise Flaw("InvalidSpec", f"{name}: give it a value, or take it out", (name,))
        if name in _MEMBERS and value is not None:
            member, read = _MEMBERS[name]
            try:
                members[member] = read(value)
            except PolicyRefused as refused:
                path = (name, *_path_to(refused.place))
                raise Flaw("InvalidPolicy", f"{name}: {refused}", path) from None
            except ValueError as error:
                raise Flaw("InvalidSpec", f"{name}: {error}", (name,)) from None
    members.pop("bounds_account", None)  # It is only checked here: see `declaring.py`.
    if manifest.kind == KEY:
        members["secret"] = (manifest.secret or {}).get(SECRET_KEY)
    if manifest.kind == ROLE:
        if accounts := members.pop("service_accounts", None):
            statement = _trusting(accounts, number, cluster)
            members["trust"] = _with_statement(members.get("trust"), statement)
        elif "trust" not in members:
            raise Flaw("InvalidSpec", "nobody can assume it: give it serviceAccounts or trust")
    return members


def bounds_account(manifest: Manifest) -> bool:
    """Return whether a manifest is an account policy. An unclear `boundsAccount` means yes."""
    if manifest.kind != POLICY:
        return False
    unknown = manifest.spec.keys() - {"pool", *_KNOWN[POLICY]}
    is_misspelt = any(hint(name, ["boundsAccount"]) for name in unknown)
    return is_misspelt or _TRUTHS.get(str(manifest.spec.get("boundsAccount", False)).lower(), True)


def warning_of(manifest: Manifest, number: str) -> str | None:
    """Return a warning about the first ineffective statement of a flawless manifest, or None."""
    if manifest.spec.get("document") is None:
        return None
    policy = parse(manifest.spec["document"], Kind.IDENTITY, stored=True)
    return next((f"document: {each}" for each in ineffective.mistakes(policy, number)), None)


def flaw_of(message: str) -> Flaw:
    """Reword a message of `accounts/declared.py` as a flaw that names the spec's member."""
    member, _, cause = message.partition(": ")
    for name, (own, _) in _MEMBERS.items():
        if own == member:
            return Flaw("InvalidSpec", f"{name}: {cause}", (name,))
    return Flaw("InvalidSpec", message)


def _only(known: list[str]) -> str:
    return f", only {', '.join(known)}"


def _path_to(place: str) -> Path:
    """Convert a place such as `statement 2, Condition, Bool, "aws:X"` into a document's path."""
    first, *rest = place.split(", ")
    steps = tuple(each.strip('"') for each in rest)
    if first.startswith("statement "):
        return ("Statement", int(first.split()[1]) - 1, *steps)
    return (first,)


def _trusting(accounts: list[str], number: str, cluster: Cluster | None) -> Members:
    """Return the statement that trusts service accounts. Outside a cluster it trusts nobody."""
    if cluster is None:
        return TRUST_NOBODY
    if not cluster.issuer:
        text = (
            "the cluster does not show the operator who issues its tokens: bind the operator's"
            " service account to the ClusterRole system:service-account-issuer-discovery"
        )
        raise Flaw("NoIssuer", text, ("serviceAccounts",))
    in_full = (each if "/" in each else f"{cluster.namespace}/{each}" for each in accounts)
    subjects = [f"system:serviceaccount:{each.replace('/', ':')}" for each in in_full]
    return {
        "Effect": "Allow",
        "Principal": {"Federated": Provider(name=cluster.issuer).arn(number)},
        "Action": "sts:AssumeRoleWithWebIdentity",
        "Condition": {"StringEquals": {f"{cluster.issuer}:sub": subjects}},
    }


def _with_statement(trust: str | None, statement: Members) -> str:
    document = {"Version": "2012-10-17", "Statement": []} if trust is None else json.loads(trust)
    if "Statement" not in document:
        document = {"Version": "2012-10-17", "Statement": document}
    given = document["Statement"]
    listed = given if isinstance(given, list) else [given]
    return json.dumps(document | {"Statement": [*listed, statement]}, separators=(",", ":"))


def _document(kind: Kind, most: int | None = None) -> Callable[[Any], str]:
    def read(value: Any) -> str:
        if not isinstance(value, str | dict):
            raise PolicyRefused("the policy", "it must be a mapping or JSON text")
        return parse(value, kind, size_max=most).text

    return read


def _names(value: Any) -> list[str]:
    names = [value] if isinstance(value, str) else value
    if not isinstance(names, list) or not all(isinstance(each, str) for each in names):
        raise ValueError("it must be a list of names")
    return list(names)


def _service_accounts(value: Any) -> list[str]:
    for each in _names(value):
        if not _SERVICE_ACCOUNT.fullmatch(each):
            raise ValueError(f"{quoted(each)} is neither NAME nor NAMESPACE/NAME")
    return _names(value)


def _truth(value: Any) -> bool:
    if str(value).lower() not in _TRUTHS:
        raise ValueError("it must be true or false")
    return _TRUTHS[str(value).lower()]


def _whole(value: Any) -> int:
    if not re.fullmatch("[0-9]{1,18}", str(value)):
        raise ValueError("it must be a whole number")
    return int(value)


def _seconds(value: Any) -> int:
    """Parse a time into epoch seconds. Without a zone it is UTC, and a date means its start."""
    try:
        moment = datetime.fromisoformat(str(value).upper())
    except ValueError:
        raise ValueError("it must be a time such as 2030-01-31T12:00:00Z") from None
    return max(0, int(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()))


def _as_it_is(value: Any) -> Any:
    return value


# By a spec's member: the entity's, and what makes it.
_MEMBERS: Final[dict[str, tuple[str, Callable[[Any], Any]]]] = {
    "document": ("document", _document(Kind.IDENTITY, MANAGED_MAX)),
    "trust": ("trust", _document(Kind.TRUST)),
    "description": ("description", _as_it_is),
    "policies": ("attached", _names),
    "groups": ("groups", _names),
    "permissionsBoundary": ("boundary", _as_it_is),
    "tags": ("tags", _as_it_is),
    "serviceAccounts": ("service_accounts", _service_accounts),
    "maxSessionSeconds": ("max_session_seconds", _whole),
    "user": ("user", _as_it_is),
    "disabled": ("is_active", lambda disabled: not _truth(disabled)),
    "boundsAccount": ("bounds_account", _truth),
    "expiresAt": ("ends", _seconds),
}
_HOLDER: Final = "policies permissionsBoundary tags"
_KNOWN: Final = {
    POLICY: ["document", "description", "boundsAccount"],
    GROUP: ["policies"],
    USER: f"{_HOLDER} groups".split(),
    ROLE: f"{_HOLDER} serviceAccounts trust maxSessionSeconds description".split(),
    KEY: ["user", "secretName", "disabled", "expiresAt"],
}
