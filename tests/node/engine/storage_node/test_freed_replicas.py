"""A pod keeps nothing of a deleted table's replicas in memory."""

import asyncio
import gc
import weakref

from support.engine.two_tables import AWAY, BOTH, HOME, add, at, on_two_tables


@on_two_tables
async def test_the_replicas_of_a_deleted_table_are_freed(cluster):
    await cluster.write(*BOTH)
    await cluster.execute("GetItem", **at(AWAY))
    replicas = [weakref.ref(pod.partitions[2]) for pod in cluster.pods]

    await cluster.execute("DeleteTable", TableName=AWAY)
    await cluster.until(lambda: not any(2 in pod.partitions for pod in cluster.pods))
    await cluster.create_table("Next")  # Background loops refer to the last replica that they saw.
    await cluster.write(add(HOME), add("Next"))
    await asyncio.sleep(3)
    gc.collect()

    assert [each() for each in replicas] == [None] * 3
