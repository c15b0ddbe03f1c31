"""Key conditions: KeyConditionExpression, from text to what a Query asks of a key.

In: the text and the request's `Substitutions`; or, by `legacy.py`, KeyConditions. Out: at first
`KeyConditionClauses`, which is all that can be said without a table; then, by `resolve`, the
`keys.KeyCondition` of a key schema. Called by `requests/ranges/query.py` before and after the table
lookup. The grammar is that of conditions; what a key cannot be asked is refused here.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from stator_core.errors import ValidationException
from stator_core.model.expressions.cache import ExpressionCache
from stator_core.model.expressions.condition_rules import (
    Check,
    accepts,
    operator_of,
    resolved_leaf,
    value_checks,
)
from stator_core.model.expressions.evaluate import checked_condition
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.model.expressions.syntax import (
    MIRRORED,
    And,
    ConditionTree,
    Leaf,
    Not,
    Or,
    ParsedCondition,
    Path,
    Value,
    operands_of,
)
from stator_core.model.expressions.tokens import invalid
from stator_core.model.keys.keys import KeyCondition
from stator_core.model.keys.rules import check_key_value, surely_fits
from stator_core.model.tables.table import KeyAttribute, KeySchema
from stator_core.model.values.item import AttributeValue
from stator_core.model.values.rules import INVALID

PARAMETER: Final = "KeyConditionExpression"
_KEY_OPERATORS: Final = frozenset(("=", "<", "<=", ">", ">=", "BETWEEN", "begins_with"))
_NO_KEY_OPERATOR: Final = f"Invalid operator used in {PARAMETER}"


class Clause(NamedTuple):
    """One condition on one attribute, its operator as if the attribute stood on the left."""

    operator: str
    operands: tuple[AttributeValue, ...]


class KeyConditionClauses:
    """The clauses of one request by attribute, not yet held against a key."""

    __slots__ = ("clauses",)

    def __init__(self, clauses: dict[str, Clause]) -> None:
        self.clauses = clauses

    def resolve(self, key_schema: KeySchema) -> KeyCondition:
        """Hold the clauses against the key of a table or index.

        Raises ValidationException: too many clauses, a HASH attribute without equality, a clause on
        another attribute, a gap in the RANGE attributes, an operator no key has, a value of another
        type than the key's, empty or too long. Source: AWS Developer Guide, "Key condition
        expressions for the Query operation"; order as captured 2026-10.
        """
        clauses = self.clauses
        attribute = key_schema.hash[0]
        clause = clauses.get(attribute.name)
        if (
            clause is not None
            and len(clauses) == 1 == len(key_schema.hash)
            and clause.operator == "="
            and surely_fits(attribute, clause.operands[0])
        ):
            return KeyCondition(clause.operands)  # The usual: the partition key, one value.
        self._check_hash(key_schema)
        ranges = [each for each in key_schema.range if each.name in clauses]
        if len(key_schema.hash) + len(ranges) != len(clauses):
            unmatched = next((it.name for it in key_schema.range if it.name not in clauses), "")
            raise ValidationException(f"Query condition missed key schema element: {unmatched}")
        hash_values = tuple(
            [self._operands(attribute, is_hash=True)[0] for attribute in key_schema.hash]
        )
        if not ranges:
            return KeyCondition(hash_values)
        last = ranges[-1]
        _check_gaps(key_schema, clauses, last)
        range_equals = tuple(
            [self._operands(attribute, is_hash=False)[0] for attribute in ranges[:-1]]
        )
        operands = self._operands(last, is_hash=False)
        return KeyCondition(hash_values, range_equals, clauses[last.name].operator, operands)

    def _check_hash(self, key_schema: KeySchema) -> None:
        clauses = self.clauses
        defined = len(key_schema.hash) + len(key_schema.range)
        if len(clauses) > defined:
            raise ValidationException(
                f"The number of query conditions ({len(clauses)}) exceeds the number of key "
                f"attributes defined in the schema ({defined})"
            )
        missing = _without_equality(key_schema.hash, clauses)
        if not missing:
            return
        if len(key_schema.hash) > 1 or len(key_schema.range) > 1:
            raise ValidationException(
                f"HASH key attributes {', '.join(missing)} must have equality conditions "
                "specified in the query"
            )
        clause = clauses.get(missing[0])
        if clause is None:
            raise ValidationException(f"Query condition missed key schema element: {missing[0]}")
        _check_operator(clause.operator)
        raise ValidationException("Query key condition not supported")

    def _operands(self, attribute: KeyAttribute, *, is_hash: bool) -> tuple[AttributeValue, ...]:
        """Return the operands of an attribute's clause, which must be values that it could have."""
        clause = self.clauses[attribute.name]
        _check_operator(clause.operator)
        for operand in clause.operands:
            if attribute.type not in operand:
                raise ValidationException(
                    f"{INVALID}Condition parameter type does not match schema type"
                )
            check_key_value(attribute, operand, is_hash)
        return clause.operands


def _check_operator(operator: str) -> None:
    """Refuse an operator that no key condition has. Only KeyConditions can name one."""
    if operator not in _KEY_OPERATORS:
        raise ValidationException(
            f"{INVALID}Attempted conditional constraint is not an indexable operation"
        )


def _without_equality(keys: tuple[KeyAttribute, ...], clauses: Mapping[str, Clause]) -> list[str]:
    return [it.name for it in keys if it.name not in clauses or clauses[it.name].operator != "="]


def _check_gaps(key_schema: KeySchema, clauses: Mapping[str, Clause], last: KeyAttribute) -> None:
    """Refuse a condition on a RANGE attribute unless all those before it have an equality."""
    missing = _without_equality(key_schema.range[: key_schema.range.index(last)], clauses)
    if missing:
        raise ValidationException(
            f"RANGE key attributes {', '.join(missing)} must have equality conditions specified "
            f"in the query because a condition is present on key attribute {last.name}"
        )


@dataclass(frozen=True, slots=True)
class _Template:
    """A compiled key condition: each clause's attribute, operator and placeholders, and checks."""

    clauses: tuple[tuple[str, str, tuple[str, ...]], ...]
    checks: tuple[Check, ...]
    used_names: frozenset[str]
    used_values: frozenset[str]
    equality: tuple[str, str] | None  # attribute and placeholder, where `a = :v` is all there is


_templates: ExpressionCache[_Template] = ExpressionCache()


def compile_key_condition(text: str, substitutions: Substitutions) -> KeyConditionClauses:
    """Compile a KeyConditionExpression. Raises ValidationException, bare, in DynamoDB's order.

    The order: what is wrong with it as a condition, clause by clause; then as a key condition.
    """
    key = (text, substitutions.names_key)
    template = _templates.entries.get(key)
    values = substitutions.values
    if template is None or not accepts(template.used_values, template.checks, values):
        parsed = checked_condition(PARAMETER, text, substitutions)
        assert template is None  # a template's checks fail only where `check_leaf` finds why
        template = _template(parsed, substitutions.names)
        _templates.put(key, template, len(text) + substitutions.names_characters())
    substitutions.note_use(template.used_names, template.used_values)
    return KeyConditionClauses(
        {
            name: Clause(operator, tuple([values[each] for each in placeholders]))
            for name, operator, placeholders in template.clauses
        }
    )


def known_equality(text: str, placeholder: str) -> str | None:
    """Return the attribute of a cached expression that is only `attribute = placeholder`.

    None for every other text. The value has still to be looked at.
    """
    template = _templates.entries.get((text, ()))
    if template is None or template.equality is None or template.equality[1] != placeholder:
        return None
    return template.equality[0]


def known_operand(text: str, names: Mapping[str, str], attribute: str) -> str:
    """Return the placeholder that the attribute must equal, by a text that was compiled lately.

    Raises KeyError for every other text.
    """
    for name, operator, placeholders in _templates.entries[text, tuple(names.items())].clauses:
        if name == attribute and operator == "=":
            return placeholders[0]
    raise KeyError(attribute)


def _template(parsed: ParsedCondition, names: Mapping[str, str]) -> _Template:
    """Compile a parsed condition. Raises ValidationException if it is no key condition."""
    clauses: dict[str, tuple[str, str, tuple[str, ...]]] = {}
    checks: list[Check] = []
    for leaf in _clauses_of(parsed.root):
        resolved = resolved_leaf(leaf, names)
        clause = _clause(resolved)
        if clause[0] in clauses:
            raise invalid(
                PARAMETER, "KeyConditionExpressions must only contain one condition per key"
            )
        clauses[clause[0]] = clause
        checks += value_checks(resolved)
    return _Template(
        tuple(clauses.values()),
        tuple(checks),
        frozenset(parsed.names),
        frozenset(parsed.values),
        None if checks else _equality(tuple(clauses.values())),
    )


def _equality(clauses: tuple[tuple[str, str, tuple[str, ...]], ...]) -> tuple[str, str] | None:
    (name, operator, placeholders), *others = clauses
    return (name, placeholders[0]) if operator == "=" and not others else None


def _clauses_of(tree: ConditionTree) -> Iterator[Leaf]:
    """Yield the conditions that AND joins, at any depth of parentheses. Refuses OR and NOT."""
    match tree:
        case And(conditions):
            for condition in conditions:
                yield from _clauses_of(condition)
        case Or() | Not():
            raise invalid(PARAMETER, _NO_KEY_OPERATOR)
        case _:
            yield tree


def _invalid_condition(reason: str) -> ValidationException:
    return invalid(PARAMETER, f"Invalid condition in {PARAMETER}: {reason}")


def _clause(leaf: Leaf) -> tuple[str, str, tuple[str, ...]]:
    """Return the attribute, operator and placeholders of a condition with resolved names."""
    operator = operator_of(leaf)
    if operator not in _KEY_OPERATORS:
        raise invalid(PARAMETER, _NO_KEY_OPERATOR)
    operands = operands_of(leaf)
    if operator in ("BETWEEN", "begins_with") and not isinstance(operands[0], Path):
        raise _invalid_condition(
            f"{operator} operator must have the key attribute as its first operand"
        )
    name: str | None = None
    placeholders: list[str] = []
    for operand in operands:
        if isinstance(operand, Path):
            if name is not None:
                raise _invalid_condition("Multiple attribute names used in one condition")
            if len(operand.elements) > 1:
                raise invalid(
                    PARAMETER,
                    "KeyConditionExpressions cannot have conditions on nested attributes",
                )
            name = str(operand.elements[0])
        elif isinstance(operand, Value):
            placeholders.append(operand.placeholder)
        else:
            raise invalid(PARAMETER, "KeyConditionExpressions cannot contain nested operations")
    if name is None:
        raise _invalid_condition("No key attribute specified")
    if not isinstance(operands[0], Path):
        operator = MIRRORED[operator]
    return name, operator, tuple(placeholders)
