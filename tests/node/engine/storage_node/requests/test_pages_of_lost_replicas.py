"""A page that takes several slices is whole, also if its replica goes between two of them."""

import asyncio

import pytest

from stator_core.model.evidence.replicas import SupervisorOrdered
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.item_executor import STEP_ENTRIES, PageInSlices
from stator_node.engine.transport.frame_format import Status
from stator_node.pending import Pending
from support.engine.lone_pod import on_lone_pod, status
from support.small_cluster import SmallCluster
from support.table_bodies import attributes, index
from support.virtual_hosts import in_virtual_time

COUNT = 2 * STEP_ENTRIES


def destroy(host, hosted):
    host.lifecycle.destroy(SupervisorOrdered(hosted.partition_id, hosted.replica_id), lambda: None)


def rebuild(host, hosted):
    """The copy from a peer has come as far as clearing the items."""
    host.rebuild(hosted)
    for family, start, end in hosted.state.content_ranges():
        host.store.delete_range(family, start, end)


@pytest.mark.parametrize("lose", [destroy, rebuild])
@in_virtual_time
async def test_a_page_of_a_local_index_is_read_again_at_another_replica(lose, monkeypatch):
    monkeypatch.setattr("stator_node.engine.commit.item_executor.SLICE_ENTRIES", STEP_ENTRIES)
    by_rank = index("ByRank", "pk", "rank") | {"Projection": {"ProjectionType": "KEYS_ONLY"}}
    async with SmallCluster() as cluster:
        await cluster.create_table(
            KeySchema=index("", "pk", "sk")["KeySchema"],
            AttributeDefinitions=attributes(pk="S", sk="S", rank="S"),
            LocalSecondaryIndexes=[by_rank],
        )
        items = ({key: {"S": str(n)} for key in ("pk", "sk", "rank")} for n in range(COUNT))
        await asyncio.gather(
            *(cluster.execute("PutItem", TableName="Music", Item=i) for i in items)
        )
        asked = {"IndexName": "ByRank", "Select": "ALL_ATTRIBUTES", "ConsistentRead": True}
        waiting, pod = [], cluster.leader()
        with monkeypatch.context() as patch:
            patch.setattr(PageInSlices, "go_on_later", lambda page, _: waiting.append(page))
            scan = asyncio.create_task(cluster.execute("Scan", TableName="Music", **asked))
            await cluster.until(lambda: waiting)

        lose(pod.node.host, pod.partitions[1])
        if lose is destroy:
            await asyncio.sleep(0.01)  # Its items go after a sync.
        waiting[0].go_on_later(None)

        assert (await scan)["Count"] == COUNT


@pytest.mark.parametrize("meanwhile", [None, "rebuilding", "has_ended", "raft"])
@on_lone_pod
async def test_a_page_is_given_up_if_its_replica_has_lost_its_items_meanwhile(pod, meanwhile):
    later, codes = Pending(), (OperationCode.SCAN, OperationCode.GET_ITEM)
    pod.node.items._of(pod.hosted)[1].update(dict.fromkeys(codes, lambda _: later))
    page, single = (pod.ask(code, b"") for code in codes)

    with pytest.MonkeyPatch.context() as patch:
        if meanwhile:
            patch.setattr(pod.hosted, meanwhile, object())
        later.resolve(b"items")

    assert status(page) is (Status.UNAVAILABLE if meanwhile else Status.RESULT)
    assert status(single) is Status.RESULT
