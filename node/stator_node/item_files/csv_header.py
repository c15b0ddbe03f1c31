"""Finds the header of a CSV file, and its delimiter: the first row that names the table's keys.

Rows above it must be titles: narrower than the header, or set off by an empty row.
Everything here raises Unreadable.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from stator_node.item_files.csv_records import Records
from stator_node.item_files.rows import Unreadable, WrongRow, check_encoding, shown

HEAD_ROWS: Final = 20
BLANK: Final = " \t\xa0\ufeff\x1a"
_USUAL_DELIMITERS: Final = ",;\t|"

_Rows = dict[int, list[str]]  # by line, without blanks around fields


class Header(NamedTuple):
    """Where a file's header is. `is_spaced` means that a blank follows each delimiter."""

    line: int
    delimiter: str
    is_spaced: bool


def find_header(head: str, keys: Sequence[str], given: str | None) -> Header:
    """Find the header in `head`, the file's beginning. `given` is the request's Delimiter."""
    desired = {key.strip(BLANK) for key in keys}
    found = [
        (line, delimiter, rows)
        for delimiter, rows in first_rows(head, given)
        for line, fields in rows.items()
        if desired.issubset(fields)
    ]
    if not found:
        first = head.lstrip().partition("\n")[0]
        check_header_encoding(first)
        raise Unreadable(
            f"None of the first {HEAD_ROWS} rows is a header with the key {_named(keys)}. The file "
            f"begins {shown(first)}. Check the spelling and Delimiter, or give a HeaderList"
        )
    # A key's name that stands alone may be a title, so a row with other columns goes before it.
    with_columns = [(line, it, rows) for line, it, rows in found if len(plain(rows[line])) > 1]
    line, delimiter, rows = min(with_columns or found, key=lambda each: each[0])
    _check_titles(rows, line, keys)
    text = re.split(r"\r\n?|\n", head, maxsplit=line)[line - 1]
    is_spaced = delimiter in text and text.count(delimiter) == text.count(f"{delimiter} ")
    return Header(line, delimiter, is_spaced)


def first_rows(head: str, given: str | None = None) -> Iterator[tuple[str, _Rows]]:
    """Yield each delimiter that the file may have, and the rows that it then begins with."""
    for delimiter in given or _USUAL_DELIMITERS:
        for is_spaced in (False, True):
            yield delimiter, _first_rows(head, Records(delimiter, is_spaced))


def plain(fields: Sequence[str]) -> list[str]:
    """Return a row for comparing with a header: in lower case, up to its last name."""
    names = [field.strip(BLANK).casefold() for field in fields]
    while names and not names[-1]:
        names.pop()
    return names


def check_header_encoding(text: str) -> None:
    try:
        check_encoding(text)
    except WrongRow as wrong:
        raise Unreadable(str(wrong)) from None


def _first_rows(head: str, records: Records) -> _Rows:
    rows = {}
    with suppress(Unreadable):
        for fields in itertools.islice(records.feed(head, False), HEAD_ROWS):
            rows[records.line] = [field.strip(BLANK) for field in fields or ()]
    return rows


def _check_titles(rows: _Rows, line: int, keys: Sequence[str]) -> None:
    below = next((fields for at, fields in rows.items() if at > line), [])
    gaps = [at for at, fields in rows.items() if at < line and not any(fields)]
    set_off = max(gaps, default=0) if any(below) else 0  # not where every other row is empty
    for at, fields in rows.items():
        is_wide = len(plain(fields)) >= len(plain(rows[line]))
        if set_off < at < line and is_wide and not fields[0].lower().startswith("sep="):
            raise Unreadable(
                f"Line {line} names the key {_named(keys)}, but line {at} is as wide and could be "
                "the header. Name the key there, remove it if it is a title, or give a HeaderList"
            )


def _named(keys: Sequence[str]) -> str:
    return " and ".join(map(repr, keys))
