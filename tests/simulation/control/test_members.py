"""Every storage node learns the addresses of those that join later."""

import asyncio

from simulation.product.stories import follow  # noqa: F401


def test_a_node_is_told_again_what_a_power_cut_has_taken(follow):  # noqa: F811
    async def story(pool):
        await pool.create()
        victim = pool.region.processes("node")[0]
        victim.node.disk.settings.hangs = True
        pool.region.add("node", victim.zone)
        while len(victim.engine.members.known) < 4:  # noqa: ASYNC110  # Nothing announces it.
            await asyncio.sleep(0.01)
        await asyncio.sleep(1)  # until the supervisor has nothing more to tell
        victim.crash()
        victim.node.disk.keep_batches(0)
        victim.node.disk.settings.hangs = False
        await asyncio.sleep(5)

        assert len(victim.engine.members.known) == 4

    follow(story, 3)
