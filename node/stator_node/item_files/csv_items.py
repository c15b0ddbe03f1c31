"""The items of a CSV file that a person has chosen.

The file is surveyed first, because a question about its last row can change how its first is read.
If the headings of the keys name their types, as in a download, all headings may (`csv_cells.py`).
Otherwise keys have the table's types, the columns that were named are numbers, and the rest are
strings, unless the person says that AWS's console has written the file (`csv_of_aws.py`).
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from functools import partial
from typing import Final

from stator_core.model.values.item import AttributeValue, Item
from stator_node.item_files import csv_cells, csv_of_aws, json_text
from stator_node.item_files.csv_cells import LITERALS, Column, unguarded
from stator_node.item_files.csv_header import BLANK, first_rows
from stator_node.item_files.csv_records import RECORD_CHARACTERS_MAX
from stator_node.item_files.csv_table import HEAD_CHARACTERS, CsvTable, DataRow
from stator_node.item_files.json_text import WrongText
from stator_node.item_files.number_marks import POINT, NumberMarks, is_number, number_of
from stator_node.item_files.questions import Dialogue, Entry, Question
from stator_node.item_files.rows import ROW_CHARACTERS_MAX, Unreadable, without_request
from stator_node.item_files.schemas import Schema
from stator_node.item_files.values import WrongValue, from_plain, quoted, scalar

_LINE_END: Final = re.compile(r"\r\n?|\n")
# Excel writes a number of 12 digits or more as it shows it, with at most six of them.
_SHORTENED: Final = re.compile(r"-?[1-9](?:[.,][0-9]{1,5})?E\+(?:1[1-9]|[2-9][0-9]|1[0-9][0-9])")
_TOTAL: Final = re.compile(r"\s*(?:grand |sub-?)?(?:totals?|sum):?\s*", re.IGNORECASE)
_ROW_CHARACTERS_MAX: Final = 2 * ROW_CHARACTERS_MAX  # Cells hold JSON, whose quotes are doubled.
_LINES_NAMED_MAX: Final = 5


class CsvItems:
    """Reads the items of a CSV file.

    `untyped` has the names of the columns in which an empty string is an empty cell.
    """

    def __init__(
        self, text: str, schema: Schema, numbers: Collection[str], dialogue: Dialogue
    ) -> None:
        """`numbers` are the names of columns that hold numbers. Raises WrongText."""
        self._text, self._schema, self._dialogue = text + "\n", schema, dialogue
        self._numbers = numbers
        self._key_types = {key.name: key.type for key in schema.keys_in(*schema.sources)}
        self._keys, self._is_typed = _key_headings(next(_pieces(self._text))[0], schema)
        self._columns: dict[int, Column] = {}  # by position, without those that are left out
        self._typed: set[int] = set()
        self._by_quotes: set[int] = set()
        self._of_aws: csv_of_aws.Survey | None = None  # if its console has written the file
        self._open: set[int] = set()  # the columns whose type nothing has told
        self._totals: Collection[int] = ()
        self._mark = POINT
        self._survey()
        self.untyped = {it.name for at, it in self._columns.items() if at not in self._typed}

    def entries(self) -> Iterator[Entry | WrongText]:
        """Yield each row's item or its fault. Raises WrongText."""
        for row in self._rows(self._new_table()):
            try:
                if row.fault:
                    raise WrongValue(row.fault)
                if row.line not in self._totals:
                    yield Entry(self._item(row), partial(int, row.line), self._is_typed)
            except WrongValue as wrong:
                yield WrongText(row.line, without_request(wrong))

    def _new_table(self) -> CsvTable:
        return CsvTable(self._keys, self._key_types, characters_max=_ROW_CHARACTERS_MAX)

    def _rows(self, table: CsvTable) -> Iterator[DataRow]:
        try:
            for piece, is_last in _pieces(self._text):
                yield from table.feed(piece, is_last)
        except Unreadable as error:
            raise WrongText(table.line, without_request(error)) from None

    def _whole_rows(self, table: CsvTable) -> Iterator[DataRow]:
        """Yield the rows without a fault. `entries` reports the faults, in the order of lines."""
        with suppress(WrongText):
            yield from (row for row in self._rows(table) if not row.fault)

    def _survey(self) -> None:
        table = self._new_table()
        rows = self._whole_rows(table)
        first = list(itertools.islice(rows, 1))  # The header is known after this.
        self._name_columns(table)
        totals: dict[int, str] = {}
        unnamed: dict[int, DataRow] = {}
        strings = {at for at, it in self._columns.items() if it.kind == "S"} - self._typed
        self._open = {at for at in strings if self._columns[at].name not in self._key_types}
        nested = {at for at in self._typed if self._columns[at].kind in ("L", "M")}
        of_aws = csv_of_aws.Survey(self._open, nested, has_numbers=bool(self._numbers))
        is_point_usual = table.delimiter == "," and (self._is_typed or len(table.names) > 1)
        marks, marks_by_quotes = NumberMarks(is_point_usual), NumberMarks(is_point_usual)
        literal = None
        for row in itertools.chain(first, rows):
            # A download has its strings in quotes, and a spreadsheet takes those off.
            if (label := _label_of_totals(row)) and not (self._is_typed and row.quoted):
                totals[row.line] = label
            for at, field in enumerate(row.fields):
                if not field:
                    continue
                of_aws.see(row.line, at, unguarded(field), at in row.quoted)
                if "E+" in field and at not in row.quoted and _SHORTENED.fullmatch(field):
                    self._ask_about_digits(row.line, field)
                if at not in self._columns:
                    unnamed.setdefault(at, row)
                elif self._columns[at].kind == "N":
                    marks.see(row.line, unguarded(field))
                    marks_by_quotes.see(row.line, unguarded(field))
                elif table.is_header_quoted and at in self._open and _is_literal(row, at):
                    marks_by_quotes.see(row.line, field)
                    literal = literal or (row.line, field)
        self._ask_about_unnamed(unnamed, table.header_line)
        self._ask_about_totals(totals)
        if (cell := of_aws.doubtful(table.is_header_quoted)) and self._ask_about_cells(*cell):
            self._of_aws = of_aws
            for line, text in of_aws.among_text():
                cause = f"{quoted(text)} stays a string, because its column also has text."
                self._dialogue.warn(partial(int, line), cause)
        elif literal and self._ask_about_quotes(*literal):
            self._by_quotes, marks = self._open, marks_by_quotes
        self._mark = marks.decide(self._dialogue)

    def _name_columns(self, table: CsvTable) -> None:
        line = table.header_line
        for at, heading in enumerate(table.names):
            if self._is_typed and (column := Column.of_heading(heading)):
                self._typed.add(at)
                self._columns[at] = column
            elif heading:
                self._columns[at] = Column(unguarded(heading), "S")
        names = {column.name for column in self._columns.values()}
        required = {key.name for key in self._schema.keys}
        lacking = {it.strip(BLANK).casefold(): it for it in self._key_types if it not in names}
        for at, (name, kind) in self._columns.items():
            is_number_column = name in self._numbers
            key = lacking.pop(name.casefold(), None)
            if key is not None and (key in required or at not in self._typed):
                if self._dialogue.ask_about_case(line, name, key, is_optional=key not in required):
                    name = key
            if kind == "S" and (is_number_column or name in self._numbers):
                kind = "N"
            if at not in self._typed:
                kind = self._key_types.get(name, kind)
            self._columns[at] = Column(name, kind)
        names.update(column.name for column in self._columns.values())
        if names and (absent := set(self._numbers) - names):
            cause = f"The header has no column {quoted(min(absent))}, which is to hold numbers."
            raise WrongText(line, cause)

    def _ask_about_unnamed(self, first_rows_by_column: dict[int, DataRow], line: int) -> None:
        if not first_rows_by_column:
            return
        at, row = min(first_rows_by_column.items(), key=lambda each: each[0])
        names = {each: f"column {each + 1}" for each in sorted(first_rows_by_column)}
        cause = (
            f"Column {at + 1} has no name, but has {quoted(row.fields[at])} in line {row.line}. "
            "It may number the rows, as pandas and R do."
        )
        if len(names) > 1:
            cause += f" In all, {len(names)} columns have values and no name."
        options = {
            "drop": "Leave out what has no name",
            "keep": f"Keep it as strings, under names such as {quoted(names[at])}",
        }
        if self._dialogue.ask(Question("unnamed", line, cause, options)) == "keep":
            self._columns |= {each: Column(name, "S") for each, name in names.items()}

    def _ask_about_totals(self, labels: dict[int, str]) -> None:
        if not labels:
            return
        line, *others = labels
        cause = f"The row {quoted(labels[line])} looks like a row of totals."
        if others:
            listed = ", ".join(map(str, others[:_LINES_NAMED_MAX]))
            more = ", …" if len(others) > _LINES_NAMED_MAX else ""
            cause += f" So do {len(others):,} more, in these lines: {listed}{more}."
        options = {"drop": "Leave out the totals", "keep": "These are items like the others"}
        if self._dialogue.ask(Question("totals", line, cause, options)) == "drop":
            self._totals = labels

    def _ask_about_digits(self, line: int, field: str) -> None:
        cause = (
            f"{quoted(field)} looks like a long number that a spreadsheet has shortened. If so, "
            "its digits are lost: open the original again, and have such columns read as text."
        )
        options = {"keep": "Take such values as they are written"}
        self._dialogue.ask(Question("digits", line, cause, options))

    def _ask_about_quotes(self, line: int, field: str) -> bool:
        cause = f"The header has quotes, and {quoted(field)} has none, so quotes may mark strings."
        options = {
            "types": "Read numbers, true, false and null without quotes as such, and JSON in "
            "quotes as lists and maps",
            "strings": "Read them all as strings",
        }
        return self._dialogue.ask(Question("quotes", line, cause, options)) == "types"

    def _ask_about_cells(self, line: int, field: str) -> bool:
        cause = f"{quoted(field)} is written as in a download from AWS's console."
        options = {
            "dynamodb": "It is one: read lists, maps, sets and nulls as such, and columns that "
            "have only numbers, or true and false",
            "plain": "It is none: take such cells as they are written",
        }
        return self._dialogue.ask(Question("cells", line, cause, options)) == "dynamodb"

    def _item(self, row: DataRow) -> Item:
        item: Item = {}
        for at, column in self._columns.items():
            try:
                if (value := self._value(row, at, column.kind)) is None:
                    continue
                if column.name in item:
                    raise WrongValue("Another column of this name has a value too. Empty one")
                item[column.name] = value
            except WrongValue as wrong:
                raise WrongValue(f"In the column {quoted(column.name)}: {wrong}") from None
        self._schema.accept(item)
        return item

    def _value(self, row: DataRow, at: int, kind: str) -> AttributeValue | None:
        field = row.fields[at]
        if at in self._by_quotes:
            return self._value_by_quotes(row, at)
        if not field or (kind != "S" and not field.strip(BLANK)):
            return None
        text = unguarded(field)
        if self._of_aws is not None:
            if at in self._open:
                kind = self._of_aws.kind_of(at, text)
            if kind in ("L", "M"):
                return csv_of_aws.nested_value(kind, text)
            if at in self._open and kind != "S":
                return csv_cells.value_of(kind, field, POINT)
        if at in self._typed or kind == "N":
            return csv_cells.value_of(kind, field, self._mark)
        return {kind: text if kind == "S" else scalar(kind, text.strip())}

    def _value_by_quotes(self, row: DataRow, at: int) -> AttributeValue | None:
        text = unguarded(row.fields[at])
        if _is_literal(row, at):
            return dict(LITERALS.get(text.lower()) or {"N": number_of(text, self._mark)})
        if at in row.quoted and text.startswith(("[", "{")):
            with suppress(WrongText):
                return from_plain(json_text.read(text), depth=0)
        return {"S": text} if text or at in row.quoted else None


def _label_of_totals(row: DataRow) -> str:
    """Return a row's first cell if it is a word such as `Total`, and a number follows."""
    label = next(filter(None, row.fields), "")
    return label if _TOTAL.fullmatch(label) and re.search(r"\d", "".join(row.fields)) else ""


def _is_literal(row: DataRow, at: int) -> bool:
    field = row.fields[at]
    return at not in row.quoted and (field.lower() in LITERALS or is_number(field))


def _pieces(text: str) -> Iterator[tuple[str, bool]]:
    """Yield each piece, and whether it is the last. The header is looked for in the first."""
    start = 0
    while start < len(text):
        least, most = start + HEAD_CHARACTERS, start + RECORD_CHARACTERS_MAX
        line_end = _LINE_END.search(text, least, most)
        end = line_end.end() if line_end else most
        end += text.startswith("\r\n", end - 1)
        yield text[start:end], end >= len(text)
        start = end


def _key_headings(head: str, schema: Schema) -> tuple[list[str], bool]:
    """Return how the header spells the table's keys, and whether it gives their types."""
    keys = [key.name for key in schema.keys]
    rows = sorted({(at, tuple(fields)) for _, it in first_rows(head) for at, fields in it.items()})
    for spelled in (str, str.casefold):
        for _, fields in rows:
            columns = ((Column.of_heading(each), each) for each in reversed(fields))
            typed = {spelled(column.name): each for column, each in columns if column}
            if all(spelled(key) in typed for key in keys):
                return [typed[spelled(key)] for key in keys], True
            named = {spelled(unguarded(each)): each for each in reversed(fields)}
            if all(spelled(key.strip(BLANK)) in named for key in keys):
                return [named[spelled(key.strip(BLANK))] for key in keys], False
    return keys, False
