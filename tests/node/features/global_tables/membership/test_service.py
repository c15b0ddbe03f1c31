"""Each other Region has a task of its own, and its link has metrics."""

import asyncio

from stator_core.model.samples import series, value
from support.global_tables.virtual_regions import in_regions, linked
from support.monitoring.sdk_page import page


@in_regions
async def test_a_silent_peer_holds_up_no_other(west, east, south):
    await linked(west, east, south)
    east.answers = lambda *_: asyncio.sleep(999)
    await asyncio.sleep(9)
    await west.call("UpdateTable", SSESpecification={"Enabled": True})
    await asyncio.sleep(0.2)
    assert south.table.sse
    assert await west.problems() == {"east": "Unreachable"}
    assert 'stator_replication_link_up{region="east"} 0' in page(west.tables.families())


@in_regions
async def test_what_a_region_lacks_is_reported_once_a_minute(west, east):
    await linked(west, east)
    east.cut = {"west"}
    await west.put("b")
    await west.put("c")
    await asyncio.sleep(4)

    named = series("PendingReplicationCount", TableName="Music", ReceivingRegion="east")
    assert [list(west.tables.samples()) for _ in range(2)] == [[(named, value(2))], []]
    west.skew = 60
    assert len(list(west.tables.samples())) == 1
