"""A large table's new replica is filled by table files, and ends as one filled by items would."""

import asyncio
from collections import Counter

import pytest

from stator_core.engine.ingestion import copied_items
from stator_core.engine.placement import first_partitions
from stator_core.errors import ServiceUnavailable
from stator_core.features.global_tables import copy_messages
from stator_core.features.global_tables.copy_messages import Step
from stator_core.features.global_tables.membership import copying
from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import TOMBSTONE, bounds
from stator_node.engine.ingestion import file_sinks
from stator_node.engine.ingestion.file_maker import FileMaker
from stator_node.engine.storage.staged_files.staging import MemoryStaging
from stator_node.features.global_tables.links.link import RegionUnreachable
from stator_node.features.global_tables.replication import copy_sending
from stator_node.features.global_tables.replication.cluster import ClusterReplication
from stator_node.features.global_tables.replication.copy_reading import Sizes
from stator_node.features.global_tables.replication.sender import Sender
from stator_node.scheduler import Batches
from support.global_tables.virtual_regions import (
    Region,
    in_regions,
    linked,
    refusal,
    together,
    until,
)
from support.one_node import key, table_body
from support.small_cluster import SmallCluster
from support.table_bodies import index

NAMES = "abcdefghijkl"
BY_V = table_body(GlobalSecondaryIndexes=[index("by-v", "v")])


class Wire:
    """Between all senders and the new replica. `errors` has what a kind of call raises."""

    def __init__(self):
        self.calls, self.errors = Counter(), {}
        self.runs_max = 1_000
        self.files = 0

    def check(self, body):
        is_copy = body.startswith(copy_messages.MARK)
        kind = copy_messages.decode(body).step if is_copy else "batch"
        if kind in self.errors:
            raise self.errors[kind]
        if kind is Step.OPEN and self.calls[Step.INGEST] >= self.runs_max:
            raise ServiceUnavailable("the link is cut")
        self.calls[kind] += 1


@pytest.fixture
def wire(monkeypatch, caplog):
    made, carry, ingest = Wire(), Sender._carry, MemoryStaging.ingest

    async def watched(sender, body):
        if sender.region == "east":
            made.check(body)
        return await carry(sender, body)

    async def counted(*asked):
        is_taken = await ingest(*asked)
        made.files += is_taken
        return is_taken

    monkeypatch.setattr(Sender, "_carry", watched)
    monkeypatch.setattr(MemoryStaging, "ingest", counted)
    monkeypatch.setattr(file_sinks, "TABLE_BYTES_MIN", 50)
    monkeypatch.setattr(copy_sending, "SIZES", Sizes(chunk_bytes=1, run_bytes=250, tombstones=2))
    yield made
    assert [each.message for each in caplog.get_records("call") if each.exc_info] == []


async def large(first, *others, **members):
    await linked(first, *others, **members)
    for name in NAMES:
        await first.put(name, v="old")
    await asyncio.sleep(1)


async def half_copied(wire, west, east):
    wire.runs_max = 2
    await west.change("Create", "east")
    await until(lambda: wire.calls[Step.INGEST] == 2)
    await asyncio.sleep(2)
    assert east.table.is_being_filled


def stored(region):
    """Items and tombstones with their versions."""
    store, own = region.node.store, region.table.identifier.to_bytes(4, "big")
    found = (
        *store.cursor("items", b"", b"\xff"),
        *store.cursor("transactions", *bounds(TOMBSTONE)),
    )
    return {
        each.removeprefix(TOMBSTONE + own).removeprefix(own): item_format.read(each, value)
        for each, value in found
        if each.startswith((own, TOMBSTONE + own))
    }


async def equal(*regions):
    await together(*regions)
    await asyncio.sleep(3)
    first, *others = map(stored, regions)
    assert len(first) >= len(NAMES)
    assert others == [first] * len(others)


async def indexed(region):
    found = (await region.call("Scan", IndexName="by-v"))["Items"]
    return sorted((each["pk"]["S"], each["v"]["S"]) for each in found)


@in_regions
async def test_items_go_by_files_alone_with_their_versions(wire, west, east):
    await east.node.create(table_body("Other"))  # So that the identifiers differ.
    await large(west, **BY_V)

    await west.change("Create", "east")
    await together(west, east)

    assert await indexed(east) == [(name, "old") for name in NAMES]
    await equal(west, east)
    assert (wire.files, wire.calls["batch"]) == (4, 0)
    assert not list(east.node.store.cursor("changes", b"", b"\xff"))


@in_regions
async def test_what_any_region_changes_meanwhile_arrives_afterwards(wire, west, east, south):
    await large(west, south, **BY_V)
    await half_copied(wire, west, east)

    for region, changed, deleted in ((west, "abc", "def"), (south, "ghi", "jkl")):
        for one, other in zip(changed, deleted, strict=True):
            await region.put(one, v="new")
            await region.delete(other)
    await asyncio.sleep(2)
    assert await south.problems() == {}
    wire.runs_max = 1_000

    await equal(west, east, south)
    assert await indexed(east) == [(name, "new") for name in "abcghi"]


@in_regions
async def test_a_slow_link_is_named_and_gets_less_at_a_time(wire, monkeypatch, west, east):
    carry, under_way, items_max = Sender._carry, [], 0

    async def slow(sender, body):
        if body.startswith(copy_messages.MARK) and copy_messages.decode(body).step is Step.CHUNK:
            start, end, packed = copy_messages.decode(body).chunk
            under_way.extend(items := next(copied_items.entries_of(packed, start, end, 99), []))
            try:
                await asyncio.sleep(2)
                if len(under_way) > items_max:
                    raise RegionUnreachable("no answer in time", was_sent=True)
            finally:
                del under_way[: len(items)]
        return await carry(sender, body)

    monkeypatch.setattr(Sender, "_carry", slow)
    monkeypatch.setattr(copy_sending, "SIZES", Sizes(800, run_bytes=8_000, tombstones=2))
    await large(west)
    await west.change("Create", "east")
    await asyncio.sleep(15)
    assert await west.problems() == {"east": "Stalled"}
    assert "may be too slow for the copy" in str(await west.call("StatorDescribeReplication"))

    items_max = 1
    await equal(west, east)
    assert wire.calls["batch"] == 0


@in_regions
async def test_tombstones_are_copied(wire, west, east, south):
    await large(west, south)
    for name in "abcxyz":
        await south.delete(name)
    await asyncio.sleep(1)
    south.cut = {"east"}

    await west.change("Create", "east")
    await until(lambda: east.table and east.table.is_served)

    assert stored(east) == stored(west)
    assert wire.files


@in_regions
async def test_the_replica_serves_only_when_it_has_what_was_held_back(wire, west, east):
    await large(west)
    await half_copied(wire, west, east)
    for name in NAMES:
        await west.put(name, v="new")
    wire.runs_max, wire.errors["batch"] = 1_000, ServiceUnavailable("the link is cut")

    await asyncio.sleep(10)

    assert not east.table.is_being_filled
    assert "ResourceNotFound" in await refusal(east.held())
    wire.errors.clear()
    await equal(west, east)


@in_regions
async def test_a_late_file_replaces_no_newer_item(wire, monkeypatch, west, east):
    ingest, may_go_on = MemoryStaging.ingest, asyncio.Event()

    async def late(*asked):
        await may_go_on.wait()
        return await ingest(*asked)

    monkeypatch.setattr(MemoryStaging, "ingest", late)
    await large(west)
    await west.change("Create", "east")
    await until(lambda: wire.calls[Step.INGEST])
    wire.errors[Step.INGEST] = wire.errors[Step.OPEN] = ServiceUnavailable("It is away")
    monkeypatch.setattr(copying, "HELD_SECONDS_MAX", 5)
    for name in NAMES:
        await west.delete(name)
    await together(west, east)

    may_go_on.set()

    await equal(west, east)
    assert (await east.held(), wire.files) == ("", 0)


@pytest.mark.parametrize("side", ["west", "east"])
@in_regions
async def test_a_copy_goes_on_after_a_crash(wire, side, west, east):
    await large(west)
    await half_copied(wire, west, east)

    await west.delete("a")  # Its sync has the cursor stored too.
    await west.world[side].crash()
    await asyncio.sleep(2)
    wire.runs_max = 1_000

    await equal(west, east)
    assert wire.files == 4


@in_regions
async def test_a_run_that_cannot_become_a_file_goes_by_items(wire, west, east):
    east.plane.arrivals.runs._sink._staging.fail_with = "No space left"
    await large(west, **BY_V)

    await west.change("Create", "east")

    await equal(west, east)
    assert (wire.files, len(await indexed(east))) == (0, len(NAMES))
    assert not list(east.node.store.cursor("changes", b"", b"\xff"))


@pytest.mark.parametrize("why", ["small", "local index"])
@in_regions
async def test_some_replicas_are_filled_by_items(wire, monkeypatch, why, west, east):
    local = table_body(LocalSecondaryIndexes=[index("by-v", "pk", "v")])
    await large(west, **local if why == "local index" else {})
    if why == "small":
        monkeypatch.setattr(file_sinks, "TABLE_BYTES_MIN", 10_000)

    await west.change("Create", "east")

    await equal(west, east)
    assert set(wire.calls) == {"batch"}


@pytest.mark.parametrize("why", ["too long", "paused"])
@in_regions
async def test_a_copy_that_cannot_go_on_is_completed_by_items(wire, monkeypatch, why, west, east):
    await large(west, **BY_V)
    await half_copied(wire, west, east)
    await west.delete("a")

    if why == "too long":
        monkeypatch.setattr(copying, "HELD_SECONDS_MAX", 5)
    else:
        await east.steer("PAUSE", "west")
        await asyncio.sleep(2)
        await east.steer("RESUME", "west")

    await equal(west, east)
    assert (wire.files, len(await indexed(east))) == (2, len(NAMES) - 1)


@pytest.mark.parametrize("asked, lost", [("west", "east"), ("east", "west")])
@in_regions
async def test_a_replica_that_is_given_up_meanwhile_is_a_plain_table(wire, asked, lost, west, east):
    await large(west)
    await half_copied(wire, west, east)

    assert "--accept-loss" in await refusal(east.steer("GIVE_UP", "west"))
    members = {"Action": "GIVE_UP", "RegionName": lost, "AcceptLoss": asked == "east"}
    await west.world[asked].call("StatorUpdateReplication", **members)

    await together(west)
    await together(east)
    assert (east.table.replication, east.table.fill, len(await east.held())) == (None, None, 6)
    assert await east.problems() == {"east": "Incomplete"}
    assert await west.problems() == ({"west": "OnlyFullCopy"} if asked == "east" else {})


@pytest.mark.long
@in_regions
async def test_a_cluster_begins_with_partitions_and_fills_its_indexes(wire, monkeypatch, west):
    monkeypatch.setattr(first_partitions, "WRITER_ITEMS", 6)
    builders, make = set(), FileMaker.make

    def noted(maker, *asked, **how):
        builders.add(maker)
        return make(maker, *asked, **how)

    async def give_way(batches):
        await honest(batches)
        saw_clients.add(batches.are_clients_served)

    honest, saw_clients, now = Batches.give_way, set(), asyncio.get_running_loop().time
    monkeypatch.setattr(Batches, "give_way", give_way)
    monkeypatch.setattr(FileMaker, "make", noted)
    east = Region("east", west.world)
    async with SmallCluster(carrier=east.carry) as cluster:
        east.node = cluster
        await until(lambda: len(cluster.view.fresh()) == 3)
        busy = ClusterReplication(cluster.partition_calls, lambda: 1_000 * now())
        east.control(cluster.tables, busy)
        await large(west, **BY_V)
        ends = {"Enabled": True, "AttributeName": "ends"}
        await west.call("UpdateTimeToLive", TimeToLiveSpecification=ends)
        await west.put("expired", ends=int(west.now()) - 5)  # Nothing sweeps there.

        await west.change("Create", "east")
        await until(lambda: east.table and not east.table.is_being_filled)
        assert (len(builders), saw_clients) == (1, {True})
        await together(west, east)

        assert await indexed(east) == [(name, "old") for name in NAMES]
        assert len(cluster.view.partitions_of(east.table.identifier, 0, 2**64)) == 2
        assert (wire.files >= 3 * 4, wire.calls["batch"]) == (True, 0)
        await asyncio.sleep(3)
        assert await east.held() == NAMES
        assert await west.call("GetItem", Key=key("expired")) == {}
        east.running[0].cancel()
