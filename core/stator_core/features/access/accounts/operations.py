"""From a request to IAM to its answer and its changes: check, find the entity, perform.

Invariant: an operation that raises changes nothing, for only its caller carries out `Call.changes`.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.features.access.accounts import (
    attached_policies,
    credentials,
    identities,
    providers,
    tagging,
    versions,
)
from stator_core.features.access.accounts.actions import SUBJECTS, TITLES, subject_of
from stator_core.features.access.accounts.calls import Call
from stator_core.features.access.accounts.entities import Group, ManagedPolicy, Provider, Role, User
from stator_core.features.access.accounts.members import check_members
from stator_core.json_types import Members
from stator_core.model.policies.principal import root_arn

OnEntity = Callable[[Call, Members, Any], Members | None]
_SESSION_KEY: Final = "ASIA"


def _none(member: str) -> Callable[..., Members]:
    """Return a handler that answers with an empty list.

    Stator has no such things, but tools list them before they delete an entity.
    """
    return lambda *_: {member: [], "IsTruncated": False}


def _for(titles: str, operations: dict[str, OnEntity]) -> dict[str, OnEntity]:
    return {name.format(title): it for title in titles.split() for name, it in operations.items()}


_ALONE: Final[dict[str, Callable[[Call, Members], Members | None]]] = {
    **{f"Create{TITLES[it]}": partial(identities.create, it) for it in (User, Group, Role)},
    **{f"List{TITLES[it]}s": partial(identities.list_all, it) for it in (User, Group, Role)},
    "RemoveUserFromGroup": identities.remove_from_group,
    "GetAccessKeyLastUsed": credentials.last_used,
    "CreatePolicy": versions.create,
    "ListPolicies": versions.list_all,
    "CreateOpenIDConnectProvider": providers.create,
    "ListOpenIDConnectProviders": providers.list_all,
    "ListVirtualMFADevices": _none("VirtualMFADevices"),
}
_ON_ENTITY: Final[dict[str, OnEntity]] = {
    **_for(
        "User Group Role",
        {
            "Get{}": identities.get,
            "Delete{}": identities.delete,
            "Put{}Policy": attached_policies.put_inline,
            "Get{}Policy": attached_policies.get_inline,
            "Delete{}Policy": attached_policies.delete_inline,
            "List{}Policies": attached_policies.list_inline,
            "Attach{}Policy": attached_policies.attach,
            "Detach{}Policy": attached_policies.detach,
            "ListAttached{}Policies": attached_policies.list_attached,
        },
    ),
    **_for(
        "User Role",
        {
            "Put{}PermissionsBoundary": attached_policies.put_boundary,
            "Delete{}PermissionsBoundary": attached_policies.delete_boundary,
        },
    ),
    **_for(
        f"User Role {TITLES[ManagedPolicy]} {TITLES[Provider]}",
        {"Tag{}": tagging.tag, "Untag{}": tagging.untag, "List{}Tags": tagging.list_tags},
    ),
    **_for(
        TITLES[Provider],
        {
            "Get{}": providers.get,
            "Delete{}": providers.delete,
            "AddClientIDTo{}": providers.add_audience,
            "RemoveClientIDFrom{}": providers.remove_audience,
            "Update{}Thumbprint": providers.update_thumbprints,
        },
    ),
    "UpdateUser": identities.rename,
    "UpdateGroup": identities.rename,
    "AddUserToGroup": identities.add_to_group,
    "ListGroupsForUser": identities.list_groups_of,
    "UpdateRole": identities.update_role,
    "UpdateRoleDescription": identities.update_description,
    "UpdateAssumeRolePolicy": identities.update_trust,
    "CreateAccessKey": credentials.create,
    "ListAccessKeys": credentials.list_all,
    "UpdateAccessKey": credentials.update,
    "DeleteAccessKey": credentials.delete,
    "GetLoginProfile": credentials.no_login,
    "DeleteLoginProfile": credentials.no_login,
    "ListSSHPublicKeys": _none("SSHPublicKeys"),
    "ListMFADevices": _none("MFADevices"),
    "ListSigningCertificates": _none("Certificates"),
    "ListServiceSpecificCredentials": _none("ServiceSpecificCredentials"),
    "ListInstanceProfilesForRole": _none("InstanceProfiles"),
    "GetPolicy": versions.get,
    "DeletePolicy": versions.delete,
    "ListEntitiesForPolicy": versions.list_entities,
    "CreatePolicyVersion": versions.create_version,
    "GetPolicyVersion": versions.get_version,
    "ListPolicyVersions": versions.list_versions,
    "DeletePolicyVersion": versions.delete_version,
    "SetDefaultPolicyVersion": versions.set_default,
}


def perform(operation: str, body: Members, call: Call) -> Members:
    """Perform one of the operations in `actions.SUBJECTS`. Raises DynamoDBError."""
    check_members(operation, body)
    kind = SUBJECTS[operation]
    if kind is None or operation in _ALONE:
        return _ALONE[operation](call, body) or {}
    if called := subject_of(operation, body, call.account, call.access_key):
        return _ON_ENTITY[operation](call, body, call.get(kind, called)) or {}
    if operation == "GetUser" and not call.access_key.startswith(_SESSION_KEY):
        number = call.account.number
        root = {"Path": "/", "UserName": "root", "UserId": number, "Arn": root_arn(number)}
        return {"User": {**root, "CreateDate": 0}}
    raise ValidationException("Must specify userName when calling with non-User credentials")
