"""The Table of a replica: its edits count once, it mirrors the rest, and spares the last copy."""

import asyncio

import pytest

from real_regions import artists, delete, play_regions, write
from real_supervisor import NAMESPACE, POOL
from samples.sample_regions import US
from stator_core.model.replicas.agreement import Agreement
from stator_operator.kubernetes.work_queue import Key
from support.small_cluster import CALLER
from table_stories import annotate_as_told, asked, event, exists, look, music

pytestmark = pytest.mark.long


def edit(kept, **members):
    kept.server.put(kept.object() | {"spec": kept.object()["spec"] | members})


def expiry(name="ends", is_on=True):
    return {"timeToLive": {"attributeName": name, "enabled": is_on}}


async def switch_expiry(kept, is_on):
    setting = {"AttributeName": "ends", "Enabled": is_on}
    await asked(kept, "UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=setting)
    await look(kept)
    await asyncio.sleep(2)


async def give_up(regions, kept, region):
    name = kept.server.objects["storagepools", NAMESPACE, POOL]["spec"]["region"]["name"]
    body = {"Action": "GIVE_UP", "RegionName": region}
    await regions.operations[name]["StatorUpdateReplication"](body, CALLER)


@pytest.mark.parametrize("is_edited_too", [False, True])
def test_a_mirrored_time_to_live_that_was_not_sent_does_not_return(is_edited_too):
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        await switch_expiry(eu, True)
        await us.listener.once(NAMESPACE, POOL)
        assert us.woken == [Key("Table", NAMESPACE, "music")]
        await look(us)
        assert us.object()["spec"].items() >= expiry().items()
        await switch_expiry(eu, False)
        if is_edited_too:
            edit(us, tags=[{"key": "team", "value": "red"}])

        for _ in range(4):
            assert await look(us) == "Accepted"
            assert (music(eu).expires_by, music(us).expires_by) == (None, None)
        assert "timeToLive" not in us.object()["spec"]
        assert bool(music(us).tags) == is_edited_too

    play_regions(scene)


def test_a_late_commit_does_not_bring_back_a_time_to_live_unless_a_person_accepts_that():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        for is_on in (True, False):
            edit(eu, **expiry(is_on=is_on))
            await eu.until_rest()
            await asyncio.sleep(2)

        edit(us, **expiry())
        assert await look(us) == await look(us) == "ChangesWithheld"
        assert (music(eu).expires_by, music(us).expires_by) == (None, None)

        annotate_as_told(us.object(), event(us, "ChangesWithheld"))
        await us.until(lambda: music(eu).expires_by == "ends")

    play_regions(scene)


def test_a_withheld_edit_is_over_when_the_other_cluster_gets_the_same_commit():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        for is_on in (True, False):
            await switch_expiry(eu, is_on)
        edit(us, **expiry())
        assert await look(us) == "ChangesWithheld"

        edit(eu, **expiry())
        await eu.until(lambda: music(us).expires_by)

        assert await look(us) == "Accepted"

    play_regions(scene)


def test_other_regions_hear_only_of_the_final_value_of_an_edit():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        await switch_expiry(eu, True)
        edit(eu, **expiry("until"))
        await eu.reconcile(Key("Table", NAMESPACE, "music"))

        while music(us).expires_by != "until":
            assert Agreement.of(music(eu)).get("expires_by:") in ("ends", "until")
            await asyncio.sleep(0.01)

    play_regions(scene)


def test_the_stream_of_the_last_replica_stays_and_appears_in_its_table():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        await give_up(regions, eu, US)
        edit(eu, tags=[{"key": "team", "value": "red"}])

        await eu.until(lambda: "streamSpecification" in eu.object()["spec"])
        await eu.until_rest()

        assert music(eu).stream_view == "NEW_AND_OLD_IMAGES"

    play_regions(scene)


@pytest.mark.parametrize("is_operator_late", [False, True])
def test_a_deleted_table_object_never_takes_what_has_become_the_last_copy(is_operator_late):
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        await write(eu, "Nina")
        regions.is_cut = True
        await delete(eu, "GlobalTable")
        await eu.look("GlobalTable")  # It begins to leave.
        await delete(eu, "Table", "music")
        if not is_operator_late:
            await look(eu)

        await give_up(regions, eu, US)
        await eu.until(lambda: not exists(eu, "music"))
        await asyncio.sleep(30)

        assert await artists(eu) == {"Nina"}
        assert f"separated from {US}" in event(eu, "TableRetained")

    play_regions(scene)


def test_a_late_commit_is_withheld_also_where_the_time_to_live_never_was_on():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        regions.is_cut = True
        for is_on in (True, False):
            await switch_expiry(eu, is_on)
        regions.is_cut = False
        await asyncio.sleep(5)

        edit(us, **expiry())

        assert await look(us) == await look(us) == "ChangesWithheld"
        assert music(eu).expires_by is None

    play_regions(scene)


def test_an_edit_that_has_waited_for_a_fill_does_not_undo_a_later_change():
    async def scene(regions, eu, us):
        await write(eu, "Nina")
        regions.carries_items = False
        await regions.apply("Joining", "Joining")
        await asyncio.sleep(3)
        for kept in (us, eu):
            edit(kept, **expiry())
            await look(kept)
        await switch_expiry(eu, False)

        regions.carries_items = True
        await us.until(lambda: "timeToLive" not in us.object()["spec"])
        await asyncio.sleep(3)

        assert (music(eu).expires_by, music(us).expires_by) == (None, None)

    play_regions(scene)
