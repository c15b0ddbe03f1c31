"""Keeps a spreadsheet from taking CSV text for a formula, by an apostrophe that can be taken off.

Where semicolons or tabs are the delimiter, a spreadsheet disregards the quotes of a file with
commas. So a cell may also begin after one of those, or after a line end.
"""

from __future__ import annotations

import re
from typing import Final

_SIGN: Final = r"""(?='*(?:"|[^\S\t\r\n])*[-=+@－＝＋＠])"""
_CONTROL: Final = r"(?='*[\t\r\n])"
_START: Final = r"(?:\A|(?<=[;\t\r\n]))"
_DANGER: Final = re.compile(rf"{_START}{_SIGN}|\A{_CONTROL}")
_GUARD: Final = re.compile(rf"{_START}'{_SIGN}|\A'{_CONTROL}")


def guarded(text: str) -> str:
    return _DANGER.sub("'", text)


def unguarded(text: str) -> str:
    return _GUARD.sub("", text) if "'" in text else text
