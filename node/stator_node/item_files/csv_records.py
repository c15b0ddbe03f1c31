"""Splits CSV text into records (RFC 4180), incrementally.

Python's `csv` wants whole lines, loses its place after a field that is too long, and does not tell
which fields had quotes.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from stator_core.limits import ITEM_SIZE_BYTES_MAX
from stator_node.item_files.rows import Unreadable, shown

RECORD_CHARACTERS_MAX: Final = 3 * ITEM_SIZE_BYTES_MAX  # Quotes are doubled.
# Each step takes a whole run of text, so that an open quote costs no step for each line after it.
_IN_QUOTES: Final = re.compile(r'(?>(?:[^"]++|""){0,4096})')
_OUTSIDE_QUOTES: Final = re.compile(r'([^"\r\n]*+)("|\r\n?|\n|\Z)')
_START, _BARE, _QUOTED, _CLOSED, _PADDED = range(5)  # _PADDED: blanks follow a closing quote


class Records:
    """Splits text into records.

    `line` is where the record begins that was given last, or is being read. `is_marked` means that
    it began with a byte-order mark, as where files were joined. `quoted` has the positions of its
    fields that were in quotes.
    """

    def __init__(
        self, delimiter: str, is_spaced: bool = False, characters_max: int = RECORD_CHARACTERS_MAX
    ) -> None:
        """Begin a file. With `is_spaced`, blanks before a field are no part of it."""
        self._is_spaced = is_spaced
        self._characters_max = characters_max
        self.line = self._lines = 1
        self.delimiter = delimiter
        self._rest_of_field = re.compile(rf"[^{re.escape(delimiter)}\r\n]*+")
        self._begin_record()

    def _begin_record(self) -> None:
        self._state = _START
        self._fields: list[str] = []
        self._field: list[str] = []
        self._length = 0
        self.line, self.is_marked = self._lines, False
        self.quoted: set[int] = set()

    def feed(self, text: str, is_last: bool) -> Iterator[list[str] | None]:
        """Yield each record's fields, or None for one that is too long. Raises Unreadable.

        No piece of text may end between a carriage return and a line feed.
        """
        at = 0
        while at < len(text):
            start, is_ended = at, False
            if self._state == _QUOTED:
                at = self._read_quoted(text, at)
            else:
                at, is_ended = self._read_unquoted(text, at)
            self._length += at - start
            if is_too_long := self._length > self._characters_max:
                self._fields, self._field, self.quoted = [], [], set()
            if is_ended:
                self._lines += 1
                yield None if is_too_long else [*self._fields, "".join(self._field)]
                self._begin_record()
        if is_last and self._state == _QUOTED:
            raise Unreadable("A quote that opens in this row is never closed")

    def _read_quoted(self, text: str, at: int) -> int:
        run = _IN_QUOTES.match(text, at)
        assert run is not None
        part, end = run[0], run.end()
        self._lines += part.count("\n") + part.count("\r") - part.count("\r\n")
        self._field.append(part.replace('""', '"'))
        if text.startswith('"', end):
            self._state = _CLOSED
            return end + 1
        return end

    def _read_unquoted(self, text: str, at: int) -> tuple[int, bool]:
        """Read outside of quotes. Return where to go on, and whether the record has ended."""
        run = _OUTSIDE_QUOTES.match(text, at)
        assert run is not None
        part, after = run.groups()
        if not self._length and part.startswith("\ufeff"):
            part, self.is_marked = part.lstrip("\ufeff"), True
        if part:
            self._split(part)
        if after != '"':
            return run.end(), bool(after)
        if self._state == _BARE:  # Quotes in a field that began without one are ordinary text.
            rest = self._rest_of_field.match(text, run.end(1))
            assert rest is not None
            self._field.append(rest[0])
            return rest.end(), False
        if self._state == _PADDED:
            raise _after_closing_quote(after)
        if self._state == _CLOSED:  # It is the second of two quotes, and the text was cut between.
            self._field.append('"')
        self._state = _QUOTED
        self.quoted.add(len(self._fields))
        return run.end(), False

    def _split(self, part: str) -> None:
        first, *others = part.split(self.delimiter)
        if self._is_spaced:
            first = first.lstrip(" ") if self._state == _START else first
            others = [each.lstrip(" ") for each in others]
        if first and self._state not in (_CLOSED, _PADDED):
            self._field.append(first)
            self._state = _BARE
        elif first.strip(" \t\x1a"):
            raise _after_closing_quote(first)
        elif first:
            self._state = _PADDED
        if others:
            self._fields += ["".join(self._field), *others[:-1]]
            self._field = others[-1:]
            self._state = _BARE if others[-1] else _START


def _after_closing_quote(text: str) -> Unreadable:
    return Unreadable(
        f"{shown(text)} follows a closing quote. A quote inside a field must be doubled"
    )
