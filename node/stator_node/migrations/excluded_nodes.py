"""Keeps, of the recoveries that were made in place, only the nodes that they have excluded.

recoveries   in the family "meta", with a checksum: JSON. A node's has `excluded`, and the
             control store's has `entries`, each of which begins with a recovery
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import orjson

from stator_core.model.formats import log_format
from stator_node.engine.storage import exclusions
from stator_node.interfaces import ItemStore, Operation

KEY: Final = b"recoveries"


def changes(store: ItemStore) -> Iterator[list[Operation]]:
    if (stored := store.get_from("meta", KEY)) is None:
        return
    content = orjson.loads(log_format.without_checksum(KEY, stored))
    excluded = set(content.get("excluded", ()))
    for recovery, *_ in content.get("entries", ()):
        excluded.update(node["node_id"] for node in recovery["lost_nodes"])
    yield [exclusions.operation(excluded), ("meta", KEY, None)]


def migrate(store: ItemStore) -> None:
    """Migrate a storage node's store. Raises StorageFailed, log_format.LogDamaged."""
    for operations in changes(store):
        store.write(operations, sync=True)
