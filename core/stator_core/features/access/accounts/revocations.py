"""Lays an account's later revocations over its earlier state, for the restore of a pool.

Invariant: nobody may do what either state refuses. A later grant is left out, because it was not
meant for the earlier items. Entities are matched by id, so a namesake keeps nothing alive.

A user or role whose ARN or tags have changed is denied everything. Any policy may depend on those,
also a declared one or a session's, which the archive does not have.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import (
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
)
from stator_core.model.policies.documents import ALLOW_ALL, DENY_ALL, TRUST_NOBODY
from stator_core.model.policies.overlaps import (
    Statement,
    denials,
    narrowed,
    statements_of,
    text_of,
    within,
)
from stator_core.model.policies.policy import Kind
from stator_core.model.policies.resource_tags import ANY_TAG, tags_read_by

# The inline policy that has what a holder's own policies cannot say.
RESTORED: Final = "Restored"
_NOTHING: Final[Statement] = {"Effect": "Allow", "NotAction": "*", "Resource": "*"}

Link = tuple[type[Group] | type[ManagedPolicy], str]  # what a holder names


def with_revocations(earlier: Iterable[Entity], later: Iterable[Entity]) -> list[Entity]:
    """Return the entities to restore."""
    return [*_Revocations(Account.of("", earlier), Account.of("", later)).entities()]


def tags_read(entities: Iterable[Entity]) -> set[str]:
    """Return the tags of tables on which access may depend. A role's sessions bring any policy."""
    texts: list[str] = []
    for each in entities:
        if isinstance(each, Role):
            return {ANY_TAG}
        if isinstance(each, Holder):
            texts += each.inline.values()
        elif isinstance(each, ManagedPolicy | AccountPolicy):
            texts.append(each.document)
    return tags_read_by(texts, Kind.IDENTITY)


class _Revocations:
    def __init__(self, then: Account, now: Account) -> None:
        self._then, self._now = then, now
        self._later = {_identity(each): each for each in now.entities()}

    def entities(self) -> Iterator[Entity]:
        former = {it.name: it for it in self._then.every(FormerName)}
        for name in self._now.every(FormerName):
            bindings = {*name.bindings, *former.get(name.name, name).bindings}
            former[name.name] = replace(name, bindings=tuple(sorted(bindings)))
        yield from former.values()
        for each in self._then.entities():
            match each, self._later.get(_identity(each)):
                case Key() as key, Key() as later:
                    yield replace(key, is_active=key.is_active and later.is_active)
                case Provider() as provider, Provider() as later:
                    audiences = tuple(it for it in provider.audiences if it in later.audiences)
                    yield replace(provider, audiences=audiences, thumbprints=later.thumbprints)
                case ManagedPolicy() as policy, ManagedPolicy() as later:
                    yield _policy(policy, later)
                case Holder() as holder, Holder() as later:
                    yield from self._bounded(_trusting(self._holder(holder, later), later), later)

    def _holder(self, holder: Holder, later: Holder) -> Holder:
        """Keep the links that both have. An inline policy stands in for the others."""
        had, has = _links(self._then, holder), _links(self._now, later)
        lost = [link for identity, link in had.items() if identity not in has]
        gained = [link for identity, link in has.items() if identity not in had]
        allowed = _statements(self._now, later, has.values())
        own = {name: statements_of(text) for name, text in holder.inline.items()}
        inline = {name: within(each, allowed) for name, each in own.items()}
        more = within(_linked(self._then, lost), allowed)
        more += denials(_statements(self._now, later, gained))
        is_same = (holder.arn(""), holder.tags) == (later.arn(""), later.tags)
        if isinstance(holder, User | Role) and not is_same:
            more.append(DENY_ALL)
        for each in more:
            if not any(each in statements for statements in inline.values()):
                inline.setdefault(RESTORED, []).append(each)
        texts = {
            name: holder.inline[name] if each == own.get(name) else text_of(each)
            for name, each in inline.items()
            if each
        }
        attached = tuple(it for it in holder.attached if (ManagedPolicy, it) not in lost)
        holder = replace(holder, inline=texts, attached=attached)
        if isinstance(holder, User):
            return replace(holder, groups=tuple(g for g in holder.groups if (Group, g) not in lost))
        return holder

    def _bounded(self, holder: Holder, later: Holder) -> Iterator[Entity]:
        """Yield the holder. If its boundary was replaced, it gets a new one within both."""
        had = _named(self._then, (ManagedPolicy, holder.boundary))
        is_lifted = not later.boundary and (had in self._later or not had[1])
        if is_lifted or had == _named(self._now, (ManagedPolicy, later.boundary)):
            yield holder
            return
        both = narrowed(_boundary(self._then, holder), _boundary(self._now, later))
        version = {"document": text_of(both or [_NOTHING]), "created": holder.created}
        name, policy_id = f"{RESTORED}-{holder.id}", ManagedPolicy.PREFIX + holder.id[4:]
        yield ManagedPolicy(name=name, id=policy_id, versions={"v1": version})
        yield replace(holder, boundary=name)


def _policy(policy: ManagedPolicy, later: ManagedPolicy) -> ManagedPolicy:
    """Narrow the default version. A deleted version stays deleted, or it could become that."""
    own, version = statements_of(policy.document), policy.versions[policy.default]
    if (both := narrowed(own, statements_of(later.document))) != own:
        version = {**version, "document": text_of(both or [_NOTHING])}
    kept = {name: each for name, each in policy.versions.items() if name in later.versions}
    return replace(policy, versions=kept | {policy.default: version})


def _trusting(holder: Holder, later: Holder) -> Holder:
    if not (isinstance(holder, Role) and isinstance(later, Role)):
        return holder
    own = statements_of(holder.trust, Kind.TRUST)
    both = narrowed(own, statements_of(later.trust, Kind.TRUST))
    trust = holder.trust if both == own else text_of(both or [TRUST_NOBODY])
    seconds = min(holder.max_session_seconds, later.max_session_seconds)
    return replace(holder, trust=trust, max_session_seconds=seconds)


def _identity(entity: Entity) -> tuple[str, str, str]:
    return entity.KIND, entity.id, "" if entity.id else entity.name


def _named(account: Account, link: Link) -> tuple[str, str, str]:
    """Return the identity of what a link names. What is declared is known only by its name."""
    kind, name = link
    found: Entity | None = account.find(kind, name)
    return _identity(found) if found and not found.is_declared else (kind.KIND, "", name)


def _links(account: Account, holder: Holder) -> dict[tuple[str, str, str], Link]:
    links: list[Link] = [(ManagedPolicy, name) for name in holder.attached]
    links += [(Group, name) for name in (holder.groups if isinstance(holder, User) else ())]
    return {_named(account, link): link for link in links}


def _statements(account: Account, holder: Holder, links: Iterable[Link]) -> list[Statement]:
    inline = [each for text in holder.inline.values() for each in statements_of(text)]
    return inline + _linked(account, links)


def _linked(account: Account, links: Iterable[Link]) -> list[Statement]:
    """Return the statements behind links. What is declared is unknown, and may be a Deny."""
    statements: list[Statement] = []
    for kind, name in links:
        found: Entity | None = account.find(kind, name)
        if isinstance(found, Group):
            statements += _statements(account, found, _links(account, found).values())
        elif isinstance(found, ManagedPolicy):
            statements += statements_of(found.document)
        else:
            statements.append(DENY_ALL)
    return statements


def _boundary(account: Account, holder: Holder) -> list[Statement]:
    if not holder.boundary:
        return statements_of(ALLOW_ALL)
    return _linked(account, [(ManagedPolicy, holder.boundary)])
