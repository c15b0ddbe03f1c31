"""Records and jobs after a recovery, in the whole product on simulated machines."""

import asyncio
import contextlib
import json
from functools import partial

import pytest

from simulation.product import limits
from simulation.product.client import Refused
from simulation.product.judge.revisions import ShownStatuses
from simulation.product.outside import BUCKET
from simulation.product.plan import Plan
from simulation.product.run import Run, outcome_of, undisturbed
from simulation.product.steps.tables import unfinished
from simulation.quorum_recovery.recovery_world import INDEX, STREAM, item_of

pytestmark = pytest.mark.long
also = partial(pytest.param, marks=pytest.mark.thorough)

SYSTEM, KEYS = "stator:system", [f"k{number:02}" for number in range(50)]
DEFINED = [{"AttributeName": each, "AttributeType": "S"} for each in ("pk", "g")]
DEFINITION = {
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "AttributeDefinitions": DEFINED[:1],
    "BillingMode": "PAY_PER_REQUEST",
}
INDEXED = {"AttributeDefinitions": DEFINED, "GlobalSecondaryIndexes": [INDEX]}
SMALL_STEPS = {"feed_batch_entries": 2, "job_step_bytes": 100, "slice_bytes": 500}


class Pool(Run):
    """Follows a story in place of a plan's steps."""

    async def _main(self):
        self.has_clients, self.region = False, self.regions[0]
        try:
            await self.story(self)
        except Refused as error:  # A run would take it for the end of a step.
            raise AssertionError(error) from error

    def ask(self, operation, table=None, **body):
        named = {"TableName": table} if table else {}
        return self.client.call(self.region, operation, **named, **body)

    async def until(self, text, *asked, **body):
        while text not in str(shown := await self.ask(*asked, **body)):
            await self.client.wait(f"no {text} in {shown}")
        return shown

    async def active(self, name):
        while left := unfinished(shown := (await self.ask("DescribeTable", name))["Table"]):
            await self.client.wait(f"{name} is {left}")
        return shown

    async def create(self, name="Music", attributes=None, **members):
        await self.ask("CreateTable", name, **DEFINITION | members)
        shown = await self.active(name)
        puts = [{"PutRequest": {"Item": item_of(key) | (attributes or {})}} for key in KEYS]
        for some in (puts[:25], puts[25:]):
            await self.ask("BatchWriteItem", RequestItems={name: some})
        return shown

    async def keys(self, name="Music", **members):
        found = await self.ask("Scan", name, **members or {"ConsistentRead": True})
        return sorted(each["pk"]["S"] for each in found["Items"])

    async def back_up(self):
        made = await self.ask("CreateBackup", "Music", BackupName="backup")
        await self.until(
            "AVAILABLE",
            "DescribeBackup",
            **(arn := {"BackupArn": made["BackupDetails"]["BackupArn"]}),
        )
        return arn

    def upload(self):
        lines = "\n".join(json.dumps({"Item": item_of(key)}) for key in KEYS)
        self.region.outside.store.bucket(BUCKET).objects["in.json"] = lines.encode()
        return {"S3Bucket": BUCKET, "S3KeyPrefix": "in.json"}

    def holders(self, name):
        """Return the nodes of a table's only partition. The last is alone in its zone."""
        has = lambda it: it.state and it.state.descriptor.table_name == name
        found = [each for each in self.region.processes("node") if any(map(has, each.replicas))]
        return sorted(found, key=lambda each: each.zone)

    async def until_held(self, name):
        while len(self.holders(name)) < 3:  # noqa: ASYNC110  # Nothing announces it.
            await asyncio.sleep(0.001)

    async def until_stored(self, name, count):
        node = self.holders(name)[0]
        states = (each.state for each in node.replicas if each.state)
        bounds = next(it for it in states if it.descriptor.table_name == name).item_bounds()
        while len([*node.store.cursor("items", *bounds)]) < count:  # noqa: ASYNC110  # Likewise.
            await asyncio.sleep(0.001)

    @contextlib.contextmanager
    def missed_by_the_survivor_of(self, name):
        with (survivor := self.holders(name)[-1]).down():
            yield
            for each in self.holders(name):
                each.lose()
                self.region.add("node", each.zone)
        self.note(f"{survivor} survives")

    async def recover(self):
        """Return the names that the plan lists."""
        await asyncio.sleep(6)
        self.allow_time()
        plan = await self.ask("StatorDescribeQuorumLoss")
        await self.ask("StatorRecoverQuorum", PlanId=plan["PlanId"])
        if SYSTEM in (listed := {each["Name"] for each in plan["Partitions"]}):
            self.statuses = ShownStatuses()  # The records of some are lost.
        return listed

    async def notes(self):
        while not (shown := (await self.client.command(self.region, "status"))["recoveries"]):
            await self.client.wait("no recovery is shown")
        return shown[-1]["Notes"]


@pytest.fixture
def follow(tmp_path):
    def run(story, nodes, **further_limits):
        with limits.in_force(SMALL_STEPS), undisturbed():
            pool = Pool(Plan(1, (nodes,), limits=SMALL_STEPS | further_limits), tmp_path, False)
            pool.story = story
            outcome = outcome_of(pool)
        assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])

    return run


async def begin_copy(pool, job):
    """Begin to fill the table Copy, and return what takes its source away."""
    await pool.create(**INDEXED)
    if job == "restore":
        arn = await pool.back_up()
        await pool.ask("RestoreTableFromBackup", TargetTableName="Copy", **arn)
    else:
        table = {"TableName": "Copy"} | DEFINITION | INDEXED
        source = {"S3BucketSource": pool.upload(), "InputFormat": "DYNAMODB_JSON"}
        await pool.ask("ImportTable", ClientToken="t", TableCreationParameters=table, **source)
    await pool.until_held("Copy")

    async def remove_source():
        if job == "restore":
            await pool.ask("DeleteBackup", **arn)
        pool.region.outside.store.bucket(BUCKET).objects.clear()
        await asyncio.sleep(3)

    return remove_source


@pytest.mark.parametrize("job", ["restore", also("import")])
def test_a_job_that_had_ended_leaves_its_table_alone(follow, job):
    async def story(pool):
        remove_source = await begin_copy(pool, job)
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.active("Copy")
            await pool.ask("DeleteItem", "Copy", Key={"pk": {"S": KEYS[0]}})
            await pool.ask("UpdateTable", "Copy", DeletionProtectionEnabled=True)
            await remove_source()

        assert "Copy" not in await pool.recover()

        await pool.until("'Jobs': []", "StatorDescribeArchive")
        assert (await pool.active("Copy"))["DeletionProtectionEnabled"]
        assert await pool.keys("Copy") == await pool.keys("Copy", IndexName="by-g") == KEYS[1:]
        listed = (await pool.ask("ListBackups"))["BackupSummaries"]
        assert [each["BackupStatus"] for each in listed] == ["CREATING"] * (job == "restore")
        for each in listed:  # Its data is gone, but nothing proves that it was deleted.
            await pool.ask("DeleteBackup", BackupArn=each["BackupArn"])
        assert (await pool.ask("ListBackups"))["BackupSummaries"] == []

    follow(story, 5)


@pytest.mark.parametrize("job, nodes", [("restore", 5), also("import", 3)])
def test_a_job_whose_table_has_lost_items_begins_again(follow, job, nodes):
    async def story(pool):
        await begin_copy(pool, job)
        with pool.missed_by_the_survivor_of("Copy"):
            await pool.until_stored("Copy", len(KEYS))
            await asyncio.sleep(0.02)

        assert (SYSTEM in await pool.recover()) == (nodes == 3)

        assert not (await pool.active("Copy"))["DeletionProtectionEnabled"]
        assert await pool.keys("Copy") == await pool.keys("Copy", IndexName="by-g") == KEYS

    follow(story, nodes)


@pytest.mark.thorough
def test_a_failed_job_keeps_a_table_that_may_have_served(follow):
    async def story(pool):
        remove_source = await begin_copy(pool, "restore")
        await asyncio.sleep(0.5)
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.active("Copy")
            await remove_source()

        await pool.recover()

        assert "check that it has all its items" in (await pool.notes())["Copy"]
        assert (await pool.active("Copy"))["DeletionProtectionEnabled"]
        assert await pool.keys("Copy") == await pool.keys("Copy", IndexName="by-g") != []

    follow(story, 3)


@pytest.mark.parametrize("nodes, is_switched_off", [(5, True), (3, True), also(5, False)])
def test_a_survivor_expires_items_only_by_a_confirmed_setting(follow, nodes, is_switched_off):
    async def story(pool):
        def switch(is_on):
            wanted = {"Enabled": is_on, "AttributeName": "at"}
            return pool.ask("UpdateTimeToLive", "Music", TimeToLiveSpecification=wanted)

        await pool.ask("ListTables")
        await pool.create(attributes={"at": {"N": str(int(pool.node.clock.now()) + 12)}})
        await switch(True)
        await asyncio.sleep(1)
        with pool.missed_by_the_survivor_of("Music"):
            await (switch(False) if is_switched_off else asyncio.sleep(0))
        with (supervisor := pool.region.processes("supervisor")[0]).down():
            supervisor.lose_disk()
            assert (SYSTEM in await pool.recover()) == (nodes == 3)
            await asyncio.sleep(10)
            assert await pool.keys() == KEYS

        assert ("is switched off" in str(await pool.notes())) == (nodes == 3)
        await asyncio.sleep(5)
        assert await pool.keys() == KEYS * is_switched_off

    follow(story, nodes)


@pytest.mark.parametrize("has_ended", [False, also(True)])
def test_an_interrupted_backfill_begins_again_and_the_check_waits_for_it(follow, has_ended):
    async def story(pool):
        await pool.create()
        added = {
            "AttributeDefinitions": DEFINED,
            "GlobalSecondaryIndexUpdates": [{"Create": INDEX}],
        }
        await pool.ask("UpdateTable", "Music", **added)
        await pool.until_held("Music/by-g")
        with pool.missed_by_the_survivor_of("Music/by-g"):
            if has_ended:
                await pool.active("Music")
            await pool.until_stored("Music/by-g", 30)

        assert "Music" not in await pool.recover()

        (shown,) = (await pool.until("LastCheck", "StatorDescribeChecks", "Music"))["Tables"]
        assert [each["IndexName"] for each in shown["LastCheck"]["Indexes"]] == ["by-g"]
        assert shown["LastCheck"]["Result"] == "CONSISTENT"
        assert await pool.keys(IndexName="by-g") == KEYS

    follow(story, 5)


def test_old_jobs_and_triggers_undo_nothing_and_no_backup_is_lost(follow):
    async def story(pool):
        shown, on = await pool.create(**STREAM | INDEXED), {"PointInTimeRecoveryEnabled": True}
        await pool.ask("UpdateContinuousBackups", "Music", PointInTimeRecoverySpecification=on)
        old, records = await pool.back_up(), pool.region.outside.records
        source = {"EventSourceArn": shown["LatestStreamArn"], "StartingPosition": "TRIM_HORIZON"}
        uuid = (await pool.ask("lambda:POST", FunctionName="first", **source))["UUID"]
        await pool.ask("ExportTableToPointInTime", TableArn=shown["TableArn"], S3Bucket=BUCKET)
        await pool.ask(
            "StartBulkPutItems",
            "Music",
            InputS3Configuration=pool.upload() | {"InputFormat": "DYNAMODB_JSON"},
            OutputS3Configuration={"S3Bucket": BUCKET, "OutputType": ["ERROR"]},
        )
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.until("'Jobs': []", "StatorDescribeArchive")
            await pool.ask("DeleteItem", "Music", Key={"pk": {"S": KEYS[0]}})
            await pool.ask(f"lambda:DELETE {uuid}")
            await pool.ask("DeleteBackup", **old)
            removal = [{"Delete": {"IndexName": "by-g"}}]
            await pool.ask("UpdateTable", "Music", GlobalSecondaryIndexUpdates=removal)
            new = await pool.back_up()
            await pool.active("Music")
        files = dict(bucket := pool.region.outside.store.bucket(BUCKET).objects)
        records.clear()

        assert "Music" not in await pool.recover()

        await pool.ask("RestoreTableFromBackup", TargetTableName="Copy", **new)
        await pool.active("Copy")
        assert await pool.keys() == await pool.keys("Copy") == KEYS[1:]
        assert (bucket, records) == (files, {})
        assert "GlobalSecondaryIndexes" not in await pool.active("Music")
        # The archive has all of it but its description, and that proves no deletion.
        await pool.ask("RestoreTableFromBackup", TargetTableName="Old", **old)
        await pool.active("Old")
        assert await pool.keys("Old") == KEYS
        note = (await pool.notes())["Music"]
        assert "bulk put is stopped" in note and f"trigger {uuid}" in note

    follow(story, 5)
