"""The `feeds.sources.Source` of one process, where each table is one partition."""

from __future__ import annotations

from stator_core.engine.partitions.state import FeedConsumer
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import Commit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.local.streams import Feed, LocalStreams


class LocalSource:
    def __init__(self, streams: LocalStreams, commit: Commit, identifier: int) -> None:
        self.partition_id = identifier
        self.commit = commit
        self._streams = streams

    def is_led(self) -> bool:
        return self.partition_id in self._streams.feeds

    def table(self) -> Table:
        return self._feed().table

    def shards(self) -> Shards:
        return self._feed().shards

    def held(self) -> tuple[int, int]:
        return 0, HASH_SPACE

    async def confirm(self) -> None:
        """There is no other leader."""

    def follower(self, name: str) -> FeedConsumer | None:
        return next((each for each in self._feed().followers if each.name == name), None)

    def note(self, follower: FeedConsumer) -> None:
        self._streams.note_consumer(self.partition_id, follower)

    def repair(self) -> None:
        """There is no other copy here."""

    def _feed(self) -> Feed:
        if not self.is_led():
            raise NotLeading
        return self._streams.feeds[self.partition_id]
