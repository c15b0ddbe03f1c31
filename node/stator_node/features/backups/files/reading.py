"""Reads the rows of one object of an import or a bulk put, and has each checked."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterator, Mapping
from functools import partial
from typing import Any, Final, NamedTuple

from stator_core.errors import DynamoDBError
from stator_core.features.backups.bulk_put.records import fault_of
from stator_core.model.tables.table import Table
from stator_core.requests.items import put_item
from stator_core.requests.items.put_item import PutItem
from stator_node.item_files.csv_rows import CsvRows
from stator_node.item_files.ion_rows import IonRows
from stator_node.item_files.json_rows import JsonRows
from stator_node.item_files.rows import Format, Row, Unreadable
from stator_node.item_files.unpacking import decoded

# A longer row may take a second to parse and check, so a thread does it and others are served.
LONG_ROW_CHARACTERS: Final = 96 << 10


class Text(NamedTuple):
    """A piece of an object. With a `fault` it is the last, and says why no more can be read."""

    content: str
    is_last: bool = False
    fault: str = ""


def rows_of(
    chunks: AsyncIterable[bytes], asked: Mapping[str, Any], table: Table
) -> AsyncIterator[Row]:
    """Yield an object's rows, whose items are canonical and fit the table.

    `chunks` are unpacked, and `asked` has ImportTable's members.
    """
    reader = format_of(asked, table)
    return checked_rows(chunks, reader, partial(_checked, table, reader))


async def checked_rows[T](
    chunks: AsyncIterable[bytes],
    reader: Format,
    check: Callable[[Row], T],
) -> AsyncIterator[T]:
    """Yield what `check` makes of each row, in order.

    `check` may run in a thread.
    """
    held = 0  # characters since the last row
    async for text in texts_of(chunks):
        held += len(text.content)
        rows = ((check(row), row.ends_file) for row in rows_in(reader, text))
        is_long = held > LONG_ROW_CHARACTERS
        for checked, ends_file in await asyncio.to_thread(list, rows) if is_long else rows:
            held = len(text.content)
            yield checked
            if ends_file:
                return


async def texts_of(chunks: AsyncIterable[bytes]) -> AsyncIterator[Text]:
    try:
        async for content in decoded(chunks):
            yield Text(content)
    except Unreadable as error:
        yield Text("", is_last=True, fault=str(error))
    else:
        yield Text("\n", is_last=True)


def rows_in(reader: Format, text: Text) -> Iterator[Row]:
    """Yield the rows that end in this piece of text."""
    try:
        if text.fault:
            raise Unreadable(text.fault)
        yield from reader.feed(text.content, text.is_last)
    except Unreadable as error:
        yield Row(reader.line, None, str(error), ends_file=True)


def format_of(asked: Mapping[str, Any], table: Table) -> Format:
    if asked["InputFormat"] == "CSV":
        options = asked.get("InputFormatOptions", {}).get("Csv", {})
        types = {each.name: each.type for each in table.attribute_definitions}
        return CsvRows(table.key_names, types, options.get("Delimiter"), options.get("HeaderList"))
    return IonRows() if asked["InputFormat"] == "ION" else JsonRows()


def checked_put(table: Table, reader: Format, row: Row) -> PutItem | Row:
    """Return the PutItem of a valid row, with a canonical item, or else the row with its fault.

    A file with types may be an export, whose items may be older than an index and violate its key.
    """
    if row.ends_file:
        return row._replace(fault=f"{row.fault}. The rest of the file was not read")
    if row.item is None:
        return row
    try:
        put = put_item.parse({"TableName": table.name, "Item": row.item})
        put.checks_indexes = isinstance(reader, CsvRows)
        put.check(table)
    except DynamoDBError as error:
        return Row(row.line, None, fault_of(error))
    return put


def _checked(table: Table, reader: Format, row: Row) -> Row:
    put = checked_put(table, reader, row)
    return put if isinstance(put, Row) else row
