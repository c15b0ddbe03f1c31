"""Searches and builds on real threads."""

import asyncio
import threading
from contextlib import closing

import pytest

from stator_node.features.vectors import threads


@pytest.fixture
def pool():
    with closing(threads.Threads()) as made:
        yield made


def test_a_search_that_fails_gives_its_place_back(pool, monkeypatch):
    monkeypatch.setattr(threads, "SEARCHES_WAITING_MAX", 1)

    with pytest.raises(ZeroDivisionError):
        asyncio.run(pool.search(lambda: 1 / 0))

    assert asyncio.run(pool.search(lambda: "found")) == "found"


def test_a_build_holds_up_other_builds_and_the_work_on_files_but_no_search(pool):
    order, may_end = [], threading.Event()

    def step():
        assert may_end.wait(30)
        order.append("first build")

    async def main():
        first = asyncio.create_task(pool.build(step))
        await asyncio.sleep(0)
        pool.later(lambda: order.append("files"))
        second = asyncio.create_task(pool.build(lambda: order.append("second build")))
        await pool.search(lambda: order.append("search"))
        may_end.set()
        await asyncio.gather(first, second)

    asyncio.run(main())

    assert order == ["search", "first build", "files", "second build"]
