"""An account at one moment: what IAM's API has made, merged with what is declared.

Invariants: a snapshot never changes, so what is derived from it is kept with it. A name belongs
to what the API made, if both want it. What is declared names only what is declared, so the API
cannot change it by a detour. Who names a group or policy that is missing, or has one that cannot be
read, is refused everything, because what is missing may have been a Deny.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property
from hashlib import sha256
from typing import Any, Final, cast

from stator_core.features.access.accounts.built_in import built_in
from stator_core.features.access.accounts.by_name import ByName
from stator_core.features.access.accounts.entities import (
    BUILT_IN,
    KINDS,
    AccountPolicy,
    Entity,
    FormerName,
    Group,
    Holder,
    Key,
    ManagedPolicy,
    Provider,
    Role,
    User,
    entity_of,
)
from stator_core.json_types import Members
from stator_core.model.policies.bindings import holder_of
from stator_core.model.policies.documents import ALLOW_ALL, DENY_ALL, in_place_of_unreadable, parse
from stator_core.model.policies.policy import Kind, Policy, PolicyRefused
from stator_core.model.policies.principal import Named, Principal, PrincipalType
from stator_core.text_cache import text_cache

BYTES_MAX: Final = 4 * 1024 * 1024  # of the JSON of what the API made, and of what is declared
POLICY_CHARACTERS_KEPT: Final = 4 << 20

Change = tuple[str, str, Entity | None]  # a kind, a name, and what has that name now


@dataclass(frozen=True, eq=False)
class Account:
    """A snapshot of the account.

    `number` is its 12 digits, `version` differs between snapshots, and `secret` encrypts sessions.
    """

    number: str
    version: str = ""
    secret: bytes = field(default=b"", repr=False)
    users: ByName[User] = field(default_factory=ByName)
    groups: ByName[Group] = field(default_factory=ByName)
    roles: ByName[Role] = field(default_factory=ByName)
    policies: ByName[ManagedPolicy] = field(default_factory=ByName)
    keys: ByName[Key] = field(default_factory=ByName)
    providers: ByName[Provider] = field(default_factory=ByName)
    account_policies: ByName[AccountPolicy] = field(default_factory=ByName)
    former_names: ByName[FormerName] = field(default_factory=ByName)

    @classmethod
    def of(
        cls,
        number: str,
        made: Iterable[Entity] = (),
        declared: Iterable[Entity] = (),
        version: str = "",
        secret: bytes = b"",
    ) -> Account:
        # The first of a name is put last.
        changes = [(each.KIND, each.name, each) for each in (*made, *declared)][::-1]
        return cls(number, secret=secret).changed(changes, version)

    @classmethod
    def from_members(cls, members: Members) -> Account:
        """Read a snapshot from what `members` returned.

        Raises KeyError, TypeError or ValueError.
        """
        entities = (
            entity_of(kind, name, each) for kind in KINDS for name, each in members[kind].items()
        )
        secret = bytes.fromhex(members["secret"])
        return cls.of(members["number"], entities, (), members["version"], secret)

    def changed(self, changes: Iterable[Change], version: str) -> Account:
        """Return the next snapshot. The cost depends on the changes, not on the account's size."""
        by_kind: dict[str, list[tuple[str, Entity | None]]] = {}
        for kind, name, entity in changes:
            by_kind.setdefault(kind, []).append((name, entity))
        parts: dict[str, Any] = {
            kind: self._part(KINDS[kind]).changed(each) for kind, each in by_kind.items()
        }
        return replace(self, version=version, **parts)

    def members(self) -> Members:
        """Return the snapshot as JSON members, including all secrets."""
        head = {"number": self.number, "version": self.version, "secret": self.secret.hex()}
        parts = {
            kind: {each.name: each.members() for each in self.every(of)}
            for kind, of in KINDS.items()
        }
        return head | parts

    def every[E: Entity](self, kind: type[E]) -> Iterable[E]:
        return self._part(kind).every()

    def entities(self) -> Iterator[Entity]:
        return (each for kind in KINDS.values() for each in self.every(kind))

    def find[E: Entity](self, kind: type[E], name: str) -> E | None:
        """Return the entity of this name, or None. Case is ignored, as in IAM."""
        found = self._part(kind).in_any_case(name)
        if found is None and kind is ManagedPolicy:
            return cast("E | None", built_in().in_any_case(name))
        return found

    def at[E: Entity](self, kind: type[E], arn: str) -> E | None:
        """Return the entity with exactly this ARN, including its path, or None."""
        name = arn.partition("/")[2] if kind is Provider else arn.rpartition("/")[2]
        found = self.find(kind, BUILT_IN + name if arn.startswith("arn:aws:iam::aws:") else name)
        return found if found is not None and found.arn(self.number) == arn else None

    def named_by[E: Entity](self, entity: Entity, kind: type[E], name: str) -> E | None:
        """Resolve a name in `entity`. A declared entity can refer only to declared ones."""
        found = self.find(kind, name)
        return None if found is None or entity.is_declared > found.is_declared else found

    def user_of(self, key: Key) -> User | None:
        user = self.named_by(key, User, key.user)
        return user if user is not None and user.id == key.user_id else None

    def principal_of(self, who: User | Role) -> Principal:
        """Return the cached principal of a user or role. A role's has no session name yet."""
        principal = self._principals.get(who.id)
        if principal is None:
            principal = self._principals[who.id] = principal_of(self, who)
        return principal

    @cached_property
    def bounds(self) -> tuple[Named, ...]:
        """The `account_policies` of every principal.

        Policies that only deny get FullAWSAccess beside them, which AWS attaches by default.
        """
        policies = self.account_policies.every()
        bounds = tuple(Named(each.name, _read(each.document, Kind.ACCOUNT)) for each in policies)
        if bounds and not any(one.allows for each in bounds for one in each.policy.statements):
            return (*bounds, Named("FullAWSAccess", _read(ALLOW_ALL, Kind.ACCOUNT)))
        return bounds

    @cached_property
    def _principals(self) -> dict[str, Principal]:
        return {}

    def _part[E: Entity](self, kind: type[E]) -> ByName[E]:
        return cast("ByName[E]", getattr(self, kind.KIND))


def principal_of(account: Account, who: User | Role) -> Principal:
    """Build the principal of a user or role, with all policies that apply to it.

    A role's principal has the role's ARN and id, which a session replaces with its own.
    """
    policies = [*_policies(account, who)]
    for name in who.groups if isinstance(who, User) else ():
        group = account.named_by(who, Group, name)
        policies += _policies(account, group) if group else [_missing(f"group {name}")]
    boundary = account.named_by(who, ManagedPolicy, who.boundary)
    if who.boundary and boundary is None:
        policies.append(_missing(f"boundary {who.boundary}"))
    arn, is_role = who.arn(account.number), isinstance(who, Role)
    held = holder_of(arn)
    own = [each for each in account.former_names.every() if each.id == who.id]
    of_others = (it for it in account.former_names.every() if it.held == held and it.id != who.id)
    return Principal(
        PrincipalType.ASSUMED_ROLE if is_role else PrincipalType.USER,
        arn,
        account.number,
        who.id,
        role_arn=arn if is_role else None,
        tags=who.tags,
        policies=tuple(policies),
        boundary=None if boundary is None else named(boundary, Kind.BOUNDARY),
        account_policies=account.bounds,
        lapsed=frozenset(binding for each in of_others for binding in each.bindings),
        former_arns=frozenset(
            (it, each.held) for each in own for it in each.bindings if not is_role
        ),
    )


def named(policy: ManagedPolicy, kind: Kind = Kind.IDENTITY) -> Named:
    source = "aws-managed" if policy.name.startswith(BUILT_IN) else "user-managed"
    return Named(policy.name.removeprefix(BUILT_IN), _read(policy.document, kind), source)


def trust_of(role: Role) -> Policy:
    """Return a role's trust policy. A declared one is written again by a change of its text."""
    text = sha256(role.trust.encode()).hexdigest()[:16] if role.is_declared else ""
    return replace(_read(role.trust, Kind.TRUST), binding=role.id + text)


def _policies(account: Account, holder: Holder) -> Iterator[Named]:
    for name, text in holder.inline.items():
        yield Named(f"{holder.WORD}_{holder.name}_{name}", _read(text, Kind.IDENTITY), holder.WORD)
    for name in holder.attached:
        policy = account.named_by(holder, ManagedPolicy, name)
        yield named(policy) if policy else _missing(f"policy {name}")


def _missing(what: str) -> Named:
    return Named(f"the missing {what}", parse(DENY_ALL, Kind.IDENTITY, stored=True))


@text_cache(POLICY_CHARACTERS_KEPT)
def _read(text: str, kind: Kind) -> Policy:
    try:
        return parse(text, kind, stored=True)
    except PolicyRefused:
        return parse(in_place_of_unreadable(kind), kind, stored=True)
