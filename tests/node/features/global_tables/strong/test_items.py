"""Three processes whose descriptors name one cross-Region log, and nobody who steers."""

import asyncio

import pytest

from stator_core.errors import DynamoDBError, OutcomeUnknown, ResourceNotFoundException
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.strong import ordering
from stator_core.model.formats.transaction_format import REGION_LOG, bounds
from stator_core.model.tables.replication import Peer, Replication, Strong
from stator_node.features.global_tables.links.protocol import packed
from stator_node.features.global_tables.replication import tombstone_sweep
from stator_node.features.global_tables.strong.hosted_member import LOST, NO_QUORUM, UNKNOWN
from stator_node.features.global_tables.strong.items import SEALED
from support.capacity.attempts import attempt
from support.global_tables.virtual_regions import NAMES, in_regions, refusal
from support.one_node import item, key

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
ADD = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}


async def strong(*regions, witness=None):
    """The Regions, the leader first."""
    for each in regions:
        await each.create(**STREAM)
    for each in regions:
        peers = tuple(Peer(it.name, "", it.table.table_id) for it in regions if it is not each)
        replication = Replication(each.name, peers, strong=Strong("ab" * 8, NAMES, witness))
        each.node.catalog.save(each.table.changed(replication=replication))
    await asyncio.sleep(7)
    leader = (await state(regions[0])).leader
    return sorted(regions, key=lambda each: each.name != leader)


def state(region):
    return region.plane.region_logs.state(region.table)


async def count(region):
    answer = await region.call("UpdateItem", Key=key("a"), ReturnValues="ALL_NEW", **ADD)
    return int(answer["Attributes"]["n"]["N"])


def stored(region, family="items", ends=(b"", b"\xff")):
    return list(region.node.store.cursor(family, *ends))


STRONG = {"ConsistentRead": True}
READS = {
    "GetItem": {"Key": key("a")},
    "Query": {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}},
    "Scan": {},
    "BatchGetItem": {"RequestItems": {"Music": {"Keys": [key("a")], **STRONG}}},
    "ExecuteStatement": {"Statement": "SELECT * FROM Music"},
}


@in_regions
async def test_strong_reads_and_conditions_see_what_their_region_has_missed(west, east, south):
    leader, _, late = await strong(west, east, south)
    for operation, body in READS.items():
        late.takes_items = False
        await leader.put("a", v=operation)
        await asyncio.sleep(0.05)
        assert repr(operation) not in str(await late.call("Scan"))
        late.takes_items = True
        assert repr(operation) in str(await late.call(operation, **body, **STRONG))
    for name, condition in (("b", "attribute_exists(pk)"), ("c", "attribute_not_exists(pk)")):
        late.takes_items = False
        await leader.put(name)
        await asyncio.sleep(0.05)
        late.takes_items = True
        put = late.call("PutItem", Item=item(name), ConditionExpression=condition)
        assert await put == {} if name == "b" else "ConditionalCheckFailed" in await refusal(put)


@pytest.mark.parametrize("remembered", [0, 100])
@in_regions
async def test_a_counter_counts_each_answered_write_once(
    west, east, south, remembered, monkeypatch
):
    monkeypatch.setattr(ordering, "REMEMBERED_KEYS_MAX", remembered)
    regions = await strong(west, east, south)
    east.skew = -3_600
    alone = await asyncio.gather(*(count(east) for _ in range(8)))
    assert alone == list(range(1, 9))
    answers = await asyncio.gather(*map(count, regions * 12), return_exceptions=True)
    refused = [each.name() for each in answers if isinstance(each, DynamoDBError)]
    assert set(refused) == {"ReplicatedWriteConflictException"}
    counted = sorted(each for each in answers if isinstance(each, int))
    assert counted == list(range(9, 45 - len(refused)))
    assert await count(south) == counted[-1] + 1
    await asyncio.sleep(1)
    assert stored(west) == stored(east) == stored(south)


@in_regions
async def test_a_resent_write_is_not_carried_out(west, east, south):
    await strong(west, east, south)
    update = "UPDATE Music SET n = n + 1 WHERE pk = 'a' AND sk = '1'"
    calls = {
        "BatchWriteItem": {"RequestItems": {"Music": [{"PutRequest": {"Item": item("a", n=0)}}]}},
        "UpdateItem": {"TableName": "Music", "Key": key("a"), **ADD},
        "ExecuteStatement": {"Statement": update},
        "BatchExecuteStatement": {"Statements": [{"Statement": update}]},
    }
    for operation, body in calls.items():
        await attempt(west.node, operation, body, operation)
    for operation, body in calls.items():
        with pytest.raises(OutcomeUnknown):
            await attempt(west.node, operation, body, operation, is_resent=True)

    assert await count(east) == 4


@in_regions
async def test_two_regions_go_on_and_one_alone_does_not(west, east, south):
    leader, second, _ = await strong(west, east, south)
    assert await count(leader) == 1
    leader.cut = set(NAMES)
    lost, counted = await asyncio.gather(refusal(count(leader)), count(second))
    assert (lost, counted) == (f"InternalServerError: {UNKNOWN}", 2)
    for asked in (leader.held(), count(leader)):
        assert await refusal(asked) == f"ServiceUnavailable: {NO_QUORUM}"
    assert (await leader.call("Scan"))["Count"] == 1
    leader.cut = set()
    assert await count(leader) == 3


@in_regions
async def test_a_witness_hands_on_what_only_a_lost_region_had(west, east, south):
    await strong(west, east, south, witness="south")
    east.cut = set(NAMES)
    await asyncio.sleep(7)
    for name in "abc":
        await west.put(name)
    await west.delete("b")
    await south.crash()
    east.cut, west.cut = set(), set(NAMES)
    await asyncio.sleep(7)
    assert (await east.held(), stored(south)) == ("ac", [])
    assert (await state(south)).kept >= 4
    west.cut = set()
    await asyncio.sleep(5)
    for each in (west, east, south):
        assert len(stored(each, "transactions", bounds(REGION_LOG))) == 1


@in_regions
async def test_a_crash_of_all_loses_and_repeats_nothing(west, east, south):
    regions = await strong(west, east, south)
    for number, writer in enumerate(regions, 1):
        assert await count(writer) == number
        for each in regions:
            await each.crash()
        await asyncio.sleep(7)
        assert [len(stored(each, "changes")) for each in regions] == [number] * 3


@in_regions
async def test_a_region_that_is_put_back_stays_out(west, east, south):
    await strong(west, east, south)
    before = south.copy()
    await west.put("a")
    await asyncio.sleep(4)
    for put_back in (before, None):
        await south.crash(put_back)
        await asyncio.sleep(7)
        assert await refusal(south.held()) == f"ServiceUnavailable: {LOST}"
    assert await east.held() == "a"


@in_regions
async def test_the_first_seal_ends_it_everywhere(west, east, south):
    await strong(west, east, south)
    assert await east.plane.region_logs.is_empty(east.table)
    await west.put("a")
    assert await east.plane.region_logs.seal(east.table) == "east"
    assert not await east.plane.region_logs.is_empty(east.table)
    for asked in (south.put("b"), west.held()):
        assert await refusal(asked) == f"ServiceUnavailable: {SEALED}"
    assert await west.plane.region_logs.seal(west.table) == "east"
    east.node.catalog.save(east.table.changed(replication=None))
    await east.put("c")
    for each in (east, west):
        await tombstone_sweep.sweep(each.node.streams.source(each.table.identifier))
        assert bool(stored(each, "transactions")) == (each is west)
    assert await east.held() == "ac"


@in_regions
async def test_a_batch_does_not_pass_the_cross_region_log_by(west, east, south):
    await strong(west, east, south)
    head = batches.Head("Music", "west", west.table.table_id, east.table.table_id)
    with pytest.raises(ResourceNotFoundException, match="journal alone"):
        await east.plane.arrivals.take("west", packed(batches.encode(head, [])))
