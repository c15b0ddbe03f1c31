"""Makes the compressed lines of an export from stored items or their changes.

That is nearly all of an export's work. So each function is a portion (`worker/range_walks.py`),
which the worker process does for a large table.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.features.backups.transfers.export_table import PERIOD, Selection
from stator_core.model.keys.keys import stored_key_attributes
from stator_core.model.tables.table import from_json
from stator_core.model.values.item import Item, item_size
from stator_node.engine.storage.worker.range_walks import Step, Steps
from stator_node.features.backups.files.writing import Packed, Packer, change_line, item_line

# The stored key, the JSON before and after the period, the last write's timestamp, and the JSON
# after the period's first millisecond, if the item was written in that. Absent items are b"".
ItemChange = tuple[bytes, bytes, bytes, int, bytes | None]


class Asked(NamedTuple):
    """An export's description, and its table as JSON."""

    shown: dict[str, Any]
    table: dict[str, Any]


class Lines(NamedTuple):
    packed: Packed
    read: int  # the size of the items, also of those that a filter has left out


def of_items(asked: Asked, items: Sequence[SizedItem], checksum: int) -> Steps[Lines]:
    selection, packer, read = Selection(asked.shown, from_json(asked.table)), Packer(checksum), 0
    for key, stored, known in items:
        item, size = _selected(selection, key, stored, known)
        if item is not None:
            packer.add(item_line(asked.shown["ExportFormat"], item))
        read += size
        yield Step()
    return Lines(packer.packed(), read)


def of_changes(asked: Asked, changes: Sequence[ItemChange], checksum: int) -> Steps[Lines]:
    shown, table = asked.shown, from_json(asked.table)
    selection, packer, read = Selection(shown, table), Packer(checksum), 0
    has_old = shown[PERIOD]["ExportViewType"] == "NEW_AND_OLD_IMAGES"
    for key, before, after, stamp, early in changes:
        (old, old_size), (new, size) = (_selected(selection, key, it) for it in (before, after))
        if old == new and early is not None:
            # A full export of the period's start has that write, so its readers need the undoing.
            old, _ = _selected(selection, key, early)
        if old != new:
            keys, time = stored_key_attributes(table, None, key), milliseconds_of(stamp) * 1000
            images = old if has_old else None, new
            packer.add(change_line(shown["ExportFormat"], keys, time, *images))
        read += old_size + size
        yield Step()
    return Lines(packer.packed(), read)


def _selected(
    selection: Selection, key: bytes, stored: bytes, size: int = 0
) -> tuple[Item | None, int]:
    if not stored:
        return None, 0
    item = orjson.loads(stored)
    return selection.of(key, item), size or item_size(item)
