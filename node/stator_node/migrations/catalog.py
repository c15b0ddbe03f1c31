"""Writes the catalog's descriptors anew, so that no later start has to convert them.

Each also gets its first revision from the pool's counter, so the partitions are sent it anew.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import orjson

from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import successor
from stator_core.model.tables import table
from stator_node.engine.tables.catalog import (
    DELETED_PREFIX,
    REVISIONS_KEY,
    TABLE_PREFIX,
    descriptor_in,
    descriptor_operation,
    revisions_operation,
)
from stator_node.interfaces import ItemStore, Operation
from stator_node.migrations.table_descriptor import MIGRATED_REVISIONS

_PREFIXES: Final = TABLE_PREFIX, DELETED_PREFIX


def changes(store: ItemStore) -> Iterator[list[Operation]]:
    for prefix in _PREFIXES:
        for key, stored in store.cursor("meta", prefix, successor(prefix)):
            try:
                payload = orjson.dumps(table.to_json(descriptor_in(key, stored)))
            except item_format.Damaged, ValueError:
                continue  # The catalog names it when it is read.
            if payload != item_format.payload_of(key, stored):
                yield [("meta", key, item_format.encode_record(key, payload))]


def revisions(store: ItemStore) -> Iterator[list[Operation]]:
    """Put every record above its copies, which a release may have changed before the record."""
    last = max(int.from_bytes(store.get_from("meta", REVISIONS_KEY) or b""), MIGRATED_REVISIONS)
    for prefix in _PREFIXES:
        for key, stored in store.cursor("meta", prefix, successor(prefix)):
            try:
                record = descriptor_in(key, stored)
            except item_format.Damaged, ValueError:
                continue
            if record.revision > MIGRATED_REVISIONS:
                continue
            last += 1
            yield [
                descriptor_operation(key, record.changed(revision=last)),
                revisions_operation(last),
            ]
