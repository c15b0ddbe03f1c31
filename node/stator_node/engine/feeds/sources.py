"""The partitions that this process leads, as all that follows their feeds sees them.

`LedPartitions` finds them and reports their changes, and a `Source` is one of them. What uses only
these two runs unchanged on a storage node and in one process. This module implements them for a
storage node, and `local/streams.py` for one process, where each table is one partition.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Protocol

from stator_core.clock import HybridClock
from stator_core.engine.partitions.archive_spans import Spans
from stator_core.engine.partitions.state import FeedCursor, PartitionState
from stator_core.errors import InternalServerError
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import STORAGE_FAILED, Commit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.interfaces import Operation

if TYPE_CHECKING:
    from stator_node.engine.replicas.hosted_replica import HostedReplica
    from stator_node.engine.replicas.replica_host import ReplicaHost

LAST_STAMP = 2**64 - 2


class Source(Protocol):
    """A partition under one leadership. Unless `is_led`, its methods may raise NotLeading."""

    partition_id: int
    commit: Commit
    stamps: HybridClock  # of its writes

    def is_led(self) -> bool: ...

    def table(self) -> Table: ...

    def shards(self) -> Shards: ...

    def held(self) -> tuple[int, int]:
        """Return the partition's hashes [start, end)."""

    def range_epoch(self) -> int: ...

    def is_frozen(self) -> bool:
        """Return whether the partition waits to be merged, and takes no writes."""

    def awaited_stamp(self) -> int:
        """Return the timestamp up to which a merge waits for the stored cursors, or 0."""

    def owed_spans(self) -> Spans:
        """Return which hashes the feed's changes cover, from the archive's cursor on."""

    async def confirm(self) -> None:
        """Wait until it is certain that no later leader had written when this was called."""

    def cursor(self, name: str) -> FeedCursor | None: ...

    def save_cursor(self, cursor: FeedCursor) -> None:
        """Begin to store a consumer's cursor, without waiting until it is durable."""

    def repair(self, damage: Exception) -> bool:
        """Begin to rebuild a damaged partition. Return False if there is no other copy."""


TableFilter = Callable[[Table], object]


class LedPartitions(Protocol):
    """The partitions of tables that are led here. Those of global indexes are never among them.

    An index's partition has its table's description too. Taken for one of the table's, it would
    store the table's records through the wrong log.
    """

    def sources(self) -> Iterator[Source]:
        """Yield each led partition. One that has no feed may be left out."""

    def watch(
        self, is_wanted: TableFilter, wake: Callable[[Source], None], *, outlasts_table: bool
    ) -> Callable[[], None]:
        """Call `wake` with the led partitions of wanted tables, and return what ends that.

        It is called now, and after each change, description or election. With `outlasts_table` a
        partition stays led after its table is deleted, as the table's stream does.
        """


async def until_durable(commit: Commit) -> None:
    """Wait for the sync under way, and fail if it does: one process shows its writes early."""
    if commit.reads_failed:
        raise InternalServerError(STORAGE_FAILED)
    if commit.syncing is not None:
        await commit.answer_after(commit.syncing, b"")


async def settle(commit: Commit) -> None:
    """Wait until all writes that may have been evaluated before this moment are applied.

    A write that was evaluated just before a new description has no index entry or change record,
    so a backfill must find it in the store.
    """
    await commit.answer_after(commit.stage_beside(()), b"")


class LedReplicas:
    """The `LedPartitions` of a storage node."""

    def __init__(self, host: ReplicaHost) -> None:
        self._host = host
        self._watchers: list[Callable[[HostedReplica], None]] = []
        host.on_feed_changed = self._changed

    def sources(self) -> Iterator[Source]:
        of_tables = filter(_is_of_table, self._host.partitions.values())
        return filter(HostedSource.is_led, [HostedSource(self._host, each) for each in of_tables])

    def watch(
        self, is_wanted: TableFilter, wake: Callable[[HostedSource], None], *, outlasts_table: bool
    ) -> Callable[[], None]:
        def watcher(hosted: HostedReplica) -> None:
            if hosted.state is not None and is_wanted(hosted.state.table):
                source = HostedSource(self._host, hosted, outlasts_table=outlasts_table)
                if source.is_led():
                    wake(source)

        self._watchers.append(watcher)
        for hosted in filter(_is_of_table, self._host.partitions.values()):
            watcher(hosted)
        return partial(self._watchers.remove, watcher)

    def _changed(self, hosted: HostedReplica) -> None:
        if _is_of_table(hosted):
            for watcher in self._watchers:
                watcher(hosted)


def _is_of_table(hosted: HostedReplica) -> bool:
    return hosted.state is not None and not hosted.state.is_of_index


class HostedSource:
    """The `Source` of a replica in one term. Its cursors are stored in the log."""

    def __init__(
        self, host: ReplicaHost, hosted: HostedReplica, *, outlasts_table: bool = False
    ) -> None:
        self.partition_id = hosted.partition_id
        self.commit: Commit = hosted.commit
        self.stamps = host.stamps
        self._host = host
        self._hosted = hosted
        self._term = hosted.raft.term
        self._outlasts_table = outlasts_table

    def is_led(self) -> bool:
        state = self._hosted.state
        has_table = state is not None and (self._outlasts_table or not state.is_of_deleted)
        return has_table and self._host.still_leads(self._hosted, self._term)

    def table(self) -> Table:
        return self._state().table

    def shards(self) -> Shards:
        return self._state().shards

    def held(self) -> tuple[int, int]:
        held = self._state().descriptor.range
        return held.start, held.end

    def range_epoch(self) -> int:
        return self._state().descriptor.range_epoch

    def is_frozen(self) -> bool:
        return self._state().frozen_for is not None

    def awaited_stamp(self) -> int:
        return LAST_STAMP if self.is_frozen() else self._hosted.awaited_stamp

    def owed_spans(self) -> Spans:
        return self._state().owed_spans

    async def confirm(self) -> None:
        await self.confirm_lead()
        if self.is_frozen():
            raise NotLeading

    async def confirm_lead(self) -> None:
        """Like `confirm`, but let a frozen partition pass, which still has changes to deliver."""
        self._state()
        if (waiting := self._hosted.confirm_lead()) is not None:
            await waiting

    def cursor(self, name: str) -> FeedCursor | None:
        return self._state().cursor(name)

    def save_cursor(self, cursor: FeedCursor) -> None:
        # They import Raft, without which one process starts.
        from stator_core.engine.partitions.changes import follow_body
        from stator_core.raft.refusals import Refusal

        self._state()
        try:
            self._hosted.propose_change(EntryKind.FOLLOW, follow_body(cursor))
        except Refusal:
            raise NotLeading from None

    def repair(self, damage: Exception) -> bool:
        self._host.repair(self._hosted, damage)
        return True

    def on_stored(self, name: str, listener: Callable[[list[Operation]], None]) -> None:
        """Call `listener` with each applied batch, in place of the last listener of that name."""
        self._hosted.on_stored[name] = listener

    def _state(self) -> PartitionState:
        if self._hosted.state is None or not self.is_led():
            raise NotLeading
        return self._hosted.state
