"""Removes an SSESpecification that 0.5.0 or earlier recorded, though it had no key.

The table is then plain also by its descriptor. So a client or a Table object that asks again gets a
key, or the refusal that names the setting. A replica keeps the member, which its Regions share.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator

from stator_core.model.tables.table import Table
from stator_node.engine.tables import catalog
from stator_node.interfaces import ItemStore, Operation

logger = logging.getLogger(__name__)


def changes(store: ItemStore) -> Iterator[list[Operation]]:
    if getattr(store, "scratch_cipher", None) is not None:
        return  # The directory is encrypted, so its tables are.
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
