"""For how long copies have been lacking: from the loss on, also for the next supervisor."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.engine.supervisor import record
from support import virtual_hosts
from support.small_cluster import SmallCluster


def test_the_time_outlasts_a_supervisor_and_ends_with_the_repair() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await asyncio.sleep(2)
            assert cluster.supervisor.lacking_copies.seconds is None

            await cluster.pods[2].kill()
            await asyncio.sleep(4)
            assert cluster.supervisor.lacking_copies.seconds > 0
            assert record.read(cluster.store).lacking_since is None, "a moment costs no write"
            await asyncio.sleep(6)
            await cluster.begin_supervisor_anew()
            await asyncio.sleep(2)
            assert cluster.supervisor.lacking_copies.seconds == pytest.approx(11, abs=1.5)

            await cluster.pods[2].start()
            await cluster.until(lambda: record.read(cluster.store).lacking_since is None)
            assert cluster.supervisor.lacking_copies.seconds is None

    virtual_hosts.run(run())
