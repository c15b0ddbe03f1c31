"""Proposes and applies the log entries that name table files, and deletes files that none can name.

`ingestion/tickets.py` has the rules. To apply such an entry, a replica

1. holds the entry back, and syncs all before it, so that no restart replays them over the file;
2. ingests its file, which is durable at once;
3. counts the entry as applied, in the same iteration;
4. deletes the file when that is durable. After a crash until then, it ingests the file again.

A replica whose file is missing or damaged is rebuilt from its peers.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

import orjson

from stator_core.engine.ingestion.index_files import Origin, item_hash_of
from stator_core.engine.ingestion.tickets import (
    Ingest,
    Name,
    Tickets,
    may_be_named,
    takes_files,
)
from stator_core.engine.partitions.state import PartitionState
from stator_core.errors import ResourceNotFoundException
from stator_core.model.feeds.index_entries import IndexEntry
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys.bounds import bound_key
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.raft.refusals import Refusal
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.committed import Batch
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import OutcomeUnknown
from stator_node.engine.ingestion.file_sinks import INGESTED
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.key_guard import KeyGuard, OutsideRange
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage.staged_files.kept_files import KeptFiles, ingest_kept
from stator_node.engine.storage.staged_files.staging import Staging, TableFile
from stator_node.interfaces import Clock, StorageDamaged, StorageFailed
from stator_node.pending import Pending, Tasks, rest

logger = logging.getLogger(__name__)

ANSWER_SECONDS: Final = 4.0  # A task waits a little longer.
RETRY_SECONDS: Final = 1.0
LOOK_SECONDS: Final = 1.0  # between two searches for needless files, while there are files


class IngestEntries:
    """One node's handling of INGEST entries, for all its replicas."""

    def __init__(self, host: ReplicaHost, staging: Staging, kept: KeptFiles) -> None:
        self._host = host
        self._staging = staging
        self._kept = kept
        self._proposed: dict[Name, Pending[bytes]] = {}
        self._ingesting: set[tuple[HostedReplica, Name]] = set()
        self._ingested: Name | None = None  # only while its entry is applied
        self._last: dict[int, Ingest] = {}  # by partition: the newest that was applied
        self._tasks = Tasks()
        self.news = asyncio.Event()  # There is a new file, or one may be needless.

    def requests_of(
        self, hosted: HostedReplica, executor: ItemExecutor, _guard: KeyGuard
    ) -> dict[int, Callable[[bytes], Answer]]:
        """Return the handlers of the requests that this replica answers while it leads."""
        now, description_epoch = self._host.clock.monotonic, 0

        def state() -> PartitionState:
            nonlocal description_epoch
            if hosted.state is None or not takes_files(hosted.state):
                raise ResourceNotFoundException("The table is not being filled")
            if hosted.tickets.term != hosted.raft.term:
                hosted.tickets = Tickets(hosted.partition_id, hosted.raft.term)
            # An index may be described as ACTIVE for a moment, in which its files are deleted.
            if hosted.state.is_of_index and description_epoch != hosted.state.description_epoch:
                description_epoch = hosted.state.description_epoch
                hosted.tickets.make_all_void()
            return hosted.state

        def give(body: bytes) -> Answer:
            held, (place, *of_index) = state(), (int(each, 16) for each in body.split())
            if not held.descriptor.range.start <= place <= held.descriptor.range.last_hash:
                raise OutsideRange
            origin = Origin(*of_index) if held.is_of_index else None
            stamp = executor.write_view().stamp() if origin is None else origin.stamp
            return hosted.tickets.give(held.descriptor, stamp, now(), origin).to_json()

        def take_back(body: bytes) -> Answer:
            descriptor, name = state().descriptor, Name(*orjson.loads(body))
            entry = hosted.tickets.take_back(name, descriptor, now())
            return b"" if entry is None or hosted.is_closed else self._propose(hosted, name, entry)

        return {OperationCode.RUN_TICKET: give, OperationCode.RUN_INGEST: take_back}

    def _propose(self, hosted: HostedReplica, name: Name, entry: Ingest) -> Answer:
        try:
            hosted.propose_change(EntryKind.INGEST, entry.to_json())
        except Refusal:
            return b""
        self._proposed[name] = answer = Pending[bytes]()
        self._host.loop.call_later(ANSWER_SECONDS, self._give_up, name)
        return answer

    def _give_up(self, name: Name) -> None:
        if (answer := self._proposed.pop(name, None)) is not None:
            answer.fail(OutcomeUnknown())

    def apply(self, hosted: HostedReplica, _stamp: int, body: bytes, batch: Batch) -> bool:
        """Apply an entry, as a `context.Applier`. Return False until its file is ingested."""
        assert hosted.state is not None
        entry = Ingest.from_json(body)
        name = Name(hosted.partition_id, entry.term, entry.number)
        takes_effect = entry.takes_effect(hosted.state)
        if takes_effect and self._ingested != name:
            if (hosted, name) not in self._ingesting:
                self._ingesting.add((hosted, name))
                self._tasks.start(self._ingest(hosted, name))
            return False
        batch.when_stored = partial(self._applied, name, entry, INGESTED if takes_effect else b"")
        return True

    def _applied(self, name: Name, entry: Ingest, outcome: bytes, _index: int) -> None:
        self._last[name.partition_id] = entry
        self.news.set()
        if (answer := self._proposed.pop(name, None)) is not None:
            answer.resolve(outcome)

    async def _ingest(self, hosted: HostedReplica, name: Name) -> None:
        """Ingest an entry's file, and resume applying. The earlier entries must be stored."""
        host, applied, raft, said = self._host, hosted.log.applied, hosted.raft, ""

        def is_next() -> bool:
            is_here = host.partitions.get(hosted.partition_id) is hosted and not hosted.stopped
            is_same = hosted.raft is raft and hosted.log.applied == applied
            return is_here and is_same and not hosted.rebuilding

        hosted.ingestions += 1
        try:
            await self._host.sync.durable()
            while is_next():
                try:
                    assert hosted.state is not None
                    identifier = hosted.state.descriptor.table_identifier
                    asked = identifier, _file_of(hosted.state, name), is_next
                    if await ingest_kept(self._staging, self._kept, *asked):
                        self._ingested = name
                        host.guard(hosted, hosted.process)
                        return
                except StorageDamaged as error:
                    if is_next():
                        host.repair(hosted, error, at_once=True)
                except StorageFailed as error:
                    if str(error) != said:
                        said = str(error)
                        logger.warning("partition %d waits: %s", hosted.partition_id, error)
                    await asyncio.sleep(RETRY_SECONDS)
        finally:
            hosted.ingestions -= 1
            self._ingested = None
            self._ingesting.discard((hosted, name))

    async def run(self) -> None:
        """Delete needless files until cancelled, which also cancels the ingestions."""
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            self._tasks.cancel()

    async def _run_rounds(self) -> None:
        while True:
            if not self._kept.names:
                self._last.clear()
                await self.news.wait()
            await rest(self.news, LOOK_SECONDS)
            if needless := [each for each in self._kept.names if not self._is_needed(each)]:
                # A crash must not undo the entries that have made them needless.
                await self._host.sync.durable()
                await self._remove(sorted(needless))

    def _is_needed(self, text: str) -> bool:
        if not self._host.is_started:
            return True  # Its replicas are not known yet.
        if (name := Name.from_text(text)) is None:
            return False
        hosted = self._host.partitions.get(name.partition_id)
        if hosted is None or hosted.state is None:
            return False
        return may_be_named(name, hosted.state, self._last.get(name.partition_id))

    async def _remove(self, names: list[str]) -> None:
        try:
            for name in names:
                await self._kept.remove(name)
        except (OSError, StorageFailed) as error:
            logger.warning("a needless table file stays for now: %s", error)


def note_entries(hosted: HostedReplica, clock: Clock, entries: Sequence[IndexEntry]) -> None:
    """Note entries that reach an index's leader, so that no file replaces them by older ones."""
    state = hosted.state
    if hosted.tickets.are_open(clock.monotonic()) and state and (index := state.index):
        for stamp, key, _ in entries:
            hosted.tickets.note_entry(item_hash_of(state.table, index, key), stamp)


def _file_of(state: PartitionState, name: Name) -> TableFile:
    """Describe a kept file by the partition's range, since its keys must not be stored plain."""
    identifier, held = state.descriptor.table_identifier, state.descriptor.range
    first = bound_key(identifier, held.low)
    last = bound_key(identifier, min(held.high, (HASH_SPACE - 1, b"\xff")))
    return TableFile(name.text, "items", first, last, 0)
