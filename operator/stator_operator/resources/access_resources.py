"""Who may do what in a pool: AccessPolicy, AccessUser, AccessGroup, AccessRole and AccessKey.

The schemas give the shape alone. `stator_core.features.access.manifests` validates the rest, as it
does for files.
"""

from __future__ import annotations

from stator_operator.resources.custom_resource import Column, Resource, condition
from stator_operator.resources.schema import (
    OBJECT_NAME,
    Boolean,
    Document,
    Field,
    Integer,
    ListOf,
    Structure,
    Text,
    TextByName,
    object_name,
    pool_name,
    status_schema,
)

NAMES_MAX = 20
SERVICE_ACCOUNTS_MAX = 50

_POOL = pool_name("The StoragePool in this namespace that it is for.", default="default")
_POLICY_PATTERN = r"^(arn:[-\w+=,.@:/]+|[-\w+=,.@]+)$"
_POLICY_NAME = Text(
    "An AccessPolicy, or a built-in policy such as AdministratorAccess.", 253, 1, _POLICY_PATTERN
)
_POLICIES = ListOf("The policies that hold for it.", _POLICY_NAME, NAMES_MAX, is_set=True)
_BOUNDARY = Text("A policy that limits what the others can allow.", 253, 1, _POLICY_PATTERN)
_TAGS = TextByName("What conditions find as aws:PrincipalTag.", 50, 256)
_ARN: dict[str, Field] = {"arn": Text("What policies and requests call it.", 2_048)}
_POLICIES_COLUMN = Column("Policies", ".spec.policies")
_ARN_COLUMN = Column("ARN", ".status.arn", wide=True)


def _resource(
    names: tuple[str, str, str],
    description: str,
    spec: dict[str, Field],
    columns: tuple[Column, ...],
    status: dict[str, Field] = _ARN,
    required: tuple[str, ...] = (),
) -> Resource:
    return Resource(
        *names,
        description=description,
        spec=Structure("What is wanted.", {"pool": _POOL, **spec}, required=required),
        status=status_schema("How it is.", status),
        columns=(
            Column("Pool", ".spec.pool"),
            Column("Ready", condition("Ready", "status")),
            Column("Status", condition("Ready", "reason")),
            *columns,
        ),
    )


ACCESS_POLICY = _resource(
    ("AccessPolicy", "accesspolicies", "apol"),
    "A policy in IAM's language. It holds for the users, groups and roles that name it.",
    {
        "document": Document("The policy, as YAML or as JSON text."),
        "description": Text("What it is for.", 1_000),
        "boundsAccount": Boolean(
            "Whether it bounds every user and role of the pool, as a service control policy does."
        ),
    },
    (Column("BoundsAccount", ".spec.boundsAccount"), _ARN_COLUMN),
    required=("document",),
)

ACCESS_USER = _resource(
    ("AccessUser", "accessusers", "ausr"),
    "Somebody who signs requests with an AccessKey.",
    {
        "policies": _POLICIES,
        "groups": ListOf("Its groups.", object_name("An AccessGroup."), NAMES_MAX, is_set=True),
        "permissionsBoundary": _BOUNDARY,
        "tags": _TAGS,
    },
    (_POLICIES_COLUMN, Column("Groups", ".spec.groups"), _ARN_COLUMN),
)

ACCESS_GROUP = _resource(
    ("AccessGroup", "accessgroups", "agrp"),
    "Policies for all users that name it.",
    {"policies": _POLICIES},
    (_POLICIES_COLUMN, _ARN_COLUMN),
)

ACCESS_ROLE = _resource(
    ("AccessRole", "accessroles", "arol"),
    "Permissions that service accounts, users or other roles take for a while.",
    {
        "policies": _POLICIES,
        "serviceAccounts": ListOf(
            "The service accounts whose pods may assume it.",
            Text(
                "NAME in this namespace, or NAMESPACE/NAME.",
                317,
                1,
                f"^({OBJECT_NAME}/)?{OBJECT_NAME}$",
            ),
            SERVICE_ACCOUNTS_MAX,
            is_set=True,
        ),
        "trust": Document("Who else may assume it: a trust policy, as YAML or as JSON text."),
        "maxSessionSeconds": Integer("The longest session; an hour if not set.", 3_600, 43_200),
        "permissionsBoundary": _BOUNDARY,
        "tags": _TAGS,
        "description": Text("What it is for.", 1_000),
    },
    (_POLICIES_COLUMN, Column("ServiceAccounts", ".spec.serviceAccounts"), _ARN_COLUMN),
)

ACCESS_KEY = _resource(
    ("AccessKey", "accesskeys", "akey"),
    "An access key of a user. The key itself is in a Secret.",
    {
        "user": object_name("The AccessUser that it signs for."),
        "secretName": object_name(
            "The Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; the object's own name if"
            " not set. If there is none, one is made with a new key."
        ),
        "disabled": Boolean("Whether it is refused for now."),
        "expiresAt": Text("When it stops working.", format="date-time"),
    },
    (
        Column("User", ".spec.user"),
        Column("Key", ".status.accessKeyId"),
        Column("Expires", ".spec.expiresAt"),
    ),
    {"accessKeyId": Text("The access key id in its Secret.", 128)},
    required=("user",),
)

ACCESS_RESOURCES = (ACCESS_POLICY, ACCESS_USER, ACCESS_GROUP, ACCESS_ROLE, ACCESS_KEY)
