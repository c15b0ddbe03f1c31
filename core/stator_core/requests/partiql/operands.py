"""The names and values of one statement, each behind a placeholder.

Filled by `conditions.py` and `changes.py` when a text is first seen. `bind` gives the values for
each later request. No name or value of a client's ever becomes a part of an expression's text.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from stator_core.errors import ValidationException
from stator_core.model.expressions.condition_rules import Check
from stator_core.model.expressions.syntax import Path, Value
from stator_core.model.expressions.translated import NAME_PREFIX, VALUE_PREFIX
from stator_core.model.values.item import AttributeValue
from stator_core.requests.partiql.grammar.tree import Kind, Term
from stator_core.requests.partiql.literals import Constant, Maker, Parameters

Values = Mapping[str, AttributeValue]

TOO_FEW: Final = "Number of parameters in request and statement don't match."


class Operands:
    """What is kept with a statement. It holds no request's parameters."""

    def __init__(self, parameters: int) -> None:
        self.names: dict[str, str] = {}  # by placeholder
        self.literals: dict[str, AttributeValue] = {}
        self.makers: list[tuple[str, Maker]] = []
        self.checks: list[Check] = []
        self._placeholders: dict[str, str] = {}  # by name
        self._parameters = parameters

    def name(self, name: str) -> str:
        """Return the placeholder of an attribute's name."""
        placeholder = self._placeholders.setdefault(name, f"{NAME_PREFIX}{len(self.names)}")
        self.names[placeholder] = name
        return placeholder

    def bind(self, parameters: Parameters) -> dict[str, AttributeValue]:
        """Return the values by placeholder. Raises ValidationException for unfit parameters."""
        if len(parameters) < self._parameters:
            raise ValidationException(TOO_FEW)
        values = self.literals.copy()
        for placeholder, make in self.makers:
            values[placeholder] = make(parameters)
        for check in self.checks:
            if reason := check(values):
                raise ValidationException(reason)
        return values


class Gathering:
    """Fills `Operands`, and holds the first request's values against each rule as it comes."""

    def __init__(
        self, operands: Operands, constants: Mapping[Term, Constant], parameters: Parameters
    ) -> None:
        self.operands = operands
        self.values = operands.bind(parameters)
        self._constants = constants
        self._parameters = parameters

    def path(self, term: Term) -> Path:
        name = self.operands.name
        return Path(tuple([name(e) if isinstance(e, str) else e for e in term.elements]))

    def value(self, constant: Constant) -> Value:
        placeholder = f"{VALUE_PREFIX}{len(self.values)}"
        if callable(constant):
            self.operands.makers.append((placeholder, constant))
            self.values[placeholder] = constant(self._parameters)
        else:
            self.values[placeholder] = self.operands.literals[placeholder] = constant
        return Value(placeholder)

    def plain(self, term: Term) -> Path | Value | None:
        """Return the operand of a path or a constant, or None for any other term."""
        if term.kind is Kind.PATH:
            return self.path(term)
        return self.value(self._constants[term]) if term in self._constants else None

    def require(self, checks: Iterable[Check]) -> None:
        """Apply checks to this request's values and all later ones. Raises ValidationException."""
        for check in checks:
            if reason := check(self.values):
                raise ValidationException(reason)
            self.operands.checks.append(check)


@contextmanager
def bare_refusals() -> Iterator[str]:
    """Yield a parameter's name for the rules of `expressions`, and strip it from their errors."""
    try:
        yield "Statement"
    except ValidationException as error:
        reason = (error.message or "").removeprefix("Invalid Statement: ")
        raise ValidationException(reason) from None
