"""Reads a declaration, from a file or from objects, into entities. It has one JSON form.

    {"users":     {NAME: {"groups": [NAME], HOLDER}},
     "groups":    {NAME: {"inline": {NAME: DOCUMENT}, "attached": [POLICY]}},
     "roles":     {NAME: {"trust": DOCUMENT, "max_session_seconds": N, "description": "", HOLDER}},
     "policies":  {NAME: {"document": DOCUMENT, "description": ""}},
     "keys":      {ACCESS_KEY_ID: {"user": NAME, "secret": "", "is_active": true, "ends": SECONDS}},
     "providers": {URL_WITHOUT_HTTPS: {"audiences": [""], "thumbprints": [""], "jwks": "JSON"}},
     "account_policies": {NAME: {"document": DOCUMENT}}}

HOLDER is `"inline"`, `"attached"` and `"boundary": POLICY`. A DOCUMENT is JSON text or an object. A
POLICY is a declared one's name, or a built-in one's name or ARN. Each may have `"path"`, `"tags"`,
`"created"` and `"uid"`. Only `trust`, `document`, `user` and `secret` are required. An id follows
from the account, the name and `uid`: give an object's, and a later one of its name is another.

Invariants: an entity with a mistake is left out and told of, and the others hold; who names it is
refused everything (`account.py`), and an account policy with a mistake refuses everybody. No
problem's text holds a secret.

Account policies are declared too, so that they reach gateways together with the keys. As a flag,
they would not be enforced by a pod with an old one.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from hashlib import sha256
from typing import Any, Final, Literal, NamedTuple

import orjson

from stator_core.features.access.accounts import rules
from stator_core.features.access.accounts.account import BYTES_MAX, Account
from stator_core.features.access.accounts.entities import (
    BUILT_IN,
    KINDS,
    AccountPolicy,
    Entity,
    Group,
    Holder,
    Key,
    ManagedPolicy,
    User,
    entity_of,
    identifier,
)
from stator_core.json_types import Members
from stator_core.model.policies import managed
from stator_core.model.policies.documents import DENY_ALL, MANAGED_MAX, parse
from stator_core.model.policies.policy import Kind, PolicyRefused

SECONDS_MAX: Final = 253_402_300_799  # the end of the year 9999
_KEY_ID: Final = re.compile(r"[\w.@+-]+", re.ASCII)


class DeclarationRefused(ValueError):
    """The declaration as a whole is malformed or too large, so the previous one stays in force."""


class Problem(NamedTuple):
    """A mistake in one declared entity. `kind` is a part of the declaration, such as `users`."""

    kind: str
    name: str
    reason: Literal["Invalid", "NameTaken", "Missing"]
    message: str


class _Wrong(ValueError):
    pass


def read(declaration: Members, number: str) -> tuple[list[Entity], list[Problem]]:
    """Return the valid entities, and the mistakes of the others. Raises DeclarationRefused."""
    _check_whole(declaration)
    entities: list[Entity] = []
    problems = []
    own = {name.lower() for name in declaration.get("policies", {})}
    for kind, part in declaration.items():
        for name, members in part.items():
            try:
                entities.append(_entity(kind, name, members, number, own))
            except _Wrong as error:
                problems.append(Problem(kind, name, "Invalid", str(error)))
                if kind == AccountPolicy.KIND:
                    denial = orjson.dumps(DENY_ALL).decode()
                    entities.append(AccountPolicy(name=name, document=denial, is_declared=True))
    ids = {each.name.lower(): each.id for each in reversed(entities) if isinstance(each, User)}
    return [
        replace(each, user_id=ids.get(each.user.lower(), "")) if isinstance(each, Key) else each
        for each in entities
    ], problems


def conflicts(account: Account, entities: Iterable[Entity]) -> Iterator[Problem]:
    """Yield a problem for each declared entity whose name is taken or that names a missing one."""
    for each in entities:
        owner = account.find(type(each), each.name)
        if owner is not None and owner is not each:
            how = "is declared too" if owner.is_declared else "was made by IAM's API"
            message = f"the {each.WORD} {owner.name} {how}; delete it, or choose another name"
            yield Problem(each.KIND, each.name, "NameTaken", message)
        elif gone := [
            f"{kind.WORD} {name}"
            for kind, name in _names_in(each)
            if account.named_by(each, kind, name) is None
        ]:
            message = f"it names what is not declared, so it is refused: {', '.join(gone)}"
            yield Problem(each.KIND, each.name, "Missing", message)


def _names_in(entity: Entity) -> Iterator[tuple[type[Entity], str]]:
    if isinstance(entity, Key):
        yield User, entity.user
    if isinstance(entity, User):
        yield from ((Group, name) for name in entity.groups)
    if isinstance(entity, Holder):
        yield from ((ManagedPolicy, name) for name in (*entity.attached, entity.boundary) if name)


def _check_whole(declaration: Members) -> None:
    try:
        size = len(orjson.dumps(declaration))
    except orjson.JSONEncodeError as error:
        raise DeclarationRefused(f"the declaration is no JSON: {error}") from None
    if size > BYTES_MAX:
        raise DeclarationRefused(f"the declaration has {size} bytes; {BYTES_MAX} is the most")
    if not isinstance(declaration, dict):
        raise DeclarationRefused("the declaration must be an object")
    for kind, part in declaration.items():
        if kind not in _MEMBERS or not isinstance(part, dict):
            raise DeclarationRefused(f"a declaration has only objects called {', '.join(_MEMBERS)}")
        if len(part) > rules.COUNT_MAX[kind]:
            raise DeclarationRefused(f"at most {rules.COUNT_MAX[kind]} {kind} can be declared")


def _entity(kind: str, name: str, given: Any, number: str, own: set[str]) -> Entity:
    form = {"keys": _KEY_ID, "providers": rules.ISSUER}.get(kind, rules.NAME)
    if len(name) > (most := rules.NAME_CHARACTERS_MAX[kind]) or not form.fullmatch(name):
        raise _Wrong(f"its name must have at most {most} characters, and match {form.pattern}")
    if not isinstance(given, dict):
        raise _Wrong("it must be an object")
    members = _members(kind, given)
    if (size := sum(map(rules.size_of, members.get("inline", {}).values()))) > (
        most := rules.INLINE_CHARACTERS_MAX.get(kind, 0)
    ):
        raise _Wrong(f"inline: they have {size} characters, and {most} is the most")
    if "attached" in members:
        members["attached"] = [_policy_name(each, own) for each in members["attached"]]
    if members.get("boundary"):
        members["boundary"] = _policy_name(members["boundary"], own)
    if kind == ManagedPolicy.KIND:
        version = {"document": members.pop("document"), "created": members.get("created", 0)}
        members["versions"] = {"v1": version}
    noise = sha256(orjson.dumps([number, kind, name.lower(), members.pop("uid", "")])).digest()
    members |= {"id": identifier(KINDS[kind].PREFIX, noise), "is_declared": True}
    return entity_of(kind, name, members)


def _members(kind: str, given: Members) -> Members:
    known, required = _MEMBERS[kind]
    given = {member: value for member, value in given.items() if value is not None}
    if unknown := given.keys() - known.split():
        raise _Wrong(f"there is no member {min(unknown)[:64]!r}; it may have: {known}")
    if lacking := set(required.split()) - given.keys():
        raise _Wrong(f"it needs {min(lacking)}")
    members = {}
    for member, value in given.items():
        try:
            members[member] = _READERS[member](value)
        except (_Wrong, PolicyRefused) as error:
            raise _Wrong(f"{member}: {error}") from None
    return members


def _policy_name(given: str, own: set[str]) -> str:
    if given.startswith(managed.ARN_PREFIX):
        return BUILT_IN + managed.name_of(given)
    return BUILT_IN + given if given in managed.NAMES and given.lower() not in own else given


def _text(most: int, least: int = 0, form: re.Pattern[str] | None = None) -> Callable[[Any], str]:
    def reader(value: Any) -> str:
        if not isinstance(value, str) or not least <= len(value) <= most:
            raise _Wrong(f"it must be a text of {least} to {most} characters")
        if form is not None and not form.fullmatch(value):
            raise _Wrong(f"it must match {form.pattern}")
        return value

    return reader


def _texts(most: int) -> Callable[[Any], list[str]]:
    def reader(value: Any) -> list[str]:
        if not isinstance(value, list | tuple) or len(value) > most:
            raise _Wrong(f"it must be a list of at most {most}")
        return list(dict.fromkeys(map(_text(255, 1), value)))

    return reader


def _number(least: int, most: int) -> Callable[[Any], int]:
    def reader(value: Any) -> int:
        if type(value) not in (int, float) or not least <= value <= most:
            raise _Wrong(f"it must be a number from {least} to {most}")
        return int(value)

    return reader


def _by_name(
    name: Callable[[Any], str], each: Callable[[Any], str], most: int
) -> Callable[[Any], dict[str, str]]:
    def reader(value: Any) -> dict[str, str]:
        if not isinstance(value, dict) or len(value) > most:
            raise _Wrong(f"it must be an object of at most {most} members")
        read = {}
        for key, inner in value.items():
            try:
                read[name(key)] = each(inner)
            except (_Wrong, PolicyRefused) as error:
                raise _Wrong(f"{key[:128]}: {error}") from None
        return read

    return reader


def _document(kind: Kind, most: int | None = None) -> Callable[[Any], str]:
    def reader(value: Any) -> str:
        if not isinstance(value, str | dict):
            raise _Wrong("it must be a policy, as an object or as JSON text")
        return parse(value, kind, size_max=most).text

    return reader


def _truth(value: Any) -> bool:
    if not isinstance(value, bool):
        raise _Wrong("it must be true or false")
    return value


_READERS: Final[dict[str, Callable[[Any], Any]]] = {
    "path": _text(rules.PATH_CHARACTERS_MAX, 1, rules.PATH),
    "tags": _by_name(_text(128, 1, rules.TAG), _text(256, 0, rules.TAG), rules.TAGS_MAX),
    "created": _number(0, SECONDS_MAX),
    "uid": _text(255),
    "inline": _by_name(_text(128, 1, rules.NAME), _document(Kind.IDENTITY), 200),
    "attached": _texts(rules.ATTACHED_MAX),
    "boundary": _text(255),
    "groups": _texts(rules.ATTACHED_MAX),
    "trust": _document(Kind.TRUST),
    "max_session_seconds": _number(*rules.SESSION_SECONDS),
    "description": _text(1_000),
    "document": _document(Kind.IDENTITY, MANAGED_MAX),
    "user": _text(255, 1),
    "secret": _text(1_024, 1),
    "is_active": _truth,
    "ends": _number(0, SECONDS_MAX),
    "audiences": _texts(rules.AUDIENCES_MAX),
    "thumbprints": _texts(5),
    "jwks": _text(65_536),
}
_ANY: Final = "tags created uid"
# By kind: the members that it may have, and those that it must.
_MEMBERS: Final = {
    "users": (f"groups inline attached boundary path {_ANY}", ""),
    "groups": (f"inline attached path {_ANY}", ""),
    "roles": (
        f"trust max_session_seconds description inline attached boundary path {_ANY}",
        "trust",
    ),
    "policies": (f"document description path {_ANY}", "document"),
    "keys": (f"user secret is_active ends {_ANY}", "user secret"),
    "providers": (f"audiences thumbprints jwks {_ANY}", ""),
    "account_policies": ("document", "document"),
}
