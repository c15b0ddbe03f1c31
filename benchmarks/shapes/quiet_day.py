"""The CPU time of a quiet server's minute after days of trims, compared with its first trims.

A real process trims at most once a second, so only this shape runs in the benchmark's own process.
A table has a stream and gets one write a minute. The engine of `stator local` runs on RocksDB,
with a clock that this program moves. A minute is its writes and trims, with RocksDB's own threads.
The two servers alternate, because a machine's speed drifts by more than their difference.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from shapes.figures import Figure
from shapes.subjects import Run
from stator_core.engine.housekeeping import Mode
from stator_node.cli import commands
from stator_node.engine.local.router import Router
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.movable_clock import MovableClock
from stator_node.pending import answer_to
from stator_node.processes.features import Features
from stator_node.processes.local import local_control
from stator_node.roles.settings import LocalSettings

DAY_MINUTES = 24 * 60
MEASURED_MINUTES = 256  # as many trims of one table as lie between two flushes
STEP_SECONDS = 61  # A feed is trimmed when it is more than a minute behind.
TABLE = {
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
}


class QuietServer:
    def __init__(self, folder: Path) -> None:
        flags = f"--folder={folder}", "--test-clock", "--no-sync", "--table-delay-seconds=0"
        settings = commands.parse(["local", *flags])
        assert isinstance(settings, LocalSettings)
        self.store = RocksItemStore(folder)
        self._role, self._data = role, data = local_control(
            settings, Features(settings), self.store
        )
        streams = StreamOperations(data.streams, role.clock, data.executor)
        self._router = Router(role.catalog, data.executor, role.life, streams, role.operations)
        self._minutes = 0
        self._housekeeper = Housekeeper(self.store)

    async def call(self, operation: str, **body: Any) -> None:
        await answer_to(self._router.execute(operation, body, self._role.caller))

    async def minute(self) -> float:
        """Live through one minute, and return its CPU time."""
        began, clock = time.process_time(), self._role.clock
        assert isinstance(clock, MovableClock)
        self._minutes += 1
        clock.follow(self._minutes * STEP_SECONDS)
        item = {"pk": {"S": "only"}, "minute": {"N": str(self._minutes)}}
        for name in self._role.catalog.tables:
            await self.call("PutItem", TableName=name, Item=item)
        self._data.streams.keep()
        await self._housekeeper.round(Mode.CALM if self._minutes % 60 else Mode.HOURLY)
        return time.process_time() - began


async def compare(folder: Path, days: int) -> float:
    young, aged = QuietServer(folder / "young"), QuietServer(folder / "aged")
    for server, trimmed_days in ((young, 0), (aged, days)):
        await server.call("CreateTable", TableName="Quiet", **TABLE)
        for _ in range((1 + trimmed_days) * DAY_MINUTES):  # A stream keeps its first day.
            await server.minute()
    pairs = [(await young.minute(), await aged.minute()) for _ in range(MEASURED_MINUTES)]
    young.store.close()
    aged.store.close()
    return sum(later for _, later in pairs) / sum(first for first, _ in pairs)


def quiet_day(run: Run) -> Iterator[Figure]:
    if run.zones == 1 and not (run.commit or run.is_encrypted or run.is_released):
        days = run.scaled(1)
        what = f"CPU time of a minute after {days * DAY_MINUTES:,} trims, over a new server's"
        yield Figure(what, asyncio.run(compare(run.directory, days)), 1.1)
