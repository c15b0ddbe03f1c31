"""A burst is spread over iterations in its order, and neither starves nor piles up."""

from __future__ import annotations

import asyncio
from functools import partial

from stator_node.iteration_share import WAITING_BYTES_MAX, IterationShare
from stator_node.scheduler import running_scheduler
from support.virtual_time import run


async def done_by_iteration(count, *, size=0, other_seconds=0.0, as_tasks=False):
    """Each piece of work takes a millisecond."""
    share, done, counts = IterationShare(asyncio.get_running_loop()), [], []
    running_scheduler().cpu_time = lambda: len(done) / 1_000 + len(counts) * other_seconds

    async def work(number):
        await share.give_way()
        done.append(number)

    tasks = [asyncio.create_task(work(each)) for each in range(count * as_tasks)]
    for number in range(len(tasks), count):
        share.run(partial(done.append, number), size)
    while sum(counts) < count:
        counts.append(len(done) - sum(counts))
        await asyncio.sleep(0)
    assert done == list(range(count))
    return counts


def test_callbacks_and_tasks_get_their_share_of_each_iteration():
    assert run(done_by_iteration(6)) == [2, 2, 2]
    assert run(done_by_iteration(6, as_tasks=True)) == [0, 2, 2, 2]


def test_the_share_grows_under_a_steady_load():
    assert max(run(done_by_iteration(300, other_seconds=0.03))) > 20


def test_what_waits_is_bounded_in_bytes():
    assert run(done_by_iteration(9, size=WAITING_BYTES_MAX // 2)) == [8, 1]
