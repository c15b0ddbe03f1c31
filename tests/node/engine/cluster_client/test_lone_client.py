"""Only a client that is alone, and limited by latency, is spared compression."""

import itertools
import random

import pytest

from stator_node.engine.cluster_client.lone_client import CALLS_MIN, LoneClient
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.compression import LinkCompression
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time

CALL_SECONDS = 0.0003


def lone_calls(gaps, operation=OperationCode.PLAIN_GET):
    """Return how many calls count as a lone client's, if they begin with these gaps."""
    client, count = LoneClient(), 0
    calls = [(at, 0) for at in itertools.accumulate(gaps)]
    answers = [(at + CALL_SECONDS, number) for number, (at, _) in enumerate(calls, 1)]
    for now, answered in sorted(calls + answers):
        if answered:
            client.note_answer(answered, now)
        else:
            count += client.note_call(operation, now)
    return count


def test_overlaps_pauses_and_pages_are_not_a_lone_clients():
    assert lone_calls([0.0004] * 100) == 100 - CALLS_MIN
    assert lone_calls([0.0002] * 100) == lone_calls([0.002] * 100) == 0
    assert lone_calls([0.0004] * 100, OperationCode.SCAN) == 0


@pytest.mark.parametrize("rate", [400, 1_500, 5_000])
def test_requests_at_random_moments_stay_compressed(rate):
    chance = random.Random(1)
    assert lone_calls(chance.expovariate(rate) for _ in range(3_000)) == 0


@in_virtual_time
async def test_a_lone_clients_requests_appends_and_results_are_not_compressed():
    cluster, key = SmallCluster(), {"pk": {"S": "key"}}
    for pod in cluster.pods:  # None is in the gateway's zone.
        pod.zone, pod.compression = pod.node_id, LinkCompression()

    def saved():
        senders = cluster.links.compression, cluster.leader().compression
        return sum(each.bytes_before - each.bytes_after for each in senders)

    async with cluster:
        await cluster.create_table()
        items_saved = []
        for number in range(CALLS_MIN):
            before, item = saved(), key | {"text": {"S": f"{number:5000}"}}
            await cluster.execute("PutItem", TableName="Music", Item=item)
            await cluster.execute("GetItem", TableName="Music", Key=key, ConsistentRead=True)
            items_saved.append(round((saved() - before) / 5_000))

    assert (items_saved[2], items_saved[-1]) == (4, 0)
