"""Splits CSV text into records (RFC 4180), incrementally.

Python's `csv` wants whole lines, and loses its place after a field that is too long.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from stator_core.limits import ITEM_SIZE_BYTES_MAX
from stator_node.item_files.rows import Unreadable, shown

RECORD_CHARACTERS_MAX: Final = 3 * ITEM_SIZE_BYTES_MAX  # Quotes are doubled.
_LINES = re.compile(r"([^\r\n]*)(\r\n?|\n|\Z)")
_START, _BARE, _QUOTED, _CLOSED = range(4)


class Records:
    """`line` is where the record begins that was given last, or is being read.

    `is_marked`: it began with a byte-order mark, as where files were joined.
    """

    def __init__(self, delimiter: str, is_spaced: bool = False) -> None:
        """`is_spaced`: blanks before a field are no part of it."""
        self._is_spaced = is_spaced
        self.line = self._lines = 1
        self._delimiter = delimiter
        self._state = _START
        self._fields: list[str] = []
        self._field: list[str] = []
        self._length = 0
        self.is_marked = False

    def feed(self, text: str, is_last: bool) -> Iterator[list[str] | None]:
        """The fields of each record; None for one that is too long. Raises Unreadable."""
        for content, end in _LINES.findall(text):
            if not self._length and content.startswith("\ufeff"):
                content, self.is_marked = content.lstrip("\ufeff"), True
            self._read(content)
            self._length += len(content) + len(end)
            if is_too_long := self._length > RECORD_CHARACTERS_MAX:
                self._fields, self._field = [], []
            if not end:
                break
            self._lines += 1
            if self._state == _QUOTED:
                self._field.append(end)
                continue
            yield None if is_too_long else [*self._fields, "".join(self._field)]
            self._fields, self._field, self._length = [], [], 0
            self._state, self.line, self.is_marked = _START, self._lines, False
        if is_last and self._state == _QUOTED:
            raise Unreadable("A quote that opens in this row is never closed")

    def _read(self, content: str) -> None:
        for number, part in enumerate(content.split('"')):
            if number:
                self._quote()
            if self._state == _QUOTED:
                self._field.append(part)
            elif part:
                self._unquoted(part)

    def _quote(self) -> None:
        if self._state in (_BARE, _CLOSED):
            self._field.append('"')
        if self._state != _BARE:
            self._state = _CLOSED if self._state == _QUOTED else _QUOTED

    def _unquoted(self, part: str) -> None:
        first, *others = part.split(self._delimiter)
        if self._is_spaced:
            first = first.lstrip(" ") if self._state == _START else first
            others = [each.lstrip(" ") for each in others]
        if first and self._state != _CLOSED:
            self._field.append(first)
            self._state = _BARE
        elif first.strip(" \t\x1a"):
            raise Unreadable(
                f"{shown(first)} follows a closing quote. A quote inside a field must be doubled"
            )
        if others:
            self._fields += ["".join(self._field), *others[:-1]]
            self._field = others[-1:]
            self._state = _BARE if others[-1] else _START
