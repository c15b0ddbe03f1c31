"""CSV as people save it. Keys have their defined types; all other values are strings, as written.

The header is the first row that names the table's keys. That passes over a title, and shows the
delimiter where the request gave none. What could mean two things is refused.
"""

from __future__ import annotations

import itertools
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, Final

from stator_core.tables.table import Table
from stator_core.values.number import NumberRefused, canonical
from stator_node.files.csv_records import Records
from stator_node.files.rows import TOO_LONG, Row, Unreadable, WrongRow, check_encoding, shown

HEAD_ROWS: Final = 20
HEAD_CHARACTERS: Final = 128 << 10
_USUAL_DELIMITERS: Final = ",;\t|"
_BLANK: Final = " \t\xa0\ufeff\x1a"


class CsvRows:
    def __init__(self, table: Table, delimiter: str | None, header: Sequence[str] | None) -> None:
        self._keys = table.key_names
        self._types = {each.name: each.type for each in table.attribute_definitions}
        self._delimiter = delimiter
        self._records = Records(delimiter or ",")
        self._names = list(header or ())
        self._head: str | None = None if header else ""  # kept until the header is looked for
        self._header_line = 0
        self._header: list[str] = []

    @property
    def line(self) -> int:
        return self._records.line

    def feed(self, text: str, is_last: bool) -> Iterator[Row]:
        if self._head is not None:
            self._head += text
            if len(self._head) < HEAD_CHARACTERS and not is_last:
                return
            text, self._head = self._head, None
            if text.strip(_BLANK + "\r\n") or not is_last:
                self._find_header(text)
        for fields in self._records.feed(text, is_last):
            if fields is None:
                yield Row(self.line, None, TOO_LONG)
            elif self.line == self._header_line:
                self._take_header(fields)
            elif self.line > self._header_line and not self._repeats_header(fields):
                try:
                    if content := "".join(fields).strip(_BLANK):
                        check_encoding(content)
                        yield Row(self.line, self._item(fields))
                except WrongRow as wrong:
                    yield Row(self.line, None, str(wrong))

    def _find_header(self, head: str) -> None:
        found = [
            (line, delimiter)
            for delimiter in (self._delimiter or "") + _USUAL_DELIMITERS
            for is_spaced in (False, True)
            if (line := self._line_of_keys(head, Records(delimiter, is_spaced)))
        ]
        if not found:
            first = head.lstrip().partition("\n")[0]
            _check_header_encoding(first)
            raise Unreadable(
                f"None of the first {HEAD_ROWS} rows is a header with the key "
                f"{' and '.join(map(repr, self._keys))}. The file begins {shown(first)}. "
                "Check the spelling and Delimiter, or give a HeaderList"
            )
        if self._delimiter is None:
            found.sort(key=lambda each: each[0])
        self._header_line, delimiter = found[0]
        if self._delimiter not in (None, delimiter):
            raise Unreadable(f"Delimiter is {self._delimiter!r}, but the header has {delimiter!r}")
        header = re.split(r"\r\n?|\n", head)[self._header_line - 1]
        is_spaced = 0 < header.count(delimiter) == header.count(f"{delimiter} ")
        self._records = Records(delimiter, is_spaced)

    def _line_of_keys(self, head: str, records: Records) -> int:
        with suppress(Unreadable):
            for fields in itertools.islice(records.feed(head, False), HEAD_ROWS):
                if set(map(self._name, fields or ())).issuperset(self._keys):
                    return records.line
        return 0

    def _name(self, field: str) -> str:
        return field if field in self._types else field.strip(_BLANK)

    def _take_header(self, fields: list[str]) -> None:
        _check_header_encoding("".join(fields))
        self._header, self._names = fields, list(map(self._name, fields))
        while not self._names[-1]:
            self._names.pop()
        ((name, times),) = Counter(filter(None, self._names)).most_common(1)
        if times > 1:
            raise Unreadable(f"The header has {times} columns named {shown(name)}")

    def _repeats_header(self, fields: list[str]) -> bool:
        """As where files were joined. In a single column it may well be a value."""
        is_like = len(fields) > 1 and fields[1:] == self._header[1:]
        return is_like and self._name(fields[0]) == self._names[0]

    def _item(self, fields: list[str]) -> dict[str, Any]:
        columns = len(self._names)
        if len(fields) < columns or any(fields[columns:]):
            raise WrongRow(
                f"The header has {columns} columns and this row has {len(fields)}"
                + (". A field that holds the delimiter needs quotes" if fields[columns:] else "")
            )
        item = {}
        for name, field in zip(self._names, fields, strict=False):
            if field:
                kind = self._types.get(name, "S")
                item[name] = {kind: _number(name, field) if kind == "N" else field}
        if "" in item:
            raise WrongRow(f"{shown(item['']['S'])} is in a column that has no name in the header")
        return item


def _check_header_encoding(text: str) -> None:
    try:
        check_encoding(text)
    except WrongRow as wrong:
        raise Unreadable(str(wrong)) from None


def _number(name: str, field: str) -> str:
    try:
        return canonical(field.strip(_BLANK))
    except NumberRefused:
        raise WrongRow(
            f"The key {name!r} is a number, and {shown(field)} is none. Write up to 38 digits "
            "with a decimal point, and no decimal comma, thousands separator or unit"
        ) from None
