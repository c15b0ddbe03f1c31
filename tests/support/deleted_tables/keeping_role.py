"""The control role of one process in virtual time, which deletes tables and keeps them."""

import asyncio
import shutil
from contextlib import asynccontextmanager, closing
from types import SimpleNamespace

from stator_node import machine
from stator_node.cli.commands import parse
from stator_node.clock import SystemClock
from stator_node.features.deleted_tables.feature import DeletedTables
from stator_node.memory import MemoryItemStore
from stator_node.pending import as_pending
from stator_node.processes.features import Features
from stator_node.processes.local import local_control
from support.table_bodies import NOW, create_body


class KeepingRole:
    """`ahead` is by how many seconds its wall clock is wrong."""

    def __init__(self, folder):
        self._folder, self._store, self.ahead, self.disk_looks = folder, MemoryItemStore(), 0, 0

    def _disk_usage(self, _):
        self.disk_looks += 1
        return SimpleNamespace(total=1 << 40, free=1 << 39)

    @asynccontextmanager
    async def running(self, *flags):
        time = asyncio.get_running_loop().time
        clock = SimpleNamespace(now=lambda: NOW + time() + self.ahead, monotonic=time)
        machine.STAND_INS.set({shutil.disk_usage: self._disk_usage, SystemClock: lambda: clock})
        settings = parse(["local", f"--folder={self._folder}", "--table-delay-seconds=0", *flags])
        features = Features(settings)
        self.role, data = local_control(settings, features, self._store)
        self.keeping = features.all[0].find(DeletedTables).keeping
        with closing(data.commit):
            await self.role.start()
            try:
                yield self
            finally:
                await self.role.stop()

    async def call(self, operation, **body):
        answer = await as_pending(self.role.operations[operation](body, self.role.caller))
        await asyncio.sleep(0.01)
        return answer

    async def churn(self, *names):
        for name in names:
            await self.call("CreateTable", **create_body(TableName=name))
            await self.call("DeleteTable", TableName=name)

    async def kept_after(self, seconds):
        await asyncio.sleep(seconds)
        return [each.name for each in self.role.catalog.kept()]
