"""Answers RUN_STAGE: builds or fetches a table file, and keeps it for a log entry.

The steps are those of `ingestion/messages.py`. A run is held in memory, so that no disk sees its
plain values, and so only a few are taken at a time. Invariant: a file is kept only if all of its
bytes have arrived as they were sent. A step that fails ends its transfer, as does a silent sender.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, Final

import orjson
from xxhash import xxh3_64

from stator_core.engine.full_disk import check_disk_space
from stator_core.engine.ingestion import messages
from stator_core.engine.ingestion.messages import Built, Message, Stage
from stator_core.engine.ingestion.sorted_runs import Segments
from stator_core.engine.ingestion.tickets import Name, takes_files
from stator_core.errors import DynamoDBError
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.ingestion.file_maker import FileMaker
from stator_node.engine.replicas.file_transport import OfferedFile, TransferFailed
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage.staged_files.kept_files import KeptFiles
from stator_node.engine.storage.staged_files.staging import Place
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.interfaces import StorageFailed
from stator_node.pending import Tasks
from stator_node.silence_timers import SilenceTimers

TRANSFERS_MAX = 4
SILENT_SECONDS: Final = 30.0
GIVEN_UP: Final = "it has given the transfer up"
_FAILURES: Final = (
    *(ValueError, KeyError, OSError, StorageFailed),
    *(DynamoDBError, NotRestorable, TransferFailed),
)


class _Transfer:
    def __init__(self, table_identifier: int) -> None:
        self.table_identifier = table_identifier
        self.turn = asyncio.Lock()  # Its steps are taken one after the other.
        self.run: list[bytes] = []
        self.size, self.checksum = 0, xxh3_64()  # of the run so far
        self.is_handed_over = False
        self.place: Place | None = None
        self.offered: OfferedFile | None = None


class FileReceiver:
    """One node's transfers. `on_kept` is called when there is a new file."""

    def __init__(
        self,
        host: ReplicaHost,
        kept: KeptFiles,
        room_bytes: Callable[[], int],
        on_kept: Callable[[], None],
    ) -> None:
        self._host = host
        self._staging = host.snapshot_resources.walker.staging
        self._transport = host.snapshot_resources.files
        self._kept = kept
        self._files = FileMaker(host.snapshot_resources.walker, host.snapshot_resources.clients)
        self._room_bytes = room_bytes
        self._on_kept = on_kept
        self._transfers: dict[Name, _Transfer] = {}
        self._silence = SilenceTimers(SILENT_SECONDS, self._expire)
        self._answering = Tasks()

    def receive(self, request: Request) -> None:
        """Raises ValueError."""
        self._answering.start(self._answer(request, messages.decode(request.body)))

    def hand_over(self, name: Name, run: Segments) -> None:
        """Take a run, as a `file_sinks.HandOver`. BUILD fails if the transfer was given up."""
        if (transfer := self._transfers.get(name)) is not None:
            transfer.run, transfer.is_handed_over = list(run), True

    def stop(self) -> None:
        self._answering.cancel()
        for name in tuple(self._transfers):
            self._end(name)

    async def _answer(self, request: Request, message: Message) -> None:
        try:
            request.answer(Status.RESULT, await self._take(message))
        except _FAILURES as error:
            request.answer(Status.UNAVAILABLE, str(error).encode())

    async def _take(self, message: Message) -> bytes:
        step, name, _, _ = message
        if step is Stage.OPEN:
            return orjson.dumps(self._open(name))
        if step in (Stage.CLOSE, Stage.DROP):
            await self._end_in_turn(name)
            if step is Stage.DROP:
                await self._kept.remove(name.text)
            return b""
        # Its slot may have expired while another node built the file, which needs no memory here.
        if step is Stage.FETCH and name not in self._transfers:
            self._transfers[name] = _Transfer(self._table_of(name))
        if (transfer := self._transfers.get(name)) is None:
            raise ValueError(GIVEN_UP)
        async with transfer.turn:
            if self._transfers.get(name) is not transfer:
                raise ValueError(GIVEN_UP)
            goes_on = False
            try:
                take = {Stage.RUN: self._add, Stage.BUILD: self._build, Stage.FETCH: self._fetch}
                answer = await take[step](transfer, message)
                goes_on = step is Stage.RUN or transfer.offered is not None
                return answer
            finally:
                if not goes_on:
                    self._end(name)
                elif name in self._transfers:  # The node may have stopped meanwhile.
                    self._silence.restart(name)

    def _open(self, name: Name) -> dict[str, Any]:
        identifier = self._table_of(name)
        if name not in self._transfers:
            if len(self._transfers) >= TRANSFERS_MAX:
                return {"waits_for": "other files"}
            if self._staging.is_behind():
                return {"waits_for": "its compactions"}
            self._transfers[name] = _Transfer(identifier)
        self._silence.restart(name)
        return {"seal_name": self._staging.seal_name(identifier)}

    def _table_of(self, name: Name) -> int:
        """Raises ValueError or ServiceUnavailable unless a file can be taken for the partition."""
        hosted = self._host.partitions.get(name.partition_id)
        if hosted is None or hosted.stopped or hosted.state is None:
            raise ValueError(f"no replica of partition {name.partition_id} runs there")
        if hosted.rebuilding:  # Its snapshot would have to begin again after each file.
            raise ValueError(f"its replica of partition {name.partition_id} is being rebuilt")
        if not takes_files(hosted.state):
            raise ValueError("the table is not being filled")
        if self._host.sync.times.is_overdue:
            raise ValueError("a sync of its disk is overdue")
        if obstacle := self._files.obstacle():
            raise ValueError(obstacle)
        check_disk_space(self._room_bytes())
        return hosted.state.descriptor.table_identifier

    async def _add(self, transfer: _Transfer, message: Message) -> bytes:
        if message.members["offset"] != transfer.size:
            raise ValueError("this is not the chunk that comes next")
        transfer.run.append(message.content)
        transfer.checksum.update(message.content)
        transfer.size += len(message.content)
        return b""

    async def _build(self, transfer: _Transfer, message: Message) -> bytes:
        _, name, members, _ = message
        if not transfer.is_handed_over and members["checksum"] != transfer.checksum.intdigest():
            raise ValueError("the bytes that have arrived are not those that were sent")
        place = await self._new_place(transfer, members["seal_name"])
        asked, transfer.run = (place, name.text, transfer.run, members["stamp"]), []
        made = await self._files.make(*asked, is_at_full_speed=members["is_at_full_speed"])
        if made.file is not None:
            await self._keep(place, name)
            if members["offers"]:
                transfer.offered = self._transport.offer(place, name.text, made.file.size_bytes)
        return orjson.dumps(Built(made.items, made.size, transfer.offered), default=list)

    async def _fetch(self, transfer: _Transfer, message: Message) -> bytes:
        _, name, members, _ = message
        place = await self._new_place(transfer, members["seal_name"])
        offered = OfferedFile(*members["offered"])
        await self._transport.fetch(members["holder"], offered, place, name.text)
        await self._keep(place, name)
        return b""

    async def _new_place(self, transfer: _Transfer, seal_name: str) -> Place:
        if transfer.place is not None:
            raise ValueError("the file has been made already")
        transfer.place = await self._staging.new_place(transfer.table_identifier)
        if transfer.place.seal_name != seal_name:
            raise ValueError("its files are sealed otherwise")
        return transfer.place

    async def _keep(self, place: Place, name: Name) -> None:
        await self._kept.keep(place, name.text)
        self._on_kept()

    def _expire(self, name: Name) -> None:
        transfer = self._transfers[name]
        if transfer.turn.locked() or (
            transfer.offered is not None and self._transport.was_asked(transfer.offered)
        ):
            self._silence.restart(name)
        else:
            self._end(name)

    async def _end_in_turn(self, name: Name) -> None:
        """End a transfer after its current step."""
        if (transfer := self._transfers.get(name)) is not None:
            async with transfer.turn:
                self._end(name)

    def _end(self, name: Name) -> None:
        if (transfer := self._transfers.pop(name, None)) is None:
            return
        self._silence.cancel(name)
        if transfer.offered is not None:
            self._transport.withdraw(transfer.offered)
        if transfer.place is not None:
            self._staging.clear(transfer.place)
