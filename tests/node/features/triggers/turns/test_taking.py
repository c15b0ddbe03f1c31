"""Turns in one process, in virtual time."""

import asyncio

from stator_node.features.triggers.turns.keeper import MemoryKeeper
from stator_node.features.triggers.turns.taking import START_SECONDS, Turns
from support import virtual_hosts
from support.triggers.limited_calls import TIMEOUT_SECONDS, SlowHandler, limited
from support.triggers.triggering import in_one_process


async def write_to_ten_groups(music, limit, seconds):
    music.kept.functions.of_flags["f"] = limited(limit)
    music.function.handler = handler = SlowHandler(seconds)
    await music.add(groups=10, batch_size=1)
    for number in range(20):
        await music.put(number, pk=str(number))
    return handler


@in_one_process
async def test_a_queue_that_is_longer_than_the_timeout_says_so_and_counts_no_error(music):
    handler = await write_to_ten_groups(music, 2, 5)

    await music.until(lambda: "of which it gets 2 at once" in str(music.status.progress.problem))
    await music.until(lambda: music.status.counts["Delivered"] == 20, 60)
    assert (handler.most, music.status.counts["Errors"]) == (2, 0)


@in_one_process
async def test_a_trigger_that_is_disabled_leaves_the_queue(music):
    await write_to_ten_groups(music, 1, 2)
    await music.change(is_enabled=False)
    await asyncio.sleep(10)

    assert len(music.function.taken) == 1


def test_a_turn_that_was_known_too_late_is_not_used_and_an_abandoned_one_expires():
    class LateKeeper(MemoryKeeper):
        """It hears of the first turn when that has gone to another."""

        is_late = True

        async def tell(self, ticket, seconds):
            if self.is_late:
                self.is_late = False
                await asyncio.sleep(2 * START_SECONDS)
            return await super().tell(ticket, seconds)

    async def call(turns):
        async with turns.turn(limited(1), lambda _: asyncio.sleep(0)):
            await handler()

    async def main():
        keeper = LateKeeper()
        await asyncio.gather(call(Turns(keeper, "a")), call(Turns(keeper, "b")))
        abandoned = asyncio.create_task(call(Turns(keeper, "c")))
        await asyncio.sleep(1)
        abandoned.cancel()
        await asyncio.wait_for(call(Turns(keeper, "d")), 2 * TIMEOUT_SECONDS)

    handler = SlowHandler(5)
    virtual_hosts.run(main())

    assert handler.most == 1
