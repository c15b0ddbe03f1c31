"""An `ArchivedTable` on one process in virtual time: restarts, copies, and hours that pass."""

import asyncio

from stator_node.interfaces import FAMILIES
from support.backups.archived_table import ArchivedTable
from support.engine.scripted_links import LoopClock
from support.one_node import Node, table_body
from support.storage.slow_disk import SlowDisk


class SetClock(LoopClock):
    ahead = 0

    def now(self):
        return super().now() + self.ahead


async def music(days=35, **members):
    node = Node(clock=SetClock())
    await node.create(table_body() | members)
    it = ArchivedTable(node)
    await it.put("abc", "first")
    await it.archive_manager.set_recovery(it.table, days)
    return it


async def restart(it):
    old = it.process
    it.process = Node(await old.crash(), object_store=old.object_store, clock=old.clock)
    await asyncio.sleep(6)  # Its stamps begin up to five seconds ahead.


async def hours_pass(hours):
    asyncio.get_running_loop().jumping.now += hours * 3600
    await asyncio.sleep(8)


def copy_of(it):
    """Copies its folder now. Returns what starts a process on the copy, with the same archive."""
    old, items, disk = it.process, dict(it.items), SlowDisk()
    disk.write([(f, *e) for f in FAMILIES for e in old.store.cursor(f, b"", b"\xff")], sync=True)

    def start():
        copy = ArchivedTable(Node(disk, object_store=old.object_store, clock=old.clock))
        copy.items = items
        return copy

    return start
