"""GlobalTables in several clusters, each with a real supervisor and real storage pods behind."""

import asyncio

import pytest

from model.objects import rewind, snapshot
from real_regions import KIND, artists, delete, make_region, play_regions, put, write
from real_supervisor import NAMESPACE, POOL, play
from samples.sample_regions import AP, EU, US, global_table_spec, strong_spec
from stator_core.model.tables.deleted import table_deleted
from stator_core.model.tables.deletion import Deletion
from stator_operator.global_tables.outdated import SENT_ANNOTATION
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.tables.adoption import TableAdoption
from stator_operator.tables.sole_objects import RENAME_SECONDS
from support.small_cluster import CALLER
from table_stories import look

pytestmark = pytest.mark.long


def table_id_of(kept):
    return kept.cluster.catalog.tables["Music"].table_id


def without(lost, **marked):
    """The spec that gives up the present table of a Region."""
    name = lost.server.objects["storagepools", NAMESPACE, POOL]["spec"]["region"]["name"]
    spec = global_table_spec(givenUp=name, **marked)
    (entry,) = (each for each in spec["regions"] if each["name"] == name)
    entry["givenUpTableId"] = table_id_of(lost)
    return spec


def test_regions_join_pause_and_leave_with_their_items():
    async def scene(regions, eu, us):
        await write(eu, "Nina")
        put(eu)
        await regions.until("NotWanted", None)
        await regions.apply("Active", "Active")
        assert await artists(us) == {"Nina"}
        await asyncio.sleep(1)
        await eu.look(KIND)
        eu.server.asked.clear()
        await write(eu, "Ella")
        await asyncio.sleep(1)
        await eu.look(KIND)
        assert eu.server.writes == []

        await regions.apply("Paused", "Paused", paused=US)
        await asyncio.sleep(1)
        await write(us, "Etta")
        await asyncio.sleep(1)
        assert await artists(eu) == {"Nina", "Ella"}
        await delete(us)
        await regions.apply("NotWanted", None)
        assert await artists(eu) == await artists(us) == {"Nina", "Ella", "Etta"}

    play_regions(scene)


def test_a_region_that_was_given_up_joins_again_with_a_new_table():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        regions.is_cut = True
        await regions.until("Unreachable", "Unreachable")
        await write(us, "Nina")
        put(us, givenUp=EU)
        await regions.until("Unreachable", "Unreachable")
        assert f"givenUpTableId: {table_id_of(eu)}" in event_text(us, "TableIdMissing")
        put(us, whole=(leftover := without(eu)))
        await regions.until("Unreachable", "Alone")
        regions.is_cut = False
        await regions.until("GivenUp", "Alone")
        await regions.apply("GivenUp", "Diverged")
        assert f"table in {EU}" in condition_of(await us.look(KIND), "Replicating")["message"]

        await asyncio.sleep(1)  # A deletion in the second of the loss would keep the table.
        await delete(eu, "Table", "music")
        await eu.until(lambda: not eu.server.of("Table"))
        await regions.until("TableUnknown", "NotWanted")
        await regions.apply("TableUnknown", "Alone", whole=leftover)
        eu.put_table()
        await eu.until_rest()
        await regions.until("Active", "Active")
        assert await artists(eu) == {"Nina"}

    play_regions(scene)


def test_no_object_replaces_a_lost_replica_but_all_adopt_the_one_that_a_person_asks_for():
    async def scene(regions, eu, us):
        await write(us, "Nina")
        await regions.apply("Active", "Active")
        await eu.until_rest()
        catalog, now = eu.cluster.catalog, eu.cluster.clock.now()
        lost = Deletion(now, "REQUESTED", "", now + 3_600, was_replica=True, is_partly_lost=True)
        catalog.save_deleted(
            table_deleted(catalog.tables["Music"].changed(status="DELETING", deletion=lost))
        )

        await regions.until("TableUnknown", "ReplicaMissing")
        assert [await look(eu), await look(eu), catalog.tables] == [*["TableMissing"] * 2, {}]
        assert "update-table" in condition_of(await us.look(KIND), "Replicating")["message"]

        body = {"TableName": "Music", "ReplicaUpdates": [{"Create": {"RegionName": EU}}]}
        await regions.operations[US]["UpdateTable"](body, CALLER)
        await regions.until("Active", "Active")
        await eu.until_rest()
        assert await artists(eu) == {"Nina"}
        assert eu.object()["status"]["tableId"] == catalog.tables["Music"].table_id

    play_regions(scene)


def event_text(kept, reason):
    return str([each for each in kept.server.of("Event") if each["reason"] == reason])


def test_a_second_table_with_items_joins_only_when_the_object_names_it():
    async def scene(regions, eu, us):
        await write(eu, "Nina")
        await write(us, "Ella")
        await regions.apply("HasItems", "HasItems")
        table_id = us.cluster.catalog.tables["Music"].table_id
        for kept in (eu, us):
            assert all(it in event_text(kept, "HasItems") for it in (table_id, "mergeTableId"))
        assert await artists(eu) == {"Nina"}

        spec = global_table_spec()
        spec["regions"][1]["mergeTableId"] = table_id
        await regions.apply("Active", "Active", whole=spec)
        assert await artists(eu) == await artists(us) == {"Nina", "Ella"}

    play_regions(scene)


def test_a_source_is_given_up_during_a_fill_only_when_the_object_accepts_the_loss():
    async def scene(regions, eu, us):
        await write(us, "Nina")
        regions.carries_items = False
        await regions.apply("Joining", "Stalled")
        regions.is_cut = True
        put(eu, whole=without(us))
        await regions.until("LossNotAccepted", "Unreachable")
        assert "acceptLoss" in event_text(eu, "LossNotAccepted")

        await regions.apply("Incomplete", "GivenUp", whole=without(us, acceptLoss=US))
        regions.is_cut = False
        await regions.until("Incomplete", "OnlyFullCopy")
        assert "dismiss-loss" in event_text(eu, "Incomplete")
        assert "Keep it" in event_text(us, "OnlyFullCopy")

    play_regions(scene)


def test_a_change_of_one_table_object_ends_in_the_other_and_its_deletion_does_not():
    ends = {"attributeName": "ends", "enabled": True}

    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        eu.put_table(timeToLive=ends, deletionPolicy="Delete")
        await eu.until_rest()
        await us.listener.once(NAMESPACE, POOL)
        await asyncio.sleep(1)
        for kept in (eu, us):
            await kept.until_rest()
            table = kept.cluster.catalog.tables["Music"]
            assert kept.object()["spec"]["timeToLive"] == ends
            assert (table.expires_by, table.stream_view) == ("ends", "NEW_AND_OLD_IMAGES")

        await write(eu, "Nina")
        await delete(eu, "Table", "music")
        await eu.until(lambda: not eu.server.of("Table"))
        await regions.until("TableUnknown", "NotWanted")
        assert await artists(us) == {"Nina"}

    play_regions(scene)


def test_a_second_object_takes_over_and_its_deletion_waits_for_the_other_region():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        put(eu, "two", names=[US])
        assert condition_of(await eu.look(KIND, "two"), "Accepted")["reason"] == "NameInUse"
        put(eu, "two")
        await delete(eu)
        assert await eu.look(KIND) is None
        assert condition_of(await eu.look(KIND, "two"), "Replicating")["reason"] == "Active"

        regions.is_cut = True
        await delete(eu, name="two")
        await eu.look(KIND, "two")
        await asyncio.sleep(2)
        assert "givenUp" in condition_of(await eu.look(KIND, "two"), "Replicating")["message"]
        put(eu, "two", whole=without(us))
        assert await eu.look(KIND, "two") is None

    play_regions(scene)


def test_a_teardown_in_all_clusters_leaves_no_table():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        for kept in (eu, us):
            kept.observer.sole.rename_seconds = RENAME_SECONDS
            await delete(kept)
        await regions.until("Active", "Active")
        await asyncio.sleep(RENAME_SECONDS / 2)

        for kept in (eu, us):
            await delete(kept, "Table", "music")
            await asyncio.sleep(1)

        await regions.until_gone((eu, KIND), (us, KIND), (eu, "Table"), (us, "Table"))
        assert eu.cluster.catalog.tables == us.cluster.catalog.tables == {}

    play_regions(scene)


def test_a_cluster_that_keeps_its_table_gets_the_writes_of_one_that_is_torn_down():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        regions.carries_items = False
        await write(eu, "Nina")

        await delete(eu)
        await delete(eu, "Table", "music")
        await eu.until(lambda: eu.cluster.catalog.tables["Music"].shown_status == "DELETING")
        await delete(us)
        await regions.until("Stalled", "Leaving")
        await asyncio.sleep(5)
        await regions.until("Stalled", "Leaving")
        regions.carries_items = True

        await regions.until_gone((eu, KIND), (us, KIND), (eu, "Table"))
        assert (eu.cluster.catalog.tables, await artists(us)) == ({}, {"Nina"})

    play_regions(scene)


def test_what_it_lacks_is_said_and_without_its_pool_it_goes():
    async def scene(kept):
        async def reason():
            return condition_of(await kept.look(KIND), "Accepted")["reason"]

        put(kept)
        assert await reason() == "TableUnknown"
        kept.put_table()
        await kept.until_rest()
        assert await reason() == "NoRegion"
        make_region(kept, EU)
        assert await reason() == "Postponed"  # The supervisor has not been restarted yet.
        await delete(kept)
        kept.supervisor.is_away = True
        assert await reason() == "SupervisorAway"
        await delete(kept, "StoragePool", POOL)
        assert await kept.look(KIND) is None
        assert {"TableUnknown", "NoRegion"} <= {each["reason"] for each in kept.server.of("Event")}

    play(scene)


@pytest.mark.long
def test_a_strong_table_outlives_its_object_and_ends_where_it_is_told_to():
    spec = strong_spec(AP)

    async def scene(regions, eu, us, ap):
        await regions.apply("Active", "Active", "Active", whole=spec)
        await TableAdoption(ap.observer).once(NAMESPACE, POOL)
        assert not ap.server.of("Table")
        for kept in (eu, ap):
            await delete(kept)
        await regions.until(None, "Active", None)
        put(eu, whole=without(us))
        await regions.until("AnotherGlobalTable", "Active", None)
        await asyncio.sleep(1)
        await write(eu, "Nina")
        assert await artists(us) == {"Nina"}

        await regions.apply("NoQuorum", "Paused", "Paused", whole=strong_spec(AP, paused=EU))
        assert condition_of(await eu.look(KIND), "Ready")["status"] == "False"
        assert "NoQuorum" in {each["reason"] for each in eu.server.of("Event")}

        eu.put_table(deletionPolicy="Retain")
        for kept in regions.kept:
            put(kept, whole=spec | {"keepOnly": US, "keepOnlyTableId": table_id_of(us)})
            await kept.look(KIND)
        await eu.listener.once(NAMESPACE, POOL)
        await eu.until(lambda: not eu.server.of("Table"))
        await regions.until("Dissolved", "Dissolved", "Dissolved")
        await write(us, "Ella")
        assert await artists(us) == {"Nina", "Ella"}

    play_regions(scene, AP, witness=AP)


def test_a_witness_without_its_pool_says_so():
    async def scene(kept):
        put(kept, whole=strong_spec(AP))
        assert (
            f"spec.region.name is {AP}"
            in condition_of(await kept.look(KIND), "Accepted")["message"]
        )

    play(scene)


def test_neither_an_old_spec_nor_a_rename_nor_an_old_deletion_removes_a_replica():
    async def scene(regions, eu, us):
        async def replicates(artist):
            await asyncio.sleep(1)
            await write(eu, artist)
            await asyncio.sleep(1)
            return artist in await artists(us)

        put(eu, names=[US])
        await eu.look(KIND)
        unlisted = snapshot(eu.server)
        await regions.apply("Active", "Active")

        eu.observer.sole.rename_seconds = RENAME_SECONDS
        await delete(eu)
        await eu.look(KIND)
        deleted = snapshot(eu.server)
        put(eu, "two")
        assert await eu.look(KIND) is None
        await eu.look(KIND, "two")
        assert await replicates("Nina")

        eu.observer.sole.rename_seconds = 0.0
        for saved, artist in ((deleted, "Ella"), (unlisted, "Etta")):
            rewind(eu.server, saved)
            body = await eu.look(KIND)
            assert f"does not remove {EU}" in event_text(eu, "ChangesWithheld")
            assert await replicates(artist)

        del body["metadata"]["annotations"][SENT_ANNOTATION]
        await regions.until("NotListed", "NotWanted")
        assert not await replicates("Billie")

    play_regions(scene)
