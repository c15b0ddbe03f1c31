"""Has each table of dead letters of a release up to 0.5.0 record whose it is.

    dead-letters/NAME   {"table_id", "is_ready"} of the table that the release had made

All tables of one name shared it. So it gets a source only if a single table of that name is known,
to the catalog or to a trigger, and that one had the name before it was made. Any other is `SHARED`.
One that was never ready has no letters, and stays an ordinary table.
"""

from __future__ import annotations

from typing import Final

from stator_core.features.triggers.dead_letters import SHARED, table_name
from stator_core.model.tables.former import former_tables
from stator_core.model.tables.table import Table, from_json
from stator_node.engine.tables import catalog
from stator_node.interfaces import ItemStore, Operation
from stator_node.migrations.feature_records import Writes, read

_PREFIX: Final = b"dead-letters/"


def changes(store: ItemStore) -> Writes:
    tables = {
        prefix + name.encode(): table
        for prefix in (catalog.TABLE_PREFIX, catalog.DELETED_PREFIX)
        for name, table in catalog.read_descriptors(store, prefix)
        if isinstance(table, Table)
    }
    last = int.from_bytes(store.get_from("meta", catalog.REVISIONS_KEY) or b"")
    last = max([last, *(table.revision for table in tables.values())])
    for record_key, stored in list(read(store, _PREFIX)):
        writes: list[Operation] = [("meta", record_key, None)]
        for key, table in tables.items():
            if (
                stored["record"]["is_ready"]
                and stored["record"]["table_id"] == table.first_table_id
            ):
                last += 1
                source = _source_of(table, list(tables.values()), store)
                marked = table.changed(letters_of=source, revision=last)
                writes += (
                    catalog.descriptor_operation(key, marked),
                    catalog.revisions_operation(last),
                )
        yield writes


def _source_of(letters: Table, tables: list[Table], store: ItemStore) -> str:
    namesakes = [it for it in tables if it is not letters and table_name(it.name) == letters.name]
    if len(namesakes) != 1 or not _precedes(namesakes[0], letters):
        return SHARED
    source = namesakes[0]
    for _, stored in read(store, b"trigger/"):
        trigger, last = stored["record"]["trigger"], stored["record"].get("table")
        table_id = from_json(last).lineage_id if last else trigger["table_id"]
        is_of_source = table_id in (source.lineage_id, source.table_id)
        if table_name(trigger["table_name"]) == letters.name and not is_of_source:
            return SHARED
    return source.lineage_id


def _precedes(source: Table, letters: Table) -> bool:
    if any(each.name != source.name for each in former_tables(source)):
        return source.created <= letters.created
    # An undeletion keeps the identifier, and the restore of a pool makes both in any order.
    return source.identifier < letters.identifier or bool(source.fill and letters.fill)
