"""Gives sorted runs to a table or global index that is being filled, as table files.

    RUN_TICKET   to a leader: a hash, and for an index the three numbers of an `Origin`, in
                 hexadecimal and parted by spaces. Answer: a `Ticket` for its partition
    RUN_STAGE    to each node of the ticket: the steps of `ingestion/messages.py`
    RUN_INGEST   to the leader: the ticket's name. Answer: INGESTED, or nothing

One replica's node builds the file, and the others get a copy. A node whose files are sealed
otherwise gets the run instead, and builds its own. `ingestion/tickets.py` says why all
replicas stay equal. Unless every replica takes its file, the caller must use the log.

Invariant: a run that is written to a new table twice does no harm.

A replica takes no file while it is unavailable, is being rebuilt, has no room for a worker process,
or encrypts its plain data. A file needs no change records, because streams, time to live and
recovery begin later.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

import orjson
from xxhash import xxh3_64

from stator_core.engine.full_disk import check_disk_space
from stator_core.engine.ingestion import messages, sorted_runs
from stator_core.engine.ingestion.messages import Built, Stage
from stator_core.engine.ingestion.sorted_runs import Run
from stator_core.engine.ingestion.tickets import Name, Ticket
from stator_core.errors import ResourceNotFoundException
from stator_core.model.keys.bounds import bound_key, bound_of
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, span_of
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.ingestion.file_maker import FileMaker
from stator_node.engine.replicas.file_transport import TransferFailed, ask
from stator_node.engine.storage.staged_files.staging import Staging
from stator_node.engine.transport.links import Links
from stator_node.pending import side_by_side
from stator_node.scheduler import Batches

if TYPE_CHECKING:
    from stator_core.engine.ingestion.index_files import Origin

logger = logging.getLogger(__name__)

INGESTED: Final = b"ingested"
TABLE_BYTES_MIN = 32 << 20  # The log takes a smaller table faster than workers start.
RUN_BYTES = 32 << 20
CHUNK_BYTES = 512 << 10
CHUNK_DIVISOR: Final = 4  # Chunks shrink by this factor while clients might wait behind them.
TICKETS_MAX: Final = 3  # for one run: a split or a new leader makes a ticket void
REQUEST_SECONDS: Final = 10.0
FILE_SECONDS: Final = 120.0  # to build or fetch: workers give way, and bytes may be limited
LATE_SECONDS: Final = 2.0  # for a replica that has not heard of its partition yet
TURN_SECONDS: Final = 120.0  # for a node that is busy with other files
LOOK_SECONDS: Final = 0.1


def is_large(table_bytes: int) -> bool:
    """Return whether a table of this size is filled faster by files than through its log."""
    return table_bytes >= TABLE_BYTES_MIN


# Gives a run to this node's own transfer, in place of the steps RUN, which would copy every byte.
HandOver = Callable[[Name, sorted_runs.Segments], None]
Confirm = Callable[[], Awaitable[None]]


class Written(NamedTuple):
    """What a sink has written: `items` with `size` bytes of JSON, up to the stored key `end`."""

    end: bytes
    items: int
    size: int


class FileSink(Protocol):
    async def write(self, table: Table, run: Run, batches: Batches) -> Written | None:
        """Write a run's first part durably. Return None if a file cannot be used now.

        Raises DynamoDBError, StorageFailed, OSError and NotRestorable.
        """


class LocalFileSink:
    """One process has no log to keep in step, so it ingests a file as soon as that is made."""

    def __init__(
        self,
        executor: ItemExecutor,
        staging: Staging,
        files: FileMaker,
        room_bytes: Callable[[], int],
        find: Callable[[str], Table | None],
    ) -> None:
        self._executor = executor
        self._staging = staging
        self._files = files
        self._room_bytes = room_bytes
        self._find = find

    async def write(self, table: Table, run: Run, batches: Batches) -> Written | None:
        if self._files.obstacle():
            return None
        while self._staging.is_behind():  # noqa: ASYNC110  # RocksDB has no callback.
            await asyncio.sleep(LOOK_SECONDS)
        check_disk_space(self._room_bytes())
        commit, stamp = self._executor.commit, self._executor.write_view().stamp()
        # Any group stores a mark above that timestamp, so that timestamps keep growing after a
        # restart.
        await commit.answer_after(commit.stage_together(()), b"")
        place = await self._staging.new_place(table.identifier)
        try:
            asked = place, "run", sorted_runs.encode(run), stamp
            items, size, file = await self._files.make(
                *asked, is_at_full_speed=batches.is_at_full_speed
            )
            is_wanted = partial(self._is_being_filled, table)
            if file is not None and not await self._staging.ingest(place, file, is_wanted):
                raise ResourceNotFoundException("The table is not being filled")
        finally:
            self._staging.clear(place)
        writes = self._executor.writes
        writes[table.identifier] = writes.get(table.identifier, 0) + items
        return Written(run[-1].end, items, size)

    def _is_being_filled(self, table: Table) -> bool:
        now = self._find(table.name)
        return now is not None and now.identifier == table.identifier and now.is_being_filled


class NotStaged(Exception):
    """A node has not done a step; the text says which, and why."""


class ClusterFileSink:
    def __init__(self, partition_calls: PartitionCalls, hand_over: HandOver | None = None) -> None:
        """`hand_over`: in a storage node."""
        self._hand_over = hand_over
        self._calls = partition_calls
        self._links = partition_calls.view.links
        self._obstacle = ""  # the last that was logged
        # Kept while it has a replica: a worker takes longer to start than to make a file.
        self._builder = ""

    async def write(self, table: Table, run: Run, batches: Batches) -> Written | None:
        return await self._write(table.name, run, batches)

    def seems_ready(self, identifier: int) -> bool:
        """Return whether the nodes of the first partition are up."""
        first = self._calls.view.partition_of(identifier, 0)
        return first is None or all(map(self._links.is_up, first.node_ids))

    async def write_entries(
        self, name: str, run: Run, batches: Batches, origin: Origin, confirm: Confirm
    ) -> Written | None:
        """Like `write`, for the named global index. `confirm` is step 3 of `index_files.py`."""
        return await self._write(name, run, batches, origin, confirm)

    async def _write(
        self,
        table_name: str,
        run: Run,
        batches: Batches,
        origin: Origin | tuple[()] = (),
        confirm: Confirm | None = None,
    ) -> Written | None:
        identifier, first = identifier_of(run[0].start), bound_of(run[0].start)
        send = partial(self._calls.send, identifier, (), span=span_of([run[0].start]))
        asked = b" ".join(b"%x" % each for each in (first[0], *origin))
        for _ in range(TICKETS_MAX):
            ticket = Ticket.from_json(await send(OperationCode.RUN_TICKET, asked))
            if not ticket.range.low <= first < ticket.range.high:
                await self._calls.view.poll()  # An index has split among the keys of that hash.
                continue
            if confirm is not None:
                await confirm()
            end = min(run[-1].end, bound_key(identifier, ticket.range.high))
            staging = _Staging(self._links, ticket, batches, self._hand_over)
            if self._builder not in ticket.nodes:
                self._builder = ticket.nodes[0]
            try:
                part = sorted_runs.within(run, run[0].start, end)
                built = await staging.stage(part, self._builder)
            except NotStaged as error:
                if self._obstacle != str(error):
                    logger.warning("items for table %s go through the log: %s", table_name, error)
                self._obstacle = str(error)
                return None
            self._obstacle, name = "", orjson.dumps(list(ticket.name))
            if not built.items or await send(OperationCode.RUN_INGEST, name) == INGESTED:
                return Written(end, built.items, built.size)
        return None


class _Staging:
    """Has all nodes of one ticket stage their file. Everything raises NotStaged."""

    def __init__(
        self, links: Links, ticket: Ticket, batches: Batches, hand_over: HandOver | None
    ) -> None:
        self._hand_over = hand_over
        self._links = links
        self._ticket = ticket
        self._batches = batches

    async def stage(self, run: Run, builder: str) -> Built:
        """On return every node has the file, or there are no items and none has.

        This node builds it if it can, and else `builder` if that can.
        """
        nodes, own = self._ticket.nodes, self._links.hello.sender_id
        if away := [each for each in nodes if not self._links.is_up(each)]:
            raise NotStaged(f"node {away[0]} cannot be reached")
        try:
            seal_names, by_seal = await self._open(), dict[str, list[str]]()
            for node_id in sorted(nodes, key=lambda it: (it != own, it != builder)):
                by_seal.setdefault(seal_names[node_id], []).append(node_id)
            files = await self._build(by_seal, run)
            for (seal_name, alike), file in zip(by_seal.items(), files, strict=True):
                await self._spread(seal_name, alike, file)
        except Exception, asyncio.CancelledError:  # Not GeneratorExit: the loop is gone by then.
            self._drop()
            raise
        if not files[0].items:
            self._drop()
        return files[0]

    def _drop(self) -> None:
        """Only `stage` may: once the ticket is given back, an entry may name the files."""
        body = messages.encode(Stage.DROP, self._ticket.name)
        for node_id in self._ticket.nodes:
            self._links.request(node_id, 0, OperationCode.RUN_STAGE, 0, body, REQUEST_SECONDS)

    async def _spread(self, seal_name: str, nodes: list[str], built: Built) -> None:
        """The first of these nodes has built the file."""
        if built.offered is not None:
            members = {"holder": nodes[0], "offered": built.offered, "seal_name": seal_name}
            await self._ask_all(nodes[1:], self._message(Stage.FETCH, b"", **members), FILE_SECONDS)
            await self._ask(nodes[0], self._message(Stage.CLOSE))

    async def _open(self) -> dict[str, str]:
        """Wait for a slot at each node. Returns the name of each one's seal."""
        now, body = asyncio.get_running_loop().time, self._message(Stage.OPEN)
        began = now()
        while True:
            seal_names = {}
            try:
                # Always in the same order, or two tasks could each hold what the other waits for.
                for node_id in sorted(self._ticket.nodes):
                    answer = orjson.loads(await self._ask(node_id, body))
                    if "waits_for" in answer:
                        break
                    seal_names[node_id] = answer["seal_name"]
                else:
                    return seal_names
            except NotStaged:
                if now() - began > LATE_SECONDS:
                    raise
            else:
                if now() - began > TURN_SECONDS:
                    raise NotStaged(f"node {node_id} still waits for {answer['waits_for']}")
            await asyncio.sleep(LOOK_SECONDS)

    async def _build(self, by_seal: dict[str, list[str]], run: Run) -> list[Built]:
        """The first node of each seal builds a file, and offers it if there are others."""
        nodes = [each[0] for each in by_seal.values()]
        checksum, offset, segments, others = xxh3_64(), 0, sorted_runs.encode(run), nodes
        own = self._links.hello.sender_id
        if self._hand_over is not None and own in nodes:
            self._hand_over(self._ticket.name, segments)
            others = [each for each in nodes if each != own]
        self._batches.begin()
        for chunk in self._chunks(segments) if others else ():
            checksum.update(chunk)
            await self._ask_all(others, self._message(Stage.RUN, chunk, offset=offset))
            offset += len(chunk)
            await self._batches.give_way()
        build = partial(
            self._message,
            Stage.BUILD,
            stamp=self._ticket.stamp,
            checksum=checksum.intdigest(),
            is_at_full_speed=self._batches.is_at_full_speed,
        )
        answers = await side_by_side(
            self._ask(first, build(seal_name=seal_name, offers=bool(alike)), FILE_SECONDS)
            for seal_name, (first, *alike) in by_seal.items()
        )
        return [Built(*orjson.loads(each)) for each in answers]

    def _chunks(self, segments: sorted_runs.Segments) -> Iterator[bytes]:
        parts: list[memoryview] = []
        room = self._chunk_bytes()
        for segment in segments:
            rest = memoryview(segment)
            while len(rest) >= room:
                yield b"".join([*parts, rest[:room]])
                rest, parts, room = rest[room:], [], self._chunk_bytes()
            parts.append(rest)
            room -= len(rest)
        yield b"".join(parts)

    def _chunk_bytes(self) -> int:
        return CHUNK_BYTES // (CHUNK_DIVISOR if self._batches.are_clients_served else 1)

    def _message(self, step: Stage, content: bytes = b"", **members: Any) -> bytes:
        return messages.encode(step, self._ticket.name, content, **members)

    async def _ask_all(
        self, nodes: list[str], body: bytes, seconds: float = REQUEST_SECONDS
    ) -> list[bytes]:
        return await side_by_side(self._ask(each, body, seconds) for each in nodes)

    async def _ask(self, node_id: str, body: bytes, seconds: float = REQUEST_SECONDS) -> bytes:
        try:
            async with asyncio.timeout(seconds):  # A request to this node itself has no other.
                return await ask(self._links, node_id, 0, OperationCode.RUN_STAGE, body, seconds)
        except TimeoutError:
            raise NotStaged(f"node {node_id} does not answer") from None
        except TransferFailed as error:
            raise NotStaged(f"node {node_id}: {error}") from None
