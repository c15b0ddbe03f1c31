"""Reads one group's records from a partition: its changes, and the items that exist.

Everything raises NotLeading, StorageFailed, ChangeDamaged and item_format.Damaged.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from stator_core.engine.partitions.state import place_key
from stator_core.features.triggers.batches import Batch
from stator_core.features.triggers.progress import FILTERED
from stator_core.features.triggers.records import KinesisRecords, StreamRecords
from stator_core.features.triggers.trigger import Settings
from stator_core.model.feeds import stream_shards
from stator_core.model.feeds.stream import STAMPS
from stator_core.model.formats import change_format
from stator_core.model.keys.key_format import hash_of
from stator_core.model.tables.table import TableTrigger
from stator_node.engine.feeds.sources import Source
from stator_node.interfaces import Family

TAKEN_ENTRIES = 16
# Then the event loop serves others.
TURN_ENTRIES = 128
TURN_BYTES = 256 << 10


class Read(NamedTuple):
    """All changes up to the stamp `until` are read. `is_all`: there is no other yet."""

    until: int
    is_all: bool


class GroupReader:
    """A group has the items whose partition keys' hashes leave one remainder."""

    def __init__(self, source: Source, trigger: TableTrigger, group: int) -> None:
        self._source = source
        self._trigger = trigger
        self._group = group

    def parent(self, cursor: int) -> tuple[int, int] | None:
        """The partition that this was split from and the stamp of that, until it is passed."""
        label, own = self._trigger.stream_label, self._source.partition_id
        first = next((each for each in self._source.shards() if each.label == label), None)
        if first is None or first.parent_id is None or cursor > first.start:
            return None
        parent = stream_shards.partition_of(first.parent_id)
        return None if parent == own else (parent, first.start)

    def last_shard_end(self, until: int = STAMPS) -> int:
        ends = (each.end for each in self._source.shards() if each.end and each.end <= until)
        return max(ends, default=0)

    def oldest_after(self, cursor: int) -> int:
        """The stamp of the next change of any group; 0: none."""
        return self._stamp(cursor, reverse=False)

    def newest_after(self, cursor: int) -> int:
        return self._stamp(cursor, reverse=True) or cursor

    def changes(
        self, batch: Batch, settings: Settings, until: int, counts: Counter[str], after: int
    ) -> Read:
        """Add those of one turn to a batch, up to the stamp `until`."""
        records = self._records(settings)
        for entry in self._turn("changes", *self._bounds(after, until)):
            if entry is None or batch.is_full:
                return Read(after, False)
            change = change_format.decode(*entry)
            if self._is_own(change.item_key) and records.is_shown(change):
                if (record := records.of_change(change)) is None:
                    counts[FILTERED] += 1
                elif not batch.add(record):
                    return Read(after, False)
            after = change.stamp
        return Read(after, True)

    def count(self, after: int, until: int) -> tuple[Read, int]:
        """Those of one turn, up to the stamp `until`. No filter is asked."""
        records, count = self._records(Settings()), 0
        for entry in self._turn("changes", *self._bounds(after, until)):
            if entry is None:
                return Read(after, False), count
            change = change_format.decode(*entry)
            count += self._is_own(change.item_key) and records.is_shown(change)
            after = change.stamp
        return Read(after, True), count

    def items(self, batch: Batch, settings: Settings, start: bytes) -> bytes | None:
        """Add those of one turn from a key on. Returns the key to go on from; None at the end."""
        records, source = self._records(settings), self._source
        end = place_key(source.table().identifier, source.held()[1])
        for entry in self._turn("items", start, end) if start < end else ():
            if entry is None:
                return start
            record = records.of_item(*entry) if self._is_own(entry[0]) else None
            if record is not None and not batch.add(record):
                return start
            start = entry[0] + b"\x00"
        return None

    def _is_own(self, item_key: bytes) -> bool:
        groups = self._trigger.groups
        return groups == 1 or hash_of(item_key) % groups == self._group

    def _records(self, settings: Settings) -> StreamRecords | KinesisRecords:
        source, label = self._source, self._trigger.stream_label
        if label is None:
            return KinesisRecords(source.table(), source.partition_id, settings)
        return StreamRecords(source.table(), label, source.shards(), settings)

    def _bounds(self, after: int, until: int) -> tuple[bytes, bytes]:
        return change_format.feed_bounds(self._source.partition_id, after, max(after, until) + 1)

    def _stamp(self, after: int, *, reverse: bool) -> int:
        bounds = self._bounds(after, STAMPS)
        found = self._source.commit.store.cursor("changes", *bounds, reverse=reverse).take(1)
        return change_format.stamp_of(found[0][0]) if found else 0

    def _turn(
        self, family: Family, start: bytes, end: bytes
    ) -> Iterator[tuple[bytes, bytes] | None]:
        """None stands for the entries that are left for another turn."""
        cursor, count, size = self._source.commit.store.cursor(family, start, end), 0, 0
        while found := cursor.take(TAKEN_ENTRIES):
            for entry in found:
                if count >= TURN_ENTRIES or size >= TURN_BYTES:
                    yield None
                    return
                count, size = count + 1, size + len(entry[1])
                yield entry
