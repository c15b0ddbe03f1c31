"""Reads the rows of one object of an import, and validates each as PutItem would."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterable, AsyncIterator, Iterator, Mapping
from typing import Any, Final

from stator_core.errors import DynamoDBError
from stator_core.model.tables.table import Table
from stator_core.requests.items import put_item
from stator_core.requests.members.constraints import ENVELOPE
from stator_node.features.backups.files.csv_rows import CsvRows
from stator_node.features.backups.files.ion_rows import IonRows
from stator_node.features.backups.files.json_rows import JsonRows
from stator_node.features.backups.files.rows import Format, Row, Unreadable
from stator_node.features.backups.files.unpacking import decoded, unpacked

FAULT_CHARACTERS_MAX: Final = 500  # DynamoDB's errors may quote a whole value.
# A longer row may take a second to parse and check, so a thread does it and others are served.
LONG_ROW_CHARACTERS: Final = 96 << 10


async def rows_of(
    chunks: AsyncIterable[bytes], asked: Mapping[str, Any], table: Table
) -> AsyncIterator[Row]:
    """`asked` has ImportTable's members. Items are canonical, and fit the table."""
    reader = _format(asked, table)
    if (compression := asked.get("InputCompressionType", "NONE")) != "NONE":
        chunks = unpacked(chunks, compression)
    held = 0  # characters since the last row
    try:
        async for text, is_last in _pieces(chunks):
            held += len(text)
            rows = _rows(reader, text, is_last, table)
            for row in await asyncio.to_thread(list, rows) if held > LONG_ROW_CHARACTERS else rows:
                held = len(text)
                yield row
                if row.ends_file:
                    return
    except Unreadable as error:
        yield _unreadable(reader, error)


async def _pieces(chunks: AsyncIterable[bytes]) -> AsyncIterator[tuple[str, bool]]:
    async for text in decoded(chunks):
        yield text, False
    yield "\n", True


def _rows(reader: Format, text: str, is_last: bool, table: Table) -> Iterator[Row]:
    try:
        for row in reader.feed(text, is_last):
            yield _checked(row, table)
    except Unreadable as error:
        yield _unreadable(reader, error)


def _unreadable(reader: Format, error: Unreadable) -> Row:
    return Row(reader.line, None, f"{error}. The rest of the file was not read", ends_file=True)


def _format(asked: Mapping[str, Any], table: Table) -> Format:
    if asked["InputFormat"] == "CSV":
        options = asked.get("InputFormatOptions", {}).get("Csv", {})
        types = {each.name: each.type for each in table.attribute_definitions}
        return CsvRows(table.key_names, types, options.get("Delimiter"), options.get("HeaderList"))
    return IonRows() if asked["InputFormat"] == "ION" else JsonRows()


def _checked(row: Row, table: Table) -> Row:
    try:
        if row.item is not None:
            put_item.parse({"TableName": table.name, "Item": row.item}).check(table)
    except DynamoDBError as error:
        fault = (error.message or "A value has the wrong JSON type").removeprefix(ENVELOPE)
        return Row(row.line, None, fault[:FAULT_CHARACTERS_MAX])
    return row
