"""Texts with `*`, `?` and `${variables}`, and matching them without backtracking.

A policy's author and a request's sender may both be hostile. So the runs between stars are found
from left to right, each at its first position, and no character of the text is visited twice.
"""

from __future__ import annotations

import enum
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from stator_core.model.policies.context import SETS, Context

ARN_FIELDS: Final = 6


class Wild(enum.Enum):
    ANY = "*"
    ONE = "?"


@dataclass(frozen=True, slots=True)
class Variable:
    key: str
    default: str | None


type Pattern = tuple[str | Wild, ...]
type Template = tuple[str | Wild | Variable, ...]
type Matcher = Callable[[str], bool]
type _Run = list[str | None]  # characters; None stands for any one

_MARK: Final = re.compile(r"[*?]|\$\{")
_VARIABLE: Final = re.compile(
    r"\$\{(?:([*?$])|\s*+([^\s,{}$'*?][^,{}$'*?]*+)(?:,\s*+'((?>(?:[^']|'')*))'\s*+)?)\}"
)


def template(text: str, variables: bool = False) -> Template:
    """Return the pieces of a text. Raises ValueError for a `${` that begins no variable."""
    pieces: list[str | Wild | Variable] = []
    at = 0
    while mark := _MARK.search(text, at):
        pieces.append(text[at : mark.start()])
        at = mark.end()
        if mark[0] != "${":
            pieces.append(Wild(mark[0]))
        elif not variables:
            pieces.append(mark[0])
        elif found := _VARIABLE.match(text, mark.start()):
            escaped, key, default = found.groups()
            default = default and default.replace("''", "'")
            pieces.append(escaped or Variable(key.strip().lower(), default))
            at = found.end()
        else:
            raise ValueError("a variable is written ${key} or ${key, 'default'}")
    pieces.append(text[at:])
    return tuple(piece for piece in pieces if piece != "")


def variables_of(templates: Sequence[Template]) -> frozenset[str]:
    return frozenset(
        piece.key for pieces in templates for piece in pieces if isinstance(piece, Variable)
    )


def filled(templates: Sequence[Template], context: Context) -> list[Pattern]:
    """Return the templates with their variables' values. One that lacks a value is left out."""
    patterns = (_filled(pieces, context) for pieces in templates)
    return [pattern for pattern in patterns if pattern is not None]


def _filled(pieces: Template, context: Context) -> Pattern | None:
    pattern: list[str | Wild] = []
    for piece in pieces:
        if not isinstance(piece, Variable):
            pattern.append(piece)
            continue
        value = context.get(piece.key)
        if value is None or value == ():
            value = piece.default
        if not isinstance(value, str) or piece.key in SETS:
            return None
        pattern.append(value)
    return tuple(pattern)


def widened(pieces: Template) -> Pattern:
    """Return what the template can match, whatever its variables are."""
    return tuple(Wild.ANY if isinstance(piece, Variable) else piece for piece in pieces)


def plain(pattern: Pattern) -> str:
    """Return the pattern for an operator that knows no wildcards."""
    return "".join(piece if isinstance(piece, str) else piece.value for piece in pattern)


def matcher(pattern: Pattern) -> Matcher:
    """Return whether a whole text matches."""
    if all(isinstance(piece, str) for piece in pattern):
        return plain(pattern).__eq__
    if pattern[-1] is Wild.ANY and all(isinstance(piece, str) for piece in pattern[:-1]):
        prefix = plain(pattern[:-1])
        return lambda text: text.startswith(prefix)
    runs: list[_Run] = [[]]
    for piece in pattern:
        if piece is Wild.ANY:
            runs.append([])
        else:
            runs[-1].extend(piece if isinstance(piece, str) else [None])
    begins, ends = _fitter(runs[0]), _fitter(runs[-1])
    head, tail, least = len(runs[0]), len(runs[-1]), sum(map(len, runs))
    if len(runs) == 1:
        return lambda text: len(text) == least and begins(text)
    finders = [_finder(run) for run in runs[1:-1] if run]

    def matches(text: str) -> bool:
        at, end = head, len(text) - tail
        if len(text) < least or not begins(text[:at]) or not ends(text[end:]):
            return False
        for find in finders:
            at = find(text, at, end)
            if at < 0:
                return False
        return True

    return matches


def _fitter(run: _Run) -> Matcher:
    """Return whether a text of the run's length is the run."""
    if None not in run:
        return "".join(filter(None, run)).__eq__
    return lambda text: all(one in (None, found) for one, found in zip(run, text, strict=True))


def _finder(run: _Run) -> Callable[[str, int, int], int]:
    """Return a function that finds the end of the run's first occurrence within bounds, or -1."""
    if None not in run:
        word = "".join(filter(None, run))
        return lambda text, at, end: (
            found + len(word) if (found := text.find(word, at, end)) >= 0 else -1
        )
    # Shift-and: bit n of the state says that the run's first n + 1 characters end here.
    masks: dict[str | None, int] = {}
    for place, character in enumerate(run):
        masks[character] = masks.get(character, 0) | 1 << place
    free, whole = masks[None], 1 << len(run) - 1

    def find(text: str, at: int, end: int) -> int:
        state = 0
        for place in range(at, end):
            state = (state << 1 | 1) & (masks.get(text[place], 0) | free)
            if state & whole:
                return place + 1
        return -1

    return find


def arn_fields(pattern: Pattern) -> list[Pattern] | None:
    """Return the six fields of an ARN's pattern. A last `*` stands for those that are missing."""
    fields: list[list[str | Wild]] = [[]]
    for piece in pattern:
        if isinstance(piece, str):
            head, *others = piece.split(":", ARN_FIELDS - len(fields))
            fields[-1].append(head)
            fields.extend([other] for other in others)
        else:
            fields[-1].append(piece)
    if len(fields) < ARN_FIELDS and pattern[-1:] != (Wild.ANY,):
        return None
    whole = [tuple(piece for piece in field if piece != "") for field in fields]
    return [*whole, *[(Wild.ANY,)] * (ARN_FIELDS - len(fields))]


def arn_matcher(pattern: Pattern) -> Matcher:
    """Return whether an ARN matches, field by field. `*` alone also matches what is no ARN."""
    if pattern == (Wild.ANY,):
        return lambda _: True
    fields = arn_fields(pattern)
    if fields is None:
        return lambda _: False
    matchers = [matcher(field) for field in fields]

    def matches(text: str) -> bool:
        parts = text.split(":", ARN_FIELDS - 1)
        return len(parts) == ARN_FIELDS and all(
            one(part) for one, part in zip(matchers, parts, strict=True)
        )

    return matches


def any_matcher(matchers: Sequence[Matcher]) -> Matcher:
    if len(matchers) == 1:
        return matchers[0]
    return lambda text: any(one(text) for one in matchers)
