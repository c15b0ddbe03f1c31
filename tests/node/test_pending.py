"""A `Pending` is resolved once and calls each listener once, and waiting never loses its result."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.pending import Pending, doubling_pauses, side_by_side, wait_until_set
from support.virtual_time import run


def test_a_listener_hears_of_the_result_whenever_it_came() -> None:
    heard: list[int] = []
    early: Pending[int] = Pending()
    early.listen(lambda pending: heard.append(pending.result()))
    early.resolve(1)
    late: Pending[int] = Pending()
    late.resolve(2)
    late.listen(lambda pending: heard.append(pending.result()))
    assert heard == [1, 2]


@pytest.mark.parametrize("end", [Pending.resolve, Pending.fail])
def test_listeners_are_called_in_the_order_in_which_they_came(end) -> None:
    heard: list[str] = []
    pending: Pending[object] = Pending()
    pending.listen(lambda _: heard.append("first"))
    pending.listen(lambda _: heard.append("second"))
    end(pending, ValueError())
    assert heard == ["first", "second"]


def test_an_error_is_raised_where_the_result_is_asked_for() -> None:
    pending: Pending[int] = Pending()
    pending.fail(ValueError("no"))
    with pytest.raises(ValueError, match="no"):
        pending.result()


def test_a_result_is_given_once() -> None:
    pending: Pending[int] = Pending()
    pending.resolve(1)
    with pytest.raises(AssertionError):
        pending.resolve(2)
    with pytest.raises(AssertionError):
        pending.fail(ValueError())


def test_a_waiter_that_gives_up_leaves_the_work_alone() -> None:
    async def story() -> None:
        pending: Pending[int] = Pending()
        waiting = asyncio.ensure_future(pending)
        await asyncio.sleep(0)
        waiting.cancel()
        await asyncio.sleep(0)
        pending.resolve(1)
        assert pending.result() == 1

    run(story())


def test_pauses_double_up_to_their_limit() -> None:
    pauses = doubling_pauses(1, 5)

    assert [next(pauses) for _ in range(5)] == [1, 2, 4, 5, 5]


async def ending_slowly(ended):
    try:
        await asyncio.sleep(60)
    finally:
        await asyncio.sleep(1)
        ended.append(True)


def test_a_task_outlives_its_next_timeout_after_work_side_by_side_has_failed() -> None:
    async def failing():
        await asyncio.sleep(1)
        raise OSError

    async def story():
        with pytest.raises(OSError):
            await side_by_side([ending_slowly(ended := []), failing()])
        assert ended and not asyncio.current_task().cancelling()
        assert not await wait_until_set(asyncio.Event(), 1)

    run(story())


def test_work_side_by_side_keeps_its_order_and_ends_with_its_caller() -> None:
    async def story():
        assert await side_by_side([]) == []
        assert await side_by_side(asyncio.sleep(each, each) for each in (2, 1)) == [2, 1]
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(side_by_side([ending_slowly(ended := [])]), 1)
        assert ended

    run(story())
