"""When counts are collected, and that none is left behind at a stop."""

import asyncio
from collections import Counter
from types import SimpleNamespace

import pytest

from stator_node.engine.usage.deltas import SAMPLES, SAMPLES_AT_ONCE, Sinks, Sources
from stator_node.features.monitoring.usage.collector import Collector
from support.engine.scripted_links import LoopClock
from support.virtual_hosts import in_virtual_time

MANY = [*range(2 * SAMPLES_AT_ONCE + 1)]


def collecting(own, loaded=lambda: asyncio.sleep(0)):
    """Return a collector, and the list of what its history is given."""
    taken, sources = [], Sources()
    sources.add(SAMPLES, own)
    history = SimpleNamespace(
        take=taken.extend, settle=lambda: asyncio.sleep(0), close=lambda: taken.append("closed")
    )
    return Collector(history, sources, Sinks(), LoopClock(), loaded), taken


@pytest.mark.parametrize("fetch_seconds", [0.01, 2])
@in_virtual_time
async def test_every_minute_has_twelve_rounds_however_slow_the_nodes_are(fetch_seconds):
    collector, minutes = collecting(lambda: [LoopClock().now() // 60])
    collector.fetches.append(lambda _: asyncio.sleep(fetch_seconds))

    with pytest.raises(TimeoutError):
        await asyncio.wait_for(collector.run(), 240)

    assert [*Counter(minutes).values()][1:3] == [12, 12]


@in_virtual_time
async def test_nothing_is_taken_before_the_past_is_loaded_and_then_everything():
    loaded = asyncio.Event()
    collector, taken = collecting(lambda: MANY, loaded.wait)
    gathering = asyncio.create_task(collector.gather())
    await asyncio.sleep(10)
    assert taken == []

    loaded.set()
    await gathering
    assert taken == MANY


def test_all_portions_reach_the_history_before_it_closes():
    collector, taken = collecting(lambda: MANY)

    collector.close()

    assert taken == [*MANY, "closed"]
