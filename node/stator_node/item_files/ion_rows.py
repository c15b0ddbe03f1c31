"""Splits Ion text into rows: the structs at the top, or in a list there. They may span lines.

Amazon's own reader holds a value whole, however large, so tests use it only to compare.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from stator_node.item_files.ion_values import item_of
from stator_node.item_files.rows import Row, RowText, Unreadable, WrongRow, shown

_AHEAD: Final = 32  # characters that show what begins at a place
_SYMBOL_TABLE: Final = "$ion_symbol_table::"
_BETWEEN = re.compile(r"\s+|\$ion_1_0|\$ion_symbol_table::|//|/\*|.", re.DOTALL)
_INSIDE = re.compile(r"""(?>(?:[^"'{}/]++|"[^"\\\n]*+")+)|'''|//|/\*|\{\{|.""", re.DOTALL)
# Text in which braces do not count, by what opens it: a step through it, and what closes it.
_ENCLOSED: Final = {
    '"': (re.compile(r'(?>(?:[^"\\]++|\\.)+)|.', re.DOTALL), '"'),
    "'": (re.compile(r"(?>(?:[^'\\]++|\\.)+)|.", re.DOTALL), "'"),
    "'''": (re.compile(r"(?>(?:[^'\\]++|\\.)+)|'''|.", re.DOTALL), "'''"),
    "{{": (re.compile(r"[^}]+|\}\}?"), "}}"),
    "/*": (re.compile(r"[^*]+|\*/?"), "*/"),
    "//": (re.compile(r"[^\n]+|\n"), "\n"),
}


class IonRows:
    def __init__(self) -> None:
        self.line = self._lines = 1
        self._text = RowText()
        self._rest = ""
        self._opened = ""
        self._depth = 0
        self._is_in_list = self._is_symbol_table = False

    def feed(self, text: str, is_last: bool) -> Iterator[Row]:
        text = self._rest + text.replace("\r\n", "\n").replace("\r", "\n")
        position = begun = 0
        while position < len(text) - (0 if is_last else _AHEAD):
            pattern, closing = _ENCLOSED.get(self._opened, (_INSIDE, ""))
            step = (pattern if closing or self._depth else _BETWEEN).match(text, position)
            assert step is not None
            token, position = step[0], step.end()
            self._lines += token.count("\n")
            if closing:
                self._opened = "" if token == closing else self._opened
            elif not self._depth:
                begun = step.start()
                self._between(token, text[begun : begun + _AHEAD])
            elif token in _ENCLOSED:
                self._opened = token
            elif token in "{}":
                self._depth += 1 if token == "{" else -1
                if not self._depth:
                    self._text.add(text[begun:position])
                    yield from self._row()
        if self._depth:
            self._text.add(text[begun:position])
        self._rest = text[position:]
        if is_last and (self._depth or self._opened or self._is_in_list):
            raise self._unclosed(self._opened or ("{" if self._depth else "["))

    def _unclosed(self, opened: str) -> Unreadable:
        return Unreadable(f"No Ion: a {opened} is never closed")

    def _read(self, text: str) -> dict[str, Any]:
        return item_of(text)

    def _between(self, token: str, ahead: str) -> None:
        self.line = self._lines
        if token == "{":
            self._depth = 1
        elif token in ("//", "/*"):
            self._opened = token
        elif token == ("]" if self._is_in_list else "["):
            self._is_in_list = not self._is_in_list
        elif token == _SYMBOL_TABLE:
            self._is_symbol_table = True
        elif not token.isspace() and token not in ("$ion_1_0", ",", "\ufeff"):
            raise Unreadable(f"Each row must be Ion of the form {{Item:{{...}}}}: {shown(ahead)}")

    def _row(self) -> Iterator[Row]:
        try:
            text = self._text.take()
            if not self._is_symbol_table:
                yield Row(self.line, self._read(text))
        except WrongRow as wrong:
            yield Row(self.line, None, str(wrong))
        self._is_symbol_table = False
