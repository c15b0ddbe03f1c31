"""Tasks give way only while clients are served."""

import asyncio

import pytest

from stator_node.features.backups.jobs.pace import BATCH_BYTES, SERVING_PAUSE_SECONDS, Pace
from support.virtual_time import run


@pytest.mark.parametrize("units_a_second, gives_way", [(0, False), (5, False), (100, True)])
def test_all_tasks_share_one_rate_of_small_batches(units_a_second, gives_way):
    async def story():
        now = asyncio.get_running_loop().time
        pace = Pace(lambda: units_a_second * now())
        await asyncio.sleep(1)
        began = now()
        await asyncio.gather(*(pace.rest() for _ in range(11)))

        assert now() - began == pytest.approx(10 * SERVING_PAUSE_SECONDS * gives_way, abs=0.002)
        assert pace.is_full(1, BATCH_BYTES // 2) is gives_way and pace.is_full(1, BATCH_BYTES)

    run(story())
