"""What a WHERE clause says of key attributes, and whether its values can be keys.

Used by `branches.py` and `select.py` for reads, and by `writes.py`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from stator_core.errors import ValidationException
from stator_core.model.expressions.paths import NESTED_KEY
from stator_core.model.expressions.syntax import (
    MIRRORED,
    And,
    Between,
    Call,
    Comparison,
    ConditionTree,
    Leaf,
    Not,
    Or,
    Path,
    Value,
    within,
)
from stator_core.model.tables.table import KeyAttribute
from stator_core.model.values.item import AttributeValue, type_of
from stator_core.requests.partiql.statement import Statement


class KeyTest(NamedTuple):
    """A condition that a Query could go by. Name and operands are placeholders."""

    name: str
    operator: str  # as if the attribute stood on the left
    operands: tuple[str, ...]
    leaf: Leaf


def key_test(tree: ConditionTree) -> KeyTest | None:
    """Return a condition as a test of a key, or None if no Query could use it on any attribute."""
    match tree:
        case Comparison(operator, Path((str(name),)), Value(value)) if operator in MIRRORED:
            return KeyTest(name, operator, (value,), tree)
        case Comparison(operator, Value(value), Path((str(name),))) if operator in MIRRORED:
            return KeyTest(name, MIRRORED[operator], (value,), tree)
        case Between(Path((str(name),)), Value(lower), Value(upper)):
            return KeyTest(name, "BETWEEN", (lower, upper), tree)
        case Call("begins_with", (Path((str(name),)), Value(value))):
            return KeyTest(name, "begins_with", (value,), tree)
    return None


def conjuncts_of(tree: ConditionTree | None) -> tuple[ConditionTree, ...]:
    """Return the conditions that AND joins at the top."""
    if tree is None:
        return ()
    return tree.conditions if isinstance(tree, And) else (tree,)


def paths_in(*trees: ConditionTree | None) -> Iterator[Path]:
    """Yield every path in these conditions."""
    unread = list(filter(None, trees))
    while unread:
        tree = unread.pop()
        if isinstance(tree, And | Or):
            unread += tree.conditions
        elif isinstance(tree, Not):
            unread.append(tree.condition)
        else:
            yield from (each for each in within(tree) if isinstance(each, Path))


def check_scalar_keys(statement: Statement, key_names: Iterable[str]) -> None:
    """Raise ValidationException if the WHERE or the select list reaches into one of these."""
    names = statement.operands.names
    nested = {str(path[0]) for path in statement.selected.values() if path[1:]}
    nested |= {names[str(p.elements[0])] for p in paths_in(statement.where) if p.elements[1:]}
    for name in key_names:
        if name in nested:
            raise ValidationException(f"{NESTED_KEY}Key {name}")


class WrongKey(ValidationException):
    """A transaction has other words for it."""


def wrong_key(attribute: KeyAttribute, value: AttributeValue | None) -> WrongKey:
    """Return the error for a value that is missing or does not have the attribute's type."""
    name = attribute.name
    if value is None:
        return WrongKey(f"Key attribute should be present in the item: Key {name}")
    if type_of(value) not in ("S", "N", "B"):
        return WrongKey(
            f"Key value must be of type S, N, or B. Key name: {name}, Key type: {type_of(value)}"
        )
    return WrongKey(
        f"Key attribute's data type should match its data type in table's schema: Key {name}"
    )
