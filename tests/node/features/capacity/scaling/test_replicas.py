"""Auto scaling of a global table, in Regions that run in virtual time."""

import asyncio

import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.capacity.scaling import replicas
from stator_core.model.replicas.agreement import Agreement
from support.capacity.scaling import (
    INDEX_WRITES,
    MUSIC,
    READS,
    TRACKING,
    WRITES,
    minutes,
    scaling_of,
)
from support.global_tables.virtual_regions import in_regions, linked, strongly_linked, together

WRITE, READ = (f"Provisioned{each}CapacityAutoScaling" for each in ("Write", "Read"))
OFF = {"AutoScalingDisabled": True}
PROVISIONED = {
    "BillingMode": "PROVISIONED",
    "ProvisionedThroughput": MUSIC["ProvisionedThroughput"],
}


def between(minimum, maximum):
    policy = {TRACKING: {"TargetValue": 50.0}}
    return {"MinimumUnits": minimum, "MaximumUnits": maximum, "ScalingPolicyUpdate": policy}


def reads_of(region, update):
    return {"ReplicaUpdates": [{"RegionName": region, f"Replica{READ}Update": update}]}


def update(scaling, **members):
    return scaling.call("UpdateTableReplicaAutoScaling", TableName="Music", **members)


def bounds(scaling):
    """Of the reads and of the writes, by Region."""
    shown = scaling.call("DescribeTableReplicaAutoScaling", TableName="Music")
    return {
        replica["RegionName"]: [
            (each.get("MinimumUnits"), each.get("MaximumUnits"))
            for each in (replica[f"Replica{READ}Settings"], replica[f"Replica{WRITE}Settings"])
        ]
        for replica in shown["TableAutoScalingDescription"]["Replicas"]
    }


async def scaled(west, east):
    await west.create(**MUSIC)
    await west.change("Create", "east")
    await together(west, east)
    await asyncio.sleep(-west.now() % 60)
    return scaling_of(west.node), scaling_of(east.node)


@in_regions
async def test_writes_are_set_for_all_and_reads_for_one_from_any_region(west, east):
    here, there = await scaled(west, east)
    of_index = [{"IndexName": "by-a", f"{WRITE}Update": between(7, 70)}]
    writes = {f"{WRITE}Update": between(8, 80), "GlobalSecondaryIndexUpdates": of_index}
    update(here, **writes, **reads_of("east", between(9, 90)))
    await asyncio.sleep(10)

    expected = {"west": [(None, None), (8, 80)], "east": [(9, 90), (8, 80)]}
    assert bounds(here) == bounds(there) == expected
    assert [here.units(each) for each in (READS, WRITES, INDEX_WRITES)] == [5, 8, 7]
    assert [there.units(each) for each in (READS, WRITES, INDEX_WRITES)] == [9, 8, 7]
    (policy,) = there.call("DescribeScalingPolicies", READS)["ScalingPolicies"]
    assert policy["PolicyName"] == "DynamoDBReadCapacityUtilization:table/Music"

    there.register(WRITES, 2, 20)
    update(here, **reads_of("east", OFF))
    await asyncio.sleep(5)
    assert bounds(here)["east"] == [(None, None), (2, 20)]
    assert there.book.target(READS) is None
    there.call("DeregisterScalableTarget", WRITES)
    await asyncio.sleep(5)
    assert here.book.target(WRITES) is None


@in_regions
async def test_a_new_replica_begins_with_the_settings_of_its_source(west, east):
    await west.create(**MUSIC)
    here, there = scaling_of(west.node), scaling_of(east.node)
    here.track(READS, 1, 10)
    here.track(WRITES, 2, 20)
    await west.change("Create", "east")
    await together(west, east)
    await asyncio.sleep(5)
    here.register(READS, 3, 30)
    await asyncio.sleep(5)

    assert bounds(there) == {"west": [(3, 30), (2, 20)], "east": [(1, 10), (2, 20)]}


@pytest.mark.thorough
@pytest.mark.long
@in_regions
async def test_the_busier_region_decides_the_write_units_and_nobody_fights(west, east):
    here, there = await scaled(west, east)
    update(here, **{f"{WRITE}Update": between(1, 100)})
    here.demand[WRITES], there.demand[WRITES] = 4, 5
    await minutes(2.5)
    assert (here.units(WRITES), there.units(WRITES)) == (10, 10)

    here.demand[WRITES] = 0
    await minutes(16)
    assert (here.units(WRITES), there.units(WRITES)) == (10, 10)
    assert west.table.throughput.decreases_today == east.table.throughput.decreases_today == 0

    there.demand[WRITES] = 2
    await minutes(16)
    assert (here.units(WRITES), there.units(WRITES)) == (4, 4)
    assert west.table.throughput.decreases_today == east.table.throughput.decreases_today == 1


@pytest.mark.long
@pytest.mark.parametrize("demands", [(4, 5), (5, 4)])
@in_regions
async def test_of_two_raises_in_one_minute_the_greater_stays(west, east, demands):
    here, there = await scaled(west, east)
    update(here, **{f"{WRITE}Update": between(1, 100)})
    here.demand[WRITES], there.demand[WRITES] = demands
    await minutes(2.5)

    for region in (west.table.throughput, east.table.throughput):
        assert (region.write_capacity_units, region.decreases_today) == (10, 0)


@in_regions
async def test_a_region_that_is_cut_off_raises_the_write_units_by_itself(west, east):
    here, there = await scaled(west, east)
    update(here, **{f"{WRITE}Update": between(1, 100)})
    await asyncio.sleep(5)
    west.cut, there.demand[WRITES] = {"east"}, 5
    await minutes(2.5)
    assert (here.units(WRITES), there.units(WRITES)) == (5, 10)

    west.cut = set()
    await asyncio.sleep(5)
    assert here.units(WRITES) == 10


@in_regions
async def test_a_witness_has_no_settings(west, east, south):
    await strongly_linked(west, east, south, witness=south, **PROVISIONED)
    here, there, _ = (scaling_of(each.node) for each in (west, east, south))
    update(here, **{f"{WRITE}Update": between(8, 80)})
    await asyncio.sleep(10)

    assert (bounds(there).keys(), there.units(WRITES)) == ({"west", "east"}, 8)


@in_regions
async def test_a_refused_update_changes_nothing(west, east):
    def refusal(**members):
        with pytest.raises(DynamoDBError) as caught:
            update(here, **{f"{WRITE}Update": between(1, 9)} | members)
        return caught.value.message

    here = scaling_of(west.node)
    assert refusal() == "Global table with name: 'Music' does not exist."
    await linked(west, east, **PROVISIONED)

    assert refusal(**reads_of("south", OFF)).endswith("has no replica in Region south")
    assert refusal(**reads_of("east", between(9, 1))).startswith("Maximum capacity cannot be less")
    assert refusal(**reads_of("east", {"MinimumUnits": 1})).endswith("must be specified")
    assert refusal(**reads_of("east", between(1, 9) | OFF)).endswith("with AutoScalingDisabled")
    assert "iam:PassRole on resource: x " in refusal(
        **reads_of("east", {"AutoScalingRoleArn": "x"})
    )
    assert "'replicaUpdates.1.member.regionName'" in refusal(ReplicaUpdates=[None])
    assert bounds(here)["west"] == [(None, None)] * 2


@pytest.mark.parametrize(
    "told",
    [
        "text",
        {"minimum": 1},
        {"minimum": 9, "maximum": 1, "tracking": None},
        {"minimum": None, "maximum": 1, "tracking": None},
        {"minimum": 1, "maximum": 9, "tracking": {"name": 5, "percent": 50}},
    ],
)
def test_a_fact_that_is_no_setting_counts_as_none(told):
    agreement = Agreement("me", {"scaling:write:": [1, "other", told]})

    assert replicas.said(agreement, WRITES, "me") is None
