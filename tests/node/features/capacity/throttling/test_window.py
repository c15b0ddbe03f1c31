"""A window is narrow only for requests that slow each other down."""

import asyncio
from collections import deque

import pytest

from stator_node.features.capacity.throttling.window import STALL_SECONDS, UNDER_WAY, Window
from stator_node.pending import Pending, as_pending
from support import virtual_time

CLIENTS = 64


def closed_loop(seconds_of, lasting=1.0):
    """The answers a second, and the most that were under way towards the end."""

    async def main():
        loop = asyncio.get_running_loop()
        window, under_way, seen, answers = Window(loop.time), set(), deque(maxlen=100), []

        def begin(now):
            under_way.add(answer := Pending())
            seen.append(len(under_way))
            loop.call_later(seconds_of(len(under_way)), end, answer)
            return answer

        def end(answer):
            under_way.remove(answer)
            answer.resolve(b"{}")

        async def client():
            while loop.time() < lasting:
                answers.append(await as_pending(window.submit(begin)))

        await asyncio.gather(*(client() for _ in range(CLIENTS)))
        return len(answers) / loop.time(), max(seen)

    return virtual_time.run(main())


def test_requests_that_queue_behind_each_other_wait_here_and_lose_little():
    rate, most = closed_loop(lambda under_way: 0.002 + under_way * 0.000_5)

    assert most == UNDER_WAY
    assert rate > 0.8 * CLIENTS / (0.002 + CLIENTS * 0.000_5)


@pytest.mark.parametrize("seconds", [0.02, 0.2])
def test_requests_that_are_slow_alone_too_are_not_held_back(seconds):
    rate, most = closed_loop(lambda under_way: seconds * (1 + under_way / CLIENTS), 50 * seconds)

    assert most == CLIENTS
    assert rate > 0.9 * CLIENTS / (2 * seconds)


def test_nobody_waits_for_answers_that_stay_away():
    async def main():
        window, begun = Window(asyncio.get_running_loop().time), []
        for number in range(CLIENTS):
            window.submit(lambda now, number=number: begun.append(number) or Pending())
        assert len(begun) == UNDER_WAY

        await asyncio.sleep(1.1 * STALL_SECONDS)

        assert begun == list(range(CLIENTS))

    virtual_time.run(main())
