"""A value of a template, which is resolved when it is looked at, and only as deep as that."""

from __future__ import annotations

import difflib
import re
from collections.abc import Callable
from functools import cached_property
from typing import Any, Final

from stator_core.located import FileRefused, Place, Unquoted
from stator_core.requests.members import shapes

# Evaluates the function or variable that a value is, but not those that its result contains.
Resolve = Callable[[Any, Place], Any]

DEPTH_MAX: Final = 64
_BOOLEANS: Final = {"true": True, "false": False, "yes": True, "no": False}
_NUMBER: Final = re.compile(r"-?(?:0|[1-9][0-9]{0,17})(\.[0-9]{1,18})?([eE][-+]?[0-9]{1,2})?")


class Unresolved(FileRefused):
    """Only AWS or the user knows this value. With `of_resource`, a deployment would create it."""

    def __init__(self, place: Place, why: str, name: str, *, of_resource: bool = False) -> None:
        flag = f"{name}=VALUE" if re.fullmatch(r"[\w:./-]+", name) else f"'{name}=VALUE'"
        super().__init__(place, f"{why}; give --parameter {flag}")
        self.of_resource = of_resource


def as_written(written: Any, _: Place) -> Any:
    return written


class Value:
    """What is written at a place. Every method raises FileRefused.

    `written` is None, a text, a list or a mapping. Code may put Values into the latter two.
    """

    def __init__(
        self, written: Any, place: Place, resolve: Resolve = as_written, name: str = "the file"
    ) -> None:
        self.written, self.place, self.name = written, place, name
        self._resolve = resolve

    @cached_property
    def data(self) -> Any:
        return self._resolve(self.written, self.place)

    @property
    def is_given(self) -> bool:
        """Whether it has a value. One that is missing, null or `AWS::NoValue` has none."""
        return self.data is not None

    def refused(self, cause: str) -> FileRefused:
        return FileRefused(self.place, cause)

    def otherwise(self, other: Value | str) -> Value:
        if self.is_given:
            return self
        return other if isinstance(other, Value) else Value(other, self.place, name=self.name)

    def __getitem__(self, name: str) -> Value:
        return self._inner(self._mapping().get(name), name, name)

    def members(self) -> dict[str, Value]:
        return {name: self[name] for name in self._mapping()}

    def items(self) -> list[Value]:
        """Return the items of a list, which are not resolved yet."""
        if self.is_given and not isinstance(self.data, list):
            raise self.refused(f"{self.name} must be a list")
        return [self._inner(it, number, self.name) for number, it in enumerate(self.data or ())]

    def given_items(self) -> list[Value]:
        return [each for each in self.items() if each.is_given]

    def text(self) -> str:
        if not isinstance(self.data, str):
            raise self.refused(f"{self.name} {'must be a text' if self.is_given else 'is missing'}")
        return str(self.data)

    def texts(self) -> list[str]:
        """Return the texts of a list. A single text counts as a list of one."""
        listed = [self] if isinstance(self.data, str) else self.given_items()
        return [each.text() for each in listed]

    def number(self) -> float:
        if not _NUMBER.fullmatch(self.text().strip()):
            raise self.refused(f"{self.name} must be a number")
        return float(self.text())

    def whole_number(self) -> int:
        if not self.number().is_integer():
            raise self.refused(f"{self.name} must be a whole number")
        return int(self.number())

    def boolean(self) -> bool:
        if (meant := _BOOLEANS.get(self.text().lower())) is None:
            raise self.refused(f"{self.name} must be true or false")
        return meant

    def json(self, depth: int = 0) -> Any:
        """Resolve all of the value. Unquoted numbers and booleans get their types, as in YAML."""
        if depth > DEPTH_MAX:
            raise self.refused(f"{self.name} contains itself")
        if isinstance(self.data, dict):
            given = {name: it for name, it in self.members().items() if it.is_given}
            return {str(name): each.json(depth + 1) for name, each in given.items()}
        if isinstance(self.data, list):
            kept = (it for it in self.items() if it.is_given or it.written is None)
            return [each.json(depth + 1) for each in kept]
        if isinstance(self.data, Unquoted):
            if self.data.lower() in ("true", "false"):
                return self.boolean()
            if number := _NUMBER.fullmatch(self.data):
                return float(self.data) if number[1] or number[2] else int(self.data)
        return self.text() if self.is_given else None

    def shaped(self, shape: shapes.Shape) -> Any:
        """Convert the value to a request's types. As in CloudFormation, `"5"` may be a number."""
        match shape:
            case shapes.Structure():
                return self.structure(shape.members)
            case shapes.List():
                return [each.shaped(shape.of) for each in self.given_items()]
            case shapes.WholeNumber():
                return self.whole_number()
            case shapes.Double():
                return self.number()
            case shapes.Boolean():
                return self.boolean()
        return self.text()

    def structure(self, members: dict[str, shapes.Shape], *others: str) -> dict[str, Any]:
        """Return those of `members` that are given, and refuse any unknown member.

        `others` are allowed too, and are left unresolved.
        """
        for name, value in self.members().items():
            if name not in members and name not in others:
                like = difflib.get_close_matches(name, [*members, *others], 1)
                hint = f"; is it {like[0]}?" if like else ""
                raise value.refused(f"{self.name} cannot have {name}{hint}")
        return self.picked(members)

    def picked(self, members: dict[str, shapes.Shape]) -> dict[str, Any]:
        """Return those of `members` that are given, and ignore all other members."""
        found = {name: self[name] for name in self._mapping() if name in members}
        return {str(name): it.shaped(members[name]) for name, it in found.items() if it.is_given}

    def _mapping(self) -> dict[str, Any]:
        if self.is_given and not isinstance(self.data, dict):
            raise self.refused(f"{self.name} must be a mapping")
        return self.data or {}

    def _inner(self, written: Any, key: str | int, name: str) -> Value:
        if isinstance(written, Value):
            return written
        place = getattr(self.data, "places", {}).get(key, self.place)
        return Value(written, place, self._resolve, name)
