"""Removes an SSESpecification that 0.5.0 or earlier recorded, though it had no key.

The table is then plain also by its descriptor. So a client or a Table object that asks again gets a
key, or the refusal that names the setting. A replica keeps the member, which its Regions share.
The records of backups and timelines lose it too, or a pool without a key could not restore them.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator

from stator_core.model.tables.table import Table, from_json, to_json
from stator_node.engine.tables import catalog
from stator_node.interfaces import ItemStore, Operation
from stator_node.migrations import feature_records

logger = logging.getLogger(__name__)


def changes(store: ItemStore) -> Iterator[list[Operation]]:
    if getattr(store, "scratch_cipher", None) is not None:
        return  # The directory is encrypted, so its tables are.
    yield from _of_tables(store)
    yield from _of_archive(store)


def _of_tables(store: ItemStore) -> Iterator[list[Operation]]:
    for prefix in (catalog.TABLE_PREFIX, catalog.DELETED_PREFIX):
        for name, table in catalog.read_descriptors(store, prefix):
            if not isinstance(table, Table) or table.sse is None or table.key_name is not None:
                continue
            logger.warning(
                "table %s asked for encryption, and is plain: repeat its SSESpecification, in a "
                "cluster after you have given that a key",
                table.name,
            )
            if table.replication is None:
                yield [
                    catalog.descriptor_operation(prefix + name.encode(), table.changed(sse=None))
                ]


def _of_archive(store: ItemStore) -> Iterator[list[Operation]]:
    for key, stored in feature_records.read(store, b"archive/"):
        if "table" not in stored:
            continue
        table = from_json(stored["table"])
        if table.sse is not None and table.key_name is None:
            plain = stored | {"table": to_json(table.changed(sse=None))}
            yield [feature_records.written(key, plain)]
