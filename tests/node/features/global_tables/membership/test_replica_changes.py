"""Replicas come and go by UpdateTable and DeleteTable, with DynamoDB's states and refusals."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.features.capacity.strict.rules import EASY
from stator_node.features.global_tables.replication.cluster import ClusterReplication
from support.global_tables.virtual_regions import (
    DAY,
    Region,
    in_regions,
    linked,
    merge,
    refusal,
    together,
    until,
    wanting,
)
from support.small_cluster import SmallCluster
from support.table_bodies import new_index

IN_USE = "ResourceInUseException: The resource which you are attempting to change is in use."
CLOSED = "ResourceNotFoundException: Requested resource not found"
MODE = {"GlobalTableSettingsReplicationMode": "ENABLED_WITH_OVERRIDES"}
WARM = {"ReadUnitsPerSecond": 12000, "WriteUnitsPerSecond": 4000, "Status": "ACTIVE"}
WAIT = {"DisassociationMode": "WAIT_FOR_REPLICATION"}


@in_regions
async def test_a_new_replica_serves_when_it_is_filled(west, east):
    await linked(west)
    east.takes_items = False

    answer = await west.change("Create", "east")

    assert (answer["TableStatus"], answer["Replicas"]) == ("UPDATING", [])
    await asyncio.sleep(3)
    here, there = await west.shown(), await east.shown()
    assert (here["TableStatus"], here["Replicas"][0]["ReplicaStatus"]) == ("UPDATING", "CREATING")
    assert (there["TableStatus"], there["Replicas"][0]["ReplicaStatus"]) == ("CREATING", "ACTIVE")
    assert await refusal(east.held()) == CLOSED
    assert "TableNotFound" in await refusal(east.call("CreateBackup", BackupName="half"))
    assert await refusal(west.change("Create", "south")) == IN_USE
    assert await refusal(west.call("UpdateTable", DeletionProtectionEnabled=True)) == IN_USE
    assert "without these replicas: [east]." in await refusal(west.change("Delete", "east"))
    assert await west.problems() == {"east": "Stalled"}
    await west.put("b")
    east.takes_items = True
    await together(west, east)
    assert await east.held() == "ab"
    there = await east.shown()
    entry = {"RegionName": "west", "ReplicaStatus": "ACTIVE", "WarmThroughput": WARM, **MODE}
    assert there == there | {"GlobalTableVersion": "2019.11.21", "Replicas": [entry], **MODE}
    assert there["StreamSpecification"]["StreamViewType"] == "NEW_AND_OLD_IMAGES"
    assert ":east:" in there["TableArn"]


def sse(key):
    return {"SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": key}}


async def keys_of_replicas(region):
    return {it["RegionName"]: it.get("KMSMasterKeyId") for it in (await region.shown())["Replicas"]}


@in_regions
async def test_a_replica_that_names_no_key_gets_no_weaker_one_in_silence(west, east, south, caplog):
    south.node.life.keys.state = lambda _: None
    await linked(west, east, south, **sse("arn:aws:kms:west:111122223333:key/orders"))

    assert (await east.shown())["SSEDescription"]["KMSMasterKeyArn"].endswith(":key/orders")
    assert await keys_of_replicas(west) == {"east": "orders", "south": "alias/aws/dynamodb"}
    assert sum("gets the default key" in each for each in caplog.messages) == 1
    await west.call("UpdateTable", **sse("other"))
    assert "another key in this Region alone" in caplog.text


@pytest.mark.parametrize("theirs", [{}, sse("theirs")], ids=["the default key", "their own key"])
@pytest.mark.parametrize("join", [merge, wanting])
@in_regions
async def test_a_table_that_joins_keeps_its_own_key(join, theirs, west, east):
    await linked(west, **theirs)
    await east.create(**sse("orders"))
    before = west.table.sse, east.table.sse

    await join(west, east)
    await together(west, east)
    await asyncio.sleep(3)

    assert (west.table.sse, east.table.sse) == before
    assert await keys_of_replicas(west) == {"east": "orders"}
    await east.call("UpdateTable", **sse("other"))
    await asyncio.sleep(3)
    assert (west.table.sse, east.table.sse["KMSMasterKeyId"]) == (before[0], "other")
    await east.call("UpdateTable", SSESpecification={"Enabled": False})
    await asyncio.sleep(3)
    assert (west.table.sse, east.table.sse) == (None, None)


@pytest.mark.parametrize("named", [{}, {"KMSMasterKeyId": "other"}], ids=["inherited", "named"])
@in_regions
async def test_a_new_replica_of_a_table_that_has_joined_gets_its_key(named, west, east, south):
    await linked(west)
    await east.create(**sse("orders"))
    await merge(west, east)
    await together(west, east)

    await east.call("UpdateTable", ReplicaUpdates=[{"Create": {"RegionName": "south", **named}}])
    await together(west, east, south)

    assert south.table.sse["KMSMasterKeyId"] == named.get("KMSMasterKeyId", "orders")


@in_regions
async def test_strict_rules_want_a_customer_s_key_named_for_each_replica(west, east):
    for each in (west, east):
        each.node.life.rules = replace(EASY, names_replica_keys=True)
    await linked(west, **sse("orders"))

    assert "must be specified for each replica" in await refusal(west.change("Create", "east"))
    await west.change("Create", "east", KMSMasterKeyId="theirs")
    await together(west, east)
    assert "through ReplicaUpdates" in await refusal(west.call("UpdateTable", **sse("other")))
    await west.change("Update", "east", KMSMasterKeyId="other")
    await until(lambda: east.table.sse["KMSMasterKeyId"] == "other")


@in_regions
async def test_what_a_global_table_refuses(west, east, south):
    await linked(west, east)
    await south.create()
    await east.call("UpdateTable", DeletionProtectionEnabled=True)
    reads = {"ProvisionedThroughputOverride": {"ReadCapacityUnits": 1}}
    for call, messages in (
        (west.change("Create", "east"), "already existed as tables."),
        (west.change("Create", "south"), "a the new replica of table with name: \u2018Music\u2019"),
        (west.change("Create", "moon"), "following regions: [west, east, south]"),
        (west.change("Update", "south"), "without these replicas: [south]."),
        (west.change("Update", "east", **reads), "when BillingMode is PAY_PER_REQUEST"),
        (west.change("Delete", "east"), "Cannot delete table Music in region east because"),
        (east.change("Delete", "west"), "has acted as a source region"),
        (west.call("DeleteTable"), "has acted as a source region"),
        (west.call("UpdateTable", StreamSpecification={"StreamEnabled": False}), "Disabling Str"),
        (west.change("Disassociate", "west", **WAIT), "disassociation protection"),
        (west.change("Disassociate", "east", **WAIT), "local region"),
    ):
        said = await refusal(call)
        assert said.startswith("ValidationException")
        assert messages in said
    west.cut = {"east"}
    assert await refusal(west.change("Delete", "east")) == "ServiceUnavailable: east is away"
    await together(west, east)


@in_regions
async def test_a_deleted_replica_first_delivers_its_writes_to_everybody(west, east, south):
    await linked(west, east, south)
    west.takes_items = south.takes_items = False
    await east.put("b")

    assert (await west.change("Delete", "east"))["TableStatus"] == "UPDATING"

    west.takes_items = True
    await asyncio.sleep(3)
    assert (await east.shown())["TableStatus"] == "DELETING"
    assert await refusal(east.put("c")) == CLOSED
    assert await refusal(west.change("Delete", "south")) == IN_USE
    south.takes_items = True
    await together(west, south)
    assert (east.table, await west.held(), await south.held()) == (None, "ab", "ab")
    await south.call("DeleteTable")
    await together(west)
    assert not {"Replicas", "GlobalTableVersion", *MODE} & set(await west.shown())
    await west.change("Create", "east")
    await together(west, east)
    assert await east.held() == "ab"


@in_regions
async def test_two_regions_cannot_delete_each_other(west, east):
    await linked(west, east)
    west.skew = east.skew = DAY
    crossing = west.change("Delete", "east"), east.change("Delete", "west")

    assert await asyncio.gather(*map(refusal, crossing)) == [IN_USE, IN_USE]

    await west.call("DeleteTable")
    await together(east)
    assert (west.table, await east.held()) == (None, "a")


@in_regions
async def test_two_regions_that_add_the_same_third_get_one(west, east, south):
    await linked(west, east)
    await asyncio.gather(west.change("Create", "south"), east.change("Create", "south"))
    await together(west, east, south)
    assert await south.held() == "a"


@in_regions
async def test_a_table_made_just_before_the_invitation_is_left_alone(west, east):
    await linked(west)
    await west.change("Create", "east")
    await east.create()
    await together(west)
    assert (west.table.parted, east.table.replication, await east.held()) == (None, None, "")


@in_regions
async def test_a_disassociated_replica_delivers_and_keeps_its_data(west, east):
    await linked(west, east)
    await east.call("UpdateTable", DisassociationProtectionEnabled=False)
    west.takes_items = False
    await east.put("b")
    await east.change("Disassociate", "east", **WAIT)
    await asyncio.sleep(2)
    west.takes_items = True
    await together(east)
    await east.put("c")
    await together(west)
    assert (await west.held(), await east.held()) == ("ab", "abc")
    assert await west.problems() == await east.problems() == {}


@in_regions
async def test_a_restore_gives_a_plain_table(west, east):
    await linked(west, east)
    arn = (await east.call("CreateBackup", BackupName="one"))["BackupDetails"]["BackupArn"]
    await asyncio.sleep(10)
    await east.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName="Copy")
    tables = east.node.catalog.tables
    await until(lambda: tables["Copy"].is_served)
    assert (tables["Copy"].replication, tables["Copy"].parted) == (None, None)
    assert (await east.call("Scan", TableName="Copy"))["Count"] == 1


@pytest.mark.parametrize("victim", ["west", "east"])
@in_regions
async def test_a_crash_after_every_step_is_survived(west, east, victim):
    region, states = west.world[victim], []

    def state():
        table = region.table
        return table and (table.status, table.shown_status, table.replication and shown(table))

    def shown(table):
        return table.is_served, table.replication.shown

    async def crashing(done):
        waiting = asyncio.ensure_future(done)
        while not waiting.done():
            if [state()] != states[-1:]:
                states.append(state())
                await region.crash()
            await asyncio.sleep(0.005)
        await waiting

    await linked(west)
    await west.change("Create", "east")
    await crashing(together(west, east))
    await east.put("b")
    assert await east.held() == "ab"
    await east.call("DeleteTable")
    await crashing(together(west))
    assert (east.table, await west.held()) == (None, "ab")
    assert len(states) >= 5


@pytest.mark.long
@in_regions
async def test_a_cluster_is_filled_changed_and_deleted(west):
    east = Region("east", west.world)
    async with SmallCluster(carrier=east.carry) as cluster:
        east.node = cluster
        await until(lambda: len(cluster.view.fresh()) == 3)
        east.control(cluster.tables, ClusterReplication(cluster.partition_calls))
        await linked(west)
        east.takes_items = False
        await west.change("Create", "east")
        await until(lambda: east.table and east.table.status == "ACTIVE")
        assert await refusal(east.held()) == CLOSED
        east.running[0].cancel()
        await cluster.lose_record()
        east.control(cluster.tables, ClusterReplication(cluster.partition_calls))
        east.takes_items = True
        await together(west, east)
        assert await east.held() == "a"
        await west.call("UpdateTable", **new_index("by-a", "a"))
        await until(lambda: east.table.indexes)
        await cluster.active()
        west.takes_items = False
        await east.put("b")
        await west.change("Delete", "east")
        await asyncio.sleep(2)
        assert await refusal(east.put("c")) == CLOSED
        west.takes_items = True
        await together(west)
        assert (east.table, await west.held()) == (None, "ab")


@in_regions
async def test_a_deletion_whose_answer_is_lost_is_not_reported_as_undone(west, east):
    await linked(west, east)

    async def lose_the_answer(region, message):
        if "leave" in message:
            east.cut = {"west"}
        return await east.tables.receive(region, message)

    east.answers = lose_the_answer

    assert (await refusal(west.change("Delete", "east"))).startswith("InternalServerError")
    east.cut = set()
    await until(lambda: east.table is None)
