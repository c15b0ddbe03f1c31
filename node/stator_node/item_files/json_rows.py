"""DynamoDB JSON: one `{"Item": {...}}` a line. AWS: "Amazon S3 import formats for DynamoDB"."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import orjson

from stator_node.api import json_tokens
from stator_node.item_files.rows import (
    ITEM_TWICE,
    ROW_TOKENS_MAX,
    TOO_MANY_VALUES,
    Row,
    RowText,
    Unreadable,
    WrongRow,
    check_only_item,
    shown,
)

_FORM = 'Each line must be one {"Item": {...}}'


class JsonRows:
    def __init__(self) -> None:
        self.line = 1
        self._text = RowText()

    def feed(self, text: str, is_last: bool) -> Iterator[Row]:
        if "\r" in text:
            text = text.replace("\r\n", "\n").replace("\r", "\n")
        *ended, rest = text.split("\n")
        for part in ended:
            try:
                if line := self._text.take(part).strip(" \t\ufeff\x1a"):
                    yield Row(self.line, _item(line))
            except WrongRow as wrong:
                yield Row(self.line, None, str(wrong))
            self.line += 1
        self._text.add(rest)


def check_tokens(text: str) -> None:
    """Raise WrongRow for a text that would take too much memory to parse."""
    if len(text) > ROW_TOKENS_MAX and not json_tokens.at_most(text.encode(), ROW_TOKENS_MAX):
        raise WrongRow(TOO_MANY_VALUES)


def _item(line: str) -> dict[str, Any]:
    check_tokens(line)
    try:
        row = orjson.loads(line)
    except orjson.JSONDecodeError as error:
        raise Unreadable(f"No JSON at column {error.colno}: {error.msg}. {_FORM}") from None
    item = row.get("Item") if isinstance(row, dict) else None
    if not isinstance(item, dict):
        raise WrongRow(f"{_FORM}, not {shown(line)}")
    if len(row) > 1:
        check_only_item(row)
    if line.count('"Item"') > 1 and count_members(line) > 1:
        raise WrongRow(ITEM_TWICE)
    return item


def count_members(line: str) -> int:
    """Count a row's members with their repeats. orjson keeps only the last of one name."""
    try:
        count: int = json.loads(line, object_pairs_hook=len, parse_int=str)
    except RecursionError:  # The item is refused for its depth.
        return 1
    return count
