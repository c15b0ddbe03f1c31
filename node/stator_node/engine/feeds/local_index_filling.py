"""Gives a partition its local index entries, after a large restore or import has stored its items.

Nothing else writes to the partition meanwhile: clients are not served yet, and a late batch of the
job is refused (`jobs/sink_requests.py`).
"""

from __future__ import annotations

from stator_core.engine.partitions import local_entries
from stator_core.engine.partitions.local_entries import Collection
from stator_core.engine.partitions.state import FeedCursor, place_key
from stator_core.model.keys.key_format import hash_of, identifier_of
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.consumer import BatchConsumer
from stator_node.engine.feeds.portions import Changes, Items, Limit
from stator_node.engine.feeds.sources import Source, settle
from stator_node.interfaces import Operation


class LocalIndexFilling(BatchConsumer):
    """Fills the local indexes of one led partition, in one term."""

    limit = Limit(256, 256 << 10)
    saves_at_rest = True  # The job waits for the end.

    def __init__(self, source: Source, cursor: FeedCursor) -> None:
        super().__init__(source, cursor)
        self._collection: Collection | None = None  # of the last item whose entries are written

    async def fill(self, start: bytes, *, is_urgent: bool) -> bytes | None:
        if self._collection is None:  # A former leader may have stopped within a collection.
            await settle(self.source.commit)
            start = place_key(identifier_of(start), hash_of(start))
        return await super().fill(start, is_urgent=is_urgent)

    async def take_changes(self, changes: Changes) -> None:
        async for _ in changes:
            pass

    async def take_items(self, items: Items) -> None:
        source, commit, collection = (
            self.source,
            self.source.commit,
            self._collection or Collection(),
        )
        table, range_epoch = source.table(), source.range_epoch()
        operations: list[Operation] = []
        async for key, stored in items:
            writes, collection = local_entries.writes_of(table, key, stored, collection)
            operations += writes
        if not self.is_current() or source.range_epoch() != range_epoch:
            raise NotLeading
        await commit.answer_after(commit.stage_beside(operations), b"")
        self._collection = collection
