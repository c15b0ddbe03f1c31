"""Gathers the runs of a copy where another Region's calls arrive, and has them ingested as files.

`copy_messages.py` in the core has the calls. A run is held in memory, so no disk sees its plain
values, and only a few are taken at a time. A sender whose run is lost here begins that run again.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

import orjson

from stator_core.engine.ingestion import copied_items, sorted_runs
from stator_core.engine.ingestion.sorted_runs import Piece
from stator_core.engine.scheduling import Clients, WorkClass
from stator_core.errors import (
    DynamoDBError,
    ResourceNotFoundException,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.features.global_tables.copy_messages import Chunk, Message, Step
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import PREFIX_BYTES
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.ingestion.file_sinks import FileSink
from stator_node.interfaces import StorageFailed
from stator_node.scheduler import Batches
from stator_node.silence_timers import SilenceTimers

logger = logging.getLogger(__name__)

RUNS_MAX = 4
RUN_BYTES_MAX: Final = 24 << 20
CHUNKS_MAX: Final = 1_024
ANSWER_SECONDS: Final = 3.0  # A link waits longer.
SILENT_SECONDS = 60.0


@dataclass(slots=True)
class _Run:
    owner: tuple[int, int]  # the table's identifier here, and the partition's id at the source
    chunks: dict[int, Chunk] = field(default_factory=dict)
    ingesting: asyncio.Task[int | DynamoDBError] | None = None


class RunReceiver:
    """Receives the runs of copies in one process.

    `served` counts its clients' units or requests, to which chunks give way.
    """

    def __init__(self, sink: FileSink, served: Callable[[], float]) -> None:
        self._sink = sink
        self._clients = Clients(served)
        self._runs: dict[str, _Run] = {}
        self._silence = SilenceTimers(SILENT_SECONDS, self._end)

    async def take(self, table: Table, message: Message) -> bytes:
        """Answer one call of a copy, whose sender the table has admitted. Raises DynamoDBError."""
        if not table.is_being_filled:
            raise ResourceNotFoundException("The replica's copy has ended")
        if message.step is Step.OPEN:
            return orjson.dumps({"run": self._open((table.identifier, message.number))})
        run = self._runs.get(message.run)
        if run is None or run.owner[0] != table.identifier:
            raise ServiceUnavailable("That Region has lost a run of the copy")
        self._silence.restart(message.run)
        if message.step is Step.CHUNK:
            _add(run, message.number, message.chunk)
            return b"{}"
        if run.ingesting is None:
            pieces = _pieces_of(run, message.number)
            run.ingesting = asyncio.create_task(self._ingest(table, pieces))
        done, _ = await asyncio.wait([run.ingesting], timeout=ANSWER_SECONDS)
        if not done or run.ingesting.cancelled():
            return orjson.dumps({"taken": None})
        self._end(message.run)
        if isinstance(taken := run.ingesting.result(), DynamoDBError):
            raise taken
        return orjson.dumps({"taken": taken})

    def stop(self) -> None:
        for name in tuple(self._runs):
            self._end(name)

    def _open(self, owner: tuple[int, int]) -> str | None:
        for name in [name for name, each in self._runs.items() if each.owner == owner]:
            self._end(name)  # Its sender has begun again, or has a successor.
        if len(self._runs) >= RUNS_MAX:
            return None
        self._runs[name := machine.new_uuid().hex] = _Run(owner)
        self._silence.restart(name)
        return name

    async def _ingest(self, table: Table, pieces: list[Piece]) -> int | DynamoDBError:
        """Ingest a run. Return how many whole pieces the table has, or an error to try again."""
        rest, batches = pieces, Batches(WorkClass.JOBS, self._clients)
        try:
            while rest and (written := await self._sink.write(table, rest, batches)):
                rest = sorted_runs.within(rest, written.end, rest[-1].end)
        except DynamoDBError as error:
            if rest is pieces:
                return error
        except (StorageFailed, OSError, NotRestorable, ValueError) as error:
            logger.warning("items for table %s go through the log: %s", table.name, error)
        return len(pieces) - len(rest)

    def _end(self, name: str) -> None:
        if (run := self._runs.pop(name, None)) is not None:
            self._silence.cancel(name)
            if run.ingesting is not None:
                run.ingesting.cancel()


def _add(run: _Run, number: int, chunk: Chunk) -> None:
    size = len(chunk.packed) + sum([len(each.packed) for each in run.chunks.values()])
    if size > RUN_BYTES_MAX or not 0 <= number < CHUNKS_MAX:
        raise ValidationException("The run of the copy is too large")
    run.chunks[number] = chunk


def _pieces_of(run: _Run, count: int) -> list[Piece]:
    if not run.chunks or len(run.chunks) != count or max(run.chunks) >= count:
        raise ValidationException("The run of the copy lacks a chunk")
    pieces = [
        Piece(start, end, (), copied_items.NAME, packed).for_table(run.owner[0])
        for _, (start, end, packed) in sorted(run.chunks.items())
    ]
    is_joined = all(one.end == other.start for one, other in itertools.pairwise(pieces))
    if not is_joined or not all(
        len(it.start) >= PREFIX_BYTES and it.start < it.end for it in pieces
    ):
        raise ValidationException("The chunks of the copy do not follow each other")
    return pieces
