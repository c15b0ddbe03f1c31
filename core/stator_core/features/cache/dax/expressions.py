"""Expressions: clients send trees, which are printed here with placeholders of our own.

A node is `[code, operands…]`. Equal trees give equal texts. Parentheses stand only where they are
needed, since DynamoDB refuses redundant ones. What a tree may mean is for the usual parser to say.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Any, Final

from stator_core.features.cache.dax.cbor import Malformed, Reader, Tagged, checked
from stator_core.features.cache.dax.values import read_value
from stator_core.limits import PATH_ELEMENTS_MAX
from stator_core.model.expressions.paths import check_distinct_paths
from stator_core.model.expressions.projection import PARAMETER
from stator_core.model.expressions.syntax import Elements
from stator_core.model.values.item import AttributeValue, Item

VERSION: Final = 1
POSITION: Final = 3324  # the tag of a position in a list
AND, OR, NOT, BETWEEN, IN, VALUE, PATH, SET, REMOVE = 6, 7, 8, 9, 10, 17, 18, 19, 22
INFIXES: Final = {0: "=", 1: "<>", 2: "<", 3: ">=", 4: ">", 5: "<=", 25: "+", 26: "-"}
FUNCTIONS: Final = {
    11: "attribute_exists",
    12: "attribute_not_exists",
    13: "attribute_type",
    14: "begins_with",
    15: "contains",
    16: "size",
    23: "if_not_exists",
    24: "list_append",
}
CLAUSES: Final = {SET: "SET", 20: "ADD", 21: "DELETE", REMOVE: "REMOVE"}
_BINDING: Final = {OR: 1, AND: 2, NOT: 3}  # All else binds more tightly.
_MALFORMED: Final = "An expression has a node that is not known here"

Paths = tuple[Elements, ...]


class Printer:
    """Prints the expressions that share placeholders. Raises Malformed, ValidationException."""

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self._names: dict[str, str] = {}  # to their placeholders
        self._values: dict[str, AttributeValue] = {}
        self._sent: list[Any] = []  # the values of the expression at hand
        self._placed: dict[int, str] = {}  # their placeholders

    def placeholders(self) -> dict[str, Any]:
        """Return the request members that define the placeholders printed so far."""
        members: dict[str, Any] = {}
        if self._names:
            members["ExpressionAttributeNames"] = {to: name for name, to in self._names.items()}
        if self._values:
            members["ExpressionAttributeValues"] = self._values
        return members

    def condition(self, data: Any) -> str:
        return self._node(self._tree(data), 0)

    def update(self, data: Any) -> str:
        clauses: dict[str, list[str]] = {}
        for action in checked(self._tree(data), list):
            match action:
                case [int(code), path] if code == REMOVE:
                    said = self._node(path, 0)
                case [int(code), path, operand] if code in CLAUSES:
                    between = "=" if code == SET else " "
                    said = self._node(path, 0) + between + self._node(operand, 0)
                case _:
                    raise Malformed(_MALFORMED)
            clauses.setdefault(CLAUSES[code], []).append(said)
        return " ".join(f"{word} {','.join(each)}" for word, each in clauses.items())

    def projection(self, data: Any) -> tuple[str, Paths]:
        """Return a projection's text, and its paths as they were sent.

        DynamoDB closes up the lists that it projects, and clients want each value by its path.
        So the text asks for whole lists, and `pick` takes the elements.
        """
        paths = tuple(_elements(each) for each in checked(self._tree(data), list))
        if reach_into_lists(paths):
            check_distinct_paths(PARAMETER, paths)
            asked = tuple(dict.fromkeys(map(_before_lists, paths)))
        else:
            asked = paths
        return ",".join(map(self._path, asked)), paths

    def _tree(self, data: Any) -> Any:
        match self._reader.one(data):
            case [version, tree] if version == VERSION:
                self._sent = []
            case [version, tree, list(values)] if version == VERSION:
                self._sent = values
            case _:
                raise Malformed("An expression is not of version 1")
        self._placed = {}
        return tree

    def _node(self, node: Any, binding: int) -> str:
        """Print a node of the tree. `binding` is the precedence of the operator around it.

        It takes only one stack frame for each level of the tree.
        """
        if type(node) is not list or len(node) < 2 or type(code := node[0]) is not int:
            raise Malformed(_MALFORMED)
        if code == PATH:
            return self._path(_elements(node))
        if code == VALUE:
            return self._value(node[1])
        own = _BINDING.get(code, 0)
        operands = [node[1], *checked(node[2], list)] if (code, len(node)) == (IN, 3) else node[1:]
        said = []
        for each in operands:
            said.append(self._node(each, own))  # noqa: PERF401  # A comprehension is a frame.
        text = _joined(code, said)
        return f"({text})" if 0 < own < binding else text

    def _path(self, elements: Elements) -> str:
        parts = [
            f"[{each}]"
            if type(each) is int
            else "." + self._names.setdefault(str(each), f"#{len(self._names)}")
            for each in elements
        ]
        return "".join(parts)[1:]

    def _value(self, number: Any) -> str:
        if not 0 <= checked(number, int) < len(self._sent):
            raise Malformed("An expression names a value that it does not have")
        if number not in self._placed:
            placeholder = self._placed[number] = f":{len(self._values)}"
            self._values[placeholder] = read_value(self._sent[number])
        return self._placed[number]


def _joined(code: int, said: list[str]) -> str:
    if code in FUNCTIONS:
        return f"{FUNCTIONS[code]}({','.join(said)})"
    match said:
        case [left, right] if code in INFIXES:
            return left + INFIXES[code] + right
        case [left, right] if code in (AND, OR):
            return f"{left} {'AND' if code == AND else 'OR'} {right}"
        case [only] if code == NOT:
            return f"NOT {only}"
        case [subject, low, high] if code == BETWEEN:
            return f"{subject} BETWEEN {low} AND {high}"
        case [subject, *candidates] if code == IN:
            return f"{subject} IN({','.join(candidates)})"
    raise Malformed(_MALFORMED)


def _elements(node: Any) -> Elements:
    match node:
        case [code, str(name), *others] if code == PATH:
            return name, *map(_element, others)
    raise Malformed(_MALFORMED)


def _element(value: Any) -> str | int:
    match value:
        case str():
            return value
        case Tagged(tag, position) if tag == POSITION and checked(position, int) >= 0:
            return int(position)
    raise Malformed(_MALFORMED)


def _before_lists(path: Elements) -> Elements:
    """Cut a path before its first list index. One that is too deep stays whole, to be refused."""
    if len(path) > PATH_ELEMENTS_MAX:
        return path
    return tuple(takewhile(lambda each: type(each) is str, path))


def reach_into_lists(paths: Paths) -> bool:
    return any(type(each) is int for path in paths for each in path)


def pick(item: Item, path: Elements) -> AttributeValue | None:
    """Return the value at a path, if there is one."""
    value: Any = {"M": item}
    for each in path:
        if isinstance(each, int):
            elements = value.get("L", ())
            value = elements[each] if each < len(elements) else None
        else:
            value = value.get("M", {}).get(each)
        if value is None:
            return None
    found: AttributeValue = value
    return found
