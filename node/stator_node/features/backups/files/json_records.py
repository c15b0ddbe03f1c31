"""The records of a bulk put in DynamoDB JSON: objects one after another, however lines fall."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

import orjson

from stator_core.features.backups.bulk_put.records import ITEM_TWICE
from stator_core.model.values.rules import NESTING
from stator_node.item_files.json_rows import check_tokens, count_members
from stator_node.item_files.rows import (
    CUT_OFF,
    Row,
    RowText,
    Unreadable,
    WrongRow,
    shown,
)

_SPACE = re.compile(r"[ \t\r\n\ufeff]*+")
_OUTSIDE = re.compile(r'(?>(?:[^"{}]++|"[^"\\]*+")*)')  # up to a brace, or an unusual string
_IN_STRING = re.compile(r'(?>(?:[^"\\]++|\\.)*)', re.DOTALL)
_DEPTHS: Final = {"{": 1, "}": -1}


class JsonRecords:
    """A `rows.Format` whose rows hold whole records. It counts no lines."""

    line = 0

    def __init__(self) -> None:
        self._text = RowText()
        self._depth = 0
        self._is_in_string = False
        self._rest = ""  # a backslash that ended the last piece

    def feed(self, text: str, is_last: bool) -> Iterator[Row]:
        text, self._rest, position = self._rest + text, "", 0
        line_end = 0  # A line is tried whole only once, however many records it has.
        while position < len(text):
            if not self._depth:
                position = _end_of(_SPACE, text, position)
                if position == len(text):
                    break
                if text[position] != "{":
                    found = shown(text[position : position + 20])
                    raise Unreadable(f"Unexpected token {found} where a record should begin")
                if position >= line_end:
                    end = text.find("\n", position)
                    line_end = end if end > 0 else len(text)
                    if end > 0 and (record := _usual(text[position:end])) is not None:
                        position = end + 1
                        yield Row(0, record)
                        continue
            begun, position = position, self._scan(text, position)
            self._text.add(text[begun : position - len(self._rest)])
            if not self._depth:
                yield self._row()
        if is_last and self._depth:
            self._row()  # A wrong token may be why it never closed.
            raise Unreadable(CUT_OFF)

    def _scan(self, text: str, position: int) -> int:
        """Return the position at which the record ends, or the end of the text."""
        while True:
            position = _end_of(_IN_STRING if self._is_in_string else _OUTSIDE, text, position)
            if position == len(text):
                return position
            character, position = text[position], position + 1
            if character == "\\":
                self._rest = character
            elif character == '"':
                self._is_in_string = not self._is_in_string
            else:
                self._depth += _DEPTHS[character]
                if not self._depth:
                    return position

    def _row(self) -> Row:
        try:
            return Row(0, _record(self._text.take().rstrip()))
        except WrongRow as wrong:
            return Row(0, None, str(wrong))


def _end_of(pattern: re.Pattern[str], text: str, position: int) -> int:
    found = pattern.match(text, position)
    assert found is not None
    return found.end()


def _usual(line: str) -> dict[str, Any] | None:
    """Return the record if the line is exactly one usual record, and else None."""
    try:
        return orjson.loads(line) if line.count('"Item"') == 1 else None
    except orjson.JSONDecodeError:
        return None


def _record(text: str) -> dict[str, Any]:
    check_tokens(text)
    try:
        record: dict[str, Any] = orjson.loads(text)
    except orjson.JSONDecodeError as error:
        if "depth" in error.msg or "recursion" in error.msg:
            raise WrongRow(NESTING) from None
        if "end of data" in error.msg:
            raise Unreadable(CUT_OFF) from None
        found = shown(text[error.pos : error.pos + 20])
        raise Unreadable(f"Unexpected token {found}: {error.msg}") from None
    if text.count('"Item"') > 1 and count_members(text) > len(record):
        raise Unreadable(ITEM_TWICE)
    return record
