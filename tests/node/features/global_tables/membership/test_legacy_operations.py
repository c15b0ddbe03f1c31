"""The operations of 2017 make and steer a global table of today's kind."""

from support.global_tables.virtual_regions import in_regions, linked, refusal, together
from support.table_bodies import new_index


def group(*names):
    return {"ReplicationGroup": [{"RegionName": name} for name in names]}


def updating(region, kind, name):
    return region.call("UpdateGlobalTable", ReplicaUpdates=[{kind: {"RegionName": name}}])


@in_regions
async def test_tables_are_joined_made_changed_and_let_go(west, east, south):
    await linked(west)
    await east.create()
    everybody = group("west", "east", "south")

    made = (await west.call("CreateGlobalTable", **everybody))["GlobalTableDescription"]

    assert made == made | everybody | {"GlobalTableStatus": "CREATING"}
    await together(west, east, south)
    await east.put("b")
    shown = (await south.call("DescribeGlobalTable"))["GlobalTableDescription"]
    assert shown == made | {"GlobalTableStatus": "ACTIVE"}
    listed = await east.call("ListGlobalTables", RegionName="west")
    assert listed == {"GlobalTables": [{"GlobalTableName": "Music", **everybody}]}
    assert "GlobalTableAlreadyEx" in await refusal(east.call("CreateGlobalTable", **everybody))
    assert "ReplicaAlreadyExists" in await refusal(updating(west, "Create", "east"))
    await west.call(
        "UpdateGlobalTableSettings",
        GlobalTableBillingMode="PROVISIONED",
        GlobalTableProvisionedWriteCapacityUnits=4,
        ReplicaSettingsUpdate=[{"RegionName": "east", "ReplicaProvisionedReadCapacityUnits": 9}],
    )
    await together(west, east, south)
    units = east.table.throughput
    assert (units.read_capacity_units, units.write_capacity_units) == (9, 4)
    replicas = (await east.call("DescribeGlobalTableSettings"))["ReplicaSettings"]
    assert [each["ReplicaProvisionedReadCapacityUnits"] for each in replicas] == [9, 1, 1]
    await updating(west, "Delete", "south")
    await together(west, east)
    assert {await each.held() for each in (west, east, south)} == {"ab"}
    assert "ReplicaNotFound" in await refusal(updating(west, "Delete", "south"))
    assert "deleted items back" in await refusal(updating(west, "Create", "south"))


@in_regions
async def test_what_they_refuse(west, east, south):
    creating = lambda *names: refusal(west.call("CreateGlobalTable", **group(*names)))
    assert "TableNotFound" in await creating("west", "east")
    await west.create()
    await east.create()
    await east.call("UpdateTable", **new_index("by-a", "a"))
    assert "must name this Region" in await creating("east", "south")
    assert "the global indexes differ" in await creating("west", "south", "east")
    assert west.table.replication is None
    await west.change("Create", "south")
    await together(west, south)
    assert "GlobalTableNotFound" in await refusal(west.call("DescribeGlobalTable"))
