"""Items as plain JSON that loses nothing.

Plain JSON shows a set as an array and a binary as base64. An item that has any gets one more member
that names their types, in the item's own shape: `"$dynamodb_types": {"tags": "SS"}`. The steps into
a list are its positions. An attribute that has this name itself is written with one more `$`.
"""

from __future__ import annotations

import re
from typing import Any, Final

from stator_core.model.values.item import AttributeValue, Item, type_of
from stator_node.item_files.json_text import Path
from stator_node.item_files.values import (
    SETS,
    TYPES,
    WrongValue,
    from_plain,
    plain,
    scalar,
    set_of,
)

TYPES_MEMBER: Final = "$dynamodb_types"
_LIKE_TYPES_MEMBER: Final = re.compile(r"\$+dynamodb_types")
_UNSAID: Final = ("B", *SETS)


def plain_item(item: Item) -> dict[str, Any]:
    named = {"$" + n if _LIKE_TYPES_MEMBER.fullmatch(n) else n: v for n, v in item.items()}
    made: dict[str, Any] = plain({"M": named})
    return made | {TYPES_MEMBER: types} if (types := unsaid_types({"M": named})) else made


def unsaid_types(value: AttributeValue) -> str | dict[str, Any] | None:
    """Return the types in a value that plain JSON cannot express, or None if there are none."""
    ((kind, content),) = value.items()
    if kind not in ("L", "M"):
        return kind if kind in _UNSAID else None
    children = content.items() if kind == "M" else enumerate(content)
    return {str(step): types for step, each in children if (types := unsaid_types(each))} or None


def item_from_plain(members: dict[str, Any]) -> Item:
    """Convert plain JSON to an item, with the types that it notes. Raises WrongValue."""
    item: Item = from_plain(members)["M"]
    if item.pop(TYPES_MEMBER, None) is not None:
        item = _with_types({"M": item}, members[TYPES_MEMBER], ())["M"]
    return {n[1:] if _LIKE_TYPES_MEMBER.fullmatch(n) else n: v for n, v in item.items()}


def as_unsaid(kind: str, value: AttributeValue, path: Path = ()) -> AttributeValue:
    """Return the binary or set that a string or list stands for. Raises WrongValue."""
    if kind == "B" and "S" in value:
        return {kind: scalar(kind, value["S"], path)}
    if kind == "B" or "L" not in value:
        raise WrongValue(f"A {TYPES[type_of(value)]} cannot be a {TYPES[kind]}", path)
    wanted = "N" if kind == "NS" else "S"
    for at, each in enumerate(value["L"]):
        if wanted not in each:
            raise WrongValue(f"A {TYPES[kind]} holds no {TYPES[type_of(each)]}", (*path, at))
    return set_of(kind, [each[wanted] for each in value["L"]], path)


def _with_types(value: AttributeValue, types: Any, path: Path) -> AttributeValue:
    """Apply noted types. One whose place is gone is passed over, since a file may be edited."""
    if path and types in _UNSAID:
        return as_unsaid(types, value, path)
    ((kind, content),) = value.items()
    if not isinstance(types, dict) or kind not in ("L", "M"):
        raise WrongValue(f"{TYPES_MEMBER} does not fit this value. Correct it, or remove it", path)
    for step in content if kind == "M" else range(len(content)):
        if str(step) in types:
            content[step] = _with_types(content[step], types[str(step)], (*path, step))
    return value
