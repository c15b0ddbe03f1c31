"""Records the deleted tables that one process of 0.4.0 or earlier knew only by their feeds."""

from __future__ import annotations

from collections.abc import Iterator

from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node.engine.local.streams import read_feeds
from stator_node.engine.tables import catalog
from stator_node.interfaces import ItemStore, Operation


def changes(store: ItemStore) -> Iterator[list[Operation]]:
    descriptors = [
        descriptor
        for prefix in (catalog.TABLE_PREFIX, catalog.DELETED_PREFIX)
        for _, descriptor in catalog.read_descriptors(store, prefix)
    ]
    recorded = set()
    for descriptor in descriptors:
        if not isinstance(descriptor, Table):
            raise descriptor  # The feed of a damaged record must not count as deleted.
        recorded.add(descriptor.identifier)
    for feed in read_feeds(store):
        if feed.table.identifier not in recorded:
            deleted = feed.table.changed(status=DELETED)
            yield [catalog.descriptor_operation(catalog.deleted_key(deleted), deleted)]
