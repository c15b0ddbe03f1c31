"""Reads the items of a sealed replica, page by page, and says what it cannot read."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from stator_core.engine.ingestion import item_batches
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.scheduling import WorkClass
from stator_core.features.quorum_recovery.pages import Page
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import successor
from stator_node.engine.disk_reads import background
from stator_node.interfaces import ItemStore, StorageDamaged
from stator_node.scheduler import running_scheduler

PAGE_BYTES: Final = 1 << 20
ITEMS_AT_ONCE: Final = 256
LAST_ENDING: Final = b"\xff" * 64
Entries = list[tuple[bytes, bytes]]


async def read(
    store: ItemStore, start: bytes, end: bytes, newer: Mapping[bytes, bytes | None]
) -> Page:
    """Return the first items of [start, end). `newer` are values that replace the stored ones.

    Raises StorageFailed, but not for damage.
    """
    page, size = Page(start), 0
    while page.end < end and size < PAGE_BYTES:
        low = page.end
        await running_scheduler().give_way(WorkClass.REPAIR)
        try:
            entries = await _next_entries(store, low, end)
            page.end = entries[-1][0] + b"\0" if entries else end
        except StorageDamaged:
            entries, page.end = [], await _behind_damage(store, low, end)
            page.unread.append((low, page.end))
        if over := {key: value for key, value in newer.items() if low <= key < page.end}:
            merged = dict(entries) | over
            entries = [(key, value) for key, value in sorted(merged.items()) if value is not None]
            page.deleted += (key for key, value in over.items() if value is None)
        if items := _sound(entries, page):
            page.batches.append(item_batches.encode(items))
            size += len(page.batches[-1])
    return page


async def _next_entries(store: ItemStore, start: bytes, end: bytes) -> Entries:
    """Near a damaged block, take one at a time, so that no sound item goes with it."""
    try:
        await background.load_range(store, "items", start, end)
        return store.cursor("items", start, end).take(ITEMS_AT_ONCE)
    except StorageDamaged:
        return store.cursor("items", start, end).take(1)


def _sound(entries: Entries, page: Page) -> list[SizedItem]:
    items = []
    for key, stored in entries:
        try:
            items.append((key, *item_format.payload_and_size(key, stored)))
        except item_format.Damaged:
            page.unread.append((key, key + b"\0"))
    return items


async def _behind_damage(store: ItemStore, start: bytes, end: bytes) -> bytes:
    """Return the first key after `start` from which the store can be read again.

    It shortens `start` to what the last unreadable key begins with, and finds the rest by bytes.
    """

    async def is_readable(key: bytes) -> bool:
        await running_scheduler().give_way(WorkClass.REPAIR)
        try:
            if start < key < end:
                store.cursor("items", key, end).take(1)
        except StorageDamaged:
            return False
        return key > start

    last = start
    while not await is_readable(successor(last)):
        last = last[:-1]
    while not await is_readable(last + b"\0"):
        if not await is_readable(last + LAST_ENDING):
            return min(successor(last), end)
        damaged, sound = 0, 256
        while sound - damaged > 1:
            middle = (damaged + sound) // 2
            is_sound = await is_readable(last + bytes([middle]))
            damaged, sound = (damaged, middle) if is_sound else (middle, sound)
        last += bytes([damaged])
    return min(last + b"\0", end)
