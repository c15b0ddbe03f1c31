"""Reads the rows of one object of an import or a bulk put, and has each checked."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterator, Mapping
from functools import partial
from typing import Any, Final, TypeVar

from stator_core.errors import DynamoDBError
from stator_core.features.backups.bulk_put.records import fault_of
from stator_core.model.tables.table import Table
from stator_core.requests.items import put_item
from stator_node.item_files.csv_rows import CsvRows
from stator_node.item_files.ion_rows import IonRows
from stator_node.item_files.json_rows import JsonRows
from stator_node.item_files.rows import Format, Row, Unreadable
from stator_node.item_files.unpacking import decoded, unpacked

T = TypeVar("T")
# A longer row may take a second to parse and check, so a thread does it and others are served.
LONG_ROW_CHARACTERS: Final = 96 << 10


def rows_of(
    chunks: AsyncIterable[bytes], asked: Mapping[str, Any], table: Table
) -> AsyncIterator[Row]:
    """`asked` has ImportTable's members. Items are canonical, and fit the table."""
    return checked_rows(chunks, asked, _format(asked, table), partial(_checked, table))


async def checked_rows(
    chunks: AsyncIterable[bytes],
    asked: Mapping[str, Any],
    reader: Format,
    check: Callable[[Row], T],
) -> AsyncIterator[T]:
    """What `check` makes of each row, in order, maybe in a thread. `asked` has the compression."""
    if (compression := asked.get("InputCompressionType", "NONE")) != "NONE":
        chunks = unpacked(chunks, compression)
    held = 0  # characters since the last row
    try:
        async for text, is_last in _pieces(chunks):
            held += len(text)
            rows = ((check(row), row.ends_file) for row in _rows(reader, text, is_last))
            is_long = held > LONG_ROW_CHARACTERS
            for checked, ends_file in await asyncio.to_thread(list, rows) if is_long else rows:
                held = len(text)
                yield checked
                if ends_file:
                    return
    except Unreadable as error:
        yield check(_unreadable(reader, error))


async def _pieces(chunks: AsyncIterable[bytes]) -> AsyncIterator[tuple[str, bool]]:
    async for text in decoded(chunks):
        yield text, False
    yield "\n", True


def _rows(reader: Format, text: str, is_last: bool) -> Iterator[Row]:
    try:
        yield from reader.feed(text, is_last)
    except Unreadable as error:
        yield _unreadable(reader, error)


def _unreadable(reader: Format, error: Unreadable) -> Row:
    return Row(reader.line, None, str(error), ends_file=True)


def _format(asked: Mapping[str, Any], table: Table) -> Format:
    if asked["InputFormat"] == "CSV":
        options = asked.get("InputFormatOptions", {}).get("Csv", {})
        types = {each.name: each.type for each in table.attribute_definitions}
        return CsvRows(table.key_names, types, options.get("Delimiter"), options.get("HeaderList"))
    return IonRows() if asked["InputFormat"] == "ION" else JsonRows()


def _checked(table: Table, row: Row) -> Row:
    if row.ends_file:
        return row._replace(fault=f"{row.fault}. The rest of the file was not read")
    try:
        if row.item is not None:
            put_item.parse({"TableName": table.name, "Item": row.item}).check(table)
    except DynamoDBError as error:
        return Row(row.line, None, fault_of(error))
    return row
