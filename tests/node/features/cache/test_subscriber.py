"""Every answer to a cache node has all changes that it has not acknowledged."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.features.cache.leases import Grant
from stator_core.features.cache.messages import Member, news_of
from stator_core.features.cache.rules import CacheNode
from stator_node.engine.transport.server import OwnRequest
from stator_node.features.cache.subscriber import HELD_SECONDS, PAUSE_SECONDS, Subscriber
from support.engine.scripted_links import LoopClock
from support.virtual_hosts import in_virtual_time


def subscriber_of_shop():
    return Subscriber(Member("shop", CacheNode(1, "z", "host", 1)), "s", LoopClock(), lambda _: [])


def asked(handle):
    """The list that gets the answer's position and changes."""
    told = []
    handle(OwnRequest(0, 0, 0, b"", lambda _, body: told.append(news_of(body)[1:3])))
    return told


@in_virtual_time
async def test_changes_are_repeated_until_they_are_acknowledged_and_a_late_word_drops_none():
    subscriber = subscriber_of_shop()
    subscriber.add(b"ab")
    assert asked(subscriber.answer) == asked(subscriber.answer) == [(0, b"ab")]
    subscriber.add(b"cde")

    for position in (2, 3, 1):
        subscriber.confirm(position)

    assert asked(subscriber.answer) == [(3, b"de")]


@in_virtual_time
async def test_a_write_through_the_cache_waits_until_its_own_changes_are_acknowledged():
    subscriber = subscriber_of_shop()
    first, second = subscriber.add_now(b"ab"), subscriber.add_now(b"cd")
    assert asked(subscriber.hold) == [(0, b"abcd")], "it is sent without a pause"

    subscriber.confirm(3)
    assert (first.done, second.done) == (True, False)
    subscriber.confirm(4)
    assert second.done


@in_virtual_time
async def test_a_held_request_is_answered_soon_after_a_change_and_else_after_a_second():
    subscriber = subscriber_of_shop()
    told = asked(subscriber.hold)
    await asyncio.sleep(HELD_SECONDS - 0.1)
    assert told == []
    await asyncio.sleep(0.2)
    assert told == [(0, b"")]

    told = asked(subscriber.hold)
    subscriber.add(b"ab")
    await asyncio.sleep(PAUSE_SECONDS)

    assert told == [(0, b"ab")]


@pytest.mark.parametrize("news", ["change", "revocation"])
@in_virtual_time
async def test_news_that_waits_is_sent_one_pause_after_the_last_answer(news):
    subscriber = subscriber_of_shop()
    first = asked(subscriber.hold)
    await asyncio.sleep(5)
    second = asked(subscriber.hold)
    if news == "change":
        subscriber.add(b"ab")
    else:
        subscriber.answer_held()
        subscriber.granted[7] = SimpleNamespace(grant=Grant(7, 1, 3, 0, 9))
        subscriber.revoke(7)
    third = asked(subscriber.hold)
    await asyncio.sleep(0.6 * PAUSE_SECONDS)
    assert first and second and not third
    await asyncio.sleep(0.6 * PAUSE_SECONDS)
    assert third


@pytest.mark.parametrize("add, seconds", [("add", 0.01), ("add_now", 0)])
@in_virtual_time
async def test_a_request_that_was_answered_early_does_not_shorten_the_next_ones_wait(add, seconds):
    subscriber = subscriber_of_shop()
    first = asked(subscriber.hold)
    await asyncio.sleep(0.5 * HELD_SECONDS)
    getattr(subscriber, add)(b"ab")
    await asyncio.sleep(seconds)
    assert first
    subscriber.confirm(2)
    second = asked(subscriber.hold)
    await asyncio.sleep(0.9 * HELD_SECONDS)
    assert not second
