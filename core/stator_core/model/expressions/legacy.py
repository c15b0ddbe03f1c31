"""Compiles the legacy parameters (Expected, QueryFilter, …) to the same types as expressions.

In: Expected, QueryFilter, ScanFilter, AttributeUpdates and KeyConditions as the request has them,
JSON types checked. Out: `Condition`, `Update` and `KeyConditionClauses`. Called by the request
modules, which word a ValueRefused by their validation layer and add the envelope where it is due.
Attribute names mean themselves here, whatever characters they have. Values become canonical in
place. AWS Developer Guide: Legacy conditional parameters.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.model.expressions.evaluate import Condition, compiled
from stator_core.model.expressions.key_condition import Clause, KeyConditionClauses
from stator_core.model.expressions.syntax import (
    Action,
    And,
    Between,
    Call,
    Comparison,
    ConditionTree,
    In,
    Not,
    Or,
    Path,
    Value,
)
from stator_core.model.expressions.update import Update, template_of
from stator_core.model.expressions.update_values import LEGACY_MISMATCH
from stator_core.model.values.item import AttributeValue, compare, type_of, validate_value
from stator_core.model.values.rules import INVALID

_ONE: Final = (1, 1)
# Least and most arguments of each operator; None: any number.
_ARGUMENTS: Final[dict[str, tuple[int, int | None]]] = {
    "EQ": _ONE,
    "NE": _ONE,
    "LE": _ONE,
    "LT": _ONE,
    "GE": _ONE,
    "GT": _ONE,
    "CONTAINS": _ONE,
    "NOT_CONTAINS": _ONE,
    "BEGINS_WITH": _ONE,
    "BETWEEN": (2, 2),
    "NULL": (0, 0),
    "NOT_NULL": (0, 0),
    "IN": (1, None),
}
_ORDERED: Final = frozenset(("S", "N", "B"))
# The types that an operator takes; all, where it is not listed.
_TYPES: Final = {
    "LE": _ORDERED,
    "LT": _ORDERED,
    "GE": _ORDERED,
    "GT": _ORDERED,
    "BETWEEN": _ORDERED,
    "IN": _ORDERED,
    "BEGINS_WITH": frozenset(("S", "B")),
    "CONTAINS": _ORDERED | {"BOOL"},
    "NOT_CONTAINS": _ORDERED,
}
_COMPARISONS: Final = {"EQ": "=", "NE": "<>", "LE": "<=", "LT": "<", "GE": ">=", "GT": ">"}
_WRITTEN: Final = {**_COMPARISONS, "BEGINS_WITH": "begins_with"}  # as in a key condition
_ACTIONS: Final = frozenset(("ADD", "DELETE", "PUT"))
_ADDABLE: Final = frozenset(("N", "SS", "NS", "BS", "L"))
_DELETABLE: Final = frozenset(("SS", "NS", "BS"))


class _Constants:
    """Values on their way into a tree, which knows them by placeholders only."""

    def __init__(self) -> None:
        self.values: dict[str, AttributeValue] = {}

    def add(self, value: AttributeValue) -> Value:
        placeholder = f":{len(self.values)}"
        self.values[placeholder] = value
        return Value(placeholder)


def compile_expected(
    expected: Mapping[str, dict[str, Any]], conditional_operator: str = "AND"
) -> Condition:
    """Compile Expected. Raises ValueRefused for a value, ValidationException for the rest."""
    for entry in expected.values():
        _validate(entry, 0)
    clauses = {name: _expected_clause(name, entry) for name, entry in expected.items()}
    return _joined(clauses, conditional_operator)


def compile_filter(
    conditions: Mapping[str, dict[str, Any]], conditional_operator: str, parameter: str
) -> Condition:
    """Compile a QueryFilter or a ScanFilter; `parameter` says which of them.

    Every condition has a ComparisonOperator. Raises as `compile_expected` does.
    """
    # ScanFilter takes values one level deeper than other parameters do (captured 2026-10).
    depth = -1 if parameter == "ScanFilter" else 0
    return _joined(_clauses(conditions, depth), conditional_operator)


def compile_key_conditions(key_conditions: Mapping[str, dict[str, Any]]) -> KeyConditionClauses:
    """Compile KeyConditions. Raises as `compile_expected` does.

    An operator that no key has is found by `resolve`, after the table lookup.
    """
    clauses = {
        name: Clause(_WRITTEN.get(operator, operator), arguments)
        for name, (operator, arguments) in _clauses(key_conditions, 0).items()
    }
    return KeyConditionClauses(clauses)


def check_attribute_updates(attribute_updates: Mapping[str, dict[str, Any]]) -> None:
    """Check the values, then the actions. Raises ValueRefused or ValidationException."""
    for entry in attribute_updates.values():
        if "Value" in entry:
            validate_value(entry["Value"])
    for entry in attribute_updates.values():
        if entry.get("Action", "PUT") not in _ACTIONS:
            # Sic: the stray quote is DynamoDB's (captured 2026-10).
            raise ValidationException(
                "Member must satisfy enum value set: [ADD, DELETE, PUT]' for Action"
            )


def compile_attribute_updates(attribute_updates: Mapping[str, dict[str, Any]]) -> Update:
    """Compile AttributeUpdates. Raises ValueRefused or ValidationException, before the lookup.

    Without any update the item is made, with its key alone, if it is absent.
    """
    check_attribute_updates(attribute_updates)
    constants = _Constants()
    actions = []
    for name, entry in attribute_updates.items():
        actions.append(_action(name, entry.get("Action", "PUT"), entry.get("Value"), constants))
    return Update(template_of(tuple(actions), LEGACY_MISMATCH), constants.values)


def _action(name: str, action: str, value: AttributeValue | None, constants: _Constants) -> Action:
    target = Path((name,))
    if value is None:
        if action != "DELETE":
            raise _invalid("Only DELETE action is allowed when no attribute value is specified")
        return Action("REMOVE", target, None)
    kind = type_of(value)
    if action == "DELETE" and kind not in _DELETABLE:
        raise _invalid(f"DELETE action with value is not supported for the type {kind}")
    if action == "ADD" and kind not in _ADDABLE:
        raise _invalid(f"ADD action is not supported for the type {kind}")
    return Action("SET" if action == "PUT" else action, target, constants.add(value))


def _validate(entry: dict[str, Any], depth: int) -> None:
    if entry.get("Value") is not None:
        validate_value(entry["Value"], depth)
    for value in entry.get("AttributeValueList") or ():
        validate_value(value, depth)


def _clauses(conditions: Mapping[str, dict[str, Any]], depth: int) -> dict[str, Clause]:
    """Return the conditions of a filter or of KeyConditions.

    All values are checked before the rest.
    """
    for entry in conditions.values():
        _validate(entry, depth)
    return {
        name: _clause(entry["ComparisonOperator"], entry.get("AttributeValueList") or [])
        for name, entry in conditions.items()
    }


def _expected_clause(name: str, entry: dict[str, Any]) -> Clause:
    """Return what one entry of Expected asks, its members checked in DynamoDB's order."""
    operator, exists = entry.get("ComparisonOperator"), entry.get("Exists")
    value, arguments = entry.get("Value"), entry.get("AttributeValueList")
    attribute = f"for Attribute: {name}"
    if value is not None and arguments is not None:
        raise _invalid(f"Value and AttributeValueList cannot be used together {attribute}")
    if operator is not None:
        if exists is not None:
            raise _invalid(f"Exists and ComparisonOperator cannot be used together {attribute}")
        needs_arguments = operator in _ARGUMENTS and _ARGUMENTS[operator][0] > 0
        if value is None and arguments is None and needs_arguments:
            raise _invalid(
                "Value or AttributeValueList must be used with ComparisonOperator: "
                f"{operator} {attribute}"
            )
        return _clause(operator, (arguments or []) if value is None else [value])
    if arguments is not None:
        raise _invalid(f"AttributeValueList can only be used with a ComparisonOperator {attribute}")
    if exists is not False and value is None:
        shown = "null" if exists is None else "true"
        raise _invalid(f"Value must be provided when Exists is {shown} {attribute}")
    if exists is False and value is not None:
        raise _invalid(f"Value cannot be used when Exists is false {attribute}")
    return Clause("NULL", ()) if value is None else Clause("EQ", (value,))


def _clause(operator: str, arguments: list[AttributeValue]) -> Clause:
    """Return an operator with its arguments, whose number and types are checked."""
    if operator not in _ARGUMENTS:
        raise _invalid("Invalid comparison operator")
    least, most = _ARGUMENTS[operator]
    if len(arguments) < least or (most is not None and len(arguments) > most):
        raise _invalid(f"Invalid number of argument(s) for the {operator} ComparisonOperator")
    kinds = {type_of(argument) for argument in arguments}
    if len(kinds) > 1:
        raise _invalid("AttributeValues inside AttributeValueList must be of same type")
    if operator in _TYPES and (kind := kinds.pop()) not in _TYPES[operator]:
        raise _invalid(f"ComparisonOperator {operator} is not valid for {kind} AttributeValue type")
    if operator == "BETWEEN" and compare(arguments[0], arguments[1]) == 1:
        raise ValidationException(
            "The BETWEEN condition was provided a range where the lower bound is greater than "
            "the upper bound"
        )
    return Clause(operator, tuple(arguments))


def _tree(name: str, clause: Clause, constants: _Constants) -> ConditionTree:
    """Return one older condition as a condition tree, names resolved."""
    path, operator = Path((name,)), clause.operator
    values = [constants.add(argument) for argument in clause.operands]
    if operator in _COMPARISONS:
        return Comparison(_COMPARISONS[operator], path, values[0])
    match operator:
        case "NULL":
            return Call("attribute_not_exists", (path,))
        case "NOT_NULL":
            return Call("attribute_exists", (path,))
        case "BEGINS_WITH":
            return Call("begins_with", (path, values[0]))
        case "CONTAINS":
            return Call("contains", (path, values[0]))
        case "NOT_CONTAINS":
            # Of a missing attribute this is false too, unlike NOT contains(...).
            missing_is_false = Call("attribute_exists", (path,))
            return And((missing_is_false, Not(Call("contains", (path, values[0])))))
        case "BETWEEN":
            return Between(path, values[0], values[1])
    assert operator == "IN"
    return In(path, tuple(values))


def _joined(clauses: dict[str, Clause], conditional_operator: str) -> Condition:
    constants = _Constants()
    trees = tuple([_tree(name, clause, constants) for name, clause in clauses.items()])
    tree = Or(trees) if conditional_operator == "OR" else And(trees)
    terms = len(clauses) + len(constants.values)
    return Condition(compiled(tree), constants.values, frozenset(clauses), frozenset(), terms)


def _invalid(reason: str) -> ValidationException:
    return ValidationException(INVALID + reason)
