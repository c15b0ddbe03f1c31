"""The four operations of bulk puts, and how a job ends."""

import asyncio
import hashlib
import json

import pytest

from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.jobs import jobs
from stator_node.features.backups.jobs.facts import BULK_PUT
from support.backups.memory_store import MemoryBucket
from support.bulk_putting import (
    BOTH,
    SLOW,
    SOURCE,
    TABLE,
    BulkPutting,
    boat,
    boats,
    counts,
    fail_at,
    lines,
    request,
    with_boats,
)
from support.global_tables.virtual_regions import in_regions, linked, make_strong, refusal, together
from support.one_node import ACCOUNT, item
from support.vectors import vector_index


def test_it_is_described_at_once_and_with_its_counts_at_the_end():
    @with_boats
    async def _(bulk):
        content, table = boats(range(3)), bulk.tables["boats"]
        bulk.bucket.objects["in/a"] = content
        await bulk.call("PutItem", TableName="boats", Item=boat(0, colour="red"))
        asked = request(ClientToken="t" * 1000, MaxWriteRequestUnits=2000)
        begun = await bulk.start(**asked | {"TableName": table.arn})
        done = await bulk.ended()

        del asked["TableName"]
        assert begun == asked | {
            "BulkOperationArn": bulk.arn,
            "BulkOperationStatus": "IN_PROGRESS",
            "TableDetails": [{"TableName": "boats", "TableId": table.table_id}],
            "PerformanceTier": "STANDARD",
            "StartTime": begun["StartTime"],
        }
        assert done.pop("EndTime") >= begun["StartTime"]
        assert done == begun | {
            "BulkOperationStatus": "COMPLETED",
            "ProcessedItemCount": 3,
            "FailedItemCount": 0,
            "ProcessedInputBytes": len(content),
            "TotalInputBytes": len(content),
            "BulkOperationUsage": [
                {
                    "TableName": "boats",
                    "BulkPutBytes": 6144,
                    "Table": {"BulkPutBytes": 3072},
                    "GlobalSecondaryIndexes": {"by-port": {"BulkPutBytes": 3072}},
                }
            ],
        }
        assert await bulk.items() == [boat(n, port="Kiel") for n in range(3)]
        name = f"out/AWSDynamoDB/BulkOperation/{ACCOUNT}:{bulk.arn.rpartition('/')[2]}"
        assert {name: json.loads(text) for name, text in bulk.outputs().items()} == {
            f"{name}/manifest-files.json": {
                "inputSourceArn": SOURCE,
                "fileProcessingStatus": "FULLY_PROCESSED",
                "processedRanges": [[0, 2]],
                "etag": hashlib.md5(content).hexdigest(),
            }
        }


def test_a_table_must_be_there_and_have_no_other_work():
    @with_boats
    async def _(bulk):
        refused = lambda **more: bulk.refusal("StartBulkPutItems", **request(**more))
        await bulk.call("CreateTable", **TABLE | {"TableName": "new"})
        for name in ("new", "none"):
            said = await refused(TableName=name)
            assert said.startswith("ResourceNotFoundException") and "not found" in said

        bulk.bucket.objects["in/a"] = boats(range(50))
        first, second = await asyncio.gather(bulk.start(), refused())
        assert first["BulkOperationStatus"] == "IN_PROGRESS"
        assert second.startswith("ResourceInUse") and "Table has ongoing bulk operations" in second
        await bulk.ended()
        assert counts(await bulk.put({})) == ("COMPLETED", 50, 0)

        index = TABLE["GlobalSecondaryIndexes"][0] | {"IndexName": "later"}
        await bulk.call(
            "UpdateTable",
            TableName="boats",
            AttributeDefinitions=TABLE["AttributeDefinitions"],
            GlobalSecondaryIndexUpdates=[{"Create": index}],
        )
        said = await refused()
        assert said.startswith("ResourceInUseException") and "ongoing index operations" in said


@in_regions
async def test_a_table_with_replicas_is_refused(west, east):
    await linked(west, east)
    said = await refusal(west.call("StartBulkPutItems", **request(TableName="Music")))
    assert said == "ValidationException: Bulk operations are not supported for tables with replicas"


async def started_in(region, count):
    await region.create()
    region.node.object_store.buckets["files"] = MemoryBucket()
    bulk = BulkPutting(region.node)
    bulk.bucket.objects["in/a"] = lines(*({"Item": item(f"{n}")} for n in range(count)))
    await bulk.start(TableName="Music", **SLOW)
    return bulk


@pytest.mark.long
@in_regions
async def test_a_replica_that_is_added_meanwhile_gets_every_record(west, east):
    bulk = await started_in(west, 4000)
    await bulk.begun()
    await west.change("Create", "east")
    await together(west, east)
    assert "EndTime" not in await bulk.shown()

    assert counts(await bulk.ended()) == ("COMPLETED", 4000, 0)
    await asyncio.sleep(5)
    assert (await east.call("Scan", Select="COUNT"))["Count"] == 4000


@in_regions
async def test_a_table_that_becomes_strong_while_it_waits_fails_it(west, east, south):
    bulk = await started_in(west, 5)
    usual = bulk.bucket.before
    fail_at(bulk.bucket, "list", StoreFailed)
    await make_strong(west, east, south)
    await together(west, east, south)
    bulk.bucket.before = usual
    done = await bulk.ended()

    assert counts(done) == ("FAILED", 0, 0) and "strongly consistent" in done["FailureMessage"]


def test_one_that_waits_for_two_others_says_so():
    @with_boats
    async def _(bulk):
        bulk.bucket.objects["in/a"] = boats(range(600))
        for name in ("second", "third"):
            await bulk.create(TableName=name)
        for name in ("boats", "second", "third"):
            await bulk.start(TableName=name, **SLOW)
        await asyncio.sleep(0.2)

        assert (await bulk.shown())["FailureMessage"] == "Waiting: other jobs come first"
        assert "FailureMessage" not in await bulk.ended()


def test_a_vector_index_must_be_built_and_takes_no_acceleration():
    @with_boats
    async def _(bulk):
        creation = [{"Create": vector_index()}]
        await bulk.call("UpdateTable", TableName="boats", VectorIndexUpdates=creation)
        said = await bulk.refusal("StartBulkPutItems", **request())
        assert said.startswith("ResourceInUseException") and "ongoing index operations" in said

        await bulk.until(lambda: bulk.tables["boats"].index("near").status == "ACTIVE")
        said = await bulk.refusal("StartBulkPutItems", **request(PerformanceTier="ACCELERATED"))
        assert said.startswith("ValidationException")
        assert "PerformanceTier is not supported for tables with vector indexes" in said
        assert counts(await bulk.put({})) == ("COMPLETED", 0, 0)


def test_a_table_whose_key_is_away_fails_it_and_takes_no_other():
    @with_boats
    async def _(bulk):
        bulk.bucket.objects["in/a"] = boats(range(3000))
        await bulk.start(**SLOW)
        await bulk.begun()
        bulk.process.catalog.keys_away = {""}
        done = await bulk.ended()

        assert done["FailureCode"] == "ValidationException" and "KMS" in done["FailureMessage"]
        assert "KMS" in await bulk.refusal("StartBulkPutItems", **request())


def test_a_token_names_its_operation_for_eight_hours():
    @with_boats
    async def _(bulk):
        missing = {"S3Bucket": "missing"}
        failed = await bulk.put({}, missing, ClientToken="t")
        await bulk.restart()
        spelled_out = missing | {"InputCompressionType": "NONE", "S3BucketOwner": ACCOUNT}
        again = {"ClientToken": "t", "PerformanceTier": "STANDARD"}
        assert await bulk.start(spelled_out, {"OutputType": BOTH[::-1]}, **again) == failed
        other = await bulk.refusal("StartBulkPutItems", **request(ClientToken="t"))
        assert other.startswith("IdempotentParameterMismatchException")
        assert counts(await bulk.put({}, ClientToken="T")) == ("COMPLETED", 0, 0)

        bulk.process.backups.jobs.of(BULK_PUT)[0].started -= 8 * 3600
        assert counts(await bulk.put({}, ClientToken="t")) == ("COMPLETED", 0, 0)


def test_what_was_written_before_a_cancellation_stays_and_is_in_the_manifest():
    @with_boats
    async def _(bulk):
        bulk.bucket.objects |= {"in/a": boats(range(3000)), "in/b": boats(["later"])}
        await bulk.start(**SLOW, ClientToken="t")
        await bulk.begun()
        named = {"BulkOperationArn": bulk.arn}
        (running,) = (await bulk.call("StatorDescribeArchive"))["Jobs"]
        assert (running["Kind"], running["Id"], running["TableName"]) == ("bulk", bulk.arn, "boats")
        for _ in range(2):
            answer = await bulk.call("CancelBulkOperation", **named)
            assert answer == named | {"BulkOperationStatus": "CANCELLING"}
        assert (await bulk.shown())["BulkOperationStatus"] == "CANCELLING"
        done = await bulk.ended()

        written = len(await bulk.items())
        assert counts(done) == ("CANCELLED", written, 0) and 0 < written < 3000
        assert done["FailureCode"] == "RequestCancelled"
        assert done["FailureMessage"] == "The request was cancelled"
        assert bulk.manifest() == {
            "in/a": ("PARTIALLY_PROCESSED", [[0, written - 1]]),
            "in/b": ("NOT_PROCESSED", []),
        }
        assert await bulk.start(**SLOW, ClientToken="t") == done
        await bulk.put({}, {"S3KeyPrefix": "in/b"})
        said = await bulk.refusal("CancelBulkOperation", BulkOperationArn=bulk.arn)
        assert "already in terminal state: COMPLETED" in said


def test_while_the_store_is_away_it_says_so_and_can_be_cancelled():
    @with_boats
    async def _(bulk):
        fail_at(bulk.bucket, "list", StoreFailed)
        await bulk.start()
        await bulk.when(lambda shown: shown.get("FailureMessage") == "Waiting: no")
        await bulk.call("CancelBulkOperation", BulkOperationArn=bulk.arn)
        await bulk.restart()

        assert counts(await bulk.ended()) == ("CANCELLED", 0, 0) and not bulk.outputs()


def test_it_fails_when_it_has_waited_an_hour_for_its_output(monkeypatch):
    monkeypatch.setattr(jobs, "WAIT_SECONDS_MAX", 15)

    @with_boats
    async def _(bulk):
        fail_at(bulk.bucket, "put", StoreFailed)
        done = await bulk.put(lines({"Item": {}}))
        assert (done["BulkOperationStatus"], done["FailureCode"]) == ("FAILED", "TimedOut")


def test_the_list_has_the_newest_first_in_pages_for_ninety_days():
    @with_boats
    async def _(bulk):
        await bulk.create(TableName="other")
        names = "BulkOperationArn", "BulkOperationStatus", "StartTime", "EndTime"
        all_ = [await bulk.put({}, TableName="other") for _ in range(11)]
        fail_at(bulk.bucket, "list", StoreFailed)
        all_.append(await bulk.start())
        expected = [{name: it[name] for name in names if name in it} for it in reversed(all_)]

        first = await bulk.call("ListBulkOperations")
        assert first["BulkOperationsSummaryList"] == expected[:10]
        rest = await bulk.call("ListBulkOperations", NextToken=first["NextToken"], MaxResults=25)
        assert rest == {"BulkOperationsSummaryList": expected[10:]}

        bulk.process.backups.jobs.of(BULK_PUT)[0].ended -= 90 * 86_400
        bulk.process.backups.jobs.forget_old()
        for operation in ("DescribeBulkOperation", "CancelBulkOperation"):
            said = await bulk.refusal(operation, BulkOperationArn=all_[0]["BulkOperationArn"])
            assert said.startswith("ResourceNotFoundException")


def test_a_deleted_table_fails_it_and_its_successor_gets_nothing():
    @with_boats
    async def _(bulk):
        bulk.bucket.objects["in/a"] = boats(range(3000))
        await bulk.start(**SLOW)
        await bulk.begun()
        await bulk.call("DeleteTable", TableName="boats")
        await bulk.until(lambda: "boats" not in bulk.tables)
        await bulk.create()
        done = await bulk.ended()

        assert done["FailureCode"] == "ResourceNotFoundException"
        assert done["FailureMessage"] == "Table boats was deleted during the bulk operation"
        assert bulk.manifest()["in/a"][0] == "PARTIALLY_PROCESSED" and not await bulk.items()
