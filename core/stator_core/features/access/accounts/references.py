"""An index of which entities refer to which, so that IAM's operations need no full scan.

It is kept beside the newest `Account` by whoever changes that. Gateways have none.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, Literal

from stator_core.features.access.accounts.entities import Entity, Holder, Key, Role, User

# As its user, by id; as its group or policy, by name; as a principal that it trusts, by ARN.
How = Literal["user", "group", "attached", "boundary", "trusted"]


class References:
    def __init__(self, entities: Iterable[Entity] = ()) -> None:
        self.made: Counter[str] = Counter()  # how many of each kind are not declared
        # By how, whom, and whether those that name it are declared; then by their kind and name.
        self._naming: dict[tuple[How, str, bool], dict[tuple[str, str], Entity]] = {}
        for each in entities:
            self.add(each)

    def add(self, entity: Entity) -> None:
        self.made[entity.KIND] += not entity.is_declared
        for how, name in _named_by(entity):
            naming = self._naming.setdefault((how, name.lower(), entity.is_declared), {})
            naming[entity.KIND, entity.name] = entity

    def remove(self, entity: Entity) -> None:
        self.made[entity.KIND] -= not entity.is_declared
        for place in {(how, name.lower(), entity.is_declared) for how, name in _named_by(entity)}:
            del self._naming[place][entity.KIND, entity.name]
            if not self._naming[place]:
                del self._naming[place]

    def to(self, entity: Entity, how: How, called: str = "") -> Iterator[Any]:
        """Yield the entities that refer to `entity` in the way `how`.

        `called` is what they refer to it by, if that is not its name.
        """
        for naming in self._of(entity, how, called):
            yield from naming.values()

    def count(self, entity: Entity, how: How) -> int:
        return sum(map(len, self._of(entity, how, "")))

    def _of(self, entity: Entity, how: How, called: str) -> Iterator[dict[tuple[str, str], Entity]]:
        """Yield the index's entries for `entity`. Declared entities refer only to declared ones."""
        for is_declared in (False, True) if entity.is_declared else (False,):
            yield self._naming.get((how, (called or entity.name).lower(), is_declared), {})


def _named_by(entity: Entity) -> Iterator[tuple[How, str]]:
    if isinstance(entity, Key):
        yield "user", entity.user_id
    if isinstance(entity, User):
        yield from (("group", name) for name in entity.groups)
    if isinstance(entity, Holder):
        yield from (("attached", name) for name in entity.attached)
        if entity.boundary:
            yield "boundary", entity.boundary
    if isinstance(entity, Role) and not entity.is_declared:
        yield from (("trusted", arn) for arn in _trusted(entity.trust))


def _trusted(trust: str) -> list[str]:
    arns: list[Any] = []

    def note(members: dict[str, Any]) -> None:
        named = members.get("AWS")
        arns.extend(named if isinstance(named, list) else [named])

    with suppress(ValueError, RecursionError):  # It then trusts nobody.
        json.loads(trust, object_hook=note)
    return [each for each in arns if isinstance(each, str)]
