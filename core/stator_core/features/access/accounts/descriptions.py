"""Entities as IAM's answers show them. A list leaves out what only a Get shows, as at AWS."""

from __future__ import annotations

from typing import Final

from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.actions import TITLES
from stator_core.features.access.accounts.entities import (
    BUILT_IN,
    Entity,
    Holder,
    ManagedPolicy,
    Role,
)
from stator_core.features.access.accounts.references import References
from stator_core.json_types import Members

_UNRESERVED: Final = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~"
_ENCODED: Final = [chr(byte) if byte in _UNRESERVED else f"%{byte:02X}" for byte in range(256)]


def encoded(document: str) -> str:
    """Percent-encode a policy document by RFC 3986, as IAM does in its answers."""
    return "".join(_ENCODED[byte] for byte in document.encode())


def listed(account: Account, entity: Entity) -> Members:
    title = TITLES[type(entity)]
    members: Members = {
        "Path": entity.path,
        f"{title}Name": entity.name.removeprefix(BUILT_IN),
        f"{title}Id": entity.id,
        "Arn": entity.arn(account.number),
        "CreateDate": entity.created,
    }
    if isinstance(entity, Role):
        members["AssumeRolePolicyDocument"] = encoded(entity.trust)
        members["MaxSessionDuration"] = entity.max_session_seconds
        members |= {"Description": entity.description} if entity.description else {}
    return members


def whole(account: Account, entity: Entity) -> Members:
    members = listed(account, entity)
    if isinstance(entity, ManagedPolicy):
        members |= {"Description": entity.description} if entity.description else {}
    if isinstance(entity, Holder) and entity.boundary:
        members["PermissionsBoundary"] = {
            "PermissionsBoundaryType": "Policy",
            "PermissionsBoundaryArn": policy_arn(account, entity, entity.boundary),
        }
    return members | ({"Tags": tags_of(entity)} if entity.tags else {})


def tags_of(entity: Entity) -> list[Members]:
    return [{"Key": key, "Value": value} for key, value in sorted(entity.tags.items())]


def policy_arn(account: Account, holder: Holder, name: str) -> str:
    """Return the ARN of a policy that `holder` names.

    A declared policy that is gone still gets one, so that it can be seen and detached.
    """
    policy = account.named_by(holder, ManagedPolicy, name) or ManagedPolicy(name=name, versions={})
    return policy.arn(account.number)


def usage(references: References, policy: ManagedPolicy) -> Members:
    return {
        "DefaultVersionId": policy.default,
        "AttachmentCount": references.count(policy, "attached"),
        "PermissionsBoundaryUsageCount": references.count(policy, "boundary"),
        "IsAttachable": True,
        "UpdateDate": max(each["created"] for each in policy.versions.values()),
    }
