"""The table Music on a `Node` or a `SmallCluster`, and what it held when, to check its archive."""

from __future__ import annotations

import asyncio

import orjson

from stator_core.clock import stamp_at
from stator_core.features.backups.archive.timelines import Moment
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.reading.reader import Reader
from support.backups.memory_store import at_once


async def away(_verb, _name):
    raise StoreFailed("the store does not answer")


class ArchivedTable:
    def __init__(self, process):
        self.process = process
        self.archive = process.object_store.archive
        self.reader = Reader(self.archive)
        self.items = {}
        self.history = []

    @property
    def archive_manager(self):
        return self.process.archive_manager

    @property
    def table(self):
        return self.process.catalog.tables["Music"]

    @property
    def window(self):
        return self.archive_manager.window(self.table)

    def now(self):
        return stamp_at(int(self.process.clock.now() * 1000))

    def names(self, part):
        return sorted(name for name in self.archive.objects if part in name)

    def store_is_away(self, is_away=True):
        self.archive.before = away if is_away else at_once

    async def put(self, keys, value):
        call = getattr(self.process, "call", None) or self.process.execute
        for key in keys:
            item = {"pk": {"S": key}, "sk": {"S": "1"}, "v": {"S": value}}
            await call("PutItem", TableName="Music", Item=item)
            self.items[key] = value
        await asyncio.sleep(0.01)
        if self.window:
            self.history.append((Moment(self.window.timeline, self.now()), dict(self.items)))
        await asyncio.sleep(0.01)

    async def backup(self, name):
        await self.archive_manager.retain_now(name, self.table, {"of": name})
        async with asyncio.timeout(20):
            return await self.archive_manager.until_whole(name)

    async def restored(self, moment):
        async with self.reader.state(moment) as state:
            items = [orjson.loads(item) async for batch in state.items() for _, item, _ in batch]
        return {item["pk"]["S"]: item["v"]["S"] for item in items}

    async def check_history(self):
        """Five seconds later the store alone gives every moment."""
        await asyncio.sleep(5)
        assert self.history
        for moment, items in self.history:
            assert await self.restored(moment) == items
        assert self.archive_manager.status()["trouble"] is None
