"""How requests that meet a lock are answered, and what follows from a lock's end."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import (
    TransactionConflictException,
)
from stator_core.model.formats import change_format
from stator_core.model.formats.transaction_format import LOCK
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions.recovery import Recovery
from support.one_node import item, table_body
from support.table_bodies import index, new_index
from support.two_tables import AWAY, BOTH, HOME, add, at, codes_of, on_two_tables, put

OF_A = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}}
STRONG = {"TableName": AWAY, "ConsistentRead": True}
READS = {
    "GetItem": at(AWAY) | STRONG,
    "Query": OF_A | STRONG,
    "Scan": STRONG,
    "BatchGetItem": {"RequestItems": {AWAY: {"Keys": [at(AWAY)["Key"]], "ConsistentRead": True}}},
}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}


@pytest.fixture(autouse=True)
def without_recovery(monkeypatch):
    """Locks stay until somebody meets them."""
    monkeypatch.setattr(Recovery, "watch", lambda *_: None)


@on_two_tables
async def test_writers_are_refused_at_once_and_readers_get_the_old_item(cluster):
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    began = cluster.clock.monotonic()
    held, free = ({"PutRequest": {"Item": {"pk": {"S": name}}}} for name in "ab")

    for kind, body in (put(AWAY) | add(AWAY) | {"Delete": at(AWAY)}).items():
        with pytest.raises(TransactionConflictException):
            await cluster.execute(f"{kind}Item", **body)
    for call in (cluster.write(add(AWAY), add(HOME, "b")), cluster.read(at(AWAY), at(HOME))):
        assert await codes_of(call) == ["TransactionConflict", "None"]
    for operation, body in READS.items():
        assert "pk" not in str(await cluster.execute(operation, **body))
    batch = await cluster.execute("BatchWriteItem", RequestItems={AWAY: [held, free]})

    assert batch == {"UnprocessedItems": {AWAY: [held]}}
    assert await cluster.execute("GetItem", **at(AWAY, "b") | STRONG)
    assert cluster.clock.monotonic() - began < 0.2


@pytest.mark.parametrize("operation", READS)
@on_two_tables
async def test_a_strong_read_sees_what_is_committed_and_still_locked(cluster, operation):
    await cluster.stop_before(OperationCode.FINISH, cluster.write(*BOTH))

    assert await cluster.execute("GetItem", **at(AWAY)) == {}
    assert "{'N': '1'}" in str(await cluster.execute(operation, **READS[operation]))


@on_two_tables
async def test_so_does_a_strong_read_of_a_local_index(cluster):
    body = table_body(LocalSecondaryIndexes=[index("by-b", "pk", "b")])
    await cluster.create_table(**body)
    call = cluster.write(add(HOME), put("Music", **item(b=1)))
    await cluster.stop_before(OperationCode.FINISH, call)

    asked = READS["Query"] | {"TableName": "Music", "IndexName": "by-b"}
    assert (await cluster.execute("Query", **asked))["Items"] == [item(b=1)]


@on_two_tables
async def test_a_write_finishes_a_committed_lock_at_a_new_leader_and_goes_on(cluster):
    await cluster.stop_before(OperationCode.FINISH, cluster.write(*BOTH))
    await cluster.leader(2).kill()
    await asyncio.sleep(1)

    await cluster.execute("UpdateItem", **add(AWAY)["Update"])
    cluster.go_on()
    await asyncio.sleep(0.1)

    assert await cluster.counts() == (1, 2)


@on_two_tables
async def test_an_index_that_is_filled_amid_a_transaction_gets_its_item(cluster):
    call = cluster.write(add(HOME), put(AWAY, tag={"S": "x"}), put(AWAY, "b", tag={"N": "1"}))
    await cluster.stop_before(OperationCode.DECIDE, call)
    await cluster.execute("UpdateTable", TableName=AWAY, **new_index("by-tag", "tag"))
    await cluster.active(AWAY)

    cluster.go_on()
    await call
    await asyncio.sleep(1)

    assert (await cluster.execute("Scan", TableName=AWAY))["Count"] == 2
    found = await cluster.execute("Scan", TableName=AWAY, IndexName="by-tag")
    assert found["Items"] == [{"pk": {"S": "a"}, "tag": {"S": "x"}}]


@on_two_tables
async def test_time_to_live_leaves_a_held_item_alone(cluster):
    setting = {"Enabled": True, "AttributeName": "ends"}
    await cluster.execute("UpdateTimeToLive", TableName=AWAY, TimeToLiveSpecification=setting)
    ends = {"N": str(int(cluster.clock.now()) + 2)}
    await cluster.write(*(put(AWAY, name, n={"N": "1"}, ends=ends) for name in "ab"))
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))

    await asyncio.sleep(4)
    assert [await cluster.count(AWAY, name) for name in "ab"] == [1, 0]
    cluster.go_on()
    await asyncio.sleep(1)
    assert await cluster.counts() == (1, 0)


@on_two_tables
async def test_all_changes_have_one_commit_time_before_their_own_stamps(cluster):
    for name in ("One", "Two"):
        await cluster.create_table(name, **STREAM)

    await cluster.write(add("One"), add("One", "b"), add("Two"))
    await asyncio.sleep(0.1)

    stored = cluster.pods[0].store.cursor("changes", b"", b"\xff")
    changes = [change_format.decode(*each) for each in stored]
    (commit_time,) = {each.commit_time for each in changes}
    assert [0 < commit_time < each.stamp for each in changes] == [True] * 3


@on_two_tables
async def test_a_late_index_cancels_new_transactions_but_no_replay_and_no_finish(cluster):
    await cluster.create_table(**table_body(GlobalSecondaryIndexes=[index("by-b", "b")]))
    actions = add(HOME), put("Music", **item())
    await cluster.stop_before(OperationCode.FINISH, cluster.write(*actions, ClientRequestToken="t"))
    for pod in cluster.pods:
        pod.node.feeder.late = lambda _, table: table.index("by-b")

    assert await codes_of(cluster.write(*actions)) == ["None", "ThrottlingError"]
    assert await cluster.write(*actions, ClientRequestToken="t") == {}
    await cluster.until(lambda: not cluster.records(LOCK))
