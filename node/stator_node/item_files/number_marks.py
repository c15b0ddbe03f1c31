"""Reads numbers with a decimal point or a decimal comma, and finds which of them a file has.

`12.500` is 12.5 with one and 12500 with the other. The first number that can be read in only one
way, such as `3,50`, decides for the whole file. Where none does, the person is asked.
"""

from __future__ import annotations

import re
from typing import Final

from stator_node.item_files.questions import Dialogue, Question
from stator_node.item_files.values import WrongValue, quoted, scalar

POINT: Final = "point"
COMMA: Final = "comma"
MARKS: Final = (POINT, COMMA)
_BLANKS: Final = " \t\r\n\xa0"


def _grammar(decimal: str, thousands: str) -> re.Pattern[str]:
    grouped = (
        rf"[1-9]\d{{0,2}}(?P<mark>[{thousands} \xa0\u2009\u202f'’])\d{{3}}(?:(?P=mark)\d{{3}})*"
    )
    return re.compile(
        rf"(?P<sign>[-+\u2212]?)(?=[{decimal}]?\d)(?P<whole>\d*+|{grouped})"
        rf"(?:[{decimal}](?P<fraction>\d*+))?(?(mark)|(?P<exponent>[eE][-+]?\d++)?)",
        re.ASCII,
    )


_GRAMMARS: Final = {POINT: _grammar(".", ","), COMMA: _grammar(",", ".")}


def plain_number(text: str, mark: str) -> str | None:
    """Return the number as DynamoDB takes it, or None if it is none with this decimal mark."""
    if (found := _GRAMMARS[mark].fullmatch(text.strip(_BLANKS))) is None:
        return None
    sign = "-" if found["sign"] in ("-", "\u2212") else ""
    whole = found["whole"].replace(found["mark"] or " ", "")
    fraction = f".{found['fraction']}" if found["fraction"] else ""
    return f"{sign}{whole}{fraction}{found['exponent'] or ''}"


def number_of(text: str, mark: str) -> str:
    """Return the canonical number. Raises WrongValue."""
    if text.isascii() and text.isdigit():
        return scalar("N", text)
    if (plain := plain_number(text, mark)) is None:
        why = f" with the file's decimal {mark}" if is_number(text) else ""
        raise WrongValue(f"{quoted(text)} is no number{why}")
    return scalar("N", plain)


def is_number(text: str) -> bool:
    return any(plain_number(text, mark) is not None for mark in MARKS)


class NumberMarks:
    """Sees the numbers of a file, and then decides.

    `is_point_usual` means that commas part the fields, so that a point is the decimal mark unless a
    number has a comma.
    """

    def __init__(self, is_point_usual: bool) -> None:
        self._is_point_usual = is_point_usual
        self._mark: str | None = None
        self._doubt: tuple[int, str] | None = None

    def see(self, line: int, text: str) -> None:
        if self._mark or ("." not in text and "," not in text):
            return
        fitting = [mark for mark in MARKS if plain_number(text, mark) is not None]
        if len(fitting) == 1:
            (self._mark,) = fitting
        elif fitting and ("," in text or not self._is_point_usual):
            self._doubt = self._doubt or (line, text)

    def decide(self, dialogue: Dialogue) -> str:
        if self._mark == COMMA:
            dialogue.note("The file has a decimal comma, so a point separates thousands.")
        if self._mark or self._doubt is None:
            return self._mark or POINT
        line, text = self._doubt
        options = {
            mark: f"{number_of(text, mark)}: the file has a decimal {mark}" for mark in MARKS
        }
        cause = f"{quoted(text)} could be either of two numbers, and no other number decides."
        return dialogue.ask(Question("decimal", line, cause, options))
