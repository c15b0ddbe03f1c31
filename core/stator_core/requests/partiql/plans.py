"""A cache of statements and their plans, so that a text is parsed and planned once.

A plan holds for one descriptor of its table and is made again for another. Texts that differ only
in their strings and numbers share a statement, as if those had been sent as parameters. Whatever
that form is refused for is found out again from the text as sent, with the right places.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.model.expressions.cache import ExpressionCache
from stator_core.model.tables.table import Table
from stator_core.model.values.item import AttributeValue
from stator_core.model.values.number import canonical
from stator_core.requests.partiql.grammar.parser import ONLY_IN_TRANSACTIONS
from stator_core.requests.partiql.literals import Parameters
from stator_core.requests.partiql.members import StatementRequest
from stator_core.requests.partiql.operands import Values
from stator_core.requests.partiql.select import Select, check_single_keys
from stator_core.requests.partiql.statement import Statement, read_statement
from stator_core.requests.partiql.support import NoPathSelected
from stator_core.requests.partiql.writes import Write

# What stays (names, comments, keys of maps), and behind it a string, a plain number or the rest.
_LITERAL = re.compile(
    r"""((?>(?:[^-/"'`0-9]++|(?<=[\w$])\d++|"[^"]*+"|'[^']*+'\s*+:|--[^\r\n]*+|/\*.*?\*/
        |-(?!\d)|(?<=\[)\d++\])*))
    (?:('(?>(?:[^']++|'')*)')|(?<!\.)(-?\d++(?>(?:\.\d++)?))(?![\w.$])|(.*))""",
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_PLAN_CHARACTERS: Final = 128  # what the smallest plan weighs, in the measure of `ExpressionCache`


@dataclass(slots=True)
class Known:
    """A statement and the plan that it had last."""

    statement: Statement
    plan: Select | Write | None = None


class Plans:
    """Caches statements and plans. `serving` finds a table or raises ResourceNotFoundException."""

    def __init__(self, serving: Callable[[str], Table]) -> None:
        self._serving = serving
        self.known: ExpressionCache[Known] = ExpressionCache()

    def read(self, asked: StatementRequest) -> tuple[Known, Values]:
        """Return the statement and its values in this call. Raises ValidationException."""
        text, parameters = asked.text, asked.checked_parameters()
        known = self.known.entries.get((text,))
        if known is not None:
            return known, known.statement.operands.bind(parameters)
        if not parameters:
            try:
                shared, literals = without_literals(text)
                if literals:
                    return self._read(shared, literals)
            except ValidationException:
                pass
        try:
            return self._read(text, parameters)
        except NoPathSelected as refused:
            with suppress(ResourceNotFoundException):
                check_single_keys(self._serving(refused.table).index(refused.index or ""))
            raise

    def _read(self, text: str, parameters: Parameters) -> tuple[Known, Values]:
        known = self.known.entries.get((text,))
        if known is None:
            known = Known(read_statement(text, parameters))
            self.known.put((text,), known, len(text) + _PLAN_CHARACTERS)
        return known, known.statement.operands.bind(parameters)

    def plan(self, known: Known, *, in_transaction: bool = False) -> Select | Write:
        """Return the plan for the table as it is now. Raises DynamoDBError."""
        statement, plan = known.statement, known.plan
        if statement.verb == "EXISTS" and not in_transaction:
            raise ValidationException(ONLY_IN_TRANSACTIONS)
        table = self._serving(statement.table)
        if plan is None or plan.table is not table:
            reads = statement.verb == "SELECT"
            plan = known.plan = Select(statement, table) if reads else Write(statement, table)
        return plan


def without_literals(text: str) -> tuple[str, list[AttributeValue]]:
    """Return the text with `?` for strings and numbers, and their values.

    Raises ValidationException.
    """
    pieces = []
    values: list[AttributeValue] = []
    for kept, string, number, rest in _LITERAL.findall(text):
        pieces.append(kept + rest)
        if string:
            values.append({"S": string[1:-1].replace("''", "'")})
        elif number:
            values.append({"N": canonical(number)})
        else:
            break
    return "?".join(pieces), values
