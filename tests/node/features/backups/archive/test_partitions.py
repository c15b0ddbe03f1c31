"""One process and a cluster keep the same promises of `Partitions`."""

from contextlib import AsyncExitStack

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats import item_format
from support.backups.archived_node import music
from support.backups.archived_table import ArchivedTable
from support.small_cluster import OF_TABLES, SmallCluster
from support.virtual_hosts import run


async def one_process(_stack):
    it = await music()
    return it, it.process.store


async def a_cluster(stack):
    cluster = await stack.enter_async_context(SmallCluster())
    await cluster.create_table()
    it = ArchivedTable(cluster)
    await it.archive_manager.set_recovery(it.table, 1)
    await it.put("abc", "first")
    return it, cluster.leader().store


def stamps(store):
    return [item_format.read(*each).timestamp for each in store.cursor("items", *OF_TABLES)]


@pytest.mark.parametrize("start", [one_process, a_cluster])
def test_a_checkpoint_lies_between_writes_and_a_slices_stamp_is_above_its_items(start):
    async def story():
        async with AsyncExitStack() as stack:
            it, store = await start(stack)
            partitions, before = it.archive_manager._partitions, stamps(store)
            cut = await partitions.checkpoint(it.table, it.now())
            await it.put("abc", "second")
            assert max(before) <= cut.watermark <= cut.stamp < min(stamps(store))

            first = place_key(it.table.identifier, 0)
            made, stamp = await partitions.write_slice(it.table, cut.stamp, first)
            assert made.items == 3 and made.name in it.archive.objects
            assert stamp >= max(stamps(store))

    run(story())
