"""A statement, checked as far as it can be without its table.

In: the text and the parameters of the first request that sends it. Out: a `Statement`, which
serves all requests with this text. Called by `plans.py`, which keeps it.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.errors import ValidationException
from stator_core.model.expressions.syntax import Action, ConditionTree, Elements
from stator_core.requests.partiql.changes import actions_of
from stator_core.requests.partiql.conditions import condition_of
from stator_core.requests.partiql.grammar.parser import parse
from stator_core.requests.partiql.grammar.tree import Term
from stator_core.requests.partiql.literals import Parameters
from stator_core.requests.partiql.operands import Gathering, Operands
from stator_core.requests.partiql.support import supported_constants


@dataclass(slots=True)
class Statement:
    """The clauses of a `Parsed`. Condition and actions hold the placeholders of `operands`."""

    verb: str
    table: str
    index: str | None
    operands: Operands
    selected: dict[str, Elements]  # by their names in the answer; none: `*`
    where: ConditionTree | None
    actions: list[Action]
    item: str  # the placeholder of an INSERT's map
    descending: dict[str, bool]  # by the attributes of ORDER BY
    returning: str


def read_statement(text: str, parameters: Parameters) -> Statement:
    """Parse and check a statement.

    Raises ValidationException for its first fault, in DynamoDB's order.
    """
    parsed = parse(text)
    constants = supported_constants(parsed)
    gathering = Gathering(Operands(parsed.parameters), constants, parameters)
    descending: dict[str, bool] = {}
    for term, down in parsed.order:
        descending.setdefault(str(term.elements[0]), down)
    return Statement(
        verb=parsed.verb,
        table=parsed.table,
        index=parsed.index,
        operands=gathering.operands,
        selected=_selected(parsed.selected),
        where=None if parsed.where is None else condition_of(parsed.where, gathering),
        actions=actions_of(parsed.changes, gathering),
        item="" if parsed.item is None else gathering.value(constants[parsed.item]).placeholder,
        descending=descending,
        returning=parsed.returning,
    )


def _selected(paths: list[Term]) -> dict[str, Elements]:
    """Return the selected paths by their names in the answer: the last name and its indexes."""
    selected: dict[str, Elements] = {}
    for path in paths:
        name = ""
        for element in path.elements:
            name = element if isinstance(element, str) else f"{name}[{element}]"
        if name in selected:
            raise ValidationException(f"Duplicate identifiers in select clause: {name}")
        selected[name] = path.elements
    return selected
