"""A sealed majority keeps a partition from writing, and a seal goes with its table."""

import asyncio

from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.engine.two_tables import AWAY, HOME, on_two_tables


@on_two_tables
async def test_a_leader_that_has_missed_the_seal_acknowledges_no_write(cluster):
    leader = cluster.leader(1)
    for pod in cluster.pods:
        if pod is not leader:
            await cluster.ask(pod.node_id, 0, OperationCode.SEAL, [1, 99])
            await pod.kill()
            await pod.start()
    put = cluster.execute("PutItem", TableName=HOME, Item={"pk": {"S": "late"}})

    (outcome,) = await asyncio.gather(put, return_exceptions=True)

    assert isinstance(outcome, Exception)
    await cluster.until(lambda: cluster.has_leader(1))
    assert all(each.node.host.seals.revisions == {1: 99} for each in cluster.pods)
    assert await cluster.count(AWAY) == 0


@on_two_tables
async def test_a_seal_goes_also_from_a_node_without_a_replica_of_its_table(cluster):
    await cluster.execute("DeleteTable", TableName=HOME)
    pod = cluster.pods[0]
    await cluster.until(lambda: 1 not in pod.partitions)

    for identifier in (1, 2):
        await cluster.ask(pod.node_id, 0, OperationCode.SEAL, [identifier, 1])

    await cluster.until(lambda: 1 not in pod.node.host.seals.revisions)
    await pod.kill()
    await pod.start()
    assert pod.node.host.seals.revisions == {2: 1}
