"""A node that reports an old copy fails the run, unless a step has put its volume back."""

import asyncio

import pytest

from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.stories import Pool


async def put_a_volume_back(pool):
    await pool.create("First")
    victim = pool.region.processes("node")[0]
    copy = victim.node.disk.snapshot()
    await pool.create("Second")
    with victim.down():
        victim.node.disk.put_back(copy)
    await asyncio.sleep(5)


@pytest.mark.long
def test_a_report_of_a_rewound_volume_fails_the_run(tmp_path):
    with undisturbed():
        pool = Pool(Plan(1, (3,)), tmp_path, False)
        pool.story = put_a_volume_back

        assert "a sound volume is taken for a copy" in outcome_of(pool).failure
