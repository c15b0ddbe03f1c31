"""Reads one group's records from a partition: its changes, and the items that exist.

Everything raises what a portion raises, and ChangeDamaged and item_format.Damaged.
"""

from __future__ import annotations

from collections import Counter

from stator_core.features.triggers.batches import Batch
from stator_core.features.triggers.progress import FILTERED
from stator_core.features.triggers.records import KinesisRecords, Record, StreamRecords, stream_of
from stator_core.features.triggers.trigger import Definition, Settings
from stator_core.model.feeds.stream import STAMPS
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.formats import change_format
from stator_core.model.keys.key_format import hash_of
from stator_core.model.tables.former import former_of_stream
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import TableTrigger
from stator_node.engine.feeds.portions import Changes, FeedReader, Limit

CHANGES = Limit(1_024, 2 << 20)  # A batch may gather several such portions.
ITEMS = Limit(1_024, 1 << 20)


class GroupReader:
    """Reads one group: the items whose partition keys' hashes leave the same remainder."""

    def __init__(self, reader: FeedReader, trigger: TableTrigger, group: int) -> None:
        self._reader = reader
        self._counter = FeedReader(reader.source)  # What it finds says nothing of the other's lag.
        self._trigger = trigger
        self._group = group

    def twin(self) -> GroupReader:
        """Return another reader of the same group."""
        return GroupReader(FeedReader(self._reader.source), self._trigger, self._group)

    async def changes(
        self, batch: Batch, definition: Definition, until: int, counts: Counter[str], after: int
    ) -> Changes:
        """Add those of one portion to a batch, up to the timestamp `until`."""
        changes = await self._reader.changes(after, CHANGES, until)
        records = self._records(definition.settings, is_lean=definition.feeds_index)
        async for entry in changes:
            if batch.is_full:
                break
            change = change_format.decode(*entry)
            if self._is_own(change.item_key) and records.is_shown(change):
                if (record := records.of_change(change)) is None:
                    counts[FILTERED] += 1
                elif not batch.add(record):
                    break
        return changes

    async def count(self, after: int, until: int) -> tuple[Changes, int]:
        """Read one portion of changes up to `until`, and count the group's, ignoring filters."""
        changes = await self._counter.changes(after, CHANGES, until)
        records, count = self._records(Settings()), 0
        async for entry in changes:
            change = change_format.decode(*entry)
            count += self._is_own(change.item_key) and records.is_shown(change)
        return changes, count

    async def items(
        self, batch: Batch, definition: Definition, start: bytes, after: int
    ) -> tuple[bytes | None, int]:
        """Add those of one portion from a key on.

        Returns the key to go on from, or None, and the timestamp of the last change that they show.
        For a search index that is their timestamp too, since it orders them among all changes.
        """
        items = await self._reader.items(start, ITEMS)
        # In the turn of the snapshot: a later change must not be sent before the older item.
        last = self._reader.last_stamp(max(after, self._before_stream()))
        table = self._reader.source.table()
        if table.status == DELETED or former_of_stream(table, self._trigger.stream_label):
            return None, last  # Its table is gone, though the items may be kept or undeleted.
        records = self._records(definition.settings, is_lean=definition.feeds_index)
        at = last if definition.feeds_index else None
        async for entry in items:
            record = records.of_item(*entry, at) if self._is_own(entry[0]) else None
            if record is not None and not batch.add(record):
                break
        return items.following, last

    def shards(self) -> Shards:
        """Return the partition's shards that the trigger gets. An undeletion changes which."""
        source, uuid = self._reader.source, self._trigger.uuid
        described = (trigger for trigger in source.table().triggers if trigger.uuid == uuid)
        trigger = next(described, self._trigger)
        return tuple(shard for shard in source.shards() if trigger.takes(shard.label))

    def end(self) -> int:
        """Return the timestamp at which the trigger's last shard has ended here, or else STAMPS."""
        if self._trigger.stream_label is None:
            return STAMPS
        return max((each.end or STAMPS for each in self.shards()), default=0)

    def stream_arn(self, record: Record) -> str:
        """Return the ARN of the stream that a change's record names."""
        source = self._reader.source
        shard = next(shard for shard in source.shards() if shard.shard_id == record.shard_id)
        return stream_of(source.table(), shard).arn

    def _before_stream(self) -> int:
        """Return the last timestamp before the trigger's unbroken line of shards began here.

        Items are at least that recent, whatever the feed holds. Otherwise an index would keep what
        an earlier stream has given it, instead of what was written while there was none.
        """
        shards = self.shards()
        ends = {shard.end for shard in shards}
        return max((shard.start for shard in shards if shard.start not in ends), default=0) - 1

    def _is_own(self, item_key: bytes) -> bool:
        groups = self._trigger.groups
        return groups == 1 or hash_of(item_key) % groups == self._group

    def _records(
        self, settings: Settings, *, is_lean: bool = False
    ) -> StreamRecords | KinesisRecords:
        source = self._reader.source
        if self._trigger.stream_label is None:
            return KinesisRecords(source.table(), source.partition_id, settings)
        return StreamRecords(source.table(), self.shards(), settings, is_lean=is_lean)
