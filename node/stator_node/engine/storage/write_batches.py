"""Makes RocksDB's batches. It is apart from `rocksdb.py` so that its loop can be compiled."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from rocksdict import WriteBatch

from stator_node.engine.storage.rocks_cursor import ColumnReader
from stator_node.interfaces import Family, Operation


def batch_of(
    operations: Sequence[Operation], handles: dict[Family, Any], readers: dict[Family, ColumnReader]
) -> tuple[WriteBatch, dict[Family, list[bytes]]]:
    """Return the batch, and the keys that it deletes. Notifies the readers of keys that are put."""
    batch = WriteBatch(raw_mode=True)
    put = batch.put
    deleted: dict[Family, list[bytes]] = {}
    for family, key, value in operations:
        if value is None:
            batch.delete(key, handles[family])
            deleted.setdefault(family, []).append(key)
        else:
            put(key, value, handles[family])
            if (empty := readers[family].empty).starts:
                empty.note_put(key)
    return batch, deleted
