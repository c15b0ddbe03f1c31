"""What a file of YAML or JSON holds, with the line of each member, so that a refusal can name it.

The node's `documents.py` makes these.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple


class Place(NamedTuple):
    file: str
    line: int = 0

    def __str__(self) -> str:
        return f"{self.file}, line {self.line}" if self.line else self.file


class FileRefused(Exception):
    """What was written cannot be used. The text has file, line and cause."""

    def __init__(self, place: Place, cause: str) -> None:
        super().__init__(f"{place}: {cause}")


class Unquoted(str):
    """A scalar that stood without quotes, so it may have meant a number or a boolean."""

    __slots__ = ()


class Members(dict[str, Any]):
    """A mapping, with where it begins and where each of its keys stands."""

    def __init__(self, place: Place) -> None:
        self.place = place
        self.places: dict[str | int, Place] = {}

    def put(self, key: str, value: Any, place: Place) -> None:
        self[key], self.places[key] = value, place


class Items(list[Any]):
    """A list, with where each of its items stands."""

    def __init__(self, place: Place) -> None:
        self.place = place
        self.places: dict[str | int, Place] = {}


def place_of(value: Members | Items, path: Iterable[str | int]) -> Place:
    """Return where that member stands, or the nearest one above it that is there."""
    place = value.place
    inner: Any = value
    for step in path:
        if step == 0 and isinstance(inner, Members):
            continue  # One statement, where a list of them may stand.
        places = inner.places if isinstance(inner, Members | Items) else {}
        if step not in places:
            break
        place, inner = places[step], inner[step]
    return place
