"""The members of IAM's requests: their types, their constraints, and which are required.

A member means the same in every operation, so it is checked wherever it is sent.
"""

from __future__ import annotations

import re
from typing import Final

from stator_core.features.access.accounts import rules
from stator_core.features.access.accounts.actions import MAKING, SUBJECTS, TITLES
from stator_core.features.access.accounts.entities import ManagedPolicy, Provider
from stator_core.json_types import Members
from stator_core.requests.members.constraints import Violations, match_pattern, path_name
from stator_core.requests.members.shapes import (
    BOOLEAN,
    INTEGER,
    STRING,
    STRING_LIST,
    TAG_LIST,
    Shape,
    Structure,
    check,
)

_ARN: Final = (20, 2_048, None)
_DOCUMENT: Final = (1, 131_072, None)
_PATH: Final = (1, rules.PATH_CHARACTERS_MAX, rules.PATH)
# Least and most characters, and the form.
_TEXTS: Final[dict[str, tuple[int, int, re.Pattern[str] | None]]] = {
    **dict.fromkeys(("UserName", "NewUserName", "RoleName"), (1, 64, rules.NAME)),
    **dict.fromkeys(("GroupName", "NewGroupName", "PolicyName"), (1, 128, rules.NAME)),
    **dict.fromkeys(("PolicyArn", "PermissionsBoundary", "OpenIDConnectProviderArn"), _ARN),
    **dict.fromkeys(("PolicyDocument", "AssumeRolePolicyDocument"), _DOCUMENT),
    **dict.fromkeys(("Path", "NewPath"), _PATH),
    "PathPrefix": (1, 512, re.compile(r"/[!-~]*")),
    "AccessKeyId": (1, 128, None),
    "ClientID": (1, 255, None),
    "Description": (0, 1_000, None),
    "Marker": (1, 1_024, None),
    "Url": (1, 255, None),
    "VersionId": (2, 64, re.compile(r"v[1-9][0-9]*(\.[A-Za-z0-9-]*)?")),
    "Key": (1, 128, rules.TAG),
    "Value": (0, 256, rules.TAG),
    "Thumbprint": (40, 40, None),
}
_ENUMS: Final = {
    "Status": ("Active", "Inactive"),
    "Scope": ("All", "AWS", "Local"),
    "PolicyUsageFilter": ("PermissionsPolicy", "PermissionsBoundary"),
    "EntityFilter": ("User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy"),
}
_RANGES: Final = {"MaxItems": (1, 1_000), "MaxSessionDuration": rules.SESSION_SECONDS}
# What the elements are checked as, and how many there may be.
_LISTS: Final = {
    "TagKeys": ("Key", rules.TAGS_MAX),
    "ClientIDList": ("ClientID", rules.AUDIENCES_MAX),
    "ThumbprintList": ("Thumbprint", 5),
}
SHAPES: Final[dict[str, Shape]] = {
    **dict.fromkeys((*_TEXTS, *_ENUMS), STRING),
    **dict.fromkeys(_RANGES, INTEGER),
    **dict.fromkeys(_LISTS, STRING_LIST),
    **dict.fromkeys(("SetAsDefault", "OnlyAttached"), BOOLEAN),
    "Tags": TAG_LIST,
}
_REQUEST: Final = Structure("Request", SHAPES)

# Operations, and what they require beside the entity that they are about.
_REQUIRED: Final = {
    r"Put(User|Group|Role)Policy": "PolicyName PolicyDocument",
    r"(Get|Delete)(User|Group|Role)Policy": "PolicyName",
    r"(Attach|Detach).*": "PolicyArn",
    r"Put.*Boundary": "PermissionsBoundary",
    r"Tag.*": "Tags",
    r"Untag.*": "TagKeys",
    r"AddUserToGroup|RemoveUserFromGroup": "UserName",
    r"UpdateAccessKey": "AccessKeyId Status",
    r"DeleteAccessKey|GetAccessKeyLastUsed": "AccessKeyId",
    r"CreateRole": "AssumeRolePolicyDocument",
    r"UpdateRoleDescription": "Description",
    r"UpdateAssumeRolePolicy|CreatePolicy|CreatePolicyVersion": "PolicyDocument",
    r"(Get|Delete|SetDefault)PolicyVersion": "VersionId",
    r"(Add|Remove)ClientID.*": "ClientID",
    r"Update.*Thumbprint": "ThumbprintList",
}
_OF_THE_CALLER: Final = re.compile(
    r"GetUser|.*AccessKey.*|.*LoginProfile|List(SSH|MFA|Signing|ServiceSpecific).*"
)


def required_by(operation: str) -> list[str]:
    kind = SUBJECTS[operation]
    if kind is None or _OF_THE_CALLER.fullmatch(operation):
        names = []
    elif kind is Provider and operation in MAKING:
        names = ["Url"]
    elif kind in (ManagedPolicy, Provider) and operation not in MAKING:
        names = [f"{TITLES[kind]}Arn"]
    else:
        names = [f"{TITLES[kind]}Name"]
    more = (each for pattern, each in _REQUIRED.items() if re.fullmatch(pattern, operation))
    return names + next(more, "").split()


def check_members(operation: str, body: Members) -> None:
    """Check the members of a request. Raises SerializationException or ValidationException."""
    check(body, _REQUEST)
    violations = Violations()
    for name in required_by(operation):
        violations.require(path_name(name), body.get(name))
    for name in sorted(body.keys() & SHAPES.keys()):
        _check(violations, path_name(name), name, body[name])
    violations.raise_any()


def _check(violations: Violations, path: str, name: str, value: object) -> None:
    if value is None:
        violations.require(path, None)
    elif isinstance(value, list):
        element, most = _LISTS.get(name, ("", rules.TAGS_MAX))
        violations.length_without_value(path, value, 0, most)
        for number, each in enumerate(value[:most], 1):
            _check(violations, f"{path}.{number}.member", element, each)
    elif isinstance(value, dict):
        for member in ("Key", "Value"):
            _check(violations, f"{path}.{path_name(member)}", member, value.get(member))
    elif name in _ENUMS:
        violations.enum(path, str(value), _ENUMS[name])
    elif isinstance(value, str):
        least, most, form = _TEXTS[name]
        violations.length(path, value, least, most)
        if form is not None and least <= len(value) <= most and not form.fullmatch(value):
            violations.add(path, value, match_pattern(form.pattern))
    elif name in _RANGES and isinstance(value, int):
        violations.range(path, value, *_RANGES[name])
