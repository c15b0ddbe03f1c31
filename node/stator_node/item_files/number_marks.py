"""Finds the one way in which a file writes its numbers: with a decimal point, or a decimal comma.

`12.500` is 12.5 in one and 12500 in the other. Any number that can be read in only one way, such as
`3,50`, decides for the whole file. Where none does, the person is asked.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from stator_node.item_files.json_text import WrongText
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
        raise WrongValue(f"{quoted(text)} is no number")
    return scalar("N", plain)


def is_number(text: str) -> bool:
    return any(plain_number(text, mark) is not None for mark in MARKS)


class _Seen(NamedTuple):
    line: int
    text: str


class NumberMarks:
    """Sees every cell of a file, and then decides."""

    def __init__(self) -> None:
        self._only: dict[str, _Seen] = {}  # by mark, the first number that needs it
        self._doubt: _Seen | None = None
        self._has_commas = False

    def see_number(self, line: int, text: str) -> None:
        if "." not in text and "," not in text:
            return
        fitting = [mark for mark in MARKS if plain_number(text, mark) is not None]
        if len(fitting) == 1:
            self._only.setdefault(fitting[0], _Seen(line, text))
        elif fitting:
            self._doubt = self._doubt or _Seen(line, text)
            self._has_commas |= "," in text

    def see_string(self, text: str) -> None:
        """Note a string such as `3,50`, which decides nothing but is a reason to ask."""
        if "," in text and not self._has_commas:
            self._has_commas = plain_number(text, COMMA) is not None

    def decide(self, is_point_usual: bool, dialogue: Dialogue) -> str:
        """Return the file's decimal mark. Raises WrongText for a file that has both marks.

        `is_point_usual` means that commas part the fields, so a decimal comma would need quotes.
        """
        if len(self._only) > 1:
            (mark, first), (other_mark, other) = self._only.items()
            raise WrongText(
                other.line,
                f"{quoted(other.text)} is a number only with a decimal {other_mark}, but "
                f"{quoted(first.text)} in line {first.line} only with a decimal {mark}. Write all "
                "numbers in one way.",
            )
        mark = next(iter(self._only), POINT)
        if self._doubt is None:
            return mark
        line, text = self._doubt
        if not self._only and (self._has_commas or not is_point_usual):
            options = {it: f"{number_of(text, it)}: the file has a decimal {it}" for it in MARKS}
            cause = f"{quoted(text)} could be either of two numbers, and no other number decides."
            return dialogue.ask(Question("decimal", line, cause, options))
        if mark == COMMA or "," in text or not is_point_usual:
            number = number_of(text, mark)
            dialogue.note(f"The file has a decimal {mark}, so {quoted(text)} was read as {number}.")
        return mark
