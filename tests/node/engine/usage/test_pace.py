"""Tasks give way only while clients are served."""

import asyncio

import pytest

from stator_node.engine.usage.pace import BATCH_BYTES, RESTED_TIMES, Pace
from support.virtual_time import run


@pytest.mark.parametrize("units_a_second, gives_way", [(0, False), (5, False), (100, True)])
def test_batches_are_small_and_the_rests_of_all_tasks_add_up(units_a_second, gives_way):
    async def story():
        now = asyncio.get_running_loop().time
        pace = Pace(lambda: units_a_second * now())
        await asyncio.sleep(1)
        began = now()
        await asyncio.gather(*(pace.rest(began - 0.01) for _ in range(3)))

        assert now() - began == pytest.approx(0.03 * RESTED_TIMES * gives_way, abs=0.002)
        assert pace.is_full(1, BATCH_BYTES // 2) is gives_way and pace.is_full(1, BATCH_BYTES)

    run(story())
