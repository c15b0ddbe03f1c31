"""The caller as policies see it: a principal, with its policies and its own context keys."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from stator_core.model.policies import context as keys
from stator_core.model.policies.context import Value
from stator_core.model.policies.policy import Policy

# A principal with this tag lists only the tables whose names begin with its value.
TABLE_PREFIX_TAG: Final = "stator.dev/table-prefix"
# One with this tag is a team's user. It lists what that namespace owns, whatever the names.
TEAM_TAG: Final = "stator.dev/team"
_OWN_KEYS: Final = frozenset(
    {"aws:username", keys.TOKEN_ISSUE_TIME, keys.MULTI_FACTOR, keys.SOURCE_IDENTITY}
)


class PrincipalType(enum.StrEnum):
    ROOT = "Root"
    USER = "User"
    ASSUMED_ROLE = "AssumedRole"
    FEDERATED = "WebIdentityUser"  # a token's bearer before a trust policy; `arn` is the provider's


@dataclass(frozen=True, slots=True)
class Named:
    """A policy with the name that explanations give it.

    `source` is IAM's SourcePolicyType: `user`, `group` or `role` for an inline policy,
    `aws-managed`, `user-managed`, `resource` or `none`.
    """

    name: str
    policy: Policy
    source: str = "none"


@dataclass(frozen=True, slots=True, eq=False)
class Principal:
    """A caller, with its policies and its own context keys.

    It is hashed by identity, so that plans can be kept for it. Make a new one when anything
    changes.

    `arn` is what refusals name: a user's, or a session's. `context` has what only the maker knows,
    such as `aws:TokenIssueTime`, and `keys` adds what follows from the other members.
    `session_policies` is None if the session was given none; an empty tuple allows nothing.
    `account_policies` bound all users and roles of the account. Without any there is no bound.
    `lapsed` has the bindings of the policies that grant to an earlier holder of its name, and
    `former_arns` its earlier ARNs, each after the binding of a policy that grants to it.
    """

    type: PrincipalType
    arn: str
    account: str
    user_id: str
    role_arn: str | None = None
    context: Mapping[str, Value] = field(default_factory=dict)
    tags: Mapping[str, str] = field(default_factory=dict)
    policies: tuple[Named, ...] = ()
    boundary: Named | None = None
    session_policies: tuple[Named, ...] | None = None
    account_policies: tuple[Named, ...] = ()
    lapsed: frozenset[str] = frozenset()
    former_arns: frozenset[tuple[str, str]] = frozenset()
    keys: Mapping[str, Value] = field(init=False, repr=False)

    def __post_init__(self) -> None:
        known: dict[str, Value] = {
            "aws:viaawsservice": "false",
            "aws:principalisawsservice": "false",
        }
        if self.type != PrincipalType.FEDERATED:
            is_root = self.type == PrincipalType.ROOT
            known["aws:principalarn"] = self.role_arn or self.arn
            known["aws:principalaccount"] = self.account
            known["aws:principaltype"] = "Account" if is_root else str(self.type)
            known["aws:userid"] = self.user_id
        if self.type == PrincipalType.USER:
            known["aws:username"] = self.arn.rpartition("/")[2]
        known = {name: value for name, value in known.items() if value}  # as in a simulation
        known |= keys.tag_keys(keys.PRINCIPAL_TAG, self.tags)
        known |= {name.lower(): value for name, value in self.context.items()}
        object.__setattr__(self, "keys", known)


def root_arn(account: str) -> str:
    return f"arn:aws:iam::{account}:root"


@lru_cache(maxsize=8)
def administrator(account: str) -> Principal:
    return Principal(PrincipalType.ROOT, root_arn(account), account, account)


def is_principal_key(key: str) -> bool:
    """Return whether a principal that lacks this key lacks it in every request."""
    return key in _OWN_KEYS or key.startswith(keys.PRINCIPAL_TAG)
