"""Legal items that are very large as JSON are written, read and indexed on three replicas."""

import asyncio
from dataclasses import replace

import orjson
import pytest

from stator_core.engine.ingestion import copied_items
from stator_core.errors import TransactionCanceledException
from stator_core.model.formats import item_format
from stator_core.model.sizes import STEP_BYTES_MAX
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.features.global_tables.links.protocol import packed
from stator_node.features.global_tables.replication import receiver
from support.backups.file_rows import read_chunks
from support.encryption.sealed_pods import SealedPods
from support.engine.large_items import tiny_list, tiny_sets
from support.engine.two_tables import AWAY, HOME, TwoTables, add, at, on_two_tables, put
from support.small_cluster import FAST
from support.storage.stored_keys import END
from support.table_bodies import attributes, index, keys
from support.virtual_hosts import in_virtual_time

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}
STRONG = {"TableName": HOME, "ConsistentRead": True}
HALF_A_FRAME = 145_000  # bytes of `tiny_sets`


async def put_item(cluster, table, name, **values):
    await cluster.execute("PutItem", **put(table, name, **values)["Put"])


def is_level(cluster):
    return len({pod.partitions[1].log.applied for pod in cluster.pods}) == 1


@in_virtual_time
async def test_a_put_whose_entry_exceeds_a_frame_does_not_stop_the_partition():
    async with TwoTables() as cluster:
        await cluster.create_table(HOME, **STREAM)
        await put_item(cluster, HOME, "a", v=tiny_list(80_000))
        await put_item(cluster, HOME, "b")
        await cluster.until(lambda: is_level(cluster))


@pytest.mark.long
@on_two_tables
async def test_twenty_items_of_30_kb_are_written_and_read_by_one_request(cluster):
    names = list(map(str, range(20)))
    items = [{"pk": {"S": name}, "v": tiny_sets(30_000)} for name in names]
    puts = {HOME: [{"PutRequest": {"Item": each}} for each in items]}
    written = await cluster.execute(
        "BatchWriteItem", RequestItems=puts, ReturnConsumedCapacity="TOTAL"
    )
    assert written["UnprocessedItems"] == {}

    wanted = {HOME: {"Keys": [at(HOME, name)["Key"] for name in names], "ConsistentRead": True}}
    assert len((await cluster.execute("Scan", **STRONG))["Items"]) == 20
    found = await cluster.execute("BatchGetItem", RequestItems=wanted)
    assert len(found["Responses"][HOME]) == 20
    assert all((await cluster.read(*(at(HOME, name) for name in names)))["Responses"])

    rest, calls = {HOME: [{"DeleteRequest": {"Key": it}} for it in wanted[HOME]["Keys"]]}, 0
    while rest:
        asked = {"RequestItems": rest, "ReturnConsumedCapacity": "TOTAL"}
        rest, calls = (
            (await cluster.execute("BatchWriteItem", **asked))["UnprocessedItems"],
            calls + 1,
        )
    assert calls > 1 and (await cluster.execute("Scan", **STRONG))["Count"] == 0


@pytest.mark.long
@in_virtual_time
async def test_the_worst_item_is_indexed_streamed_and_returned_with_encryption():
    cluster, value = TwoTables(), tiny_sets()
    SealedPods(cluster)
    async with cluster:
        indexed = {"GlobalSecondaryIndexes": [index("all", "pk")]}
        await cluster.create_table(HOME, **STREAM, **indexed)
        await put_item(cluster, HOME, "a", v=value)
        await asyncio.sleep(2)

        items = [(await cluster.execute("GetItem", **at(HOME)))["Item"]]
        items += (await cluster.execute("Scan", TableName=HOME, IndexName="all"))["Items"]
        statement = f"SELECT * FROM {HOME} WHERE pk = 'a'"
        items += (await cluster.execute("ExecuteStatement", Statement=statement))["Items"]
        failing = {"ConditionExpression": "attribute_not_exists(pk)"}
        with pytest.raises(TransactionCanceledException) as raised:
            await cluster.write(add(HOME, **failing, ReturnValuesOnConditionCheckFailure="ALL_OLD"))
        items.append(raised.value.members["CancellationReasons"][0]["Item"])
        assert [each["v"] == value for each in items] == [True] * 4

        table = (await cluster.execute("DescribeTable", TableName=HOME))["Table"]
        stream = {"StreamArn": table["LatestStreamArn"]}
        shards = (await cluster.execute("DescribeStream", **stream))["StreamDescription"]["Shards"]
        start = {"ShardId": shards[0]["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        iterator = await cluster.execute("GetShardIterator", **stream, **start)
        (record,) = (await cluster.execute("GetRecords", **iterator))["Records"]
        assert len(record["dynamodb"]["NewImage"]["v"]["L"]) == len(value["L"])


@pytest.mark.long
@pytest.mark.thorough
@in_virtual_time
async def test_an_item_reaches_twenty_global_and_five_local_indexes():
    local = [index(f"local{number}", "pk", "a") for number in range(5)]
    others = [index(f"global{number}", "a") for number in range(20)]
    async with TwoTables() as cluster:
        await cluster.create_table(
            HOME,
            KeySchema=keys("pk", "sk"),
            AttributeDefinitions=attributes(pk="S", sk="S", a="S"),
            LocalSecondaryIndexes=local,
            GlobalSecondaryIndexes=others,
            **STREAM,
        )
        await put_item(cluster, HOME, "a", sk={"S": "s"}, a={"S": "a"}, v=tiny_sets(68_000))
        await asyncio.sleep(2)
        for each in (*local, *others):
            asked = {"TableName": HOME, "IndexName": each["IndexName"], "Select": "COUNT"}
            assert (await cluster.execute("Scan", **asked))["Count"] == 1


@pytest.mark.long
@on_two_tables
async def test_a_transaction_on_large_items_goes_in_steps_and_its_locks_last_longer(cluster):
    await cluster.write(*(put(AWAY, name, v=tiny_sets(HALF_A_FRAME)) for name in "ab"))
    send, sent = cluster.partition_calls.send, []
    cluster.partition_calls.send = lambda *given, **how: (
        sent.append(given[2]) or send(*given, **how)
    )

    updates = cluster.write(add(HOME), add(AWAY, "a"), add(AWAY, "b"))
    await cluster.stop_before(OperationCode.DECIDE, updates)
    await asyncio.sleep(3)
    cluster.go_on()
    await updates

    assert (sent.count(OperationCode.PREPARE), sent.count(OperationCode.DECIDE)) == (1 + 3, 1)
    assert not cluster.leader(2).partitions[2].commit.open.locks
    assert (*await cluster.counts(), await cluster.count(AWAY, "b")) == (1, 1, 1)


@pytest.mark.long
@on_two_tables
async def test_an_abandoned_transaction_on_large_items_is_aborted(cluster):
    puts = [put(AWAY, name, v=tiny_sets(HALF_A_FRAME)) for name in "ab"]
    abandoned = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*puts))
    abandoned.cancel()

    await cluster.until(cluster.is_at_rest)
    assert (await cluster.execute("Scan", TableName=AWAY))["Count"] == 0


@in_virtual_time
async def test_a_batch_beyond_what_may_be_uncommitted_is_not_written_in_part():
    async with TwoTables(settings=replace(FAST, uncommitted_bytes_max=2 << 20)) as cluster:
        await cluster.create_table(HOME)
        items = [{"pk": {"S": name}, "v": {"S": "\0" * 190_000}} for name in "abcd"]
        puts = {HOME: [{"PutRequest": {"Item": each}} for each in items]}
        await cluster.execute("BatchWriteItem", RequestItems=puts, ReturnConsumedCapacity="TOTAL")
        assert (await cluster.execute("Scan", **STRONG))["Count"] == 4


def test_the_worst_item_fits_a_batch_and_a_copy_for_another_region():
    key = bytes(20)
    stored = item_format.encode(key, orjson.dumps(tiny_sets()), 1, 1)
    assert len(receiver._unpacked(packed(stored))) == len(stored)
    (found,) = copied_items.entries_of(copied_items.pack([(key, stored)]), key, END, 1)
    assert len(found) == 1


@pytest.mark.long
@pytest.mark.parametrize("make", [tiny_sets, lambda: {"L": [{"S": ""}] * 409_000}])
def test_the_longest_row_and_that_with_most_values_are_imported(make):
    item = {"name": {"S": "a"}, "v": make()}
    rows = read_chunks([orjson.dumps({"Item": item})], "DYNAMODB_JSON")
    assert [row == item or str(row)[:100] for row in rows] == [True]


@on_two_tables
async def test_a_leader_that_begins_on_a_large_request_may_be_silent_for_five_seconds(cluster):
    leader = cluster.leader()
    await cluster.ask(leader.node_id, 99, OperationCode.PLAIN_GET, bytes(STEP_BYTES_MAX))
    await leader.kill()

    await asyncio.sleep(4)
    assert not cluster.has_leader()
    await asyncio.sleep(2)
    assert cluster.has_leader()
