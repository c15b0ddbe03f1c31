"""Conditions: ConditionExpression and FilterExpression, from text to a closure over items.

In: the text and the request's `Substitutions`. Out: a `Condition`, whose `matches(item)` the
partition and the page reader ask. Called by the request modules; what follows is nothing.

Cached are, by text, the tree, and by text and names, the closures and the rules about values. A
request that repeats text and names looks at the types of its values where an operator cares, and is
done. If any look fails, `checked_condition` walks the conditions in order of appearance and
raises the first error in DynamoDB's order. A compiled condition changes nothing and may be asked
about any number of items.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final

from stator_core.model.expressions import condition_rules
from stator_core.model.expressions.cache import ExpressionCache
from stator_core.model.expressions.functions import begins_with, contains, has_type, size
from stator_core.model.expressions.parser import parse_condition
from stator_core.model.expressions.paths import lookup
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.model.expressions.syntax import (
    And,
    Between,
    Call,
    Comparison,
    ConditionTree,
    In,
    Not,
    Operand,
    Or,
    ParsedCondition,
    Path,
    Value,
    within,
)
from stator_core.model.values.item import AttributeValue, Item, compare

Values = Mapping[str, AttributeValue]
Matches = Callable[[Item, Values], bool]
Reads = Callable[[Item, Values], AttributeValue | None]

_NO_ITEM: Final[Item] = {}
_ORDERS: Final = {"<": (-1,), "<=": (-1, 0), ">": (1,), ">=": (0, 1)}  # what `compare` may give
_TWO_OPERANDS: Final = {
    "attribute_type": has_type,
    "begins_with": begins_with,
    "contains": contains,
}


class Condition:
    """A condition of one request.

    `top_level_names` are the attributes it names; `nested_names` those of them it reaches into with
    `.` or `[]`, which must not be keys. `terms` is a measure of what one evaluation costs.
    """

    __slots__ = ("_matches", "_values", "nested_names", "terms", "top_level_names")

    def __init__(
        self,
        matches: Matches,
        values: Values,
        top_level_names: frozenset[str],
        nested_names: frozenset[str],
        terms: int,
    ) -> None:
        self.terms = terms
        self._matches = matches
        self._values = values
        self.top_level_names = top_level_names
        self.nested_names = nested_names

    def matches(self, item: Item | None) -> bool:
        """Return whether the condition holds. An absent item (None) has no attributes."""
        return self._matches(_NO_ITEM if item is None else item, self._values)


@dataclass(frozen=True, slots=True)
class _Template:
    """A compiled condition without its values: all that its text and names decide."""

    matches: Matches
    top_level_names: frozenset[str]
    nested_names: frozenset[str]
    terms: int
    checks: tuple[condition_rules.Check, ...]
    used_names: frozenset[str]
    used_values: frozenset[str]


_parsed: ExpressionCache[ParsedCondition] = ExpressionCache()
_templates: ExpressionCache[_Template] = ExpressionCache()


def compile_condition(text: str, parameter: str, substitutions: Substitutions) -> Condition:
    """Compile a ConditionExpression or FilterExpression; `parameter` names it in errors.

    Raises ValidationException, bare.
    Source: AWS Developer Guide, "Condition and filter expressions, operators, and functions".
    """
    key = (parameter, text, substitutions.names_key)
    template = _templates.entries.get(key)
    values = substitutions.values
    if template is None or not condition_rules.accepts(
        template.used_values, template.checks, values
    ):
        parsed = checked_condition(parameter, text, substitutions, substitutions.translated)
        assert template is None  # a template's checks fail only where `check_leaf` finds why
        template = _template(parsed, substitutions.names)
        _templates.put(key, template, len(text) + substitutions.names_characters())
    substitutions.note_use(template.used_names, template.used_values)
    return Condition(
        template.matches, values, template.top_level_names, template.nested_names, template.terms
    )


def checked_condition(
    parameter: str, text: str, substitutions: Substitutions, translated: bool = False
) -> ParsedCondition:
    """Return the tree of a text. Raises the first error of the first condition that has one."""
    source = (parameter, text, translated)
    parsed = _parsed.get_or_make(source, lambda: parse_condition(*source), len(text))
    for leaf in parsed.leaves:
        condition_rules.check_leaf(leaf, parameter, substitutions.names, substitutions.values)
    return parsed


def _template(parsed: ParsedCondition, names: Mapping[str, str]) -> _Template:
    leaves = [condition_rules.resolved_leaf(leaf, names) for leaf in parsed.leaves]
    paths = [each.elements for each in within(*leaves) if isinstance(each, Path)]
    return _Template(
        matches=compiled(_resolved(parsed.root, names)),
        top_level_names=frozenset(str(path[0]) for path in paths),
        nested_names=frozenset(str(path[0]) for path in paths if len(path) > 1),
        terms=sum(1 for _ in within(*leaves)),
        checks=tuple(check for leaf in leaves for check in condition_rules.value_checks(leaf)),
        used_names=frozenset(parsed.names),
        used_values=frozenset(parsed.values),
    )


def _resolved(tree: ConditionTree, names: Mapping[str, str]) -> ConditionTree:
    """Return the tree with the attributes' own names.

    Depth is bounded by the limit on operators.
    """
    match tree:
        case Not(condition):
            return Not(_resolved(condition, names))
        case And(conditions):
            return And(tuple([_resolved(each, names) for each in conditions]))
        case Or(conditions):
            return Or(tuple([_resolved(each, names) for each in conditions]))
    return condition_rules.resolved_leaf(tree, names)


def compiled(tree: ConditionTree) -> Matches:
    """Return a closure that evaluates a resolved tree."""
    match tree:
        case Not(condition):
            inner = compiled(condition)
            return lambda item, values: not inner(item, values)
        case And(conditions):
            return _all_of(tuple([compiled(each) for each in conditions]))
        case Or(conditions):
            return _any_of(tuple([compiled(each) for each in conditions]))
        case Comparison():
            return _comparison(tree)
        case Between(operand, lower, upper):
            return _between(_reads(operand), _reads(lower), _reads(upper))
        case In(operand, candidates):
            return _in(_reads(operand), tuple([_reads(each) for each in candidates]))
        case Call():
            return _call(tree)


def _all_of(conditions: tuple[Matches, ...]) -> Matches:
    if len(conditions) == 2:
        first, second = conditions
        return lambda item, values: first(item, values) and second(item, values)

    def matches(item: Item, values: Values) -> bool:
        for condition in conditions:  # noqa: SIM110 -- the loop costs half of all()
            if not condition(item, values):
                return False
        return True

    return matches


def _any_of(conditions: tuple[Matches, ...]) -> Matches:
    def matches(item: Item, values: Values) -> bool:
        for condition in conditions:  # noqa: SIM110 -- the loop costs half of any()
            if condition(item, values):
                return True
        return False

    return matches


def _reads(operand: Operand) -> Reads:
    """Return a closure that gives an operand's value, None where the attribute is missing."""
    match operand:
        case Value(placeholder):
            return lambda _item, values: values[placeholder]
        case Path((str(name),)):
            return lambda item, _values: item.get(name)
        case Path(elements):
            return lambda item, _values: lookup(item, elements)
        case Call("size", (argument,)):
            inner = _reads(argument)
            return lambda item, values: size(inner(item, values))
        case Call():  # Only PartiQL may compare a test.
            holds = _call(operand)
            return lambda item, values: {"BOOL": holds(item, values)}
    raise AssertionError(f"no operand of a condition: {operand}")


def _comparison(comparison: Comparison) -> Matches:
    left, right = _reads(comparison.left), _reads(comparison.right)
    if comparison.operator in _ORDERS:
        return _ordered(left, right, frozenset(_ORDERS[comparison.operator]))
    equals = _equals(comparison, left, right)
    if comparison.operator == "=":
        return equals
    # `<>` is true also where an attribute is missing, even on both sides.
    return lambda item, values: not equals(item, values)


def _equals(comparison: Comparison, left: Reads, right: Reads) -> Matches:
    """Compile `=`. Canonical values compare as in Python, and a missing one equals nothing."""
    if isinstance(comparison.right, Value):
        placeholder = comparison.right.placeholder
        # A constant is never missing, so None on the left already makes this false.
        if isinstance(comparison.left, Path) and len(comparison.left.elements) == 1:
            name = comparison.left.elements[0]
            assert isinstance(name, str)
            return lambda item, values: item.get(name) == values[placeholder]
        return lambda item, values: left(item, values) == values[placeholder]

    def matches(item: Item, values: Values) -> bool:
        value = left(item, values)
        return value is not None and value == right(item, values)

    return matches


def _ordered(left: Reads, right: Reads, orders: frozenset[int]) -> Matches:
    def matches(item: Item, values: Values) -> bool:
        first, second = left(item, values), right(item, values)
        return first is not None and second is not None and compare(first, second) in orders

    return matches


def _between(operand: Reads, lower: Reads, upper: Reads) -> Matches:
    def matches(item: Item, values: Values) -> bool:
        value = operand(item, values)
        least, most = lower(item, values), upper(item, values)
        if value is None or least is None or most is None:
            return False
        return compare(least, value) in (-1, 0) and compare(value, most) in (-1, 0)

    return matches


def _in(operand: Reads, candidates: tuple[Reads, ...]) -> Matches:
    def matches(item: Item, values: Values) -> bool:
        value = operand(item, values)
        if value is None:
            return False
        return any(value == candidate(item, values) for candidate in candidates)

    return matches


def _call(call: Call) -> Matches:
    reads = [_reads(argument) for argument in call.arguments]
    match call.name:
        case "attribute_exists":
            exists = reads[0]
            return lambda item, values: exists(item, values) is not None
        case "attribute_not_exists":
            missing = reads[0]
            return lambda item, values: missing(item, values) is None
    function = _TWO_OPERANDS[call.name]
    first, second = reads
    return lambda item, values: function(first(item, values), second(item, values))
