"""A pod's report as deltas: together they make the whole, and nothing comes twice."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Any

import orjson
import pytest

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node import replica_reports
from stator_node.engine.storage_node.replica_reports import ReplicaReports, known_version
from stator_node.engine.transport.frame_format import Status
from support import virtual_hosts
from support.engine.report_reader import Reader
from support.small_cluster import FAST, LoopClock, SmallCluster

QUIETING = replace(FAST, quiesce_after=200)


def pod_of(cluster: SmallCluster, node_id: str) -> Any:
    return next(pod for pod in cluster.pods if pod.node_id == node_id)


def whole(cluster: SmallCluster, node_id: str) -> dict[int, dict[str, Any]]:
    report = pod_of(cluster, node_id).node.requests.report()
    return {
        each["descriptor"]["partition_id"]: orjson.loads(orjson.dumps(each))
        for each in report["partitions"]
    }


def test_what_rests_is_told_once_and_what_changes_again() -> None:
    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            await cluster.create_table("One")
            await cluster.create_table("Other")
            reader = Reader(cluster, cluster.leader(1).node_id)
            assert await reader.ask() == [1, 2]
            await reader.rested()
            await cluster.execute("PutItem", TableName="Other", Item={"pk": {"S": "a"}})
            assert await reader.ask() == [2]
            await reader.rested()
            assert reader.replicas == whole(cluster, cluster.leader(1).node_id)

            # Another one begins with everything, and takes nothing from the first.
            another = Reader(cluster, cluster.leader(1).node_id)
            assert await another.ask() == [1, 2]
            assert another.replicas == reader.replicas

    virtual_hosts.run(run())


def test_a_replica_that_rests_is_not_described_again(monkeypatch: pytest.MonkeyPatch) -> None:
    described: list[int] = []
    describe = ReplicaReports._describe

    def counted(self: ReplicaReports, hosted: Any, *more: Any) -> Any:
        described.append(hosted.partition_id)
        return describe(self, hosted, *more)

    monkeypatch.setattr(ReplicaReports, "_describe", counted)

    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            await cluster.create_table("One")
            await cluster.until(lambda: cluster.leader(1).partitions[1].raft.quiesced)
            reader = Reader(cluster, cluster.leader(1).node_id)
            await reader.rested()
            described.clear()
            assert await reader.ask() == []
            assert described == []
            await cluster.execute("GetItem", TableName="One", Key={"pk": {"S": "a"}})
            assert await reader.ask() == []  # Traffic counts by windows; this was a look at it.
            assert described != []

    virtual_hosts.run(run())


def test_figures_take_turns_and_a_new_leader_does_not_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            for number in range(6):
                await cluster.create_table(f"Table{number}")
            cluster.supervising.cancel()
            pod = cluster.leader(6)
            reader = Reader(cluster, pod.node_id)
            await asyncio.sleep(1)
            await reader.ask()
            monkeypatch.setattr(replica_reports, "FIGURES_AT_ONCE", 0)
            for number in range(6):
                await cluster.execute(
                    "PutItem", TableName=f"Table{number}", Item={"pk": {"S": "b"}}
                )
            pod.partitions[6].hand_over(lambda _: True)
            await cluster.until(lambda: not pod.partitions[6].raft.leads)
            assert await reader.ask() == [6]

            monkeypatch.setattr(replica_reports, "FIGURES_AT_ONCE", 2)
            await asyncio.sleep(1)
            for _ in range(10):
                await asyncio.sleep(0.1)
                await reader.ask()
            applied = {key: each.log.applied for key, each in pod.partitions.items() if key}
            assert {key: each["applied"] for key, each in reader.replicas.items()} == applied

    virtual_hosts.run(run())


def test_a_whole_report_has_every_figure_as_it_is_now(monkeypatch: pytest.MonkeyPatch) -> None:
    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            await cluster.create_table("One")
            pod = cluster.leader(1)
            await Reader(cluster, pod.node_id).rested()
            monkeypatch.setattr(replica_reports, "FIGURES_AT_ONCE", 0)
            await cluster.execute("PutItem", TableName="One", Item={"pk": {"S": "a"}})
            newcomer = Reader(cluster, pod.node_id)
            await newcomer.ask()
            assert newcomer.replicas[1]["last"] == pod.partitions[1].raft.last_index

    virtual_hosts.run(run())


def test_a_pod_with_many_replicas_looks_at_once_at_those_that_did_work(monkeypatch) -> None:
    monkeypatch.setattr(replica_reports, "LOOKS_AT_ONCE", 0)

    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            await cluster.create_table("One")
            cluster.supervising.cancel()
            pod = cluster.leader(1)
            reader, raft = Reader(cluster, pod.node_id), pod.partitions[1].raft
            await reader.rested()
            pod.partitions[1].hand_over(lambda _: True)
            await cluster.until(lambda: raft.quiesced and not raft.leads)
            await asyncio.sleep(1)
            assert await reader.ask() == [1]
            assert reader.replicas[1]["leader"] == cluster.leader(1).node_id

    virtual_hosts.run(run())


def test_what_has_gone_is_told_and_a_restarted_pod_begins_a_new_series() -> None:
    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            await cluster.create_table("One")
            await cluster.create_table("Other")
            node_id = cluster.leader(1).node_id
            reader = Reader(cluster, node_id)
            await reader.rested()
            await cluster.execute("DeleteTable", TableName="Other")
            await cluster.until(lambda: 2 not in pod_of(cluster, node_id).partitions)
            await reader.ask()
            assert list(reader.replicas) == [1]

            pod = pod_of(cluster, node_id)
            await pod.kill()
            await cluster.until(lambda: not cluster.links.is_up(node_id))
            await pod.start()
            await cluster.until(lambda: cluster.links.is_up(node_id))
            before = reader.book
            assert await reader.ask() == [1]
            assert reader.book is not None and before is not None
            assert reader.book[0] != before[0]

    virtual_hosts.run(run())


def test_followers_of_a_partition_that_rests_are_looked_at_now_and_then() -> None:
    """Time to live and streams go on where nobody writes."""

    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
            await cluster.create_table("One", StreamSpecification=stream)
            await cluster.execute("PutItem", TableName="One", Item={"pk": {"S": "a"}})
            node_id = cluster.leader(1).node_id
            reader = Reader(cluster, node_id)
            await reader.rested()
            assert reader.replicas == whole(cluster, node_id)
            assert reader.replicas[1]["oldest_change"] is not None

    virtual_hosts.run(run())


@pytest.mark.parametrize("asked", [b"{}", b"[]", b'{"book": 1}', b'{"book": ["a"]}', b"{"])
def test_a_version_that_nobody_reported_is_refused(asked: bytes) -> None:
    with pytest.raises(ValueError):
        known_version(asked)


def test_a_request_that_cannot_be_read_is_answered_with_why() -> None:
    async def run() -> None:
        async with SmallCluster(settings=QUIETING) as cluster:
            answer = await cluster.ask("n0", 0, OperationCode.REPORT, {"book": 7})
            assert answer.status is Status.UNAVAILABLE
            assert b"since" in answer.body

    virtual_hosts.run(run())


def test_the_planner_learns_when_a_process_started_and_not_when_its_machine_did():
    async def run():
        await asyncio.sleep(5_000)
        async with SmallCluster() as cluster:
            began = LoopClock().now()
            await cluster.create_table()
            await asyncio.sleep(5)
            await cluster.split_in_two()
            await asyncio.sleep(1)

            seen = [it for node in cluster.view.nodes.values() for it in node.replicas.values()]
            planned = seen[-1].planned_by
            assert planned.started_at == pytest.approx(began, abs=2)
            assert planned.range_since == pytest.approx(began + 6, abs=2)

    virtual_hosts.run(run())
