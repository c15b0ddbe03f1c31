"""What a process reports of its senders, and that they end with it."""

import asyncio

from stator_core.model.samples import series
from support.global_tables.replicating import between_two, cut, settled


@between_two
async def test_how_long_a_change_took_is_reported_once(west, east):
    await settled(west, east)
    cut(west)
    await west.write("a", "v")
    await asyncio.sleep(3)
    assert list(west.plane.samples()) == []

    await settled(west, east)

    [(named, point)] = west.plane.samples()
    assert named == series("ReplicationLatency", TableName="Music", ReceivingRegion="east")
    assert (point.number, 3_000 <= point.total < 10_000) == (1, True)
    assert list(west.plane.samples()) == []


@between_two
async def test_once_it_is_cancelled_no_sender_goes_on_or_is_started(west, east):
    cut(west)
    await west.write("a", "v")
    west.running.cancel()
    await asyncio.wait([west.running])

    west.fault = None
    await west.write("b", "v")
    await asyncio.sleep(10)

    assert east.held() == {}
