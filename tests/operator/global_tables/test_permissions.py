"""A GlobalTable's spec ends with its object, and with its team's permission."""

import asyncio

import pytest

from real_regions import KIND, play_regions, put
from real_supervisor import NAMESPACE, POOL
from samples.sample_regions import AP, EU, US, global_table_spec, strong_spec
from shared_pool import ITEM, Namespace, set_teams, team
from stator_operator.tables.sole_objects import RENAME_SECONDS
from stator_operator.teams.shares import RELEASED_ANNOTATION
from table_stories import music

pytestmark = pytest.mark.long

NAME, SPEC = "red.a", global_table_spec()
RED = team("red", allowedRegions=SPEC["regions"])


def table_of(namespace):
    return namespace.kept.cluster.catalog.tables.get(NAME)


async def reconcile(seconds, *namespaces):
    for _ in range(seconds):
        for each in namespaces:
            await each.look(KIND, NAME)
            await each.look("Table", NAME)
        await asyncio.sleep(1)


async def delete_both(namespace):
    for kind in (KIND, "Table"):
        uid = namespace.get(kind, NAME)["metadata"]["uid"]
        await namespace.kept.api.delete(kind, namespace.name, NAME, uid)


async def waiting_in(kept, **table):
    """Red's namespace in a cluster whose GlobalTable waits for the other Region."""
    red = Namespace(kept, "red")
    set_teams(kept, RED)
    await red.table(NAME, **table)
    assert await red.apply(KIND, NAME, **SPEC) == "Accepted"
    return red


@pytest.mark.parametrize("teams", [[team("red")], []], ids=["regions", "team"])
def test_a_withdrawn_permission_ends_the_wait_for_a_region(teams):
    async def scene(regions, eu, us):
        here = await waiting_in(eu)
        set_teams(eu, *teams)
        assert await here.look(KIND, NAME) in ("RegionNotAllowed", "NamespaceNotAllowed")

        there = await waiting_in(us)
        await reconcile(4, there)
        assert table_of(here).replication is table_of(there).replication is None

        set_teams(eu, RED)
        await reconcile(4, here, there)
        assert table_of(here).replication.peer(US)

    play_regions(scene)


def test_a_table_s_next_owner_does_not_inherit_the_spec():
    async def scene(regions, eu, us):
        await waiting_in(eu)
        pool = set_teams(eu, team("blue", tablePrefix="red."))
        pool["metadata"].setdefault("annotations", {})[RELEASED_ANNOTATION] = "red"
        eu.server.put(pool)
        del eu.server.objects["tables", "red", NAME]
        await Namespace(eu, "blue").table(NAME)

        there = await waiting_in(us)
        await reconcile(4, there)

        assert table_of(there).replication is None

    play_regions(scene)


def test_a_refused_object_retracts_no_spec_but_its_own():
    async def scene(regions, eu, us):
        await waiting_in(eu)
        blue = Namespace(eu, "blue")
        blue.put(KIND, NAME, status={"pool": f"{NAMESPACE}/{POOL}"}, **SPEC)
        assert await blue.look(KIND, NAME) == "NamespaceNotAllowed"

        there = await waiting_in(us)
        await reconcile(4, there)

        assert table_of(there).replication.peer(EU)

    play_regions(scene)


def test_an_object_that_is_deleted_while_refused_never_asks_for_its_regions():
    async def scene(regions, eu, us):
        there, here = await waiting_in(us), Namespace(eu, "red")
        set_teams(eu, team("red", allowedRegions=SPEC["regions"][:1]))
        await here.table(NAME, deletionPolicy="Delete", deletionProtectionEnabled=True)
        await eu.cluster.execute("PutItem", TableName=NAME, Item=ITEM)
        assert await here.apply(KIND, NAME, **global_table_spec([EU])) == "Accepted"
        assert await here.apply(KIND, NAME, **SPEC) == "RegionNotAllowed"

        await delete_both(here)
        await reconcile(4, here, there)

        assert here.get(KIND, NAME) is None
        assert table_of(here).replication is table_of(there).replication is None

    play_regions(scene)


def test_new_tables_do_not_become_strong_by_objects_that_were_deleted():
    async def scene(regions, *clusters):
        own = [Namespace(kept, NAMESPACE) for kept in clusters]
        for each in own:
            each.kept.observer.sole.rename_seconds = RENAME_SECONDS
            await each.table(NAME, deletionPolicy="Delete")
        await clusters[0].cluster.execute("PutItem", TableName=NAME, Item=ITEM)
        for each in own:
            each.put(KIND, NAME, **strong_spec())
        await reconcile(6, *own)
        for each in own:
            await delete_both(each)
        await reconcile(15, *own)
        assert not any(map(table_of, own))

        for each in own:
            each.put("Table", NAME)
        await reconcile(8, *own)

        assert [table_of(each).strong for each in own] == [None] * 3

    play_regions(scene, AP)


def test_a_team_s_old_endpoint_does_not_redirect_the_pool_s_tables():
    async def scene(regions, eu, us):
        await regions.apply("Active", "Active")
        red, moved = await waiting_in(eu), global_table_spec()
        moved["regions"][1]["endpoint"] = "new.invalid:8002"
        put(eu, whole=moved)

        for _ in range(5):
            await eu.look(KIND)
            await red.look(KIND, NAME)
            await asyncio.sleep(10)
            assert music(eu).replication.peer(US).endpoint == "new.invalid:8002"

    play_regions(scene)
