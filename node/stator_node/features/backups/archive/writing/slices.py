"""Makes the slices of a base from a replica's items, in the worker process if they are many.

A base need not be of one moment (`reader.py`). So a range's slices may come from the live store, or
from any views that were opened after the base began. But the replica must have held the whole range
from the first of those views until the slice is made, and a split, a snapshot or a deletion may
take items away. So the caller passes the replica's `version`, which each of those changes, and
drops the slice if the version has changed meanwhile.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.archive.schedule import OBJECT_BYTES
from stator_core.model.formats import item_format, object_format
from stator_core.model.keys.key_format import prefix_number
from stator_node import machine
from stator_node.engine.storage.worker.range_walks import Step, Steps, Walker
from stator_node.interfaces import ItemStore

STEP_ENTRIES = 16
RANGES_MAX = 100  # Older ranges are forgotten, because nobody says when a base is given up.


@dataclass
class _Range:
    """A range of keys from which a base is being read."""

    version: object
    since: int  # the walker's mark
    read_bytes: int = 0
    left_bytes: int = 0  # as the last slice suggests


class Slices:
    def __init__(self, walker: Walker) -> None:
        self._walker = walker
        self._ranges: dict[tuple[str, bytes], _Range] = {}  # by directory and end

    async def make(
        self, folder: str, start: bytes, end: bytes, version: object
    ) -> tuple[Slice, bytes]:
        """Return the first slice of [start, end) and its bytes. Raises StorageFailed, Damaged.

        The store must have all changes up to the beginning of the base, which `folder` names. Each
        slice gets a new name, so an upload that arrives late replaces nothing.
        """
        known = self._ranges.pop((folder, end), None)
        if known is None or known.version != version:
            known = _Range(version, self._walker.mark())
        portion = partial(
            first_slice,
            folder + machine.new_uuid().hex,
            start,
            end,
            OBJECT_BYTES,
        )
        whole_bytes = known.read_bytes + known.left_bytes
        made, content = await self._walker.read(portion, known.since, whole_bytes, WorkClass.JOBS)
        if made.end < end:
            # Keys are in the order of their hashes, so a slice tells how large the rest is.
            reached = prefix_number(made.end)
            passed, left = reached - prefix_number(start), prefix_number(end) - reached
            known.left_bytes = len(content) * left // passed if passed else 0
            known.read_bytes += len(content)
            self._ranges[folder, end] = known
            if len(self._ranges) > RANGES_MAX:
                del self._ranges[next(iter(self._ranges))]
        return made, content


def first_slice(
    name: str, start: bytes, end: bytes, bytes_max: int, store: ItemStore
) -> Steps[tuple[Slice, bytes]]:
    yield Step(0, 0, ("items", start, end))
    # Each step packs its own entries. Packing all at the end would hold the loop for milliseconds.
    cursor, packed, following = store.cursor("items", start, end), list[bytes](), start
    items = size = held = 0
    while found := cursor.take(STEP_ENTRIES):
        before = held
        for at, (key, stored) in enumerate(found):
            if held >= bytes_max:
                made = Slice(name, start, following, items, size)
                return made, objects.encode_slice(name, [*packed, object_format.pack(found[:at])])
            size += item_format.payload_and_size(key, stored)[1]
            items, held, following = items + 1, held + len(key) + len(stored), key + b"\x00"
        packed.append(object_format.pack(found))
        yield Step(len(found), held - before, ("items", following, end))
    return Slice(name, start, end, items, size), objects.encode_slice(name, packed)
