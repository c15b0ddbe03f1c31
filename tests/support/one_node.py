"""A whole node without disk, servers or real time: catalog, replica, table lifecycle and router.

Imported by tests/node. `Node(store)` starts on what a store holds, as a restart would.
"""

from __future__ import annotations

import asyncio
from typing import Any

import orjson

from stator_core.engine.scheduling import Clients
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.ingestion.file_maker import FileMaker
from stator_node.engine.ingestion.file_sinks import LocalFileSink
from stator_node.engine.local.expiries import LocalExpiries
from stator_node.engine.local.router import Router
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.local.table_work import LocalTableWork
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.engine.tables.statistics import TableCounter
from stator_node.features.backups.archive.local import LocalPartitions
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.jobs.item_sinks import LocalSink
from stator_node.features.backups.jobs.service import BackupService
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from stator_node.pending import Pending
from support.backups.memory_store import MemoryStore
from support.storage.slow_disk import LoopSyncs, SlowDisk
from support.table_bodies import attributes, create_body, keys

ACCOUNT = "123456789012"
CALLER = Caller("AKIATEST", ACCOUNT, "eu-west-2", "localhost:8000")
DELAY_SECONDS = 1.0


class Node:
    """One process' parts over one store."""

    def __init__(
        self, store: SlowDisk | None = None, *, sync: bool = True, object_store=None, clock=None
    ) -> None:
        loop = asyncio.get_running_loop()
        self.store = store or SlowDisk()
        self.clock = clock or ManualClock()
        self.catalog = Catalog(self.store)
        self.counter = TableCounter(self.store, self.clock)
        self.commit = GroupCommit(self.store, loop, self.clock, sync=sync, thread=LoopSyncs)
        self.executor = ItemExecutor(
            self.commit, loop, self.clock, self.commit.stamps, self.counter.writes
        )
        self.life = TableLifecycle(
            self.catalog,
            LocalTableWork(self.catalog, self.executor, self.counter),
            self.clock,
            delay_seconds=DELAY_SECONDS,
            account=ACCOUNT,
        )
        self.streams = LocalStreams(self.catalog, self.commit, self.clock)
        self.object_store = object_store or MemoryStore()
        self.free_bytes = 1 << 40
        archive = self.object_store.archive, self.clock
        parts = self.catalog, self.commit, self.streams, *archive
        partitions = LocalPartitions(*parts, lambda: self.free_bytes)
        self.archive_manager = ArchiveManager(self.store, self.catalog, partitions, *archive)
        self.keeping = loop.create_task(self.archive_manager.run())
        sink = LocalSink(self.executor, lambda: self.free_bytes, self.catalog.serving)
        parts = self.store, self.catalog, self.life, sink, self.archive_manager
        scan = lambda body, caller: self.router.execute("Scan", body, caller)
        self.walker = walker = Walker(self.store)
        by_files = walker.staging, FileMaker(walker, Clients(float)), lambda: self.free_bytes
        file_sink = LocalFileSink(self.executor, *by_files, self.catalog.tables.get)
        own = {"consumed": self.executor.meters.consumed, "file_sink": file_sink}
        self.backups = BackupService(*parts, self.object_store, self.clock, scan, **own)
        self.backing_up = loop.create_task(self.backups.run())
        self.router = Router(
            self.catalog,
            self.executor,
            self.life,
            StreamOperations(self.streams, self.clock, self.executor),
            self.backups.operations(),
        )
        self.expiries = LocalExpiries(self.catalog, self.executor, self.clock)
        self.life.resume()

    def send(self, operation: str, body: dict[str, Any]) -> bytes | Pending[bytes]:
        """Execute an operation; what comes back may be on its way yet."""
        return self.router.execute(operation, body, CALLER)

    async def call(self, operation: str, **body: Any) -> dict[str, Any]:
        """Execute an operation and wait for its answer."""
        answer = self.send(operation, body)
        text = answer if isinstance(answer, bytes) else await answer
        return orjson.loads(text) if text else {}

    async def create(self, body: dict[str, Any]) -> Table:
        """Create a table and wait until it is ACTIVE."""
        await self.call("CreateTable", **body)
        await self.rest()
        return self.catalog.tables[body["TableName"]]

    async def status(self, name: str = "Music") -> str:
        shown = await self.call("DescribeTable", TableName=name)
        return str(shown["Table"]["TableStatus"])

    async def rest(self) -> None:
        """Let the work on tables come to its end."""
        await asyncio.gather(*self.life._tasks.values())

    async def crash(self) -> SlowDisk:
        """End without a word; what was not synced is lost. Returns the store for the next start."""
        self.store.release()
        self.keeping.cancel()
        self.backing_up.cancel()
        self.backups.jobs.stop()
        await asyncio.wait([self.keeping, self.backing_up])
        await self.life.stop()
        self.commit.close()
        self.store.lose_power()
        return self.store


def item(pk: str = "a", sk: str = "1", **more: Any) -> dict[str, Any]:
    """An item of a table with the keys pk and sk; `n=5` is a number, `s="x"` a string."""
    attributes: dict[str, Any] = {"pk": {"S": pk}, "sk": {"S": sk}}
    for name, value in more.items():
        attributes[name] = {"S": value} if isinstance(value, str) else {"N": str(value)}
    return attributes


def key(pk: str = "a", sk: str = "1") -> dict[str, Any]:
    return item(pk, sk)


def table_body(name: str = "Music", **indexes: Any) -> dict[str, Any]:
    """CreateTable of an on-demand table with keys pk and sk, and with what its indexes need.

    `LocalSecondaryIndexes` and `GlobalSecondaryIndexes` as in the request; `b` is a number.
    """
    named = {"pk", "sk"}
    for member in indexes.values():
        for one in member:
            named.update(part["AttributeName"] for part in one["KeySchema"])
    types = {one: "N" if one == "b" else "S" for one in sorted(named)}
    return create_body(
        TableName=name,
        KeySchema=keys("pk", "sk"),
        AttributeDefinitions=attributes(**types),
        **indexes,
    )
