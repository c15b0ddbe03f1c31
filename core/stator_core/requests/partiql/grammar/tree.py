"""A statement as it is written. Made by `terms.py` and `parser.py`.

The grammar allows more than DynamoDB runs, so one kind of node holds every term. A tree may be as
deep as its text is long: nobody recurses over it before its operators are counted.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Final

from stator_core.model.expressions.syntax import Elements
from stator_core.requests.partiql.grammar.tokens import Token


class Kind(Enum):
    """The values are what DynamoDB calls such a term if it is sent as a statement."""

    PATH = "Path"
    SCALAR = "Lit"
    MISSING = "Missing"
    LIST = "List"
    MAP = "Struct"  # its parts are keys and values in turn
    SET = "Bag"
    PARAMETER = "Parameter"  # its text is its number, from 0
    IS = "IsType"  # its text is the type
    SIMPLE_CASE = "SimpleCase"
    SEARCHED_CASE = "SearchedCase"
    OPERATOR = "Operator"
    CALL = "Call"  # its text is the function in small letters
    UNSUPPORTED = "Unsupported"  # its text is the refusal


CONSTANTS: Final = (Kind.SCALAR, Kind.PARAMETER, Kind.LIST, Kind.MAP, Kind.SET)


@dataclass(slots=True, eq=False)
class Term:
    """A node of a statement. `token` is its first token, and `elements` are those of a path."""

    kind: Kind
    token: Token
    text: str = ""
    parts: Sequence[Term] = ()
    elements: Elements = ()

    def walk(self) -> Iterator[Term]:
        """Yield this term and those within it, outer ones first. A constant is one term."""
        unread = [self]
        while unread:
            term = unread.pop()
            yield term
            if term.kind not in CONSTANTS:
                unread += reversed(term.parts)


@dataclass(slots=True)
class Parsed:
    """A statement's clauses. `verb` is SELECT, INSERT, UPDATE, DELETE or EXISTS."""

    verb: str = ""
    table: str = ""
    index: str | None = None
    selected: list[Term] = field(default_factory=list)  # none: `*`
    item: Term | None = None
    changes: list[tuple[Term, Term | None]] = field(default_factory=list)  # None: REMOVE
    where: Term | None = None
    order: list[tuple[Term, bool]] = field(default_factory=list)  # True: descending
    returning: str = ""  # such as `ALL OLD`
    parameters: int = 0
    unsupported: list[Term] = field(default_factory=list)  # clauses, aliases and the like


def unsupported(token: Token, refusal: str) -> Term:
    """Return a term that parses, but is refused unless the rest of the statement is malformed."""
    return Term(Kind.UNSUPPORTED, token, refusal)
