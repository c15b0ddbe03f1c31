"""Registers a storage node's archivers, and the JSON requests of `archive/cluster.py`.

    ARCHIVE_CUT       [timeline, hash, above]           the checkpoint, and who has a slice
    ARCHIVE_SLICE     [directory, start, applied, epoch]   the slice, a problem, or null: not here
    ARCHIVE_PROGRESS  [owner, requests by timeline, whether to begin, the interval, records]
                                                        [each `Progress`, whether it is no copy]
    ARCHIVE_COVERS    [timelines, above, records]       [covers, those to ask again, if it is busy]
    ARCHIVE_RELAY     covers for its next bundle        true
    ARCHIVE_SETTLE    timelines                         idle covers that follow the segments
    ARCHIVE_CONFIRM   [timelines, above, records]       idle covers that the store has
    ARCHIVE_PROBE     whether to write                  whether the store has answered

`records` is the timestamp up to which the pool's records are complete, or 0. The node keeps the
owner for a supervisor whose record is lost.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import Any

import orjson

from stator_core.features.backups.archive import pool_objects
from stator_core.model.formats.item_format import Damaged
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.sources import HostedSource
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.partition_requests import (
    OfBytes,
    RequestKinds,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.features.backups.archive.cluster import ARCHIVE
from stator_node.features.backups.archive.partitions import CheckpointRequest
from stator_node.features.backups.archive.probes import is_answered
from stator_node.features.backups.archive.problems import NoArchive, WatchedObjects
from stator_node.features.backups.archive.writing.archivers import Archivers
from stator_node.features.backups.archive.writing.slices import Slices
from stator_node.features.backups.archive.writing.timeline_feed import TimelineFeed
from stator_node.interfaces import Operation, StorageDamaged, StorageFailed
from stator_node.pending import when_cancelled

OWNER_KEY = b"archive-owner"  # in the family "meta"
SAVE_SECONDS = 30.0
SLICING = "writing a slice of a base"


class ArchiveRequests:
    """A storage node's archivers and their requests. Make it before the node starts."""

    def __init__(self, node: Node, archive: WatchedObjects | None) -> None:
        self._host = host = node.host
        # A node that lacks the flags fails like one that cannot reach the store.
        self._archive = archive or WatchedObjects(NoArchive(), host.problems)
        self.archivers = Archivers(
            self._archive, host.store, self._save, host.clock, node.free_bytes
        )
        self._slices = Slices(node.walker)
        self._owner = (host.store.get_from("meta", OWNER_KEY) or b"").decode()
        requests, tasks = node.requests, self.archivers.tasks

        def of(hosted: HostedReplica, *_: object) -> dict[int, OfBytes]:
            return {
                OperationCode.ARCHIVE_CUT: lambda body: tasks.start(self._checkpoint(hosted, body))
            }

        cut = (OperationCode.ARCHIVE_CUT,)
        node.items.register(RequestKinds(of, writes=cut, give_reasons=cut))
        requests.register(
            {
                OperationCode.ARCHIVE_SLICE: self._slice,
                OperationCode.ARCHIVE_PROGRESS: self._progress,
                OperationCode.ARCHIVE_COVERS: partial(self._answer, self._idle_covers),
                OperationCode.ARCHIVE_RELAY: partial(self._answer, self._relay),
                OperationCode.ARCHIVE_SETTLE: partial(self._answer, self._settled_covers),
                OperationCode.ARCHIVE_CONFIRM: partial(self._answer, self._stored_covers),
                OperationCode.ARCHIVE_PROBE: partial(self._answer, self._probe),
            }
        )
        if archive is not None:
            requests.reported[ARCHIVE] = lambda: self._owner
        wake = self.archivers.wake
        node.led_partitions.watch(lambda table: table.archive_timeline, wake, outlasts_table=True)
        node.background.append(when_cancelled(tasks.cancel))

    async def _checkpoint(self, hosted: HostedReplica, body: bytes) -> bytes:
        timeline, place, above = orjson.loads(body)
        source = HostedSource(self._host, hosted, outlasts_table=True)
        feed = TimelineFeed(source, timeline, self._host.clock)
        start, end, epoch = feed.held()
        if not (start <= place < end and hosted.may_write):
            raise NotLeading
        cut = await feed.checkpoint(above)
        assert hosted.state is not None
        nodes = [each.node_id for each in hosted.state.descriptor.voters]
        return orjson.dumps(
            {
                "stamp": cut.stamp,
                "watermark": cut.watermark,
                "first": start,
                "last": end - 1,
                "epoch": epoch,
                "partition": hosted.partition_id,
                "applied": hosted.log.applied,
                "nodes": sorted(nodes, key=lambda each: each == self._host.node_id),
            }
        )

    def _slice(self, request: Request) -> None:
        work = self._write_slice(request.partition_id, *orjson.loads(request.body))
        self.archivers.tasks.start(work).listen(
            lambda done: request.answer(Status.RESULT, orjson.dumps(done.value))
        )

    async def _write_slice(
        self, partition_id: int, folder: str, first: str, applied: int, epoch: int
    ) -> object:
        host, archivers = self._host, self.archivers
        if (hosted := await host.caught_up(partition_id, applied)) is None:
            return None
        state = hosted.state
        if state is None or state.descriptor.range_epoch != epoch or state.archived is None:
            return None
        start, end = bytes.fromhex(first), state.item_bounds()[1]
        if (version := self._version_of(hosted)) is None:
            return None
        with archivers.problems.noted(SLICING):
            try:
                made, content = await self._slices.make(folder, start, end, version)
            except (Damaged, StorageDamaged) as error:
                host.repair(hosted, error)
                return None
            if self._version_of(hosted) != version:
                return None
            stamp = hosted.log.newest_timestamp
            await archivers.archive.put(made.name, content)
            return made.name, made.end.hex(), made.items, made.size, stamp
        return archivers.problems.present.get(SLICING)

    def _version_of(self, hosted: HostedReplica) -> object:
        """Return the replica's version for `slices.py`, or None if the replica is incomplete.

        The Raft object is part of it, because each snapshot replaces that object.
        """
        is_here = self._host.partitions.get(hosted.partition_id) is hosted and not hosted.stopped
        if not is_here or hosted.rebuilding or hosted.state is None:
            return None
        return hosted.raft, hosted.state.descriptor.range_epoch

    def _progress(self, request: Request) -> None:
        owner, requests, may_begin, interval_seconds, records_until = orjson.loads(request.body)
        self.archivers.interval_seconds = interval_seconds
        self._note_records(records_until)
        if owner != self._owner:
            with suppress(StorageFailed):  # The next request brings the owner again.
                self._host.sync.write_now([("meta", OWNER_KEY, owner.encode())])
                self._owner = owner
        told = self.archivers.progress(
            {timeline: CheckpointRequest(*each) for timeline, each in requests.items()},
            may_begin=may_begin,
        )
        answer = told, self.archivers.is_original
        request.answer(Status.RESULT, orjson.dumps(answer, default=list))

    def _note_records(self, until: int) -> None:
        self.archivers.follow_records(lambda: until)

    def _answer(self, work: Callable[[Any], Awaitable[object]], request: Request) -> None:
        async def answer(asked: object) -> None:
            request.answer(Status.RESULT, orjson.dumps(await work(asked)))

        self.archivers.tasks.start(answer(orjson.loads(request.body)))

    async def _idle_covers(self, asked: list[Any]) -> object:
        timelines, above, records_until = asked
        self._note_records(records_until)
        covers, again = await self.archivers.idle_covers(set(timelines), above)
        return pool_objects.to_json(covers), again, self.archivers.is_about_to_write()

    async def _relay(self, covers: Any) -> bool:
        self.archivers.relay(pool_objects.from_json(covers))
        return True

    async def _settled_covers(self, timelines: list[str]) -> object:
        return pool_objects.to_json(await self.archivers.settled_covers(set(timelines)))

    async def _stored_covers(self, asked: list[Any]) -> object:
        timelines, above, records_until = asked
        self._note_records(records_until)
        return pool_objects.to_json(await self.archivers.stored_covers(set(timelines), above))

    async def _probe(self, writes: bool) -> bool:
        # A probe is small, so its success must not hide that the archivers' own requests fail.
        asked = self._archive.unwatched if self.archivers.is_about_to_write() else self._archive
        return await is_answered(asked, self._host.node_id, writes=writes)

    async def _save(self, operation: Operation) -> None:
        is_durable = asyncio.Event()
        self._host.sync.append([operation], is_durable.set)
        try:
            async with asyncio.timeout(SAVE_SECONDS):
                await is_durable.wait()
        except TimeoutError:
            raise StorageFailed("the disk does not sync") from None
