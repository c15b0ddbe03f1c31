"""Makes the writes of a batch for another Region: of changes, or of items and tombstones.

All raise what a portion raises, and Damaged and ChangeDamaged.
"""

from __future__ import annotations

from stator_core.features.global_tables.batches import Write, write_of
from stator_core.model.formats import change_format, item_format
from stator_core.model.formats.transaction_format import TOMBSTONE, read_expired_at, read_tombstone
from stator_core.model.replicas.versions import is_expiry
from stator_node.engine.disk_reads.background import load_range
from stator_node.engine.feeds.portions import Changes, FeedReader, Items, Limit
from stator_node.features.global_tables.replication.copy_reading import Tombstone, among_tombstones


async def own_writes(changes: Changes) -> tuple[list[Write], int]:
    """Return the writes that began in this Region, and the timestamp of the first, or 0."""
    writes: list[Write] = []
    oldest = 0
    async for key, value in changes:
        if (own := change_format.own_write(key, value)) is not None:
            item_key, version, item, replaced = own
            if not item and is_expiry(version):
                replaced = max(version, (change_format.stamp_of(key), 0))
            writes.append(write_of(item_key, version, item, replaced))
            oldest = oldest or change_format.stamp_of(key)
    return writes, oldest


async def with_tombstones(
    reader: FeedReader, start: bytes, limit: Limit, *, is_urgent: bool
) -> Items:
    """Return `reader.items` merged with the tombstones of the same moment, for `held_writes`."""
    store = reader.source.commit.store
    await load_range(store, "transactions", TOMBSTONE + start, TOMBSTONE + reader.items_end())
    items = await reader.items(start, limit, is_urgent=is_urgent)
    if start < (end := reader.items_end()):
        items.entries = among_tombstones(items.entries, store, start, end)
    return items


async def held_writes(items: Items) -> list[Write]:
    return [held_write(entry) async for entry in items]


def held_write(entry: tuple[bytes, bytes]) -> Write:
    """Return the write that offers a stored item or a `Tombstone` to a peer."""
    key, stored = entry
    if isinstance(entry, Tombstone):
        item, version = b"", read_tombstone(TOMBSTONE + key, stored)
        if is_expiry(version):
            expired = read_expired_at(TOMBSTONE + key, stored), 0
            return write_of(key, version, item, max(version, expired))
    else:
        item, version = item_format.payload_of(key, stored), item_format.version_of(stored)
    # What its writer saw is not known any more, so it counts as no conflict.
    return write_of(key, version, item, version)
