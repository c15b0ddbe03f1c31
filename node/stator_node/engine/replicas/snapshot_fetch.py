"""Fetches a snapshot by files for one rebuilding replica, from where an earlier try ended.

It asks a source (`snapshot_source.py`) for one file after the other and ingests each. Then it takes
the log entries that were applied meanwhile, and writes them over the files' content.
`stator_core.engine.partitions.received` says why that gives one exact state. The replica's record
says how far it has come, so neither a crash nor another source or leader makes it begin again.

Invariants: the record never claims more than is durable. Data beyond it stays until the file that
replaces it is here. Nothing is written for a replica that has gone, or gets another snapshot.

A snapshot does begin again after a merge or a restore's file, or when no peer's log reaches back to
its beginning. Where two directories share no secret, the files get a temporary key that is never
stored. The source's own table files would not do, because they hold other partitions.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import Any, Final

import orjson

from stator_core.engine.full_disk import Space
from stator_core.engine.partitions.received import Received, Replay, difference, overlap, replay_of
from stator_core.engine.partitions.state import OwnedRange
from stator_core.engine.scheduling import WorkClass
from stator_core.model.formats.entry_format import decode_writes, read_header
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.disk_reads import background
from stator_node.engine.replicas.file_transport import TransferFailed, ask
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.owned_data import delete_held, delete_owned
from stator_node.engine.replicas.snapshot_parts import (
    IS_BUSY,
    LOG_IS_GONE,
    End,
    FileReady,
    FileWanted,
    Offer,
    decode_entries,
    without_checksum,
)
from stator_node.engine.replicas.snapshot_resources import SnapshotResources
from stator_node.engine.replicas.timing.arrival import Arrival
from stator_node.engine.storage.staged_files.entry_files import table_file_of
from stator_node.engine.storage.staged_files.staging import Place, TableFile
from stator_node.engine.storage.worker.range_walks import ALWAYS_WORTH_A_WORKER
from stator_node.interfaces import Operation, StorageFailed
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)


ANSWER_SECONDS_MAX: Final = 120.0  # A file may wait for those of other snapshots.
KEEP_EVERY_SECONDS: Final = 2.0
KEEP_SECONDS: Final = 120.0  # how long peers keep their logs, in case this pod restarts
KEEP_AFTERWARDS_SECONDS: Final = 10.0  # until the leader has heard from the replica
COMPACTION_SECONDS: Final = 0.1
SYNC_EVERY: Final = 8  # answers of log entries, so that writes do not outrun the disk


class _Over(Exception):
    """This try cannot go on with any source."""


class SnapshotFetch:
    """One try. The replica must be rebuilding and have `received`. Only its ranges are written."""

    def __init__(self, resources: SnapshotResources, hosted: HostedReplica, offer: Offer) -> None:
        assert hosted.received is not None
        assert hosted.state is not None
        self._resources, self._host, self._hosted = resources, resources.host, hosted
        self._received, self._owner = hosted.received, hosted.state
        self.offer = offer  # the newest
        self._names = map(str, itertools.count(1))
        self._source = ""
        self._arrival = Arrival(self._host.now(), "", offer.size_bytes, self._received.size_bytes)

    async def run(self) -> None:
        """Fetch the snapshot. If that fails, the replica asks its leader again."""
        staging, partition_id = self._resources.walker.staging, self._hosted.partition_id
        keeping, place = periodic.start(self._have_logs_kept), None
        try:
            self._check()
            self._hosted.arrival = self._arrival
            place = await staging.new_place(self._owner.descriptor.table_identifier)
            await self._from_any_source(place)
            size, source = self._received.size_bytes, self._source
            logger.info("partition %d has %d bytes in files from %s", partition_id, size, source)
        except (_Over, StorageFailed) as error:
            logger.warning("snapshot of partition %d broke off: %s", partition_id, error)
        finally:
            keeping.cancel()
            if place is not None:
                staging.clear(place)
            if self._hosted.arrival is self._arrival:
                self._hosted.arrival = None
            self._ask_to_keep(KEEP_SECONDS if self._is_wanted() else KEEP_AFTERWARDS_SECONDS, True)

    async def _from_any_source(self, place: Place) -> None:
        before, reasons = self._received, {}
        for source in self._sources():
            self._source = self._arrival.sender = source
            try:
                while not await self._to_the_end(place):
                    pass
            except TransferFailed as error:
                reasons[source] = str(error)
            else:
                return
        # Start over only if no source can continue. One that says it is busy has the log.
        said = reasons.values()
        if LOG_IS_GONE in said and IS_BUSY not in said and self._received is before:
            self._record(None)
        raise _Over("; ".join(f"node {node}: {why}" for node, why in reasons.items()) or "no peer")

    def _sources(self) -> list[str]:
        """Order the peers: this zone first, as bytes between zones cost money.

        A source writes one file at a time, so next comes the one that has the fewest bytes left
        to send to this pod. Among equals it is the leader.
        """
        links = self._host.links
        arrivals = [it.arrival for it in self._host.partitions.values() if it.arrival]

        def rank(node_id: str) -> tuple[bool, int, bool]:
            link = links.route(node_id)
            is_near = link and link.peer and link.peer.zone == links.hello.zone
            left = sum(each.bytes_left for each in arrivals if each.sender == node_id)
            return not is_near, left, node_id != self.offer.leader

        return sorted(self._peers(), key=rank)

    def _peers(self) -> list[str]:
        members = (each.node_id for each in self.offer.state.descriptor.replicas)
        return [it for it in members if it != self._host.node_id and self._host.links.is_up(it)]

    async def _to_the_end(self, place: Place) -> bool:
        """Fetch files, replay the log and resume. Return False if more must be fetched."""
        while self._received.rest:
            await self._take_file(place)
        at_least = max(self._received.newest, self._hosted.needs_snapshot or 0)
        read_end = lambda content: End.from_json(orjson.loads(content))
        end = await self._ask(OperationCode.SNAPSHOT_END, {"at_least": at_least}, read_end)
        for count in itertools.count(1):
            if self._received.since == end.snapshot.index or self._received.rest:
                break
            await self._take_entries(end.snapshot.index)
            if count % SYNC_EVERY == 0:
                await self._host.sync.durable()
        if self._received.rest:
            return False
        await self._empty(end.state.forgotten_ranges())
        if (self._hosted.needs_snapshot or 0) > end.snapshot.index:
            return False  # As a witness, the replica has skipped entries meanwhile.
        self._write(self._take_over, end)
        return True

    async def _take_file(self, place: Place) -> None:
        received, staging, name = self._received, self._resources.walker.staging, next(self._names)
        while staging.is_behind():  # Files that lie over an old state have to be compacted.
            self._check_disk()
            await asyncio.sleep(COMPACTION_SECONDS)
        asked = self._hosted.replica_id, received.since, received.rest, self._resources.file_bytes()
        wanted = FileWanted(*asked, staging.is_sealed, place.seal_name)
        read = lambda content: FileReady.from_json(orjson.loads(content), name)
        ready = await self._ask(OperationCode.SNAPSHOT_FILE, wanted.to_json(), read)
        file = None
        if ready.file is not None:
            try:
                file = await self._table_file(place, ready, ready.file)
            finally:
                self._arrival.bytes = received.size_bytes
            keys = file.family, file.first_key, file.last_key + b"\0"
            if overlap(received.rest, [keys]) != [keys]:  # type: ignore[list-item]
                raise _Over(f"node {self._source} has sent other keys than were asked for")
        await self._empty(difference(received.rest, ready.rest))
        if file is not None:
            await staging.ingest(place, file, self._may_write)
            self._arrival.bytes += ready.entry_bytes
        self._record(received.with_file(ready.rest, ready.newest, ready.entry_bytes))

    async def _table_file(self, place: Place, ready: FileReady, file: TableFile) -> TableFile:
        resources, staging = self._resources, self._resources.walker.staging
        if not ready.key and ready.seal_name != place.seal_name:
            raise TransferFailed("it offers a table file that is sealed unlike this directory's")

        def arrived(size: int) -> None:
            self._check_disk()
            self._arrival.add(self._host.now(), size * ready.entry_bytes // file.size_bytes)

        fetched = self._source, ready.offered, place, file.name
        try:
            await resources.files.fetch(*fetched, is_kept=not ready.key, on_bytes=arrived)
        except TransferFailed:
            staging.remove(place, file.name)
            raise
        if not ready.key:
            return file
        portion = partial(table_file_of, place, file, ready.key, next(self._names))
        made = await resources.walker.compute(
            portion, ALWAYS_WORTH_A_WORKER, WorkClass.REPAIR, resources.clients
        )
        staging.remove(place, file.name)
        return made

    async def _take_entries(self, until: int) -> None:
        index = self._received.since
        asked = {"since": index, "until": until}
        entries = await self._ask(OperationCode.SNAPSHOT_LOG, asked, decode_entries)
        await self._resources.limit.take(sum(map(len, entries)))
        await running_scheduler().next_slice(WorkClass.REPAIR)
        owned, replay = self._owner.owned_ranges(), Replay.PASS
        writes: list[Operation] = []
        for data in entries:
            index, replay = index + 1, _replay_of(data)
            if replay is Replay.WRITE:
                writes += [
                    each
                    for each in decode_writes(data)
                    if any(each[0] == of and start <= each[1] < end for of, start, end in owned)
                ]
            elif replay is Replay.BEGIN_ANEW:
                self._record(None)
                raise _Over(f"entry {index} changes more than it names, as a merge does")
            elif replay is Replay.RESEND_EXPIRIES:
                break
        received = self._received.replayed(index)
        if replay is Replay.RESEND_EXPIRIES:
            received = received.without_expiries(self._owner)
        self._record(received, writes)

    def _take_over(self, end: End) -> None:
        hosted = self._hosted
        delete_owned(self._host.store, self._owner, [end.state])  # what a split has given away
        hosted.received, hosted.whole_since = None, self._resources.walker.mark()
        hosted.take_over(end.state, end.snapshot, end.timestamp)

    async def _empty(self, ranges: Iterable[OwnedRange]) -> None:
        store = self._host.store
        for each in ranges:
            await background.load_range(store, *each, size=1)
            self._write(delete_held, store, each)

    async def _ask[T](self, code: OperationCode, members: Any, read: Callable[[bytes], T]) -> T:
        self._check_disk()
        asked = self._source, self._hosted.partition_id, code, members, ANSWER_SECONDS_MAX
        body = await ask(self._host.links, *asked)
        try:
            return read(without_checksum(body))
        except (KeyError, TypeError, ValueError) as error:
            raise TransferFailed(str(error)) from None

    def _record(self, received: Received | None, writes: Iterable[Operation] = ()) -> None:
        """Store the progress together with `writes`. With None, the next try starts over."""
        self._check()
        self._hosted.received = received
        self._received = received or replace(self._received)
        self._host.guard(self._hosted, self._host.sync.write_now, [*writes, self._hosted.record()])

    def _write(self, work: Callable[..., None], *arguments: object) -> None:
        self._check()
        self._host.guard(self._hosted, work, *arguments)

    def _is_wanted(self) -> bool:
        hosted = self._hosted
        is_here = self._host.partitions.get(hosted.partition_id) is hosted
        return is_here and hosted.received is self._received and not hosted.stopped

    def _check(self) -> None:
        if not self._is_wanted():
            raise _Over("the replica has gone, or gets another snapshot")

    def _check_disk(self) -> None:
        self._check()
        if self._host.space is Space.EXHAUSTED:
            raise _Over("this node's disk is full")
        if self._host.sync.times.is_overdue:
            raise _Over("a sync of this node's disk is overdue")

    def _may_write(self) -> bool:
        self._check_disk()  # Ingesting holds the loop for as long as the disk takes.
        return True

    async def _have_logs_kept(self) -> None:
        while True:
            self._ask_to_keep(KEEP_SECONDS, False)
            await asyncio.sleep(KEEP_EVERY_SECONDS)

    def _ask_to_keep(self, seconds: float, has_ended: bool) -> None:
        """Ask all peers to keep their logs, because any may be the next source or leader."""
        hosted, code = self._hosted, OperationCode.KEEP_LOG
        members = {"replica_id": hosted.replica_id, "since": self._received.since}
        body = orjson.dumps(members | {"seconds": seconds, "has_ended": has_ended})
        for node_id in self._peers():
            self._host.links.request(node_id, hosted.partition_id, code, 0, body, seconds)


def _replay_of(data: bytes) -> Replay:
    try:
        return replay_of(read_header(data)[0]) if data else Replay.PASS
    except ValueError:  # A newer version's kind. A snapshot that begins after it can ignore it.
        return Replay.BEGIN_ANEW
