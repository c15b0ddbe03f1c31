"""What a request costs its table and indexes, in one process and in a cluster."""

import asyncio

import pytest

from stator_core.errors import (
    ConditionalCheckFailedException,
)
from support.capacity.metered import (
    ABSENT,
    TABLE,
    WRITES,
    key,
    on_both,
    provisioned,
    reason_of,
    sized,
    with_index,
)
from support.engine.two_tables import at, put
from support.table_bodies import attributes, create_body, index, keys


def requests_of_every_kind():
    of = lambda name, text: {"sk": {"S": name}, "a": {"S": text}, "b": {"S": text}}
    first = {"TableName": TABLE, "Key": key() | {"sk": {"S": "1"}}}
    query = {"TableName": TABLE, "KeyConditionExpression": "pk = :v"}
    query["ExpressionAttributeValues"] = {":v": {"S": "a"}}
    batch = [{"PutRequest": {"Item": sized(name, 3)}} for name in "bc"]
    return [
        ("PutItem", {"TableName": TABLE, "Item": sized("a", 9, **of("1", "x"))}),
        ("PutItem", {"TableName": TABLE, "Item": sized("a", 5, **of("1", "y"))}),
        ("TransactWriteItems", {"TransactItems": [put(TABLE, **of("2", "y")), put("Plain")]}),
        ("GetItem", first),
        ("GetItem", first | {"ConsistentRead": True}),
        ("Query", query),
        ("Query", query | {"IndexName": "by-b", "Limit": 1}),
        ("Scan", {"TableName": TABLE, "Select": "COUNT", "ConsistentRead": True}),
        ("TransactGetItems", {"TransactItems": [{"Get": first}, {"Get": at("Plain")}]}),
        ("DeleteItem", first),
        ("BatchWriteItem", {"RequestItems": {"Plain": batch}}),
        ("BatchGetItem", {"RequestItems": {"Plain": {"Keys": [key("b"), key("none")]}}}),
        ("PutItem", {"TableName": "Plain", "Item": key("b")}),
        ("DeleteItem", {"TableName": TABLE, "Key": key() | {"sk": {"S": "2"}}}),
        *(("DeleteItem", at("Plain", name)) for name in "abc"),
    ]


@on_both
async def test_each_request_is_charged_what_it_would_report(served):
    more = {"KeySchema": keys("pk", "sk"), "LocalSecondaryIndexes": [index("by-b", "pk", "b")]}
    more["AttributeDefinitions"] = attributes(pk="S", sk="S", a="S", b="S")
    await served.create(create_body(GlobalSecondaryIndexes=[index("by-a", "a")], **more))
    await served.create(create_body(TableName="Plain"))
    reported, charged = [], []
    for operation, body in requests_of_every_kind():
        answer = await served.call(operation, **body, ReturnConsumedCapacity="TOTAL")
        told = answer["ConsumedCapacity"]
        reported.append(sum(of["CapacityUnits"] for of in (told if type(told) is list else [told])))
        await asyncio.sleep(0.05)  # Followers apply it.
    served.totals()

    for operation, body in requests_of_every_kind():
        await served.call(operation, **body)
        await asyncio.sleep(0.05)
        charged.append(sum(n for name, n in served.totals().items() if "Consumed" in name))

    assert charged == reported


@on_both
async def test_a_failed_condition_costs_the_stored_item(served):
    await served.create(provisioned())
    await served.put(sized("a", 7))

    with pytest.raises(ConditionalCheckFailedException):
        await served.put(key(), **ABSENT)

    assert served.totals() == {WRITES: 14, "ConditionalCheckFailedRequests": 1}


@on_both
async def test_an_index_that_is_short_holds_up_the_writes_that_change_it(served):
    await served.create(with_index(write=1_000))
    await served.put(sized("big", 390, a={"S": "x"}))
    await served.pass_()

    held_up = await reason_of(served.put(sized(a={"S": "x"})))
    await served.put(sized("not indexed"))

    assert held_up == ("IndexWriteProvisionedThroughputExceeded", "Music/index/by-a")
    totals = served.totals()
    assert (totals[WRITES], totals[f"{WRITES} by-a"]) == (391, 390)
    assert totals["WriteThrottleEvents by-a"] == 1


@on_both
async def test_an_index_is_read_from_its_own_budget(served):
    await served.create(with_index(write=1_000))
    await served.put(sized("big", 390, a={"S": "x"}))
    await served.pass_()
    scan = lambda **members: served.call("Scan", TableName=TABLE, **members)

    for _ in range(7):
        await scan(IndexName="by-a")
        await served.pass_()

    refused = await reason_of(scan(IndexName="by-a"))
    assert refused == ("IndexReadProvisionedThroughputExceeded", "Music/index/by-a")
    assert (await scan())["Count"] == 1
    assert served.totals()["ReturnedItemCount Scan"] == 8
