"""The `Feed` of a replicated partition, for one term of its leader. The cursor is in the log."""

from __future__ import annotations

import asyncio

from stator_core.clock import stamp_at
from stator_core.engine.partitions.archive_spans import Spans
from stator_core.engine.partitions.changes import follow_body
from stator_core.engine.partitions.state import FeedConsumer, PartitionState, archive_consumer
from stator_core.model.formats import change_format
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.refusals import Refusal
from stator_node.engine.commit.group_commit import Commit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.replicas.host import PartitionHost
from stator_node.engine.replicas.hosted import HostedPartition
from stator_node.features.backups.archive import copying
from stator_node.features.backups.archive.partitions import Checkpoint
from stator_node.pending import wait

LOOK_SECONDS = 0.02


class HostedFeed:
    def __init__(self, host: PartitionHost, hosted: HostedPartition, timeline: str) -> None:
        self.line = timeline
        self.partition_id = hosted.partition_id
        self.commit: Commit = hosted.commit
        self._host = host
        self._hosted = hosted
        self._term = hosted.raft.term

    def is_led(self) -> bool:
        hosted = self._hosted
        return (
            self._host.still_leads(hosted, self._term)
            and hosted.state is not None
            and hosted.state.table.archive_line == self.line
            and hosted.state.archived is not None
        )

    def held(self) -> tuple[int, int, int]:
        descriptor = self._state().descriptor
        return descriptor.range.start, descriptor.range.end, descriptor.range_epoch

    def cursor(self) -> int:
        return self._state().archived or 0

    def spans(self) -> Spans:
        return self._state().owed_spans

    def now(self) -> int:
        return max(self._host.stamps.last, stamp_at(self._host.now_milliseconds()))

    async def checkpoint(self, above: int) -> Checkpoint:
        if self._state().frozen_for is not None:
            # No barrier passes, and none is needed. Its heir will advance the watermark.
            bounds = change_format.feed_bounds(self.partition_id, self.cursor())
            last = self.commit.store.cursor("changes", *bounds, reverse=True).take(1)
            return Checkpoint(change_format.stamp_of(last[0][0]) if last else self.cursor(), 0)
        held = self.held()
        checkpoint = await wait(
            copying.take_checkpoint(self.commit, self._host.stamps, self._host.clock, above)
        )
        if self.held() != held:  # A merge may have brought locks that the checkpoint has not seen.
            raise NotLeading
        return checkpoint

    async def advance(self, cursor: int) -> None:
        body = follow_body(FeedConsumer(archive_consumer(self.line), cursor))
        if self.cursor() < cursor:
            try:
                self._hosted.propose_change(EntryKind.FOLLOW, body)
            except Refusal:
                raise NotLeading from None
        while self.cursor() < cursor:  # noqa: ASYNC110  # Raft tells nobody.
            await asyncio.sleep(LOOK_SECONDS)

    def note_bundled(self, stamp: int) -> None:
        self._hosted.bundled = stamp

    def repair(self) -> bool:
        self._host.rebuild(self._hosted)
        return True

    def _state(self) -> PartitionState:
        if self._hosted.state is None or not self.is_led():
            raise NotLeading
        return self._hosted.state
