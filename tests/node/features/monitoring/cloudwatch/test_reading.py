"""What the core's work is answered, and that it lets other tasks run."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.features.monitoring.cloudwatch.computing import Find
from stator_core.model.samples import of_table, to_json, value
from stator_node.features.monitoring.cloudwatch.reading import done
from support.monitoring.cloudwatch_world import in_a_world

SERIES = [of_table(metric, table) for metric in ("Reads", "ReadsToo") for table in "abc"]


@pytest.mark.parametrize(
    "metric, most, found", [("Reads", 9, [1, 2]), ("Reads", 1, [1]), (None, 9, [1, 2, 3, 4, 5])]
)
@in_a_world
async def test_only_series_that_match_count_towards_the_limit(world, metric, most, found):
    world.history.take([to_json((each, value(1))) for each in SERIES])
    search = SimpleNamespace(metric=metric, finds=lambda series: series != SERIES[0])

    def work():
        return (yield Find(search, 0, most))

    assert sorted(map(SERIES.index, await done(work(), world.history))) == found


@in_a_world
async def test_the_loop_turns_between_two_steps(world):
    def work(order):
        for _ in range(2):
            asyncio.get_running_loop().call_soon(order.append, "other")
            yield
            order.append("step")

    await done(work(order := []), world.history)

    assert order == ["other", "step"] * 2
