"""Refuses valid PartiQL that DynamoDB does not support.

In: a `Parsed`. Out: the values of its constants, or the refusal of the first such thing in the
text. Called by `statement.py`, before the parameters are counted.
"""

from __future__ import annotations

from collections.abc import Container
from typing import Final

from stator_core.errors import ValidationException
from stator_core.limits import PATH_ELEMENTS_MAX
from stator_core.model.expressions.cursor import CONDITION_FUNCTIONS
from stator_core.requests.partiql.grammar.terms import OTHER_TYPES
from stator_core.requests.partiql.grammar.tree import CONSTANTS, Kind, Parsed, Term
from stator_core.requests.partiql.literals import Constant, constant_of, item_of

_SET_FUNCTIONS: Final = frozenset(("list_append", "set_add", "set_delete"))


class NoPathSelected(ValidationException):
    """A call or a literal in the select list. A fault of the index is told before it."""

    def __init__(self, parsed: Parsed, term: Term) -> None:
        super().__init__("Unexpected path component" + term.token.place())
        self.table, self.index = parsed.table, parsed.index


def supported_constants(parsed: Parsed) -> dict[Term, Constant]:
    """Return a statement's constants. Raises ValidationException for what is not supported."""
    selected, ordered = set(parsed.selected), dict(parsed.order)
    changes = [term for change in parsed.changes for term in change]
    roots = [*parsed.unsupported, *selected, *ordered, *changes, parsed.item, parsed.where]
    constants: dict[Term, Constant] = {}
    for root in sorted(filter(None, roots), key=lambda term: term.token.start):
        if root.kind is Kind.UNSUPPORTED:
            raise ValidationException(root.text)
        if root in selected and root.kind is not Kind.PATH:
            raise NoPathSelected(parsed, root)
        if root in ordered and len(root.elements) != 1:
            raise ValidationException(
                "Argument to ORDER BY must be of type VariableReference. "
                f"Type: {'PATH' if root.elements else root.token.text}{root.token.place()}"
            )
        if root is parsed.item:
            constants[root] = item_of(root)
            continue
        functions = CONDITION_FUNCTIONS if root is parsed.where else _SET_FUNCTIONS
        for term in root.walk():
            if term.kind in CONSTANTS:
                constants[term] = constant_of(term)
            elif refusal := _refusal(term, functions):
                raise ValidationException(refusal)
    return constants


def _refusal(term: Term, functions: Container[str]) -> str | None:
    match term.kind:
        case Kind.PATH if (levels := len(term.elements)) > PATH_ELEMENTS_MAX:
            return f"The document path has too many nesting levels; nesting levels: {levels}"
        case Kind.UNSUPPORTED:
            return term.text
        case Kind.MISSING:
            return "MISSING must be compared using IS operator"
        case Kind.SIMPLE_CASE | Kind.SEARCHED_CASE:
            return "Unsupported token in expression: CASE" + term.token.place()
        case Kind.CALL if term.text not in functions:
            if term.parts and term.parts[0].token.kind == "SELECT":
                return None  # The subquery is refused next.
            return f"Unrecognized function: {term.text}{term.token.place()}"
        case Kind.IS if term.text in OTHER_TYPES:
            return (
                f"Unsupported data type for IS operator: {OTHER_TYPES[term.text]}Type. Supported "
                "data types are [MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, "
                f"LIST]{term.token.place()}"
            )
    return None
