"""Attribute values from plain JSON and from DynamoDB JSON, and back. No digit is ever lost."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from typing import Any, Final

from stator_core.errors import DynamoDBError
from stator_core.limits import NESTING_LEVELS_MAX
from stator_core.model.refusals import NumberRefused
from stator_core.model.values.item import AttributeValue, validate_value
from stator_core.model.values.number import NOT_CONVERTIBLE, canonical
from stator_node.item_files.json_text import Number, Path, Repeating, written

TYPES: Final = {
    "S": "string",
    "N": "number",
    "B": "binary",
    "BOOL": "boolean",
    "NULL": "null",
    "L": "list",
    "M": "map",
    "SS": "string set",
    "NS": "number set",
    "BS": "binary set",
}
SETS: Final = ("SS", "NS", "BS")
_SURROGATE: Final = re.compile(r"[\ud800-\udfff]")

_Reader = Callable[[Any, Path, int], AttributeValue]


class Binary(str):
    """The base64 of a value that the file has marked as binary."""

    __slots__ = ()


class WrongValue(Exception):
    """A value is invalid. `path` leads to it in the JSON that was read."""

    def __init__(self, cause: str, path: Path = ()) -> None:
        super().__init__(cause)
        self.path = path


def cut(text: str, length: int = 60) -> str:
    return text if len(text) <= length else f"{text[:length]}…"


def quoted(text: str) -> str:
    """Return a text shortened and in quotes, for a message."""
    return written(_SURROGATE.sub("\ufffd", cut(text)))


def plain(value: AttributeValue) -> Any:
    """Convert a value to plain JSON. A set becomes an array, and a binary its base64."""
    ((kind, content),) = value.items()
    match kind:
        case "N":
            return Number(content)
        case "NS":
            return [Number(each) for each in content]
        case "NULL":
            return None
        case "L":
            return [plain(each) for each in content]
        case "M":
            return {name: plain(each) for name, each in content.items()}
    return content


def from_plain(value: Any, path: Path = (), depth: int = -1) -> AttributeValue:
    """Convert plain JSON to a value. An item is a map at depth -1. Raises WrongValue."""
    if isinstance(value, dict):
        return {"M": _members(value, path, depth, from_plain)}
    if isinstance(value, list):
        return {"L": _elements(value, path, depth, from_plain)}
    if isinstance(value, str):
        kind = "N" if isinstance(value, Number) else "B" if isinstance(value, Binary) else "S"
        return {kind: scalar(kind, value, path)}
    return {"NULL": True} if value is None else {"BOOL": value}


def item_from_typed(item: dict[str, Any]) -> AttributeValue:
    """Check an item in DynamoDB JSON, and return it as a map. Raises WrongValue."""
    return {"M": _members(item, (), -1, from_typed)}


def from_typed(value: Any, path: Path = (), depth: int = 0) -> AttributeValue:
    """Check a value in DynamoDB JSON. Raises WrongValue.

    This is stricter than the API, which passes over what it does not know.
    """
    if type(value) is not dict or len(value) != 1 or not value.keys() <= TYPES.keys():
        types = ", ".join(TYPES)
        raise WrongValue(
            f'In DynamoDB JSON a value is like {{"S": "a"}}, with one of {types}', path
        )
    ((kind, content),) = value.items()
    path = (*path, kind)
    if kind == "M" and isinstance(content, dict):
        return {kind: _members(content, path, depth, from_typed)}
    if kind == "L" and isinstance(content, list):
        return {kind: _elements(content, path, depth, from_typed)}
    if kind in SETS and isinstance(content, list):
        return set_of(kind, content, path)
    if kind in ("S", "N", "B"):
        return {kind: scalar(kind, content, path)}
    if (kind == "BOOL" and isinstance(content, bool)) or (kind == "NULL" and content is True):
        return value
    wanted = {"M": "an object", "BOOL": "true or false", "NULL": "true"}.get(kind, "an array")
    raise WrongValue(f"{kind} takes {wanted}", path)


def scalar(kind: str, content: Any, path: Path = ()) -> str:
    """Return the canonical content of an S, N or B. Raises WrongValue."""
    if isinstance(content, Binary):
        if kind != "B":
            raise WrongValue(f"A Buffer is a binary, and cannot be a {TYPES[kind]}", path)
        return str(content)
    if not isinstance(content, str) or (kind != "N" and isinstance(content, Number)):
        raise WrongValue(f"A {TYPES[kind]} is written in double quotes", path)
    if kind == "N":
        try:
            return canonical(str(content))
        except NumberRefused as refused:
            is_number = not refused.message_new.startswith(NOT_CONVERTIBLE)
            cause = refused.message_new if is_number else f"{quoted(content)} is no number"
            raise WrongValue(cause, path) from None
    if _SURROGATE.search(content):
        raise WrongValue(f"{quoted(content)} has half of a surrogate pair", path)
    if kind == "B":
        try:
            validate_value({kind: content})
        except DynamoDBError:
            cause = f"A binary is written in base64, and {quoted(content)} is none"
            raise WrongValue(cause, path) from None
    return content


def set_of(kind: str, contents: list[Any], path: Path = ()) -> AttributeValue:
    """Return a set of these elements, unless it is empty or has repeats. Raises WrongValue."""
    elements = [scalar(kind[0], each, (*path, at)) for at, each in enumerate(contents)]
    if not elements:
        raise WrongValue(f"A {TYPES[kind]} cannot be empty", path)
    ((commonest, times),) = Counter(elements).most_common(1)
    if times > 1:
        raise WrongValue(f"This {TYPES[kind]} has {quoted(commonest)} twice", path)
    return {kind: elements}


def _members(members: dict[str, Any], path: Path, depth: int, read: _Reader) -> dict[str, Any]:
    if isinstance(members, Repeating):
        raise WrongValue(f"{quoted(members.name)} is there twice", (*path, members.name))
    if "" in members:
        raise WrongValue("A name cannot be empty", (*path, ""))
    _check_depth(members, path, depth)
    return {
        scalar("S", name, (*path, name)): read(each, (*path, name), depth + 1)
        for name, each in members.items()
    }


def _elements(elements: list[Any], path: Path, depth: int, read: _Reader) -> list[Any]:
    _check_depth(elements, path, depth)
    return [read(each, (*path, at), depth + 1) for at, each in enumerate(elements)]


def _check_depth(children: object, path: Path, depth: int) -> None:
    if children and depth + 1 >= NESTING_LEVELS_MAX:
        raise WrongValue(f"An item has at most {NESTING_LEVELS_MAX} levels", path)
