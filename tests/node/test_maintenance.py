"""Maintenance keeps to monotonic time, and to the time that a test clock skips."""

from __future__ import annotations

import asyncio

from stator_node import maintenance
from stator_node.memory import ManualClock
from stator_node.movable_clock import MovableClock
from support import virtual_time


def test_skipped_time_adds_up_and_wakes_only_what_is_due():
    async def story():
        clock = MovableClock(ManualClock(), maintenance.skip)
        began = maintenance.now(clock)
        hourly, daily = (asyncio.create_task(maintenance.sleep(it)) for it in (3_600, 86_400))
        await asyncio.sleep(600)

        clock.advance(2_000)
        await asyncio.sleep(1)
        assert not hourly.done()
        clock.follow(3_000)
        await asyncio.sleep(1)

        assert hourly.done() and not daily.done()
        assert round(maintenance.now(clock) - began) == 3_000

    virtual_time.run(story())


def test_a_rest_ends_after_its_time_or_at_news_that_came_before_it():
    async def story():
        loop, news = asyncio.get_running_loop(), asyncio.Event()
        news.set()
        await maintenance.rest(news, 5)
        assert loop.time() == 0
        await maintenance.rest(news, 30)
        assert loop.time() == 30, "the first rest has left neither its news nor its timer"

    virtual_time.run(story())


def test_a_cancelled_rest_is_not_woken_any_more():
    async def story():
        news = asyncio.Event()
        resting = asyncio.create_task(maintenance.rest(news, 60))
        await asyncio.sleep(1)
        resting.cancel()
        await asyncio.sleep(120)
        maintenance.skip(120)
        assert not news.is_set()

    virtual_time.run(story())
