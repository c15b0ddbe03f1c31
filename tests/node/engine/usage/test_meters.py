"""What clients get of tables with few units, in one process and in a cluster."""

import asyncio

import pytest

from stator_core.errors import (
    ValidationException,
)
from stator_node.engine.operations.items import OwnScan
from stator_node.pending import as_pending
from support.capacity.metered import (
    ABSENT,
    NAMES,
    READS,
    TABLE,
    WRITES,
    OneProcess,
    key,
    on,
    on_both,
    provisioned,
    reason_of,
    sized,
    units,
    use_up_reads,
    with_index,
)
from support.engine.two_tables import at
from support.one_node import CALLER
from support.table_bodies import create_body


async def use_up_writes(served):
    await served.put(sized("big", 390))
    await served.pass_()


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

    await as_pending(served.router.execute("Scan", OwnScan(TableName=TABLE), CALLER))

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
