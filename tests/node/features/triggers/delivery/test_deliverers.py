"""What a process reports of its deliverers, and which of them a change interrupts."""

import asyncio
from dataclasses import replace

from stator_core.features.triggers.progress import DELIVERED
from support.monitoring.metrics_page import MetricsPage
from support.triggers.triggering import AWAY, in_one_process


def metric(music, name):
    return MetricsPage(music.role.families()).of(f"stator_trigger_{name}", function="f")


@in_one_process
async def test_only_an_enabled_trigger_has_a_lag_and_only_an_existing_one_counters(music):
    await music.add()
    await music.put(1)
    await music.has_taken(1)
    music.function.handler = lambda _: AWAY
    await music.put(2)
    await asyncio.sleep(5)
    assert 4 < metric(music, "lag_seconds") < 6

    await music.change(is_enabled=False)
    assert metric(music, "lag_seconds") is None
    assert metric(music, "delivered_records_total") == music.status.counts[DELIVERED] == 1

    await music.service.delete(music.trigger.uuid)
    assert metric(music, "delivered_records_total") is None


@in_one_process
async def test_another_triggers_change_does_not_cut_a_pause_between_retries_short(music):
    calls = []
    music.function.handler = lambda event: calls.append(event) or AWAY
    await music.add()
    await music.put(1)
    await music.until(lambda: len(calls) == 6, seconds=300)

    await music.add()
    await music.change(is_enabled=False)

    assert len(calls) == 6


@in_one_process
async def test_all_groups_deliver_after_their_number_was_changed_back_during_a_call(music):
    await music.add(groups=2)
    music.function.handler = lambda _: asyncio.sleep(5)
    await music.put(0)
    await asyncio.sleep(1)
    music.function.handler = lambda _: None
    for groups in (1, 2):
        await music.change(feed=replace(music.trigger.feed, groups=groups))
        await asyncio.sleep(1)
    assert not music.function.taken, "no successor overtakes the call"

    for number in range(1, 9):
        await music.put(number, pk=str(number))

    await music.until(lambda: set(music.function.numbers) == set(range(9)))
