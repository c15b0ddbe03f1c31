"""A request template: its expressions are written out, and each call fills in the values.

Made by `select.py` and `writes.py` from the trees of a `Statement`. A form names just the
placeholders that it uses and has no needless parentheses, as the usual rules for requests ask.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from stator_core.json_types import Body
from stator_core.model.expressions.substitutions import NAMES, VALUES
from stator_core.model.expressions.syntax import (
    Action,
    And,
    Arithmetic,
    Between,
    Call,
    Comparison,
    ConditionTree,
    In,
    Not,
    Operand,
    Or,
    Path,
    Value,
    all_of,
)
from stator_core.model.expressions.translated import Translated
from stator_core.requests.partiql.operands import Operands, Values

# An operation, its body, and what makes of its answer the statement's answer or the next step.
type Step = tuple[str, Body, Callable[[bytes], bytes | Step]]


class Form:
    """A template for requests. `members` are those that every request of this form has."""

    def __init__(self, operands: Operands, table_name: str) -> None:
        self.members: Body = {"TableName": table_name}
        self._operands = operands
        self._values: dict[str, None] = {}

    def filled(self, values: Values) -> Body:
        """Return a new body with these values, to which the caller may add members."""
        body = Translated(self.members)
        if self._values:
            used = body[VALUES] = {}
            for placeholder in self._values:
                used[placeholder] = values[placeholder]
        return body

    def condition(self, member: str, conjuncts: Sequence[ConditionTree]) -> None:
        """Give the member all these conditions, if there are any."""
        if conjuncts:
            self.members[member] = self._text(all_of(conjuncts))

    def projection(self, names: Iterable[str]) -> None:
        """Ask for these whole attributes, if there are any."""
        if text := ",".join([self._name(self._operands.name(name)) for name in names]):
            self.members["ProjectionExpression"] = text

    def update(self, actions: Iterable[Action]) -> None:
        sections: dict[str, list[str]] = {}
        for action in actions:
            text = self._text(action.target)
            if action.operand is not None:
                text += ("=" if action.clause == "SET" else " ") + self._text(action.operand)
            sections.setdefault(action.clause, []).append(text)
        texts = [f"{clause} {','.join(each)}" for clause, each in sections.items()]
        self.members["UpdateExpression"] = " ".join(texts)

    def _name(self, placeholder: str) -> str:
        self.members.setdefault(NAMES, {})[placeholder] = self._operands.names[placeholder]
        return placeholder

    def _text(self, tree: ConditionTree | Operand) -> str:
        text = self._text
        match tree:
            case Path(elements):
                steps = [f".{self._name(e)}" if isinstance(e, str) else f"[{e}]" for e in elements]
                return "".join(steps)[1:]
            case Value(placeholder):
                self._values[placeholder] = None
                return placeholder
            case Call(name, arguments):
                return f"{name}({','.join(map(text, arguments))})"
            case Comparison(operator, left, right) | Arithmetic(operator, left, right):
                return text(left) + operator + text(right)
            case Between(operand, lower, upper):
                return f"{text(operand)} BETWEEN {text(lower)} AND {text(upper)}"
            case In(operand, candidates):
                return f"{text(operand)} IN({','.join(map(text, candidates))})"
            case Not(condition):
                return f"NOT({text(condition)})"
            case And(conditions):
                parts = [f"({text(c)})" if isinstance(c, Or) else text(c) for c in conditions]
                return " AND ".join(parts)
            case Or(conditions):
                return " OR ".join(map(text, conditions))
