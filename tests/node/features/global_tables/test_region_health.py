"""What a load balancer hears of Regions and of a cluster, in virtual time."""

import asyncio
from functools import partial
from types import SimpleNamespace

import orjson
import pytest

from stator_core.features.global_tables.membership import membership
from stator_core.model.replicas.agreement import Member, State
from stator_core.problems import Cause
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.region_health import (
    RegionHealth,
    faults_of_cluster,
    faults_of_process,
)
from stator_node.pending import Pending, as_pending
from stator_node.problems import Problems
from support.global_tables.virtual_regions import in_regions, linked, strongly_linked, want
from support.one_node import item, table_body
from support.small_cluster import QuietCluster
from support.virtual_hosts import run

SERVING = "Serving"


def start_gateway(region):
    """The health address of this Region, as after a start. `region.asked` counts its questions."""

    async def ask(name, _endpoint, _message):
        region.asked += 1
        other = await region._reach(name)
        return orjson.loads(orjson.dumps(await other.health.tell(region.name)))

    region.troubles, region.asked = Problems(), 0
    faults = partial(faults_of_process, region.troubles)
    parts = region.node.catalog, faults, region.plane, ask, region
    region.health = RegionHealth(*parts)


async def said(region):
    answer = await as_pending(region.health.answer(b"GET", b""))
    text = answer.body.decode()
    assert answer.status == (200 if text == "Serving\n" else 503) and "Music" not in text
    return " ".join(line.partition(":")[0] for line in text.splitlines())


async def heard(seconds, *regions):
    """Asks each Region once a second. For each, its answers without repeats."""
    answers = [[] for _ in regions]
    for _ in range(seconds):
        for region, own in zip(regions, answers, strict=True):
            if [answer := await said(region)] != own[-1:]:
                own.append(answer)
        await asyncio.sleep(1)
    return answers


async def serving(*regions, link=linked):
    await link(*regions)
    for each in regions:
        start_gateway(each)
    assert await heard(2, *regions) == [[SERVING]] * len(regions)


async def evacuate(asked, region, action="EVACUATE"):
    await asked.call("StatorUpdateReplication", TableName=None, Action=action, RegionName=region)


@pytest.fixture(autouse=True)
def no_bug_is_logged(caplog):
    yield
    assert not [each for each in caplog.get_records("call") if each.exc_info]


@in_regions
async def test_a_region_that_returns_waits_for_its_writes_and_the_other_never_fails(west, east):
    await serving(west, east)
    west.cut = {"east"}
    await west.put("unsent")
    for name in "bcdef":
        await east.put(name)
    assert await heard(20, east) == [[SERVING]]
    start_gateway(east)
    assert await heard(2, east) == [[SERVING]]

    await west.crash()
    west.cut, west.takes_items, east.takes_items = set(), False, False
    start_gateway(west)
    start_gateway(east)
    assert await heard(15, west, east) == [["Behind"], [SERVING]]

    west.takes_items = True
    back, stayed = await heard(25, west, east)
    assert (back[-2:], stayed) == (["Recovering", SERVING], [SERVING])
    assert set("bcdef") <= set(await west.held())


@in_regions
async def test_a_region_that_is_behind_serves_once_the_other_is_gone(west, east):
    await serving(west, east)
    west.takes_items = False
    await east.put("b")
    assert await heard(15, west) == [[SERVING]], "lag alone moves no clients"
    start_gateway(west)
    assert await said(west) == "Behind"

    east.cut = {"west"}

    assert (await heard(15, west))[0][-1] == SERVING


@in_regions
async def test_a_region_whose_changes_were_dropped_waits_for_all_items(west, east):
    await serving(west, east)
    west.takes_items = False
    await east.put("b")
    west.skew = east.skew = 2 * 86_400
    await asyncio.sleep(5)
    assert east.table.replication.peers[0].since
    start_gateway(west)

    assert await said(west) == "Behind"


@in_regions
async def test_a_paused_link_fails_nobody(west, east):
    await serving(west, east)
    await east.steer("PAUSE", "west")
    await east.put("b")
    await asyncio.sleep(10)
    start_gateway(west)

    assert await said(west) == SERVING


@in_regions
async def test_a_replica_that_is_filled_fails_its_region_unless_no_other_can_serve(west, east):
    await west.create()
    await west.put("a")
    east.takes_items = False
    await west.change("Create", "east")
    await asyncio.sleep(3)
    start_gateway(west)
    start_gateway(east)
    assert await heard(12, west, east) == [[SERVING], ["Filling"]]

    east.takes_items = True
    assert (await heard(25, east))[0][-1] == SERVING

    async def fill_another(source, other):
        name = {"TableName": f"From-{source.name}"}
        await source.call("CreateTable", **table_body() | name)
        await asyncio.sleep(1)
        await source.call("PutItem", **name, Item=item("a"))
        await source.call(
            "UpdateTable", **name, ReplicaUpdates=[{"Create": {"RegionName": other.name}}]
        )

    west.takes_items = east.takes_items = False
    await fill_another(west, east)
    assert await heard(15, west, east) == [[SERVING], [SERVING, "Filling"]]
    await fill_another(east, west)
    assert await heard(25, west, east) == [[SERVING], ["Filling", "Recovering", SERVING]]


@in_regions
async def test_a_strong_table_fails_only_the_region_without_a_majority(west, east, south):
    await serving(west, east, south, link=strongly_linked)
    (shown,) = (await west.call("StatorDescribeReplication"))["Tables"]
    leader = west.world[shown["Leader"]]
    others = [each for each in (west, east, south) if each is not leader]

    leader.cut = {each.name for each in others}

    assert await heard(20, leader, *others) == [[SERVING, "NoQuorum"], [SERVING], [SERVING]]
    assert not (await leader.health.tell(others[0].name))["can_serve"]


@in_regions
async def test_an_evacuation_outlives_a_restart_and_never_fails_all_regions(west, east):
    await serving(west, east)
    await evacuate(east, "west")
    await asyncio.sleep(3)
    assert (await said(west), await said(east)) == ("Evacuated", SERVING)
    await west.crash()
    start_gateway(west)
    assert await said(west) == "Evacuated"
    await evacuate(west, "west", "READMIT")
    assert (await heard(14, west))[0][-1] == SERVING

    west.cut = {"east"}
    await evacuate(west, "east")
    await evacuate(east, "west")
    west.cut = set()

    assert await heard(10, west, east) == [[SERVING], [SERVING]]


@in_regions
async def test_a_region_that_was_given_up_gets_no_clients_for_its_old_items(west, east):
    await serving(west, east)
    west.cut = {"east"}
    await east.steer("GIVE_UP", "west")
    west.cut = set()

    gone, stayed = await heard(15, west, east)

    assert (gone[-1], stayed) == ("GivenUp", [SERVING])


async def beside_a_team(*regions, link):
    """Music is a team's global table. The pool has one of its own in the first two Regions."""
    await serving(*regions, link=link)
    for each in regions:
        each.node.life.save(each.table.changed(owner="red"))
    first, second, *_ = regions
    await first.call("CreateTable", **table_body() | {"TableName": "Own"})
    await asyncio.sleep(1)
    updates = [{"Create": {"RegionName": second.name}}]
    await first.call("UpdateTable", TableName="Own", ReplicaUpdates=updates)
    await asyncio.sleep(3)


@in_regions
async def test_a_team_s_paused_strong_table_fails_only_a_region_with_no_other(west, east, south):
    await beside_a_team(west, east, south, link=strongly_linked)

    for each in (west, east, south):
        want(each, west, east, south, paused=each, Consistency="STRONG")

    assert await heard(20, west, east, south) == [[SERVING], [SERVING], [SERVING, "NoQuorum"]]


@in_regions
async def test_a_team_s_given_up_table_fails_only_a_region_with_no_other(west, east):
    await beside_a_team(west, east, link=linked)

    want(west, west, given_up=[east])

    assert await heard(20, west, east) == [[SERVING], [SERVING]]
    assert east.table.parted == "GivenUp"
    await east.call("DeleteTable", TableName="Own")
    assert await heard(20, west, east) == [[SERVING], [SERVING, "NoGlobalTable"]]


@in_regions
async def test_an_empty_region_gets_no_clients(west, east):
    start_gateway(west)

    assert await said(west) == "NoGlobalTable"


@in_regions
async def test_regions_whose_disks_are_all_full_go_on_serving_reads(west, east):
    await serving(west, east)
    for each in (west, east):
        each.troubles.set(Cause.DISK_FULL, "/data has 1 MiB free")

    assert await heard(12, west, east) == [[SERVING], [SERVING]]


@in_regions
async def test_one_process_fails_with_a_full_disk_and_works_only_while_asked(west, east):
    await serving(west, east)
    asked = west.asked
    assert await heard(5, west) == [[SERVING]] and west.asked == asked
    west.troubles.set(Cause.DISK_FULL, "/data has 1 MiB free")
    assert await heard(12, west) == [[SERVING, "DiskFull"]]
    assert not isinstance(west.health.answer(b"GET", b""), Pending)
    assert not west.health.answer(b"HEAD", b"").send_body
    assert west.health.answer(b"POST", b"").status == 405

    await asyncio.sleep(35)
    asked = west.asked
    await asyncio.sleep(10)

    assert west.asked == asked


def test_a_cluster_outlives_a_zone_and_its_supervisor_but_not_two_zones():
    async def nobody(*_):
        raise RegionUnreachable("it is away")

    async def no_links():
        return []

    async def story():
        async with QuietCluster() as cluster:
            await cluster.create_table()
            table = cluster.catalog.tables["Music"]
            agreement = membership.founded(table, "w", "west", "west:1", 0)
            agreement.add(Member("e", "east", "east:1", "id", "w", False, 0, State.ACTIVE))
            known = SimpleNamespace(tables={"Music": membership.described(table, agreement, {}, 0)})
            faults = partial(faults_of_cluster, cluster.view)
            parts = known, faults, SimpleNamespace(progress=no_links), nobody
            region = SimpleNamespace(health=RegionHealth(*parts, cluster.clock))
            cluster.supervising.cancel()
            polling = asyncio.create_task(cluster.view.run())
            assert await heard(2, region) == [[SERVING]]

            await cluster.leader().kill()
            assert await heard(16, region) == [[SERVING]]
            follower = next(it for it in cluster.pods if it.node and it is not cluster.leader())
            await follower.kill()
            assert await heard(16, region) == [[SERVING, "NoLeader"]]
            await next(each for each in cluster.pods if each.node).kill()
            assert (await heard(16, region))[0][-1] == "StorageUnreachable"
            polling.cancel()

    run(story())
