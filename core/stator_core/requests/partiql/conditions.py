"""Translates a WHERE clause into the tree of a condition expression, and validates it.

Called by `statement.py`. Chains of AND and of OR come out flat, whatever their parentheses.
"""

from __future__ import annotations

from typing import Final

from stator_core.errors import ValidationException
from stator_core.limits import EXPRESSION_OPERATORS_MAX, NESTING_LEVELS_MAX
from stator_core.model.expressions.condition_rules import check_leaf, value_checks, wrong_type
from stator_core.model.expressions.parser import COMPARATORS
from stator_core.model.expressions.syntax import (
    And,
    Between,
    Call,
    Comparison,
    ConditionTree,
    In,
    Leaf,
    Not,
    Operand,
    Or,
    Value,
)
from stator_core.model.expressions.tokens import check_operator_count
from stator_core.requests.partiql.grammar.terms import TOO_DEEP, TYPES
from stator_core.requests.partiql.grammar.tree import Kind, Term
from stator_core.requests.partiql.operands import Gathering, bare_refusals

NO_BOOLEAN: Final = "WHERE clause must contain an expression that resolves to a boolean"
_COUNTED: Final = (Kind.OPERATOR, Kind.CALL, Kind.IS)


def condition_of(where: Term, gathering: Gathering) -> ConditionTree:
    """Return the checked condition of a WHERE clause. Raises ValidationException."""
    operators = sum(term.kind in _COUNTED for term in where.walk())
    with bare_refusals() as parameter:
        check_operator_count(parameter, min(operators, EXPRESSION_OPERATORS_MAX + 1))
    return _condition(where, "", gathering)


def _condition(term: Term, outer: str, gathering: Gathering) -> ConditionTree:
    operator = term.text if term.kind is Kind.OPERATOR else ""
    if operator == "NOT":
        return Not(_condition(term.parts[0], operator, gathering))
    if operator in ("AND", "OR"):
        join = And if operator == "AND" else Or
        joined: list[ConditionTree] = []
        for part in term.parts:
            inner = _condition(part, operator, gathering)
            if isinstance(inner, And | Or) and type(inner) is join:
                joined += inner.conditions
            else:
                joined.append(inner)
        return join(tuple(joined))
    leaf = _is(term, gathering) if term.kind is Kind.IS else _leaf(term, operator, gathering)
    if isinstance(leaf, Call) and leaf.name == "size":
        raise ValidationException(wrong_type(outer, "N") if outer else NO_BOOLEAN)
    with bare_refusals() as parameter:
        check_leaf(leaf, parameter, gathering.operands.names, gathering.values)
    gathering.require(value_checks(leaf))
    return leaf


def _leaf(term: Term, operator: str, gathering: Gathering) -> Leaf:
    if operator in COMPARATORS or operator in ("BETWEEN", "IN"):
        first, *others = [_operand(part, gathering) for part in term.parts]
        if operator == "IN":
            return In(first, tuple(others)) if others[1:] else Comparison("=", first, *others)
        if operator == "BETWEEN":
            return Between(first, *others)
        return Comparison(operator, first, *others)
    call = _operand(term, gathering)
    if not isinstance(call, Call):
        raise ValidationException(NO_BOOLEAN)
    return call


def _is(term: Term, gathering: Gathering) -> Leaf:
    operand = gathering.plain(term.parts[0])
    if operand is None:
        raise ValidationException(
            "The left hand side argument to IS must be a Variable Reference, Literal, or Path"
        )
    if term.text != "MISSING":
        return Call("attribute_type", (operand, gathering.value({"S": TYPES[term.text]})))
    if isinstance(operand, Value):
        return Comparison("<>", operand, operand)  # A constant is never missing.
    return Call("attribute_not_exists", (operand,))


def _operand(term: Term, gathering: Gathering, depth: int = 0) -> Operand:
    if plain := gathering.plain(term):
        return plain
    if term.kind is not Kind.CALL:
        operator = "IS" if term.kind is Kind.IS else term.text
        raise ValidationException(
            f"Unsupported operator in Condition Expression. Operator: {operator}"
        )
    if depth >= NESTING_LEVELS_MAX:
        raise ValidationException(TOO_DEEP + term.token.place())
    return Call(term.text, tuple([_operand(part, gathering, depth + 1) for part in term.parts]))
