"""The table Music with both kinds of index, on a `Node` or a `SmallCluster`, and its restores."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.engine import scheduling
from stator_core.errors import DynamoDBError
from stator_node.features.backups.archive.reading import state
from stator_node.features.backups.archive.writing import archiver, slices
from stator_node.features.backups.jobs import tasks
from support import virtual_hosts
from support.engine.scripted_links import LoopClock
from support.one_node import Node, item, table_body
from support.table_bodies import index

MUSIC = table_body(
    LocalSecondaryIndexes=[index("local", "pk", "b")], GlobalSecondaryIndexes=[index("global", "b")]
)
LATEST = {"SourceTableName": "Music", "UseLatestRestorableTime": True}
ITEMS = [item(f"{number:02}", b=number) for number in range(25)]


def in_small_steps(patch):
    """Each item is a slice of a base, a batch, and a step of a task."""
    patch.setattr(slices, "OBJECT_BYTES", 1)
    patch.setattr(state, "BATCH_ITEMS", 1)
    patch.setattr(scheduling, "BATCH_ITEMS", 1)
    patch.setattr(tasks, "STEP_BYTES", 1)
    patch.setattr(archiver, "SEGMENT_BYTES", 1)


class Restoring:
    def __init__(self, process=None, **options):
        self.process = process or Node(clock=LoopClock(), **options)
        self.archive = self.process.object_store.archive

    async def call(self, operation, **body):
        call = getattr(self.process, "call", None) or self.process.execute
        return await call(operation, **body)

    async def refusal(self, operation, **body):
        with pytest.raises(DynamoDBError) as raised:
            await self.call(operation, **body)
        return f"{raised.value.name()}: {raised.value.message}"

    @property
    def tables(self):
        return self.process.catalog.tables

    async def until(self, is_so):
        async with asyncio.timeout(60):
            while not is_so():  # noqa: ASYNC110
                await asyncio.sleep(0.05)

    async def make_music(self, items=ITEMS):
        """With recovery, and the backup `arn`."""
        await self.call("CreateTable", **MUSIC)
        await self.until(lambda: self.tables["Music"].status == "ACTIVE")
        puts = [{"PutRequest": {"Item": each}} for each in items]
        await self.call("BatchWriteItem", RequestItems={"Music": puts})
        await self.set_recovery(True)
        made = await self.call("CreateBackup", TableName="Music", BackupName="winter")
        self.arn = made["BackupDetails"]["BackupArn"]
        await self.until(
            lambda: all(
                pin.whole_at for pin in self.process.archive_manager.retained_points.values()
            )
        )
        return self

    async def set_recovery(self, is_on):
        desired = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": is_on}}
        return await self.call("UpdateContinuousBackups", TableName="Music", **desired)

    def give_up_timeline(self):
        """Music goes on with a new timeline, as after a gap. Returns it as it was."""
        table = self.tables["Music"]
        self.process.archive_manager._give_up(table, table.archive_timeline)
        return table

    async def restart(self):
        old = self.process
        self.process = Node(await old.crash(), object_store=old.object_store, clock=old.clock)

    def hold_slices(self, after=0):
        """So many more readings of a slice are answered; the others when the event is set."""
        free, self.slices_read = asyncio.Event(), 0

        async def before(verb, name):
            if verb == "get" and "/slices/" in name:
                self.slices_read += 1
                if self.slices_read > after:
                    await free.wait()

        self.archive.before = before
        return free

    async def restore(self, target="Copy", **source):
        return (await self.call("StatorRestore", TargetTableName=target, **source))["Restore"]

    async def progress(self):
        return (await self.call("StatorDescribeArchive"))["Restores"][-1]

    async def ended(self):
        await self.until(lambda: not self.process.backups.jobs.running())
        return await self.progress()

    async def check_copy(self, name="Copy", items=ITEMS):
        shown = await self.ended()
        assert (shown["Status"], shown["Items"], shown["Percent"]) == ("COMPLETED", len(items), 100)
        for of in ({}, {"IndexName": "local"}, {"IndexName": "global"}):
            found = (await self.call("Scan", TableName=name, **of))["Items"]
            assert sorted(found, key=lambda each: (each["pk"]["S"], each["sk"]["S"])) == items


def with_music(story):
    """A test of `story(music)`, on one process in virtual time."""

    async def main():
        await story(await Restoring().make_music())

    def test():
        virtual_hosts.run(main())

    return test
