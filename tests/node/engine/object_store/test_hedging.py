"""A write that stalls is sent once more, and one that fails is not."""

import asyncio

import pytest

from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.object_store.hedging import hedged
from support.virtual_time import run


def outcome(*tries, size=0):
    """Each try takes so many seconds, or raises. Returns which has answered, when, and how many."""
    sent = []

    async def request():
        number = len(sent)
        sent.append(number)
        if isinstance(tries[number], Exception):
            raise tries[number]
        return await asyncio.sleep(tries[number], number)

    async def story():
        number = await hedged(request, size)
        await asyncio.sleep(0)
        assert len(asyncio.all_tasks()) == 1
        return number, round(asyncio.get_running_loop().time(), 2), len(sent)

    return run(story())


def test_a_stalled_write_is_overtaken_and_a_slow_one_is_not_given_up():
    assert outcome(60, 0.5) == (1, 1.5, 2)
    assert outcome(50, 50) == (0, 50, 2)
    assert outcome(3, size=4 << 20) == (0, 3, 1)


def test_a_failure_is_left_to_the_caller():
    with pytest.raises(StoreFailed):
        outcome(StoreFailed(), 0)


def test_a_slow_write_is_not_given_up_because_its_own_repetition_conflicts_with_it():
    assert outcome(20, StoreFailed()) == (0, 20, 2)
