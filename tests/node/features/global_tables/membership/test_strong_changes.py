"""What UpdateTable and specs make of a strong table, and what is refused."""

import asyncio

import pytest

from stator_core.errors import TableNotFoundException
from stator_core.features.backups.requests.members import source_table
from support.global_tables.virtual_regions import (
    change_strong,
    in_regions,
    make_strong,
    refusal,
    strongly_linked,
    together,
    until,
    with_table_id,
)
from support.one_node import item, key

EXPIRY = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "until"}}
INDEX = {
    "IndexName": "again",
    "KeySchema": [
        {"AttributeName": "pk", "KeyType": "HASH"},
        {"AttributeName": "sk", "KeyType": "RANGE"},
    ],
    "Projection": {"ProjectionType": "ALL"},
}


def want(region, **members):
    spec = {"Regions": [{"Name": each} for each in region.world], "Witness": "south"}
    return region.tables.want({"TableName": "Music", "Consistency": "STRONG"} | spec | members)


@in_regions
async def test_three_replicas_from_beginning_to_end(west, east, south):
    await strongly_linked(west, east, south)
    for each in (west, east, south):
        assert (await each.shown())["MultiRegionConsistency"] == "STRONG"
        assert (await each.held(), await each.problems()) == ("a", {})
    put, get = {"TableName": "Music", "Item": item("b")}, {"TableName": "Music", "Key": key("a")}
    insert = {"Statement": "INSERT INTO Music VALUE {'pk': 'b', 'sk': 'b'}"}
    await south.call("UpdateTable", DeletionProtectionEnabled=True)
    for call, messages in (
        (east.call("UpdateTimeToLive", **EXPIRY), "Time To Live is not supported"),
        (east.call("TransactWriteItems", TransactItems=[{"Put": put}]), "Transactions are not"),
        (east.call("TransactGetItems", TransactItems=[{"Get": get}]), "Transactions are not"),
        (east.call("ExecuteTransaction", TransactStatements=[insert]), "Transactions are not"),
        (east.change("Create", "south"), "Cannot add replicas to a global table with strong"),
        (make_strong(east, west, south), "MultiRegionConsistency parameter is unsupported"),
        (east.change("Delete", "south"), "Deletion of only one table replica"),
        (east.call("DeleteTable"), "Deletion of only one table replica"),
        (east.call("UpdateTable", DisassociationProtectionEnabled=False), "Disassociation is not"),
        (change_strong("Delete", east, (west, south)), "Cannot delete table Music in region south"),
    ):
        assert (await refusal(call)).startswith(f"ValidationException: {messages}")
    await south.call("UpdateTable", DeletionProtectionEnabled=False)
    await west.put("b")

    await change_strong("Delete", east, (west, south))

    await together(east)
    await until(lambda: west.table is south.table is None)
    await east.put("c")
    assert await east.held() == "abc"
    assert "MultiRegionConsistency" not in await east.shown()


@in_regions
async def test_a_witness_has_nothing_for_clients(west, east, south):
    await strongly_linked(west, east, south, witness=south, GlobalSecondaryIndexes=[INDEX])
    south.node.streams.keep()
    west.cut = {"east", "south"}
    await asyncio.sleep(8)
    await east.put("b")
    west.cut = set()
    witnesses = (await east.shown())["GlobalTableWitnesses"]
    assert witnesses == [{"RegionName": "south", "WitnessStatus": "ACTIVE"}]
    assert (len(east.table.indexes), len(south.table.indexes)) == (1, 0)
    assert (await south.call("ListTables"))["TableNames"] == []
    assert (await south.call("ListStreams", TableName=None))["Streams"] == []
    for call in (
        south.shown(),
        south.put("b"),
        south.call("DeleteTable"),
        south.call("ListTagsOfResource", ResourceArn=south.table.arn),
        south.change("Delete", "west"),
    ):
        assert (await refusal(call)).startswith("ResourceNotFound")
    with pytest.raises(TableNotFoundException):
        source_table(south.node.catalog.tables, "Music")
    assert "is the witness" in await refusal(south.create())
    assert "not include all witnesses" in await refusal(west.change("Delete", "east"))
    assert "were not part" in await refusal(change_strong("Delete", west, (east, south)))
    await west.call("UpdateTable", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "again"}}])
    await until(lambda: not east.table.indexes)
    await together(west, east)

    await change_strong("Delete", west, (east, south), south)

    await together(west)
    await until(lambda: east.table is south.table is None)


@in_regions
async def test_what_cannot_become_strong_stays_as_it_was(west, east, south):
    await west.create()
    await west.put("a")
    before = west.table
    assert "Only an empty table" in await refusal(make_strong(west, east, south))
    await together(west)
    assert (west.table.changed(marks={}), east.table, south.table) == (before, None, None)
    await west.put("b")
    await east.create(LocalSecondaryIndexes=[INDEX])
    assert "already existed as tables" in await refusal(make_strong(west, east, south))
    assert "Local secondary indexes are not" in await refusal(make_strong(east, west, south))
    await west.call("UpdateTimeToLive", **EXPIRY)
    assert "Time To Live is not" in await refusal(make_strong(west, east, south))


@in_regions
async def test_three_equal_specs_join_empty_tables(west, east, south):
    for each in (west, east):
        await each.create()
        want(each)
    await west.put("x")
    await asyncio.sleep(3)
    assert await east.problems() == {"south": "NotWanted"}
    assert want(south)["State"] == "ABSENT"
    await asyncio.sleep(8)
    assert (await east.problems())["west"] == "NotEmpty"
    assert (await west.held(), east.table.strong, south.table) == ("x", None, None)
    await west.call("DeleteTable")
    await until(lambda: west.table is None)
    await west.create()
    for each in (west, east, south):
        want(each)
    await asyncio.sleep(30)
    await together(west, east)
    await asyncio.sleep(5)
    await east.put("a")
    assert [want(each)["State"] for each in (west, east, south)] == ["ACTIVE"] * 3
    assert want(west, Witness="east")["Trouble"]["Reason"] == "AnotherGlobalTable"
    before = west.table
    want(west, Regions=[])
    assert west.table is before

    east.cut = {"west", "south"}
    for each in (south, west):
        want(each, GivenUp=[with_table_id(each, "east")], KeepOnly=with_table_id(each, "west"))

    await together(west)
    await until(lambda: south.table is None)
    assert await west.held() == "a"
