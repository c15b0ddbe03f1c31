"""A run reaches its partitions through splits, elections and full disks."""

from __future__ import annotations

import asyncio

from stator_core.engine.partitions.changes import split_body
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.ingestion import file_sinks
from stator_node.features.backups.jobs import item_sinks
from support.backups.ingesting import FEW, PLAIN, filling, restart_soon
from support.backups.restoring import LATEST


@filling()
async def test_while_a_zone_is_away_items_go_through_the_log(fill):
    async def lose_a_zone(staged):
        away = next(pod for pod in fill.pods if pod.node_id != staged._links.hello.sender_id)
        restart_soon(away, 20)

    fill.when_staged(lose_a_zone)
    await fill.restore(**LATEST, **PLAIN)
    assert (await fill.ended())["Items"] == len(FEW) and not all(pod.node for pod in fill.pods)
    await fill.check()
    assert fill.count["write"] >= len(FEW) - 4


@filling()
async def test_files_that_one_disk_has_no_room_for_are_dropped_from_the_others(fill):
    async def fill_a_disk(staged):
        await asyncio.sleep(0.2)  # All have ingested the file before.
        other = next(p for p in fill.pods if p.node_id != staged._links.hello.sender_id)
        other.node.walker.staging.fail_with = "No space left on device"

    async def look(_sink):
        await asyncio.sleep(2)
        left.extend(fill.files_left())

    left = []
    fill.around(file_sinks._Staging, "stage", before=fill_a_disk)
    fill.around(item_sinks.ClusterSink, "write", before=look)
    await fill.restored()
    assert "No space left" in fill.caplog.text and fill.count["write"] > 3 and not left


@filling()
async def test_a_split_makes_a_ticket_void_and_divides_a_run(fill):
    async def split(staged):
        fill.led(staged)[1].propose_change(EntryKind.SPLIT, split_body(2**63, 99))
        await asyncio.sleep(0.2)

    fill.patch.setattr(file_sinks, "RUN_BYTES", 10**6)
    fill.around(file_sinks._Staging, "stage", after=split, at=1)
    await fill.restored()
    assert fill.count == {"stage": 3, "make": 3, "ingest": 6}


@filling()
async def test_a_new_leader_makes_a_ticket_void(fill):
    async def hand_over(staged):
        fill.led(staged)[1].hand_over(lambda _: True)
        await asyncio.sleep(0.2)

    fill.when_staged(hand_over)
    await fill.restored()
    assert (fill.count["make"], fill.count["ingest"]) == (len(FEW) + 1, 3 * len(FEW))
