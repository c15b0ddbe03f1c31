"""IAM's operations that are served, and what a caller must be allowed for each.

AWS: "Actions, resources, and condition keys for AWS Identity and Access Management (IAM)".
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import (
    Entity,
    Group,
    Holder,
    ManagedPolicy,
    Provider,
    Role,
    User,
)
from stator_core.json_types import Members
from stator_core.model.policies import context as keys
from stator_core.model.policies.context import Value
from stator_core.model.policies.decisions import AccessRequest
from stator_core.services import IAM, named

_HOLDER: Final = """
    Create{0} Get{0} Update{0} Delete{0} Put{0}Policy Get{0}Policy Delete{0}Policy List{0}Policies
    Attach{0}Policy Detach{0}Policy ListAttached{0}Policies"""
_BOUNDED: Final = " Put{0}PermissionsBoundary Delete{0}PermissionsBoundary"
_TAGGED: Final = " Tag{0} Untag{0} List{0}Tags"
_ABOUT: Final[dict[type[Entity] | None, str]] = {
    User: (_HOLDER + _BOUNDED + _TAGGED).format("User")
    + """ ListGroupsForUser CreateAccessKey ListAccessKeys UpdateAccessKey DeleteAccessKey
        GetAccessKeyLastUsed ListSSHPublicKeys ListMFADevices ListSigningCertificates
        ListServiceSpecificCredentials GetLoginProfile DeleteLoginProfile""",
    Group: _HOLDER.format("Group") + " AddUserToGroup RemoveUserFromGroup",
    Role: (_HOLDER + _BOUNDED + _TAGGED).format("Role")
    + " UpdateRoleDescription UpdateAssumeRolePolicy ListInstanceProfilesForRole",
    ManagedPolicy: _TAGGED.format("Policy")
    + """ CreatePolicy GetPolicy DeletePolicy CreatePolicyVersion GetPolicyVersion
        ListPolicyVersions DeletePolicyVersion SetDefaultPolicyVersion ListEntitiesForPolicy""",
    Provider: (
        "Create{0} Get{0} Delete{0} AddClientIDTo{0} RemoveClientIDFrom{0} Update{0}Thumbprint"
        + _TAGGED
    ).format("OpenIDConnectProvider"),
    None: """ListUsers ListGroups ListRoles ListPolicies ListOpenIDConnectProviders
        ListVirtualMFADevices""",
}
# By operation: the kind of entity that it is about, if any.
SUBJECTS: Final = {name: kind for kind, names in _ABOUT.items() for name in names.split()}
OPERATIONS: Final = named(IAM, *SUBJECTS)
CHANGES: Final = frozenset(
    named(IAM, *(name for name in SUBJECTS if not name.startswith(("Get", "List"))))
)
# How IAM's operations and members call each kind.
TITLES: Final[dict[type[Entity], str]] = {
    User: "User", Group: "Group", Role: "Role", ManagedPolicy: "Policy",
    Provider: "OpenIDConnectProvider",
}  # fmt: skip
MAKING: Final = frozenset(f"Create{title}" for title in TITLES.values())


def access_requests_of(
    operation: str, body: Members, account: Account, access_key: str
) -> list[AccessRequest]:
    """Return all that must be allowed for one of `OPERATIONS`. The body may be invalid."""
    name = operation.removeprefix(f"{IAM}:")
    kind = SUBJECTS[name]
    if kind is None:
        return [AccessRequest(operation, "*")]
    called = subject_of(name, body, account, access_key)
    entity = None if name in MAKING else find(account, kind, called)
    if entity is not None:
        arn = entity.arn(account.number)
    elif kind in (ManagedPolicy, Provider) and name not in MAKING:
        arn = called
    else:
        path = _text(body, "Path") if name in MAKING and kind is not Provider else ""
        arn = f"arn:aws:iam::{account.number}:{kind.WORD}{path or '/'}{called}"
    context = _context(name, body, account, entity)
    asks = [AccessRequest(operation, arn, context)]
    if name in MAKING and kind is not Group and body.get("Tags"):
        asks.append(AccessRequest(f"{IAM}:Tag{TITLES[kind]}", arn, context))
    if name in ("UpdateUser", "UpdateGroup") and entity is not None:
        new_name, new_path = _text(body, f"New{TITLES[kind]}Name"), _text(body, "NewPath")
        renamed = replace(entity, name=new_name or entity.name, path=new_path or entity.path)
        asks.append(AccessRequest(operation, renamed.arn(account.number), context))
    return asks


def subject_of(operation: str, body: Members, account: Account, access_key: str) -> str:
    """Return the name or ARN of the entity that a request is about.

    If the request needs a user and names none, that is the caller.
    """
    kind = SUBJECTS[operation]
    if kind is None:
        return ""
    if operation == "CreateOpenIDConnectProvider":
        return _text(body, "Url").removeprefix("https://")
    if kind in (ManagedPolicy, Provider) and operation not in MAKING:
        return _text(body, f"{TITLES[kind]}Arn")
    if operation == "GetAccessKeyLastUsed":
        access_key = _text(body, "AccessKeyId")
    elif kind is not User or "UserName" in body:
        return _text(body, f"{TITLES[kind]}Name")
    key = account.keys.get(access_key)
    return "" if key is None else key.user


def find(account: Account, kind: type[Entity], called: str) -> Entity | None:
    """Return the entity for a name or ARN that `subject_of` returned, or None."""
    by_arn = kind in (ManagedPolicy, Provider)
    return account.at(kind, called) if by_arn else account.find(kind, called)


def _context(name: str, body: Members, account: Account, entity: Entity | None) -> dict[str, Value]:
    """Return a request's condition keys.

    They come only from members that the operation reads, so that no other member can satisfy a
    condition.
    """
    context: dict[str, Value] = {}
    if name in MAKING or name.startswith("Tag"):
        listed = [each for each in _list(body, "Tags") if isinstance(each, dict)]
        tags = {_text(each, "Key"): _text(each, "Value") for each in listed}
        context |= keys.tag_keys(keys.REQUEST_TAG, tags) | {keys.TAG_KEYS: tuple(tags)}
    if name.startswith("Untag"):
        context[keys.TAG_KEYS] = tuple(map(str, _list(body, "TagKeys")))
    if name.startswith(("Attach", "Detach")):
        context["iam:policyarn"] = _text(body, "PolicyArn")
    boundary = ""
    if name in ("CreateUser", "CreateRole") or (name.startswith("Put") and "Boundary" in name):
        boundary = _text(body, "PermissionsBoundary")
    elif isinstance(entity, Holder):
        policy = account.named_by(entity, ManagedPolicy, entity.boundary)
        boundary = policy.arn(account.number) if policy else ""
    if boundary:
        context["iam:permissionsboundary"] = boundary
    if entity is not None:
        context |= keys.tag_keys(keys.RESOURCE_TAG, entity.tags)
        context |= keys.tag_keys("iam:resourcetag/", entity.tags)
    return context


def _text(members: Members, name: str) -> str:
    value = members.get(name)
    return value if isinstance(value, str) else ""


def _list(members: Members, name: str) -> list[Any]:
    value = members.get(name)
    return value if isinstance(value, list) else []
