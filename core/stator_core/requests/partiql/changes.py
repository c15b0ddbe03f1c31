"""Translates SET and REMOVE into the actions of an update expression, and validates them.

Called by `statement.py`. `set_add` and `set_delete` become ADD and DELETE.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from stator_core.errors import ValidationException
from stator_core.model.expressions.condition_rules import Check
from stator_core.model.expressions.cursor import MISUSED
from stator_core.model.expressions.paths import check_distinct_paths
from stator_core.model.expressions.syntax import Action, Arithmetic, Call, Operand, Value
from stator_core.model.expressions.update_rules import update_checks
from stator_core.model.expressions.update_values import check_depth
from stator_core.requests.partiql.grammar.tree import Kind, Term
from stator_core.requests.partiql.operands import Gathering, bare_refusals

_CLAUSES: Final = {"set_add": "ADD", "set_delete": "DELETE"}
_SETS: Final = frozenset(("SS", "NS", "BS"))


def actions_of(changes: Sequence[tuple[Term, Term | None]], gathering: Gathering) -> list[Action]:
    """Return the checked actions of a statement's changes. Raises ValidationException."""
    actions = [_action(target, new, gathering) for target, new in changes]
    with bare_refusals() as parameter:
        check_distinct_paths(parameter, [target.elements for target, _ in changes])
    gathering.require(update_checks(actions))
    return actions


def _action(target: Term, new: Term | None, gathering: Gathering) -> Action:
    path = gathering.path(target)
    if new is None:
        return Action("REMOVE", path, None)
    if new.kind is Kind.CALL and new.text in _CLAUSES:
        return Action(_CLAUSES[new.text], path, _members(target, new, gathering))
    is_sum = new.kind is Kind.OPERATOR and new.text in ("+", "-") and len(new.parts) == 2
    if not is_sum and new.kind is not Kind.CALL:
        return Action("SET", path, _operand(new, gathering))
    parts = tuple([_operand(part, gathering) for part in new.parts])
    return Action("SET", path, Arithmetic(new.text, *parts) if is_sum else Call(new.text, parts))


def _operand(term: Term, gathering: Gathering) -> Operand:
    if term.kind is Kind.CALL:
        raise ValidationException(MISUSED + term.text)
    operand = gathering.plain(term)
    if operand is None:
        operator = "IS" if term.kind is Kind.IS else term.text
        raise ValidationException(
            f"Unsupported operator in Update Expression. Operator: {operator}"
        )
    if isinstance(operand, Value) and operand.placeholder not in gathering.operands.literals:
        gathering.require([_fits_an_item(operand.placeholder)])
    return operand


def _fits_an_item(placeholder: str) -> Check:
    """Return a check of a value's depth. A parameter may be nested deeper than an item may."""
    return lambda values: check_depth(values[placeholder], 0)


def _members(target: Term, call: Term, gathering: Gathering) -> Value:
    """Return the set that is added or taken away."""
    name = call.text.upper()
    if len(call.parts) != 2:
        raise ValidationException(f"{name} must have exactly two arguments{call.token.place()}")
    first, second = call.parts
    if first.elements != target.elements:
        raise ValidationException(
            f"The first argument to {name} must equal the assignment value{call.token.place()}"
        )
    no_set = f"The second argument to {name} must be a value with type SET{first.token.place()}"
    members = gathering.plain(second)
    if not isinstance(members, Value):
        raise ValidationException(no_set)
    placeholder = members.placeholder
    gathering.require([lambda values: no_set if _SETS.isdisjoint(values[placeholder]) else None])
    return members
