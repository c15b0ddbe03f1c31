"""SearchConditionExpression: its grammar, its checks against an index, and what it matches.

A condition compares top-level attributes with values. Any attribute takes `=`, `<>`, IN,
attribute_exists and attribute_not_exists, and a number also `<`, `<=`, `>`, `>=` and BETWEEN. These
are joined by AND, OR and NOT. The HASH attribute takes one `=`, joined to the rest by AND.

Unlike everywhere else in DynamoDB, numbers are compared as 64-bit floats.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

from stator_core.errors import ValidationException
from stator_core.limits import SEARCH_CONDITIONS_MAX
from stator_core.model.expressions.condition_rules import check_leaf, operator_of, resolved_leaf
from stator_core.model.expressions.parser import parse_condition
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.model.expressions.syntax import (
    And,
    ConditionTree,
    Not,
    Or,
    ParsedCondition,
    Path,
    Value,
    operands_of,
)
from stator_core.model.expressions.tokens import invalid
from stator_core.model.tables.table import VectorDefinition
from stator_core.model.values.item import AttributeValue, Item, type_of
from stator_core.text_cache import text_cache

PARAMETER: Final = "SearchConditionExpression"
CHARACTERS_KEPT: Final = 64 << 10
EXISTS: Final = "attribute_exists"
# The operators for numbers alone, and how each compares an attribute with its values in turn.
ORDERINGS: Final[dict[str, tuple[Callable[[Any, Any], Any], ...]]] = {
    "<": (operator.lt,),
    "<=": (operator.le,),
    ">": (operator.gt,),
    ">=": (operator.ge,),
    "BETWEEN": (operator.ge, operator.le),
}
# The operators that are true where another is false, also of an attribute that an item lacks.
OPPOSITES: Final = {"<>": "=", "attribute_not_exists": EXISTS}
_OPERATORS: Final = frozenset(("=", "IN", EXISTS, *OPPOSITES, *ORDERINGS))


class Test(NamedTuple):
    """One attribute, compared with the values that its operator takes."""

    operator: str
    name: str
    values: tuple[AttributeValue, ...]


class Joined(NamedTuple):
    """AND or OR of any number of conditions, or NOT of one."""

    operator: str
    parts: tuple[Condition, ...]


Condition = Test | Joined
ANY_ENTRY: Final = Joined("AND", ())


def parse(text: str, substitutions: Substitutions) -> Condition:
    """Parse a condition. Raises ValidationException for what no index would accept."""
    parsed = _parsed(text)
    for leaf in parsed.leaves:
        check_leaf(leaf, PARAMETER, substitutions.names, substitutions.values)
    substitutions.note_use(frozenset(parsed.names), frozenset(parsed.values))
    if (count := len(parsed.leaves)) > SEARCH_CONDITIONS_MAX:
        raise _outside_grammar(f": it has {count} conditions, and may have {SEARCH_CONDITIONS_MAX}")
    return _condition(parsed.root, substitutions)


def checked_hash_value(condition: Condition, vector: VectorDefinition) -> AttributeValue | None:
    """Check a condition against an index, and give the value of its HASH element if it has one.

    Raises ValidationException.
    """
    tests, types = list(_tests(condition)), {each.name: each.type for each in vector.schema}
    if vector.hash_name is not None and not tests:
        raise ValidationException(f"{PARAMETER} must be provided when SearchSchema has a HASH key")
    if unknown := next((each for each in tests if each.name not in types), None):
        raise ValidationException(
            f"{PARAMETER} must not contain any attributes that is not in SearchSchema. "
            f"Invalid attribute: {unknown.name}"
        )
    of_hash = [each for each in tests if each.name == vector.hash_name]
    if vector.hash_name is not None and not of_hash:
        raise ValidationException(
            f"{PARAMETER} must have all HASH attributes in configured SearchSchema"
        )
    for test in tests:
        for given in map(type_of, test.values):
            if given != types[test.name]:
                raise ValidationException(
                    f"Type of '{test.name}' attribute in {PARAMETER} ({given}) does not match "
                    f"type in search schema ({types[test.name]})"
                )
        if test.operator in ORDERINGS and types[test.name] != "N":
            raise _outside_grammar()
    if not of_hash:
        return None
    if len(of_hash) > 1 or of_hash[0].operator != "=" or of_hash[0] not in _required(condition):
        raise _outside_grammar()
    return of_hash[0].values[0]


def matches(condition: Condition, entry: Item) -> bool:
    if isinstance(condition, Joined):
        each_matches = (matches(each, entry) for each in condition.parts)
        if condition.operator == "AND":
            return all(each_matches)
        return any(each_matches) == (condition.operator == "OR")
    kind, name, values = condition
    if kind in OPPOSITES:
        return not matches(Test(OPPOSITES[kind], name, values), entry)
    if (value := entry.get(name)) is None or kind == EXISTS:
        return value is not None
    if kind not in ORDERINGS:
        return _comparable(value) in map(_comparable, values)
    return "N" in value and all(
        compare(float(value["N"]), float(bound["N"]))
        for compare, bound in zip(ORDERINGS[kind], values, strict=True)
    )


def to_json(condition: Condition) -> list[Any]:
    """Encode a condition as nested lists."""
    if isinstance(condition, Test):
        return [condition.operator, condition.name, *condition.values]
    return [condition.operator, *map(to_json, condition.parts)]


def from_json(sent: Any) -> Condition:
    if sent[0] in _OPERATORS:
        return Test(sent[0], sent[1], tuple(sent[2:]))
    return Joined(sent[0], tuple(map(from_json, sent[1:])))


@text_cache(CHARACTERS_KEPT)
def _parsed(text: str) -> ParsedCondition:
    return parse_condition(PARAMETER, text)


def _condition(tree: ConditionTree, substitutions: Substitutions) -> Condition:
    match tree:
        case Not(Not(Not() as inner)):  # A long run of NOTs would nest deeper than JSON may.
            return _condition(inner, substitutions)
        case Not(inner):
            return Joined("NOT", (_condition(inner, substitutions),))
        case And(trees) | Or(trees):
            parts = tuple([_condition(each, substitutions) for each in trees])
            return Joined("AND" if isinstance(tree, And) else "OR", parts)
    kind, operands = operator_of(tree), operands_of(resolved_leaf(tree, substitutions.names))
    if kind == "=" and isinstance(operands[0], Value):  # `:value = name`
        operands = operands[::-1]
    values = [substitutions.values[it.placeholder] for it in operands[1:] if isinstance(it, Value)]
    match operands[0]:
        case Path((str(name),)) if kind in _OPERATORS and len(values) == len(operands) - 1:
            return Test(kind, name, tuple(values))
    raise _outside_grammar()


def _outside_grammar(reason: str = "") -> ValidationException:
    """Return the error for a condition outside the grammar.

    Its text is UNCONFIRMED: it is the one that DynamoDB had while it took only `=` and AND.
    """
    return invalid(PARAMETER, f"Invalid comparator used in {PARAMETER}{reason}")


def _tests(condition: Condition) -> Iterator[Test]:
    if isinstance(condition, Test):
        yield condition
    else:
        for each in condition.parts:
            yield from _tests(each)


def _required(condition: Condition) -> list[Condition]:
    """Return the conditions that are joined by AND at the top."""
    if isinstance(condition, Joined) and condition.operator == "AND":
        return [each for part in condition.parts for each in _required(part)]
    return [condition]


def _comparable(value: AttributeValue) -> float | AttributeValue:
    return float(value["N"]) if "N" in value else value
