"""What clients get of tables with few units, in one process and in a cluster."""

import asyncio

import pytest

from stator_core.errors import (
    ConditionalCheckFailedException,
    ProvisionedThroughputExceededException,
    ThrottlingException,
    ValidationException,
)
from stator_node.engine.operations.items import OwnScan
from stator_node.pending import as_pending, wait
from support.metered import TABLE, OneProcess, key, on, on_both, provisioned, sized, units
from support.one_node import CALLER
from support.table_bodies import attributes, create_body, index, keys
from support.two_tables import at, codes_of, put

EXCEEDED = ProvisionedThroughputExceededException
WRITES, READS = "ConsumedWriteCapacityUnits", "ConsumedReadCapacityUnits"
ABSENT = {"ConditionExpression": "attribute_not_exists(pk)"}
NAMES = "abcdefgh"  # of both halves of the hash space


async def reason_of(call):
    with pytest.raises((EXCEEDED, ThrottlingException)) as raised:
        await call
    ((reason,),) = raised.value.members.values()
    return reason["reason"], reason["resource"].partition(":table/")[2]


async def use_up_writes(served):
    await served.put(sized("big", 390))
    await served.pass_()


async def use_up_reads(served):
    await served.put(sized("big", 390))
    for _ in range(2):
        await served.call("TransactGetItems", TransactItems=[{"Get": at(TABLE, "big")}])
        await served.pass_()


def with_index(**members):
    by_a = index("by-a", "a", ProvisionedThroughput=units())
    definitions = attributes(pk="S", a="S")
    return provisioned(GlobalSecondaryIndexes=[by_a], AttributeDefinitions=definitions, **members)


@on_both
async def test_a_refused_write_is_not_stored_and_reads_go_on(served):
    await served.create(provisioned())
    await use_up_writes(served)

    for call in (
        served.put(sized()),
        served.put(sized("big"), **ABSENT),
        served.call("DeleteItem", **at(TABLE, "big")),
        served.call("UpdateItem", **at(TABLE), UpdateExpression="REMOVE x"),
        served.call("ExecuteStatement", Statement="INSERT INTO Music VALUE {'pk': 'a'}"),
    ):
        assert await reason_of(call) == ("TableWriteProvisionedThroughputExceeded", TABLE)
    with pytest.raises(ValidationException):
        await served.put({"other": {"S": "a"}})

    assert await served.get(ConsistentRead=True) == {}
    assert served.totals() == {
        WRITES: 390,
        READS: 1,
        "WriteThrottleEvents": 5,
        "WriteProvisionedThroughputThrottleEvents": 5,
    }


@on(OneProcess)
async def test_units_flow_in_by_the_second_whatever_the_wall_clock_does(served):
    await served.create(provisioned())
    await use_up_writes(served)

    served.clock.set_now(served.clock.now() + 1e6)
    await served.pass_(90)
    await reason_of(served.put(sized()))
    served.clock.set_now(1e9)
    await served.pass_(0.5)
    await served.put(sized())


@on_both
async def test_raised_units_hold_once_the_table_is_active(served):
    await served.create(provisioned())
    await use_up_writes(served)

    await served.call("UpdateTable", TableName=TABLE, ProvisionedThroughput=units(1, 1_000))
    await served.rest()

    for _ in range(2):
        await served.put(sized())
        await served.pass_()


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


@on_both
async def test_the_items_of_a_select_are_counted_as_a_statements(served):
    await served.create(with_index(write=1_000))
    await served.put(sized("one", 1, a={"S": "x"}))
    await served.pass_()

    for rest in (TABLE, f'"{TABLE}"."by-a" WHERE a = \'x\''):
        await served.call("ExecuteStatement", Statement=f"SELECT * FROM {rest}")
    await served.pass_()

    returned = {name: it for name, it in served.totals().items() if name.startswith("Returned")}
    assert returned == {"ReturnedItemCount ExecuteStatement": 2}


@on_both
async def test_a_batch_hands_back_each_write_that_it_has_not_stored(served):
    await served.create(provisioned(read=1_000))
    await served.split(TABLE)
    sent = {TABLE: [{"PutRequest": {"Item": sized(name, 70)}} for name in NAMES]}
    write = lambda: served.call("BatchWriteItem", RequestItems=sent, ReturnConsumedCapacity="TOTAL")

    answer = await write()

    left = [each["PutRequest"]["Item"]["pk"]["S"] for each in answer["UnprocessedItems"][TABLE]]
    stored = [name for name in NAMES if await served.get(name, ConsistentRead=True)]
    assert stored and sorted(left + stored) == list(NAMES)
    assert answer["ConsumedCapacity"][0]["CapacityUnits"] == 70 * len(stored)

    async def write_on():  # A cluster's other nodes have some units left.
        for _ in range(3):
            await served.pass_()
            await write()

    await reason_of(write_on())


@on_both
async def test_a_batch_hands_back_the_keys_of_a_throttled_table_and_fails_if_that_is_all(served):
    await served.create(provisioned(write=900))  # More would give it two partitions.
    await served.create(create_body(TableName="Other"))
    await served.split(TABLE)
    await use_up_reads(served)
    desired = {"Keys": [key(name) for name in NAMES], "ConsistentRead": True}

    both = {TABLE: desired, "Other": {"Keys": [key()]}}
    answer = await served.call("BatchGetItem", RequestItems=both)

    answer["UnprocessedKeys"][TABLE]["Keys"].sort(key=str)
    assert answer == {"Responses": {TABLE: [], "Other": []}, "UnprocessedKeys": {TABLE: desired}}
    refused = await reason_of(served.call("BatchGetItem", RequestItems={TABLE: desired}))
    assert refused[0] == "TableReadProvisionedThroughputExceeded"


@on_both
async def test_throttling_cancels_transactions_and_fails_single_statements(served):
    await served.create(provisioned())
    await served.create(create_body(TableName="Other"))
    await use_up_reads(served)
    gets = [{"Get": at("Other")}, {"Get": at(TABLE)}]
    inserts = [{"Statement": f"INSERT INTO {to} VALUE {{'pk': 'b'}}"} for to in ("Other", TABLE)]

    written = served.call("TransactWriteItems", TransactItems=[put("Other"), put(TABLE)])
    assert await codes_of(written) == ["None", "ProvisionedThroughputExceeded"]
    read = served.call("TransactGetItems", TransactItems=gets)
    assert await codes_of(read) == ["None", "ProvisionedThroughputExceeded"]
    assert await served.get(table="Other", ConsistentRead=True) == {}
    batch = await served.call("BatchExecuteStatement", Statements=inserts)
    codes = [each.get("Error", {}).get("Code") for each in batch["Responses"]]
    assert codes == [None, "ProvisionedThroughputExceeded"]


@on_both
async def test_a_transaction_or_a_scan_that_costs_more_than_can_be_saved_still_ends(served):
    await served.create(provisioned())
    await served.split(TABLE)
    puts = [{"Put": {"TableName": TABLE, "Item": sized(name, 120)}} for name in NAMES]

    await served.call("TransactWriteItems", TransactItems=puts)
    await served.pass_()
    page = await served.call("Scan", TableName=TABLE, ConsistentRead=True, Select="COUNT")

    assert page["Count"] == len(NAMES)


@on_both
async def test_a_cap_and_a_hot_key_on_demand(served):
    await served.create(create_body(OnDemandThroughput={"MaxWriteRequestUnits": 5}))
    await served.create(create_body(TableName="Hot"))
    await use_up_writes(served)
    for _ in range(3):
        await served.put(sized("hot", 390), "Hot")

    assert (await reason_of(served.put(key())))[0] == "TableWriteMaxOnDemandThroughputExceeded"
    hot = await reason_of(served.put(key("hot"), "Hot"))
    assert hot == ("TableWriteKeyRangeThroughputExceeded", "Hot")
    await served.put(key("cold"), "Hot")


@on_both
async def test_only_the_services_own_scan_is_free(served):
    await served.create(provisioned(write=1_000))
    await use_up_reads(served)
    served.totals()

    await wait(as_pending(served.router.execute("Scan", OwnScan(TableName=TABLE), CALLER)))

    assert served.totals() == {}
    await reason_of(served.call("Scan", TableName=TABLE, StatorIsOwn=True))


@on(OneProcess)
async def test_time_to_live_deletes_for_nothing(served):
    await served.create(provisioned())
    enable = {"Enabled": True, "AttributeName": "ends"}
    await served.call("UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification=enable)
    await served.put(sized("big", 390, ends={"N": str(int(served.clock.now()) - 10)}))
    served.totals()
    sweeping = asyncio.create_task(served.expiries.run())

    await asyncio.sleep(20)
    sweeping.cancel()

    assert served.totals() == {"TimeToLiveDeletedItemCount": 1}


@on(lambda: OneProcess(enforces=False))
async def test_without_enforcement_all_is_served_and_what_would_be_throttled_is_counted(served):
    await served.create(provisioned())
    await use_up_writes(served)
    for _ in range(3):
        await served.put(sized("a", 50))
    await served.pass_(91)  # It owes nothing for those three.
    await served.put(sized("b"))

    labels = {"table": TABLE, "index": "", "direction": "write"}
    consumed, throttled = (list(each.samples) for each in served.meters.families())
    assert consumed == [(labels, 541)]
    assert throttled == [(labels | {"limit": "ProvisionedThroughput", "enforced": "false"}, 3)]
    assert served.totals() == {WRITES: 541}


@on(OneProcess)
async def test_a_table_that_is_made_anew_begins_anew(served):
    await served.create(provisioned())
    await use_up_writes(served)
    await served.call("DeleteTable", TableName=TABLE)
    await served.rest()
    await served.create(provisioned())

    await served.put(sized())

    assert served.totals() == {WRITES: 391}
    assert [value for _, value in next(served.meters.families()).samples] == [1]
