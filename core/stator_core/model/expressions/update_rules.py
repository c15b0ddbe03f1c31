"""Validates a parsed update expression.

In: the parsed actions with the request's names and values. Out: nothing, or the first broken rule
in DynamoDB's order: undefined names, undefined values, overlapping paths, conflicting paths,
operands of ADD and DELETE, functions and arithmetic. Called by `update.py`, which also keeps
`update_checks`: the rules about values, to be asked again for every request.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Final

from stator_core.model.expressions.condition_rules import (
    NEEDS_PATH,
    Check,
    always,
    check_values,
    type_check,
    type_checks,
    wrong_count,
)
from stator_core.model.expressions.cursor import MISUSED
from stator_core.model.expressions.paths import (
    check_distinct_paths,
    check_names_defined,
    resolved,
    undefined_value,
)
from stator_core.model.expressions.syntax import (
    Action,
    Arithmetic,
    Call,
    Operand,
    ParsedUpdate,
    Path,
    Value,
    walk,
)
from stator_core.model.expressions.update_parser import PARAMETER
from stator_core.model.values.item import AttributeValue

_ALLOWED: Final = {
    "ADD": frozenset(("N", "SS", "NS", "BS")),
    "DELETE": frozenset(("SS", "NS", "BS")),
}
# ADD and DELETE spell out what other operators print as short codes (captured 2026-10).
_SPELT: Final = {"S": "STRING", "N": "NUMBER", "B": "Binary", "L": "LIST", "M": "MAP"}
_NUMBERS: Final = frozenset(("N",))
_LISTS: Final = frozenset(("L",))


def check_update(
    tree: ParsedUpdate, names: Mapping[str, str], values: Mapping[str, AttributeValue]
) -> None:
    """Raise ValidationException for the first rule that the update breaks."""
    check_names_defined(PARAMETER, tree.names, names)
    for placeholder in tree.values:
        if placeholder not in values:
            raise undefined_value(PARAMETER, placeholder)
    check_distinct_paths(
        PARAMETER, [resolved(action.target, names).elements for action in tree.actions]
    )
    check_values(PARAMETER, update_checks(tree.actions), values)


def update_checks(actions: Iterable[Action]) -> list[Check]:
    """Check the operands in DynamoDB's order: all of ADD and DELETE before those of SET."""
    actions = tuple(actions)
    checks = [
        type_check(action.operand, _ALLOWED[action.clause], partial(_not_for, action.clause))
        for action in actions
        if action.clause in _ALLOWED and isinstance(action.operand, Value)
    ]
    for action in actions:
        if action.clause == "SET":
            assert action.operand is not None
            for operand in walk(action.operand):
                checks += _operand_checks(operand)
    return checks


def _not_for(clause: str, kind: str) -> str:
    return (
        "Incorrect operand type for operator or function; "
        f"operator: {clause}, operand type: {_SPELT.get(kind, kind)}, "
        "typeSet: ALLOWED_FOR_ADD_OPERAND"
    )


def _operand_checks(operand: Operand) -> list[Check]:
    match operand:
        case Arithmetic(operator, left, right):
            return _constants(operator, (left, right), _NUMBERS)
        case Call(_, arguments) if len(arguments) != 2:
            return [always(wrong_count(operand))]
        case Call("if_not_exists", (first, _)):
            return [] if isinstance(first, Path) else [always(NEEDS_PATH + operand.name)]
        case Call(name, arguments):
            if any(isinstance(each, Call) and each.name == name for each in arguments):
                return [always(MISUSED + name)]
            return _constants(name, arguments, _LISTS)
    return []


def _constants(
    operator: str, operands: tuple[Operand, ...], allowed: frozenset[str]
) -> list[Check]:
    constants = tuple([each for each in operands if isinstance(each, Value)])
    return type_checks(operator, constants, allowed)
