"""The streams that a table had before it was undeleted. They keep their ARNs to their end.

They are in the same feeds as the table's later streams, and only the labels tell them apart.
"""

from __future__ import annotations

from stator_core.model.tables.deletion import FormerTable
from stator_core.model.tables.table import Table


def former_tables(table: Table) -> tuple[FormerTable, ...]:
    return () if table.undeletion is None else table.undeletion.former


def former_of_stream(table: Table, label: str | None) -> FormerTable | None:
    """Return what the table was while it had this stream, or None if the stream is its own."""
    if label is None or table.undeletion is None:
        return None
    return next((it for it in table.undeletion.former if label <= it.latest_stream_label), None)


def table_of_stream(table: Table, label: str | None) -> Table:
    """Return the table with the name and ARN by which this stream is known."""
    former = former_of_stream(table, label)
    if former is None or former.name == table.name:
        return table
    return table.changed(name=former.name, arn=arn_with_name(table, former.name))


def has_had_arn(table: Table, arn: str) -> bool:
    if table.arn == arn or table.undeletion is None:
        return table.arn == arn
    return any(arn_with_name(table, each.name) == arn for each in table.undeletion.former)


def arn_with_name(table: Table, name: str) -> str:
    return table.arn.removesuffix(table.name) + name
