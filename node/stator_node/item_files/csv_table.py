"""Splits a CSV file into the names of its columns and its rows of data.

`csv_header.py` finds the header. Where files were joined it comes again, and is passed over; one
with other columns ends the file. What could mean two things is refused.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from stator_node.item_files.csv_header import (
    BLANK,
    check_header_encoding,
    find_header,
    plain,
)
from stator_node.item_files.csv_records import RECORD_CHARACTERS_MAX, Records
from stator_node.item_files.rows import (
    TOO_LONG,
    Unreadable,
    WrongRow,
    check_encoding,
    shown,
)

HEAD_CHARACTERS: Final = 128 << 10


class DataRow(NamedTuple):
    """A row with a field for each column, or else a fault. `quoted` are positions of fields."""

    line: int
    fields: list[str]
    quoted: Collection[int] = ()
    fault: str = ""


class CsvTable:
    """Reads a CSV file's rows.

    `names` has the columns once the first row has come. A column without a name has "".
    """

    def __init__(
        self,
        keys: Sequence[str],
        exact_names: Collection[str],
        delimiter: str | None = None,
        header: Sequence[str] | None = None,
        characters_max: int = RECORD_CHARACTERS_MAX,
    ) -> None:
        """Blanks around a name are dropped, unless it is one of `exact_names`."""
        self._keys, self._exact_names = keys, exact_names
        self._delimiter, self._characters_max = delimiter, characters_max
        self._records = Records(delimiter or ",", False, characters_max)
        self.names = list(header or ())
        self._head: str | None = None if header else ""  # kept until the header is looked for
        self.header_line = 0
        self.is_header_quoted = False
        self._titles: list[list[str]] = []
        self._has_data = False
        self._learn_names()

    @property
    def delimiter(self) -> str:
        return self._records.delimiter

    @property
    def line(self) -> int:
        return self._records.line

    def feed(self, text: str, is_last: bool) -> Iterator[DataRow]:
        """Yield the rows of data that this piece of text completes. Raises Unreadable."""
        if self._head is not None:
            self._head += text
            if len(self._head) < HEAD_CHARACTERS and not is_last:
                return
            text, self._head = self._head, None
            if text.strip(BLANK + "\r\n") or not is_last:
                header = find_header(text, self._keys, self._delimiter)
                self.header_line = header.line
                self._records = Records(header.delimiter, header.is_spaced, self._characters_max)
        for fields in self._records.feed(text, is_last):
            if fields is None:
                yield DataRow(self.line, [], fault=TOO_LONG)
            elif self.line < self.header_line:
                self._titles.append(fields)
            elif self.line == self.header_line:
                self._take_header(fields)
            elif (content := "".join(fields).strip(BLANK)) and fields not in self._titles:
                try:
                    check_encoding(content)
                    if not self._repeats_header(fields):
                        self._has_data = True
                        yield DataRow(self.line, self._fitted(fields), self._records.quoted)
                except WrongRow as wrong:
                    yield DataRow(self.line, [], fault=str(wrong))

    def _take_header(self, fields: list[str]) -> None:
        check_header_encoding("".join(fields))
        self.names = [each if each in self._exact_names else each.strip(BLANK) for each in fields]
        while not self.names[-1]:
            self.names.pop()
        self.is_header_quoted = len(self._records.quoted) >= len(self.names)
        ((name, times),) = Counter(filter(None, self.names)).most_common(1)
        if times > 1:
            raise Unreadable(f"The header has {times} columns named {shown(name)}")
        if len(self.names) == 1:
            self._titles = []  # Any value may equal a title there.
        self._learn_names()

    def _learn_names(self) -> None:
        self._header, self._plain_keys = plain(self.names), set(plain(self._keys))
        self._header_names = set(self._header)
        self._key_columns = [at for at, name in enumerate(self.names) if name in self._keys]

    def _repeats_header(self, fields: list[str]) -> bool:
        """Return whether a row repeats the header.

        Raises Unreadable for a header with other columns, and WrongRow where it is in doubt.
        """
        names, is_marked = plain(fields), self._records.is_marked
        if not self._plain_keys.issubset(names):
            return False
        if names == self._header and (len(names) > 1 or is_marked):
            return True
        if not self.header_line and not is_marked:  # With a HeaderList the rest is data.
            return False
        if names == self._header:
            if fields[0].strip(BLANK) != self.names[0]:
                return False
            raise WrongRow("This row repeats the header. If it is a value, give a HeaderList")
        is_in_place = all(names[at : at + 1] == [self._header[at]] for at in self._key_columns)
        has_number = any(name.lstrip("-+")[:1].isdigit() for name in names)
        shared = set(filter(None, names)) & self._header_names
        is_like_header = is_in_place or shared > self._plain_keys or not self._has_data
        if is_marked or (is_like_header and not has_number):
            raise Unreadable(
                "This row looks like a second header, with other columns. Remove a title above "
                "it, or put what follows into a file of its own; if it is data, give a HeaderList"
            )
        return False

    def _fitted(self, fields: list[str]) -> list[str]:
        columns = len(self.names)
        if len(fields) < columns or any(fields[columns:]):
            raise WrongRow(
                f"The header has {columns} columns and this row has {len(fields)}"
                + (". A field that holds the delimiter needs quotes" if fields[columns:] else "")
            )
        return fields[:columns]
