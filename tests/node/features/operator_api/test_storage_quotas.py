"""A team at its storage quota can read and delete, but adds nothing."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.engine.full_disk import Space, check_writes
from stator_core.engine.partitions.partition import View, evaluate_write
from stator_core.errors import DynamoDBError, ValidationException
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.items.put_item import PutItem
from stator_node.features.operator_api.http_messages import OperatorRequest
from stator_node.features.operator_api.storage_quotas import StorageQuotas
from support import virtual_hosts
from support.backups.memory_store import MemoryStore
from support.bulk_putting import BulkPutting, counts, lines
from support.small_cluster import CALLER, QuietCluster

RED = {"TableName": "red.a"}
OLD, NEW = {"pk": {"S": "old"}}, {"pk": {"S": "new"}}
LARGE = OLD | {"text": {"S": "x" * 2_000}, "small": {"S": "x"}}
INSERT = {"Statement": """INSERT INTO "red.a" VALUE {'pk': 'new'}"""}
BY_SMALL = {
    "AttributeDefinitions": [{"AttributeName": "small", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "small", "KeyType": "HASH"}],
}
INDEX = {"IndexName": "index", "Projection": {"ProjectionType": "ALL"}}
NEW_TABLE = {"TableName": "red.new", "BillingMode": "PAY_PER_REQUEST", **BY_SMALL}
GROWING = {
    "PutItem": RED | {"Item": NEW},
    "UpdateItem": RED | {"Key": OLD, "UpdateExpression": "SET more = pk"},
    "BatchWriteItem": {
        "RequestItems": {"red.a": [{"DeleteRequest": {"Key": OLD}}, {"PutRequest": {"Item": NEW}}]}
    },
    "TransactWriteItems": {"TransactItems": [{"Put": RED | {"Item": NEW}}]},
    "ExecuteStatement": INSERT,
    "ExecuteTransaction": {"TransactStatements": [INSERT]},
    "CreateTable": NEW_TABLE,
    "ImportTable": {
        "ClientToken": "t",
        "S3BucketSource": {"S3Bucket": "files"},
        "InputFormat": "DYNAMODB_JSON",
        "TableCreationParameters": NEW_TABLE,
    },
    "UpdateTable": {
        **RED,
        "AttributeDefinitions": BY_SMALL["AttributeDefinitions"],
        "GlobalSecondaryIndexUpdates": [{"Create": INDEX | {"KeySchema": BY_SMALL["KeySchema"]}}],
    },
}


def team_of(name):
    return name.partition(".")[0]


def started(cluster):
    cluster.tables.owner_of_new = team_of
    parts = cluster.store, cluster.catalog, cluster.tables, cluster.view, cluster.clock
    quotas = StorageQuotas(*parts)
    return quotas, asyncio.ensure_future(quotas.run())


async def limit(quotas, **sizes):
    members = {"bytes": sizes, "exempt": ["red.audit"]}
    await quotas.put(OperatorRequest("PUT", ("quotas",), members=members))


def at_the_quota(story):
    async def scene():
        async with QuietCluster(object_store=MemoryStore("files")) as cluster:
            cluster.tables.owner_of_new = team_of
            await cluster.create_table("red.a")
            await cluster.execute("PutItem", **RED, Item=LARGE)
            quotas, running = started(cluster)
            await limit(quotas, red=1_000, blue=1_000)
            await cluster.until(lambda: cluster.view.tables["red.a"].is_over_quota)
            await story(cluster, quotas, running)
            running.cancel()

    return lambda: virtual_hosts.run(scene())


@at_the_quota
async def test_every_way_in_is_refused_until_the_team_has_deleted(cluster, quotas, running):
    for operation, body in GROWING.items():
        with pytest.raises(DynamoDBError) as refused:
            await cluster.execute(operation, **body)
        assert "quota.storage" in f"{refused.value} {refused.value.members}", operation
        assert refused.value.http_status == 400
    with pytest.raises(DynamoDBError, match="quota"):  # as an undeletion does
        cluster.tables.check_new(cluster.catalog.tables["red.a"], CALLER)
    assert "quota" in str(await cluster.execute("BatchExecuteStatement", Statements=[INSERT]))
    assert (await cluster.execute("Scan", **RED))["Items"] == [LARGE]
    assert quotas.facts()["quotas"]["exceeded"] == ["red"]

    await cluster.execute("UpdateItem", **RED, Key=OLD, UpdateExpression="REMOVE small")
    check = RED | {"Key": OLD, "ConditionExpression": "attribute_exists(pk)"}
    await cluster.execute("TransactWriteItems", TransactItems=[{"ConditionCheck": check}])
    await cluster.execute("DeleteItem", **RED, Key=OLD)
    await cluster.until(lambda: cluster.view.tables["red.a"].is_plain)
    await cluster.execute("PutItem", **RED, Item=NEW)


@at_the_quota
async def test_others_and_what_is_promised_go_on(cluster, *_):
    for name in ("blue.a", "red.audit", "red.a.dead-letters"):
        await cluster.create_table(name)
        await asyncio.sleep(3)
        await cluster.execute("PutItem", TableName=name, Item=NEW)

    table, view = cluster.catalog.tables["red.a"], View({}.get, {}.get)
    with pytest.raises(ValidationException):
        evaluate_write(table, PutItem("red.a", NEW, 9), view, 1)
    assert evaluate_write(table, PutItem("red.a", NEW, 9), replace(view, is_promised=True), 1).value
    check_writes(Space.EXHAUSTED, [(table, DeleteItem("red.a", OLD))])
    cluster.tables.follower = CALLER  # Another Region has added the index.
    cluster.tables.prepare("UpdateTable", GROWING["UpdateTable"], CALLER)


@at_the_quota
async def test_it_outlasts_the_supervisor_and_ends_with_the_quota(cluster, quotas, running):
    running.cancel()
    await cluster.begin_supervisor_anew()
    quotas, running = started(cluster)
    for operation in ("CreateTable", "PutItem"):
        with pytest.raises(DynamoDBError, match="quota"):
            await cluster.execute(operation, **GROWING[operation])
        await asyncio.sleep(3)

    await limit(quotas)
    await cluster.until(lambda: cluster.view.tables["red.a"].is_plain)
    running.cancel()


@at_the_quota
async def test_a_large_document_may_shrink_but_not_grow(cluster, quotas, *_):
    """A partition parses such an item only in part."""
    document = lambda count: NEW | {"lines": {"L": [{"S": "x" * 1_000}] * count}}
    await limit(quotas, red=100_000)
    await cluster.until(lambda: cluster.view.tables["red.a"].is_plain)
    await cluster.execute("PutItem", **RED, Item=document(200) | {"small": {"S": "x"}})
    await limit(quotas, red=0)
    await cluster.until(lambda: cluster.view.tables["red.a"].is_over_quota)

    with pytest.raises(ValidationException, match="quota"):
        await cluster.execute("PutItem", **RED, Item=document(201))
    with pytest.raises(ValidationException, match="quota"):
        await cluster.execute("UpdateItem", **GROWING["UpdateItem"] | {"Key": NEW})
    await cluster.execute("UpdateItem", **RED, Key=NEW, UpdateExpression="REMOVE small")
    await cluster.execute("PutItem", **RED, Item=document(200))


@at_the_quota
async def test_a_bulk_put_counts_the_growing_records_as_errors(cluster, *_):
    bulk, same_size = BulkPutting(cluster), LARGE | {"small": {"S": "y"}}
    await bulk.bucket.create("in/a", lines({"Item": NEW}, {"Item": same_size}))
    await bulk.start(**RED)

    assert counts(await bulk.ended())[1:] == (2, 1)
    assert (await cluster.execute("Scan", **RED))["Items"] == [same_size]
