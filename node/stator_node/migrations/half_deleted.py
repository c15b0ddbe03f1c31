"""Brings the tables that a release up to 0.5.0 left half deleted into today's states.

Those destroyed a table that was not kept while it was still DELETING. One whose partitions were
let go is recorded as collected, and any other gets a period of 0. One process may have deleted
items too, but it collects the table with the write that frees its name and closes its stream.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import orjson

from stator_core.model.formats import log_format
from stator_core.model.tables.deleted import deletion_record, table_deleted, table_purged
from stator_core.model.tables.gone import GoneIdentifiers
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.supervisor.record import RECORD_KEY
from stator_node.engine.tables import catalog
from stator_node.interfaces import ItemStore, Operation

REASON: Final = "an earlier release began its deletion"


def changes(store: ItemStore) -> Iterator[list[Operation]]:
    stored = store.get_from("meta", RECORD_KEY)  # Only a cluster has it.
    record = {} if stored is None else orjson.loads(log_format.without_checksum(RECORD_KEY, stored))
    leaving = record.pop("leaving", ())
    for _, table in catalog.read_descriptors(store, catalog.DELETED_PREFIX):
        if isinstance(table, Table) and (table.status != DELETED or table.deletion is None):
            yield [_collected(_with_deletion(table).changed(status=DELETED))]
    for name, table in catalog.read_descriptors(store):
        if isinstance(table, Table) and table.status == "DELETING":
            key, deleting = catalog.TABLE_PREFIX + name.encode(), _with_deletion(table)
            if table.is_kept or table.identifier not in leaving:
                yield [catalog.descriptor_operation(key, deleting)]
            else:
                yield [_collected(table_deleted(deleting)), ("meta", key, None)]
    if deleted := record.pop("deleted", ()):
        record["gone"] = GoneIdentifiers().including(each for each, _ in deleted).ranges
    if deleted or leaving:
        yield [("meta", RECORD_KEY, log_format.with_checksum(RECORD_KEY, orjson.dumps(record)))]


def _with_deletion(table: Table) -> Table:
    """Return it as kept, if only for a period of 0."""
    now = machine.clock().now()
    deletion = table.deletion or deletion_record(table, now, "REQUESTED", REASON, now)
    deletion = replace(deletion, kept_until=deletion.kept_until or deletion.time)
    return table.changed(deletion=deletion)


def _collected(deleted: Table) -> Operation:
    return catalog.descriptor_operation(catalog.deleted_key(deleted), table_purged(deleted))
