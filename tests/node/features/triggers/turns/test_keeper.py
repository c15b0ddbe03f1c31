"""When the keeper answers, in virtual time."""

import asyncio

from stator_core.features.triggers.turn_ledger import OFFER_SECONDS, Ticket
from stator_node.features.triggers.turns.keeper import MemoryKeeper
from support import virtual_hosts

FIRST, SECOND = Ticket("f", "a", 1), Ticket("f", "b", 1)


def test_a_new_keeper_waits_for_news_of_turns_and_then_grants_as_soon_as_one_ends():
    async def main():
        keeper, loop = MemoryKeeper(), asyncio.get_running_loop()
        keeper.lead(2)
        assert not await keeper.ask(SECOND)
        keeper.hold(FIRST, 30)
        await asyncio.sleep(OFFER_SECONDS)
        keeper.lead(2)
        assert not await keeper.ask(SECOND)

        began = loop.time()
        loop.call_later(0.1, keeper.hold, FIRST, 0)
        assert await keeper.ask(SECOND) and loop.time() - began < 0.2

    virtual_hosts.run(main())
