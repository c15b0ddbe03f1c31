"""A gateway's copy of the catalog, and what follows from the catalog for a request.

`routing/catalog_reader.py` makes the copies. See docs/design/catalog.md.

If a partition refuses and the name has a new table by then, the client gets 503, because its
request was authorized for the former one. Until its next read, a gateway may refuse the keys of a
table that was created again with other keys. A missing table is never remembered, because another
gateway may have created it since.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Protocol

from stator_core.errors import (
    DynamoDBError,
    ResourceNotFoundException,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_core.requests.ranges.read import NO_INDEX
from stator_node.engine.cluster_client.reports import identifiers_of

NOT_FOUND: Final = "Requested resource not found"
NO_CATALOG: Final = "The control store, which knows what tables exist, does not answer: try again."
REPLACED: Final = "The table or index has been replaced by another of its name: try again."


class KnownTables(Protocol):
    """The catalog, a copy of it, or a view."""

    tables: dict[str, Table]  # by name
    deleted: dict[int, Table]  # by identifier


class CatalogCopy:
    """All of the catalog's records as they were at one moment. `revision` is the last one given."""

    def __init__(self, records: Iterable[Table] = (), revision: int = -1) -> None:
        self.revision = revision
        self.by_identifier = {record.identifier: record for record in records}
        self.tables: dict[str, Table] = {}
        self.deleted: dict[int, Table] = {}
        for record in self.by_identifier.values():
            if record.status == DELETED:
                self.deleted[record.identifier] = record
            else:
                self.tables[record.name] = record

    def has_dropped(self, described: Table) -> bool:
        """Return whether a table is gone. A description that the copy lacks may also be newer."""
        is_lacking = described.identifier not in self.by_identifier
        return is_lacking and described.revision <= self.revision


def as_deleted(record: Table) -> Table:
    """Return a record of the catalog's deleted tables so that it claims no name, in any state."""
    return record if record.status == DELETED else record.changed(status=DELETED)


def name_in(known: KnownTables, identifier: int) -> str | None:
    """Return TABLE or TABLE/INDEX, as its partitions are named."""
    for table in known.tables.values():
        if table.identifier == identifier:
            return table.name
        for index in table.global_indexes:
            if index.identifier == identifier:
                return f"{table.name}/{index.name}"
    return None


def is_denial(error: DynamoDBError) -> bool:
    """Return whether an error says that a table or an index does not exist."""
    is_of_index = (error.message or "").startswith(NO_INDEX)
    return is_of_index or isinstance(error, ResourceNotFoundException)


def denial_of(catalog: KnownTables, identifier: int, name: str | None) -> DynamoDBError | None:
    """Return the error for a request that found no table or index at its partition.

    None means that it exists, so the request should be sent again. `name` is the partition's, such
    as TABLE/INDEX, if the request was made by that name.
    """
    if name is None:
        lives = any(identifier in identifiers_of(table) for table in catalog.tables.values())
        return None if lives else ResourceNotFoundException(NOT_FOUND)
    table_name, _, index_name = name.partition("/")
    table = catalog.tables.get(table_name)
    if table is None or not table.is_served:
        return ResourceNotFoundException(NOT_FOUND)
    if identifier in identifiers_of(table):
        return None
    if index_name and ((index := table.index(index_name)) is None or index.status == "DELETING"):
        return ValidationException(NO_INDEX + index_name)
    return ServiceUnavailable(REPLACED)
