"""Parses CSV rows into items. Keys have their defined types; other values are strings as written.

`csv_header.py` finds the header. Where files were joined it comes again, and is passed over; one
with other columns ends the file. What could mean two things is refused.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from stator_core.model.values.number import NumberRefused, canonical
from stator_node.item_files.csv_header import (
    BLANK,
    check_header_encoding,
    find_header,
    plain,
)
from stator_node.item_files.csv_records import Records
from stator_node.item_files.rows import (
    TOO_LONG,
    Row,
    Unreadable,
    WrongRow,
    check_encoding,
    shown,
)

HEAD_CHARACTERS: Final = 128 << 10


class CsvRows:
    def __init__(
        self,
        keys: Sequence[str],
        types: Mapping[str, str],
        delimiter: str | None,
        header: Sequence[str] | None,
    ) -> None:
        self._keys, self._types = keys, types
        self._delimiter = delimiter
        self._records = Records(delimiter or ",")
        self._names = list(header or ())
        self._head: str | None = None if header else ""  # kept until the header is looked for
        self._header_line = 0
        self._titles: list[list[str]] = []
        self._learn_names()

    @property
    def line(self) -> int:
        return self._records.line

    def feed(self, text: str, is_last: bool) -> Iterator[Row]:
        if self._head is not None:
            self._head += text
            if len(self._head) < HEAD_CHARACTERS and not is_last:
                return
            text, self._head = self._head, None
            if text.strip(BLANK + "\r\n") or not is_last:
                header = find_header(text, self._keys, self._delimiter)
                self._header_line = header.line
                self._records = Records(header.delimiter, header.is_spaced)
        for fields in self._records.feed(text, is_last):
            if fields is None:
                yield Row(self.line, None, TOO_LONG)
            elif self.line < self._header_line:
                self._titles.append(fields)
            elif self.line == self._header_line:
                self._take_header(fields)
            elif (content := "".join(fields).strip(BLANK)) and fields not in self._titles:
                try:
                    check_encoding(content)
                    if not self._repeats_header(fields):
                        yield Row(self.line, self._item(fields))
                except WrongRow as wrong:
                    yield Row(self.line, None, str(wrong))

    def _take_header(self, fields: list[str]) -> None:
        check_header_encoding("".join(fields))
        self._names = [each if each in self._types else each.strip(BLANK) for each in fields]
        while not self._names[-1]:
            self._names.pop()
        ((name, times),) = Counter(filter(None, self._names)).most_common(1)
        if times > 1:
            raise Unreadable(f"The header has {times} columns named {shown(name)}")
        if len(self._names) == 1:
            self._titles = []  # Any value may equal a title there.
        self._learn_names()

    def _learn_names(self) -> None:
        self._header, self._plain_keys = plain(self._names), set(plain(self._keys))
        self._key_columns = [at for at, name in enumerate(self._names) if name in self._keys]

    def _repeats_header(self, fields: list[str]) -> bool:
        """Raises Unreadable for a header with other columns, and WrongRow where it is in doubt."""
        names, is_marked = plain(fields), self._records.is_marked
        if not self._plain_keys.issubset(names):
            return False
        if names == self._header and (len(names) > 1 or is_marked):
            return True
        if not self._header_line and not is_marked:  # With a HeaderList the rest is data.
            return False
        if names == self._header:
            if fields[0].strip(BLANK) != self._names[0]:
                return False
            raise WrongRow("This row repeats the header. If it is a value, give a HeaderList")
        is_in_place = all(names[at : at + 1] == [self._header[at]] for at in self._key_columns)
        has_number = any(name.lstrip("-+")[:1].isdigit() for name in names)
        shared = set(filter(None, names)).intersection(self._header)
        if is_marked or (not has_number and (is_in_place or shared > self._plain_keys)):
            raise Unreadable(
                "This row looks like a second header, with other columns. Put what follows into "
                "a file of its own; if it is data, give a HeaderList"
            )
        return False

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


def _number(name: str, field: str) -> str:
    try:
        return canonical(field.strip(BLANK))
    except NumberRefused:
        raise WrongRow(
            f"The key {name!r} is a number, and {shown(field)} is none. Write up to 38 digits "
            "with a decimal point, and no decimal comma, thousands separator or unit"
        ) from None
