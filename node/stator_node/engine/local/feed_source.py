"""The `feeds.sources.Source` of one process, where each table is one partition."""

from __future__ import annotations

from stator_core.engine.partitions.archive_spans import Span, Spans
from stator_core.engine.partitions.state import FeedCursor
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import Commit, GroupCommit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.local.streams import Feed, LocalStreams


class LocalSource:
    def __init__(self, streams: LocalStreams, commit: GroupCommit, identifier: int) -> None:
        self.partition_id = identifier
        self.commit: Commit = commit
        self.stamps = commit.stamps
        self._streams = streams

    def is_led(self) -> bool:
        return self.partition_id in self._streams.feeds

    def table(self) -> Table:
        return self._feed().table

    def shards(self) -> Shards:
        return self._feed().shards

    def held(self) -> tuple[int, int]:
        return 0, HASH_SPACE

    def range_epoch(self) -> int:
        return 0

    def is_frozen(self) -> bool:
        return False

    def owed_spans(self) -> Spans:
        return (Span(0, HASH_SPACE),)

    async def confirm(self) -> None:
        """Do nothing, since there is no other leader."""

    def cursor(self, name: str) -> FeedCursor | None:
        return self._feed().cursor(name)

    def save_cursor(self, cursor: FeedCursor) -> None:
        self._streams.save_cursor(self.partition_id, cursor)

    def note_bundled(self, stamp: int) -> None:
        """Do nothing, since only merges need this stamp."""

    def repair(self) -> bool:
        return False

    def _feed(self) -> Feed:
        if not self.is_led():
            raise NotLeading
        return self._streams.feeds[self.partition_id]
