"""A reading that outlasts its request is not begun again."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.features.backups.jobs.lookups import KEPT_SECONDS, Lookups
from support import virtual_time


def test_the_next_request_gets_the_result_once_unless_it_is_old():
    begun = []

    async def look():
        begun.append(True)
        await asyncio.sleep(30)
        return len(begun)

    async def main():
        lookups = Lookups()
        for desired, pauses in ((1, (0, 30)), (3, (30 + KEPT_SECONDS, 30))):
            for pause in pauses:
                with pytest.raises(ServiceUnavailable):
                    await lookups.result(look)
                await asyncio.sleep(pause)
            assert await lookups.result(look) == desired

    virtual_time.run(main())
