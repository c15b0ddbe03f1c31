"""A PartiQL statement as the audit sees it: its text without values or comments."""

from __future__ import annotations

from functools import lru_cache
from typing import Any, Final, NamedTuple

from stator_core.errors import ValidationException
from stator_core.limits import STATEMENT_CHARACTERS_MAX
from stator_core.requests.partiql.grammar import tokens
from stator_core.requests.partiql.grammar.parser import parse

REDACTED: Final = "***(Redacted)"
_VALUES: Final = frozenset((tokens.STRING, tokens.NUMBER, tokens.ION, "TRUE", "FALSE", "NULL"))
# Elsewhere a name in double quotes is often a value in the wrong quotes.
_BEFORE_NAMES: Final = frozenset(
    ("SELECT", "FROM", "INTO", "UPDATE", "SET", "REMOVE", "WHERE", "OR", "NOT", "BY", ".")
)


class Seen(NamedTuple):
    text: str = REDACTED
    only_reads: bool = False


def seen(text: Any) -> Seen:
    """Return what the audit shows of a statement.

    It shows nothing of one that cannot be parsed, because its values cannot be found.
    """
    if not isinstance(text, str) or len(text) > STATEMENT_CHARACTERS_MAX:
        return Seen()
    return _seen(text)


@lru_cache(maxsize=256)
def _seen(text: str) -> Seen:
    try:
        parsed, found = parse(text), tokens.tokenize(text)[:-1]
    except ValidationException:
        return Seen()
    words, before, end = [], "", 0
    for token, following in zip(found, [*found[1:], None], strict=True):
        is_name = before in _BEFORE_NAMES or (following is not None and following.kind == "=")
        is_value = token.kind in _VALUES or (token.kind == tokens.QUOTED and not is_name)
        words.append(" " * (token.start > end))
        words.append(REDACTED if is_value else text[token.start : token.end])
        before, end = token.kind, token.end
    return Seen("".join(words).strip(), parsed.verb in ("SELECT", "EXISTS"))
