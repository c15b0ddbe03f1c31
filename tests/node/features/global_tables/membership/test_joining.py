"""Which table of another Region may join, and which answers about it are believed."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.membership.joining import (
    TableSummary,
    fetch_summary,
    obstacle,
)
from support.global_tables.virtual_regions import in_regions, linked, merge, refusal, together, want
from support.virtual_time import run

STATUS = "StatorDescribeReplication"
LIKENESS = {"keys": ["pk"], "times to live": None}
FIT = TableSummary("id", True, "", {}, LIKENESS)


def fetched(looks):
    context = SimpleNamespace(ask=lambda *_: asyncio.sleep(0, {"looks": looks}))
    return run(fetch_summary(context, "east", "Music"))


@pytest.mark.parametrize(
    "changes, reason",
    [
        ({}, "NotReady"),
        ({"members": {"south": "other"}}, "AnotherGlobalTable"),
        ({"parted": "given up"}, "Diverged"),
        ({"likeness": LIKENESS | {"times to live": "until"}}, "TablesDiffer"),
    ],
)
def test_a_lasting_obstacle_is_named_before_one_that_passes(changes, reason):
    assert obstacle(LIKENESS, FIT._replace(is_ready=False, **changes), "east").reason == reason


@pytest.mark.parametrize("likeness", [{"keys": ["pk"]}, LIKENESS | {"colours": "red"}])
def test_what_only_one_of_two_regions_compares_is_no_obstacle(likeness):
    summary = fetched({"Music": FIT._asdict() | {"likeness": likeness, "later": 1}})

    assert obstacle(LIKENESS, summary, "east") is None


@pytest.mark.parametrize(
    "looks", [None, {}, {"Music": {}}, {"Music": FIT._asdict() | {"is_ready": "no"}}]
)
def test_an_unreadable_answer_is_not_taken_for_a_missing_table(looks):
    assert fetched({"Music": None}) is None
    with pytest.raises(RegionUnreachable, match="cannot be read"):
        fetched(looks)


@in_regions
async def test_a_replicas_owner_follows_from_that_of_its_source(west, east):
    await west.create()
    west.node.life.save(west.table.changed(owner="red"))
    east.node.life.owner_of_replica = "{} of {}".format

    await west.change("Create", "east")
    await together(west, east)

    assert east.table.owner == f"{west.table.name} of red"


@in_regions
async def test_a_table_whose_key_is_disabled_gets_no_replica(west, east, south):
    await linked(west)
    await south.create()
    west.node.catalog.keys_away = {""}

    group = [{"RegionName": "west"}, {"RegionName": "east"}]
    assert "KMS key disabled" in await refusal(west.change("Create", "east"))
    assert "KMS key disabled" in await refusal(
        west.call("CreateGlobalTable", ReplicationGroup=group)
    )
    assert "KMS key disabled" in await refusal(merge(west, south))
    assert west.table.replication is None


@pytest.mark.parametrize("way", ["merge", "objects"])
@in_regions
async def test_its_items_reach_an_existing_table_only_when_the_key_is_back(way, west, east):
    await linked(west)
    await east.create()
    west.node.catalog.keys_away = {""}

    if way == "merge":
        await merge(east, west)
    else:
        for each in (west, east):
            want(each, west, east)
    await asyncio.sleep(3)
    assert await east.held() == ""
    assert "KMS key disabled" in str(await (east if way == "merge" else west).call(STATUS))

    west.node.catalog.keys_away = set()
    await together(west, east)
    assert await east.held() == "a"


@in_regions
async def test_its_conflicts_are_listed_only_when_the_key_is_back(west, east):
    await linked(west, east)

    west.node.catalog.keys_away = {""}
    assert "KMS key disabled" in await refusal(west.call("StatorListConflicts"))

    west.node.catalog.keys_away = set()
    assert await west.call("StatorListConflicts") == {"Conflicts": []}
