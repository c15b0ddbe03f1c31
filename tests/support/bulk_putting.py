"""Bulk puts into the table `boats` from the bucket `files`, on a `Node` or a `SmallCluster`."""

import asyncio
import gzip
import json

from stator_core.model.formats.transaction_format import MEMO, bounds
from support import virtual_hosts
from support.backups.memory_store import MemoryStore
from support.backups.restoring import Restoring
from support.engine.scripted_links import LoopClock
from support.one_node import Node

BOTH = ["ERROR", "CONDITION_CHECK_FAILURE"]
IS_NEW = {"ConditionExpression": "attribute_not_exists(pk)"}
SLOW = {"MaxWriteRequestUnits": 1024}  # 512 boats a second, with their entries in the index
SOURCE = "arn:aws:s3:::files/in/a"
TABLE = {
    "TableName": "boats",
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": n, "AttributeType": "S"} for n in ("pk", "port")],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-port",
            "KeySchema": [{"AttributeName": "port", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
}


def boat(name, **more):
    return {key: {"S": str(text)} for key, text in {"pk": name, **more}.items()}


def lines(*records):
    return "".join(json.dumps(each) + "\n" for each in records).encode()


def boats(numbers, **beside):
    return lines(*({"Item": boat(number, port="Kiel"), **beside} for number in numbers))


def request(source=(), output=(), **more):
    return {
        "TableName": "boats",
        "InputS3Configuration": {
            "S3Bucket": "files",
            "S3KeyPrefix": "in/",
            "InputFormat": "DYNAMODB_JSON",
            **dict(source),
        },
        "OutputS3Configuration": {
            "S3Bucket": "files",
            "S3KeyPrefix": "out",
            "OutputType": BOTH,
            **dict(output),
        },
        **more,
    }


class BulkPutting(Restoring):
    def __init__(self, process=None):
        super().__init__(process or Node(clock=LoopClock(), object_store=MemoryStore("files")))
        self.bucket = self.process.object_store.bucket("files")

    async def create(self, **more):
        body = TABLE | more
        await self.call("CreateTable", **body)
        await self.until(lambda: self.tables[body["TableName"]].status == "ACTIVE")
        return self

    async def start(self, *places, **more):
        answer = await self.call("StartBulkPutItems", **request(*places, **more))
        self.arn = answer["BulkOperationDescription"]["BulkOperationArn"]
        return answer["BulkOperationDescription"]

    async def shown(self):
        answer = await self.call("DescribeBulkOperation", BulkOperationArn=self.arn)
        return answer["BulkOperationDescription"]

    async def when(self, is_so):
        async with asyncio.timeout(120):
            while not is_so(shown := await self.shown()):  # noqa: ASYNC110
                await asyncio.sleep(0.1)
        return shown

    async def ended(self):
        return await self.when(lambda shown: "EndTime" in shown)

    async def begun(self):
        """Some records are counted, and more are to come."""
        shown = await self.when(lambda shown: shown.get("ProcessedItemCount"))
        assert shown["BulkOperationStatus"] == "IN_PROGRESS"

    async def put(self, files, *places, **more):
        """Of `in/a`, or of objects by name. Returns the description at the end."""
        self.bucket.objects |= files if isinstance(files, dict) else {"in/a": files}
        await self.start(*places, **more)
        return await self.ended()

    async def items(self, **of):
        found, start = [], {}
        while True:
            page = await self.call("Scan", TableName="boats", **of, **start)
            found += page["Items"]
            if "LastEvaluatedKey" not in page:
                return sorted(found, key=lambda each: each["pk"]["S"])
            start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}

    async def streamed(self):
        """The keys of all stream records."""
        stream = {"StreamArn": (await self.call("ListStreams"))["Streams"][0]["StreamArn"]}
        keys = []
        for shard in (await self.call("DescribeStream", **stream))["StreamDescription"]["Shards"]:
            start = {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
            place = (await self.call("GetShardIterator", **stream, **start))["ShardIterator"]
            while place and (page := await self.call("GetRecords", ShardIterator=place))["Records"]:
                keys += (each["dynamodb"]["Keys"]["pk"]["S"] for each in page["Records"])
                place = page.get("NextShardIterator")
        return keys

    async def overrule(self):
        """A client changes half of the boats that are there, and deletes the others.

        Returns what it leaves under each of their keys.
        """
        found = await self.items(ConsistentRead=True)
        assert len(found) > 1
        left = {}
        for number, name in enumerate(each["pk"]["S"] for each in found):
            left[name] = boat(name, port="Oslo") if number % 2 else None
            if left[name]:
                await self.call("PutItem", TableName="boats", Item=left[name])
            else:
                await self.call("DeleteItem", TableName="boats", Key=boat(name))
        return left

    async def check_left(self, left, count):
        """The table has all of so many boats, except for what `overrule` has left."""
        expected = {str(number): boat(number, port="Kiel") for number in range(count)} | left
        found = {each["pk"]["S"]: each for each in await self.items(ConsistentRead=True)}
        assert found == {name: item for name, item in expected.items() if item}

    def outputs(self):
        own = self.arn.rpartition("/")[2]
        return {name: it for name, it in sorted(self.bucket.objects.items()) if own in name}

    def rows(self, folder="errors"):
        files = (it for name, it in self.outputs().items() if f"/output/{folder}/" in name)
        return [json.loads(line) for each in files for line in gzip.decompress(each).splitlines()]

    def manifest(self):
        """By an object's name, its status and its ranges."""
        (text,) = (it for name, it in self.outputs().items() if name.endswith("files.json"))
        return {
            it["inputSourceArn"].partition("/")[2]: (
                it["fileProcessingStatus"],
                it["processedRanges"],
            )
            for it in map(json.loads, text.splitlines())
        }


def memos_in(store):
    return [key for key, _ in store.cursor("transactions", *bounds(MEMO))]


def fail_at(bucket, only, error):
    async def before(verb, _name):
        if verb == only:
            raise error("no")

    bucket.before = before


def counts(shown):
    return shown["BulkOperationStatus"], shown["ProcessedItemCount"], shown["FailedItemCount"]


def with_boats(story):
    """Runs `story(bulk)` at once, on one process in virtual time."""

    async def main():
        await story(await BulkPutting().create())

    virtual_hosts.run(main())
