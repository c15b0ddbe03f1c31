"""The attributes that a page of items has, for completion and for the type of a filter.

Only keys are defined in a table. The rest is learnt from items that the user has read anyway, so
it costs no units and shows nothing that a policy hides.
"""

from __future__ import annotations

import itertools
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from stator_core.model.values.item import AttributeValue, Item, type_of
from stator_node.features.console.items.searches import step_of
from stator_node.item_files.schemas import Schema

PATHS_MAX: Final = 300
PATH_CHARACTERS_MAX: Final = 255
VALUES_AN_ITEM_MAX: Final = 200


class Attribute(NamedTuple):
    """An attribute found in items. `path` is in a filter's form; `name` is empty if nested."""

    path: str
    type: str
    name: str


def attributes_of(items: Sequence[Item], schema: Schema) -> list[Attribute]:
    """Return the items' attributes. Keys have their defined types, and others their commonest."""
    types: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
    for item in items:
        for path, kind, name in itertools.islice(_found_in(item), VALUES_AN_ITEM_MAX):
            types[path, name][kind] += 1
    keys = {(step_of(key.name), key.name): key.type for key in schema.keys_in(*schema.sources)}
    commonest = sorted(types, key=lambda each: -types[each].total())[:PATHS_MAX]
    found = {each: types[each].most_common(1)[0][0] for each in commonest} | keys
    return sorted(Attribute(path, kind, name) for (path, name), kind in found.items())


def _found_in(item: Item) -> Iterator[Attribute]:
    """Yield an item's attributes level by level, so that a large map does not hide the rest.

    The first element of a list stands for all.
    """
    waiting: list[tuple[str, AttributeValue, str]] = [
        (step_of(name), value, name) for name, value in _first_members(item)
    ]
    for path, value, name in waiting:
        if len(path) > PATH_CHARACTERS_MAX:
            continue
        yield Attribute(path, type_of(value), name)
        members = _first_members(value.get("M", {}))
        waiting += [(f"{path}.{step_of(inner)}", each, "") for inner, each in members]
        waiting += [(f"{path}[0]", each, "") for each in value.get("L", [])[:1]]


def _first_members(members: Item) -> Iterator[tuple[str, AttributeValue]]:
    return itertools.islice(members.items(), VALUES_AN_ITEM_MAX)
