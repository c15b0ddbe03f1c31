"""The scrub: replicas that hold other bytes than their peers are found."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.scrub_comparison import Digest, outvoted
from support import virtual_hosts
from support.counted_reads import CountedReads
from support.small_cluster import SmallCluster


def report(replica_id: int, digest: str | None, index: int = 7) -> dict[str, Any]:
    scrubbed = None if digest is None else {"index": index, "digest": digest}
    return {"replica_id": replica_id, "scrubbed": scrubbed}


@pytest.mark.parametrize(
    "reports, different",
    [
        ([report(1, "a"), report(2, "a"), report(3, "a")], []),
        ([report(1, "a"), report(2, "b"), report(3, "a")], [2]),
        ([report(1, "a"), report(2, "b"), report(3, "c")], []),  # Nobody can say who is right.
        ([report(1, "a"), report(2, "b")], []),
        ([report(1, "a"), report(2, "b"), report(3, None)], []),
        ([report(1, "a"), report(2, "b", index=8), report(3, "a")], []),  # Not of one moment.
    ],
)
def test_only_a_majority_at_one_index_tells_who_differs(
    reports: list[dict[str, Any]], different: list[int]
) -> None:
    assert list(outvoted(reports)) == different


def test_the_digest_is_that_of_the_releases() -> None:
    digest = Digest()
    digest.add([(b"a", b"one"), (b"bc", b"")])

    assert digest.result() == "bd42fd69bd61ba14"


@pytest.mark.long
def test_a_pod_that_starts_passes_over_scrubs_and_reads_no_item() -> None:
    async def story() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(60):
                item = {"pk": {"S": f"key-{number}"}, "v": {"S": "x" * 30_000}}
                await cluster.execute("PutItem", TableName="Music", Item=item)
            await asyncio.sleep(7)
            leader = cluster.leader()
            pod = next(each for each in cluster.pods if each is not leader)
            pod.store.sync()
            await pod.kill()
            await cluster.supervisor.actions.ask(leader.node_id, 1, OperationCode.SCRUB, b"{}")
            reads = CountedReads(pod.store)
            await pod.start()
            await asyncio.sleep(7)
            assert pod.partitions[1].log.applied >= leader.partitions[1].scrubbed.index
            assert (pod.partitions[1].scrubbed, reads.entries) == (None, 0)

    virtual_hosts.run(story())
