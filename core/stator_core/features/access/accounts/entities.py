"""The entities of an account, and their JSON: the same on disk, in snapshots and declarations.

An entity's JSON has the fields below but for `name`. Entities name each other by name, and
policies are kept as the text that was given. Times are epoch seconds. Golden bytes in
tests/node/features/access/accounts/test_account_store.py pin the members: a change needs a new
version.
"""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any, ClassVar, Final

from stator_core.json_types import Members


@dataclass(frozen=True, slots=True, kw_only=True)
class Entity:
    """A named part of an account. `id` distinguishes it from a later entity of the same name."""

    KIND: ClassVar[str]  # its part of the JSON
    WORD: ClassVar[str]  # in its ARN
    PREFIX: ClassVar[str] = ""  # of its id

    name: str
    id: str = ""
    path: str = "/"
    created: int = 0
    tags: Mapping[str, str] = field(default_factory=dict)
    is_declared: bool = False

    def arn(self, account: str) -> str:
        return f"arn:aws:iam::{account}:{self.WORD}{self.path}{self.name}"

    def members(self) -> Members:
        return {each.name: getattr(self, each.name) for each in fields(self)[1:]}


@dataclass(frozen=True, slots=True, kw_only=True)
class Holder(Entity):
    """An entity with policies: `inline` documents by name, and names of `attached` ones."""

    inline: Mapping[str, str] = field(default_factory=dict)
    attached: tuple[str, ...] = ()
    boundary: str = ""  # a managed policy; never of a group


@dataclass(frozen=True, slots=True, kw_only=True)
class User(Holder):
    KIND, WORD, PREFIX = "users", "user", "AIDA"

    groups: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Group(Holder):
    KIND, WORD, PREFIX = "groups", "group", "AGPA"


@dataclass(frozen=True, slots=True, kw_only=True)
class Role(Holder):
    KIND, WORD, PREFIX = "roles", "role", "AROA"

    trust: str
    max_session_seconds: int = 3_600
    description: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ManagedPolicy(Entity):
    """A managed policy with its versions. No version number is used twice.

    `versions` has the form {"v1": {"document": TEXT, "created": SECONDS}}.
    """

    KIND, WORD, PREFIX = "policies", "policy", "ANPA"

    versions: Mapping[str, Mapping[str, Any]]
    default: str = "v1"
    last_version: int = 1
    description: str = ""

    @property
    def document(self) -> str:
        return str(self.versions[self.default]["document"])

    def arn(self, account: str) -> str:
        if self.name.startswith(BUILT_IN):
            return f"arn:aws:iam::aws:policy{self.path}{self.name.removeprefix(BUILT_IN)}"
        return Entity.arn(self, account)


@dataclass(frozen=True, slots=True, kw_only=True)
class Key(Entity):
    """An access key: `name` is its access key id, and `user_id` the id of its user.

    One without a `user` was deleted, and stays only because its id lacks `ISSUED_KEY_PREFIX`.
    """

    KIND, WORD = "keys", "access-key"

    user: str
    user_id: str = ""
    secret: str = field(repr=False)
    is_active: bool = True
    ends: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Provider(Entity):
    """An issuer of OpenID Connect tokens: `name` is its URL without `https://`.

    `jwks` holds its public keys, as JSON text, where they are not to be fetched from it.
    """

    KIND, WORD = "providers", "oidc-provider"

    audiences: tuple[str, ...] = ()
    thumbprints: tuple[str, ...] = ()
    jwks: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class AccountPolicy(Entity):
    """A policy that bounds every user and role. It is always declared; IAM's API cannot see it."""

    KIND, WORD = "account_policies", "account-policy"

    document: str


@dataclass(frozen=True, slots=True, kw_only=True)
class FormerName(Entity):
    """An ARN that the user or role of this `id` has `held`, and the policies that granted to it.

    IAM's API cannot see it. See `former_names.py`.
    """

    KIND, WORD = "former_names", "former-name"

    held: str
    bindings: tuple[str, ...]


# Begins the id of each key that IAM's API makes. A server that takes any other key for an
# administrator's knows by it that an unknown key was deleted.
ISSUED_KEY_PREFIX: Final = "AKIA5T4T2R"
BUILT_IN: Final = "aws/"  # before the name of a policy that every account has
KINDS: Final[dict[str, type[Entity]]] = {
    kind.KIND: kind
    for kind in (User, Group, Role, ManagedPolicy, Key, Provider, AccountPolicy, FormerName)
}


def entity_of(kind: str, name: str, members: Mapping[str, Any]) -> Entity:
    """Build an entity from what `Entity.members` returned.

    Raises KeyError or TypeError for an unknown kind or member.
    """
    given: Members = {
        member: tuple(value) if isinstance(value, list) else value
        for member, value in members.items()
    }
    return KINDS[kind](name=name, **given)


def identifier(prefix: str, noise: bytes, characters: int = 17) -> str:
    """Return an id in AWS's form. `noise` must have at least 11 random bytes."""
    return prefix + base64.b32encode(noise).decode()[:characters]
