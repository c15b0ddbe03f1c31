"""A batch that waits for the disk in one process is judged again afterwards."""

import asyncio

import pytest

from stator_node.engine.disk_reads import background
from support.global_tables.replicating import between_two, settled


@between_two
async def test_nothing_is_stored_of_a_sender_that_was_removed_while_the_disk_was_read(west, east):
    async def read_slowly(store, *_):
        if store is east.node.executor.store:
            east.link(table_id="a later replica")
        return True

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(background, "load", read_slowly)
        await west.write("a", "v")
        await asyncio.sleep(1)

    assert east.held() == {}
    assert "does not know the sender" in (await west.state()).trouble
    east.link()
    assert await settled(west, east) == {"a": "v"}
