"""Lets a test tell its own story in the whole product, in place of a plan's steps."""

import asyncio
import json
from functools import partial

import pytest

from simulation.product import limits
from simulation.product.client import Refused
from simulation.product.outside import BUCKET
from simulation.product.plan import Plan
from simulation.product.run import Run, outcome_of, undisturbed
from simulation.product.steps.kinds import Scene
from simulation.product.steps.tables import unfinished

also = partial(pytest.param, marks=pytest.mark.thorough)

SYSTEM, KEYS = "stator:system", [f"k{number:02}" for number in range(50)]
DEFINED = [{"AttributeName": each, "AttributeType": "S"} for each in ("pk", "g")]
DEFINITION = {
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "AttributeDefinitions": DEFINED[:1],
    "BillingMode": "PAY_PER_REQUEST",
}
INDEX = {
    "IndexName": "by-g",
    "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
INDEXED = {"AttributeDefinitions": DEFINED, "GlobalSecondaryIndexes": [INDEX]}
SMALL_STEPS = {"feed_batch_entries": 2, "job_step_bytes": 100, "slice_bytes": 500}


def item_of(key):
    return {"pk": {"S": key}, "g": {"S": key}}


class Plain(Scene):
    """It takes the first of all choices, and the likelier of two ways."""

    def one_of(self, choices):
        return next(iter(choices))

    def maybe(self, share=0.5):
        return share > 0.5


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


@pytest.fixture
def follow(tmp_path):
    def run(story, nodes, **further_limits):
        with limits.in_force(SMALL_STEPS), undisturbed():
            pool = Pool(Plan(1, (nodes,), limits=SMALL_STEPS | further_limits), tmp_path, False)
            pool.story = story
            outcome = outcome_of(pool)
        assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])

    return run


def transact(pool, key, token):
    put = {"Put": {"TableName": "Music", "Item": item_of(key)}}
    return pool.ask("TransactWriteItems", TransactItems=[put], ClientRequestToken=token)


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
