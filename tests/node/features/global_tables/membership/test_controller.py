"""Settings follow each other, and rounds repair what the feeds cannot."""

import asyncio

from stator_core.clock import milliseconds_of
from stator_core.errors import ValidationException
from stator_core.model.replicas.lacking import lack_of
from stator_core.model.replicas.settings import likeness_of, settings_of
from stator_node.features.operator_api.change_requests import ChangeRequests
from support.global_tables.virtual_regions import DAY, in_regions, linked, together, until, want
from support.one_node import table_body
from support.table_bodies import attributes, index, new_index
from support.vectors import vector_index

EXPIRES = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "until"}}
RARE = "STANDARD_INFREQUENT_ACCESS"


def provisioned(read, write):
    units = {"ReadCapacityUnits": read, "WriteCapacityUnits": write}
    return {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units}


async def alike(west, east):
    await until(lambda: settings_of(west.table) == settings_of(east.table))
    await asyncio.sleep(0.5)


async def days_pass(days, *regions):
    for region in regions:
        region.skew += days * DAY
    await asyncio.sleep(4)


@in_regions
async def test_shared_settings_are_copied_and_follow_and_others_do_not(west, east):
    indexes = table_body(
        LocalSecondaryIndexes=[index("local", "pk", "b")],
        GlobalSecondaryIndexes=[index("by-a", "a")],
    )
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    own = {"Tags": [{"Key": "k", "Value": "v"}], "DeletionProtectionEnabled": True}
    await west.create(**indexes, **own, StreamSpecification=stream)
    await west.call("UpdateTimeToLive", **EXPIRES)
    await west.change("Create", "east")
    await together(west, east)
    assert likeness_of(east.table) == likeness_of(west.table)
    caps = {"OnDemandThroughput": {"MaxReadRequestUnits": 9}}
    for change in (
        {"TableClass": RARE},
        {"SSESpecification": {"Enabled": True}},
        caps,
        {"GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": "by-a", **caps}}]},
        {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-a"}}]},
        provisioned(3, 4),
    ):
        await east.call("UpdateTable", **change)
        desired = settings_of(east.table)
        await alike(west, east)
        assert settings_of(west.table) == desired
    assert "BillingModeSummary" not in await west.shown()
    assert (west.table.tags, west.table.deletion_protection) == ((("k", "v"),), True)
    assert (east.table.tags, east.table.deletion_protection) == ((), False)


@in_regions
async def test_changes_that_cross_are_both_kept(west, east):
    await linked(west, east)
    west.cut = {"east"}
    await west.call("UpdateTable", **provisioned(3, 4))
    await east.call("UpdateTable", **new_index("by-a", "a"))
    west.cut = set()
    await alike(west, east)
    assert west.table.index("by-a").throughput.write_capacity_units == 4


def vector_names(region):
    return sorted(each.name for each in region.table.vector_indexes if each.status == "ACTIVE")


@in_regions
async def test_a_replica_gets_and_loses_vector_indexes(west, east):
    await linked(west, VectorIndexes=[vector_index(filters="pk")])
    await west.change("Create", "east")
    await together(west, east)
    assert east.table.index("near").vector == west.table.index("near").vector

    more = [{"Create": vector_index("more", hash_="shop")}]
    shop = attributes(shop="N")
    await east.call("UpdateTable", AttributeDefinitions=shop, VectorIndexUpdates=more)
    await until(lambda: vector_names(west) == vector_names(east) == ["more", "near"])
    assert west.table.index("more").vector == east.table.index("more").vector

    await west.call("UpdateTable", VectorIndexUpdates=[{"Delete": {"IndexName": "near"}}])
    await until(lambda: east.table.index("near") is None)
    assert vector_names(west) == vector_names(east) == ["more"]


@in_regions
async def test_provisioned_units_win_over_a_vector_index_that_crosses_them(west, east):
    await linked(west, east)
    west.cut = {"east"}
    await west.call("UpdateTable", **provisioned(3, 4))
    await east.call("UpdateTable", VectorIndexUpdates=[{"Create": vector_index()}])
    west.cut = set()
    await alike(west, east)
    assert (east.table.billing_mode, vector_names(east)) == ("PROVISIONED", [])
    assert await west.problems() == await east.problems() == {}


@in_regions
async def test_an_override_holds_for_one_replica_until_it_is_undone(west, east):
    await linked(west, **provisioned(3, 4))
    reads = lambda units: {"ProvisionedThroughputOverride": {"ReadCapacityUnits": units}}
    await west.change("Create", "east", **reads(7), TableClassOverride=RARE)
    await together(west, east)
    await west.call("UpdateTable", **provisioned(5, 6))
    await until(lambda: east.table.throughput.write_capacity_units == 6)
    assert (east.table.throughput.read_capacity_units, east.table.table_class) == (7, RARE)
    (entry,) = (await west.shown())["Replicas"]
    assert entry == entry | reads(7) | {"ReplicaTableClassSummary": {"TableClass": RARE}}

    await west.change("Update", "east", **reads(5), TableClassOverride="STANDARD")

    await together(west, east)
    assert settings_of(west.table) == settings_of(east.table)
    assert "ProvisionedThroughputOverride" not in (await west.shown())["Replicas"][0]


@in_regions
async def test_another_regions_changes_wait_for_no_operator_but_wake_it(west, east):
    await linked(west, east)
    asks = ChangeRequests(east.node.life)
    east.tables.change_by(asks.operations())
    await west.call("UpdateTimeToLive", **EXPIRES)
    assert await asks.waiting(9) == ([], [east.table.name])
    await asyncio.sleep(1)
    assert (east.table.expires_by, await east.problems()) == ("until", {})


@in_regions
async def test_a_setting_that_cannot_be_applied_is_reported_until_it_can(west, east):
    def refuse(*_):
        raise ValidationException("no")

    await linked(west, east)
    east.tables.change_by({"UpdateTimeToLive": refuse})
    await west.call("UpdateTimeToLive", **EXPIRES)
    await asyncio.sleep(1)
    assert (east.table.expires_by, await east.problems()) == (None, {"east": "SettingsRefused"})
    east.tables.change_by(east.node.life.operations())
    await asyncio.sleep(7)
    assert (east.table.expires_by, await east.problems()) == ("until", {})


@in_regions
async def test_nothing_is_saved_at_rest_until_somebody_asks_for_a_comparison(west, east):
    await linked(west, east)
    await asyncio.sleep(2)
    before = west.table
    await asyncio.sleep(10)
    assert west.table is before
    await east.steer("COMPARE")
    await until(lambda: west.table.replication.peers != before.replication.peers)


@in_regions
async def test_what_a_lost_region_told_one_peer_reaches_the_other(west, east, south):
    await linked(west, east, south)
    await asyncio.sleep(2)
    south.cut = {"west"}
    await south.put("b")
    await asyncio.sleep(1)
    south.cut = {"west", "east"}
    await south.put("c")
    assert await west.held() == "a"

    await west.steer("GIVE_UP", "south")

    await together(west, east)
    south.cut = set()
    await together(south)
    await asyncio.sleep(2)
    assert [await each.held() for each in (west, east, south)] == ["ab", "ab", "abc"]
    assert await south.problems() == {"south": "GivenUp"}


@in_regions
async def test_a_long_absence_drops_the_backlog_and_keeps_the_tombstones(west, east):
    await linked(west, east)
    await asyncio.sleep(2)
    west.cut, before = {"east"}, west.table.replication.forgets_before
    await west.delete("a")
    await west.put("b")
    await days_pass(60, west, east)
    replication = west.table.replication
    assert (replication.peers[0].since, replication.forgets_before) == (1, before)
    west.cut = set()
    await asyncio.sleep(5)
    assert await east.held() == "b"
    kept = west.now() - milliseconds_of(west.table.replication.forgets_before) / 1000
    assert 35 * DAY < kept < 35 * DAY + 20


@in_regions
async def test_one_clock_that_jumps_has_nothing_forgotten_and_nobody_expelled(west, east):
    await linked(west, east)
    for days in (400, -800, 400):
        await days_pass(days, west)
        for each in (west, east):
            forgets = milliseconds_of(each.table.replication.forgets_before) / 1000
            assert forgets < east.now() - 35 * DAY


@in_regions
async def test_a_copy_that_is_put_back_is_repaired_unless_it_is_too_old(west, east):
    await linked(west, east)
    await asyncio.sleep(2)
    recent = east.copy()
    await east.put("b")
    await west.delete("a")
    await asyncio.sleep(2)
    await east.crash(put_back=recent)
    assert await east.held() == "a"
    await asyncio.sleep(4)
    assert await east.held() == await west.held() == "b"
    west.cut = {"east"}
    recent = east.copy()
    await east.put("c")  # Only the old copy has it, as if its deletion were forgotten.
    old = east.copy()
    await east.crash(put_back=recent)
    west.cut = set()
    await days_pass(36, west, east)

    west.answers = east.answers = lambda *_: asyncio.sleep(0, {})
    await east.crash(put_back=old)
    await asyncio.sleep(3)
    west.answers = east.answers = None

    await together(east)
    await together(west)
    assert (await west.held(), await east.held()) == ("b", "bc")
    assert await east.problems() == {"east": "TooOld"}


@in_regions
async def test_settings_that_change_repeatedly_while_regions_are_apart_end_as_the_last(west, east):
    await linked(west, east, **table_body(GlobalSecondaryIndexes=[index("by-a", "a")]))
    await west.put("b", b="x")
    east.cut = {"west"}
    for change in (
        {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-a"}}]},
        provisioned(3, 4),
        {"BillingMode": "PAY_PER_REQUEST"},
        {
            "GlobalSecondaryIndexUpdates": [{"Create": index("by-a", "b")}],
            "AttributeDefinitions": [{"AttributeName": "b", "AttributeType": "S"}],
        },
        *({"SSESpecification": {"Enabled": each}} for each in (True, False, True)),
        *({"TableClass": each} for each in (RARE, "STANDARD")),
    ):
        await west.call("UpdateTable", **change)
        await asyncio.sleep(0.5)
    desired = settings_of(west.table)

    east.cut = set()
    await alike(west, east)
    assert settings_of(east.table) == desired
    assert (await east.call("Scan", IndexName="by-a"))["Count"] == 1


@in_regions
async def test_a_table_that_is_guarded_in_one_region_is_in_all_and_still_replicates(west, east):
    await linked(west, east)

    west.node.life.save(west.table.changed(has_guard=True))
    await asyncio.sleep(10)
    await east.put("a")
    await asyncio.sleep(3)

    assert east.table.is_guarded
    assert await west.held() == "a"


async def drop_backlog(sender, receiver):
    receiver.takes_items = False
    await sender.put("b")
    await asyncio.sleep(2)
    await days_pass(2, *filter(None, sender.world.values()))


async def lag_at(region):
    """The greatest lag that the status shows, and that the metrics do."""
    (shown,) = (await region.call("StatorDescribeReplication"))["Tables"]
    (family,) = (it for it in region.plane.families() if it.name.endswith("_lag_seconds"))
    in_status = max(each["LagSeconds"] for each in shown["Regions"])
    return in_status, max(seconds for _, seconds in family.samples)


@in_regions
async def test_a_region_whose_backlog_was_dropped_shows_its_true_lag(west, east):
    await linked(west, east)
    await drop_backlog(west, east)
    await west.put("c")
    await days_pass(2, west, east)
    await west.crash()
    await asyncio.sleep(3)
    assert all(4 * DAY < each < 4 * DAY + 60 for each in await lag_at(west))
    assert west.table.replication.peers[0].since == 2
    assert (await east.problems())["east"] == "Lagging"

    east.takes_items = True
    await asyncio.sleep(5)

    assert (await lag_at(west), await east.problems(), await east.held()) == ((0, 0), {}, "abc")


@in_regions
async def test_a_sender_that_leaves_has_first_made_up_for_the_dropped_backlog(west, east):
    await linked(west, east)
    await drop_backlog(west, east)
    want(west, east)
    await asyncio.sleep(3)

    east.takes_items = True
    await together(east)

    assert (await east.held(), lack_of(east.table)) == ("ab", None)


@in_regions
async def test_another_region_makes_up_for_the_backlog_of_one_that_is_given_up(west, east, south):
    await linked(west, east, south)
    await drop_backlog(west, east)
    west.cut = {"east", "south"}
    await south.steer("GIVE_UP", "west")
    await asyncio.sleep(5)
    assert lack_of(east.table).regions == "west"

    east.takes_items = True
    await asyncio.sleep(5)

    assert (await east.held(), lack_of(east.table)) == ("ab", None)
