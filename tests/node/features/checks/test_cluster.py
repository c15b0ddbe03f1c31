"""A check in a cluster that has lost nodes."""

import asyncio

import pytest

from node.features.checks.checked import cluster, faults, song
from support.virtual_hosts import in_virtual_time


@pytest.mark.long
@in_virtual_time
async def test_a_check_is_undecided_without_two_zones_and_ends_without_one():
    async with cluster() as it:
        it.spoil("all", song(1), None)
        for pod in it.server.pods[1:]:
            await pod.kill()
        it.ask("StatorCheckTable")

        assert "has no leader" in (await it.until("UNDECIDED"))["Reason"]
        assert it.problems == ["CheckUndecided"]
        await it.server.pods[1].start()

        assert faults((await it.until("IDLE"))["LastCheck"]) == {"all Missing": 1}
        assert it.problems == []
        await it.assert_right()


@in_virtual_time
async def test_nodes_that_know_only_half_of_a_split_find_the_other_half():
    async with cluster() as it:
        await it.check()
        await it.split(it.partitions()[0], 2**63, 50)
        it.ask("StatorCheckTable")
        await asyncio.sleep(2)

        assert it.ask()["State"] == "IDLE"
