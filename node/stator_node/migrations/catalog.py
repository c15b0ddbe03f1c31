"""Writes the catalog's descriptors anew, so that no later start has to convert them.

Partitions keep theirs until their state next changes. Nothing compares those stored bytes.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import orjson

from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import successor
from stator_core.model.tables import table
from stator_node.engine.tables.catalog import DELETED_PREFIX, TABLE_PREFIX, descriptor_in
from stator_node.interfaces import ItemStore, Operation

_PREFIXES: Final = TABLE_PREFIX, DELETED_PREFIX


def changes(store: ItemStore) -> Iterator[list[Operation]]:
    for prefix in _PREFIXES:
        for key, stored in store.cursor("meta", prefix, successor(prefix)):
            try:
                payload = orjson.dumps(table.to_json(descriptor_in(key, stored)))
            except (item_format.Damaged, ValueError):
                continue  # The catalog names it when it is read.
            if payload != item_format.payload_of(key, stored):
                yield [("meta", key, item_format.encode_record(key, payload))]
