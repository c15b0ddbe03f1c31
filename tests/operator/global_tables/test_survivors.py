"""A survivor's refusal of a loss holds, also in the Region that was to be given up."""

import asyncio

import pytest

from real_regions import artists, play_regions, put, write
from samples.sample_regions import EU, global_table_spec
from stator_core.model.replicas.marks import INCOMPLETE
from table_stories import music

pytestmark = pytest.mark.long


@pytest.mark.parametrize("source_gets_commit", [False, True])
def test_waiting_for_the_source_after_loss_not_accepted(source_gets_commit):
    async def scene(regions, eu, us):
        await write(eu, "Nina")
        regions.carries_items = False
        await regions.apply("Joining", "Joining")
        await asyncio.sleep(3)
        assert music(us).replication.is_closed
        regions.is_cut = True  # EU seems lost.
        spec = global_table_spec()
        spec["regions"][0] |= {"givenUp": True, "givenUpTableId": music(eu).table_id}
        put(us, whole=spec)
        assert "LossNotAccepted" in str((await us.look("GlobalTable"))["status"])

        # It returns, and its cluster syncs.
        if source_gets_commit:
            put(eu, whole=spec)
        await eu.look("GlobalTable")
        regions.is_cut, regions.carries_items = False, True
        await asyncio.sleep(20)

        assert (await artists(us), INCOMPLETE in music(us).marks) == ({"Nina"}, False)
        assert "LossNotAccepted" in str((await us.look("GlobalTable"))["status"])
        assert music(us).replication.peer(EU)

    play_regions(scene)
