"""A task is never more than a step ahead of who asks, and ends when nobody does."""

import asyncio

import pytest

from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.jobs.tasks import UNASKED_SECONDS, Step, TaskRunner
from support.virtual_time import run


class Counting:
    def __init__(self):
        self.events, self.errors = [], []
        self.runner = TaskRunner(None, {"count": self.steps})

    async def steps(self, _context, _task, progress):
        try:
            for number in range(progress["at"] + 1, 100):
                if self.errors:
                    raise self.errors[0]
                self.events.append(number)
                yield Step({"at": number})
        finally:
            self.events.append("closed")

    async def ask(self, at):
        request = {"id": ["kind", "name", 0], "facts": {"work": "count"}, "progress": {"at": at}}
        answer = await self.runner.answer(request)
        return answer["progress"]["at"] if "progress" in answer else answer["waits_for"]


def test_a_repeated_request_takes_no_step_and_an_older_one_begins_there():
    async def story():
        counting = Counting()
        assert [await counting.ask(at) for at in (0, 0, 1, 1, 2, 0)] == [1, 1, 2, 2, 3, 1]
        await asyncio.sleep(UNASKED_SECONDS - 1)
        assert counting.events == [1, 2, 3, "closed", 1]
        await asyncio.sleep(2)
        assert counting.events[5:] == ["closed"]

    run(story())


def test_what_may_pass_is_said_and_repeats_one_step_and_anything_else_is_raised():
    async def story():
        counting = Counting()
        await counting.ask(0)
        counting.errors = [StoreFailed("away")]
        assert await counting.ask(1) == "away"
        counting.errors = []
        assert await counting.ask(1) == 2
        counting.errors = [KeyError("bug")]
        with pytest.raises(KeyError):
            await counting.ask(2)
        assert [each for each in counting.events if each != "closed"] == [1, 2]

    run(story())
