"""What the operator asks, against real pods in one loop: facts, draining, giving a node up."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from stator_node.engine.transport.links import Address
from stator_node.features.operator_api.audit import OperatorAudit
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.features.operator_api.requests import OperatorRequests
from support import virtual_hosts
from support.engine.upgraded_cluster import old_gateway, stored_levels, upgraded
from support.one_node import CALLER
from support.small_cluster import CLUSTER, SmallCluster


class Asked:
    """The requests of a small cluster's supervisor."""

    def __init__(self, cluster: SmallCluster) -> None:
        self.cluster = cluster
        audit = OperatorAudit(lambda: cluster.router, cluster.catalog, CALLER, cluster.clock)
        self._requests = OperatorRequests(
            CLUSTER, cluster.view, cluster.supervisor, cluster.clock, None, audit=audit
        )

    async def __call__(self, method: str, *path: str, **members: Any) -> Any:
        return await self._requests.answer(OperatorRequest(method, path, {}, members))

    async def refusal(self, method: str, *path: str, **members: Any) -> tuple[int, str, str]:
        with pytest.raises(Refused) as caught:
            await self(method, *path, **members)
        return caught.value.status, caught.value.reason, caught.value.message


def with_cluster(story: Callable[[SmallCluster, Asked], Awaitable[None]], nodes: int = 3) -> None:
    async def run() -> None:
        async with SmallCluster(nodes) as cluster:
            await cluster.until(lambda: len(cluster.view.fresh()) == nodes)
            await story(cluster, Asked(cluster))

    virtual_hosts.run(run())


def test_a_pool_is_whole_when_every_partition_has_its_replicas() -> None:
    async def story(cluster: SmallCluster, ask: Asked) -> None:
        assert (await ask("GET", "pool"))["partitions"] == {
            "total": 0,
            "leaderless": 0,
            "lacking": 0,
        }
        await cluster.create_table()
        facts = await ask("GET", "pool")
        assert facts["cluster_id"] == CLUSTER
        assert facts["partitions"] == {"total": 1, "leaderless": 0, "lacking": 0}
        assert [(node["zone"], node["state"]) for node in facts["nodes"]] == [
            ("z0", "ALIVE"),
            ("z1", "ALIVE"),
            ("z2", "ALIVE"),
        ]
        (line,) = (await ask("GET", "partitions"))["partitions"]
        assert (line["table"], line["lacking"]) == ("Music", False)

        away = next(pod for pod in cluster.pods if pod is not cluster.leader())
        await away.kill()
        await cluster.until(
            lambda: cluster.supervisor.membership.states()[away.node_id].name == "SUSPECT"
        )
        assert (await ask("GET", "pool"))["partitions"]["lacking"] == 1

    with_cluster(story)


def test_a_table_that_was_deleted_while_a_node_was_away_lacks_nothing() -> None:
    async def story(cluster: SmallCluster, ask: Asked) -> None:
        await cluster.create_table()
        away = next(pod for pod in cluster.pods if pod is not cluster.leader())
        await away.kill()
        await cluster.execute("DeleteTable", TableName="Music")
        await cluster.until(lambda: not cluster.view.leaders_of(1))
        needed = [node["needed"] for node in (await ask("GET", "pool"))["nodes"]]

        cluster.supervisor.actions.delete = lambda *_: asyncio.sleep(0, False)
        await away.start()
        cluster.view.join(away.node_id, away.zone, Address("127.0.0.1", away.port))
        await asyncio.sleep(5)  # It catches up with the system partition, and keeps its replica.
        assert cluster.view.replicas_of(1)
        assert (await ask("GET", "pool"))["partitions"]["lacking"] == 0
        assert sorted(needed) == [0, 1, 1], "only for the system partition"

        cluster.catalog.next_identifier = 1  # As if a successor had created the table.
        assert (await ask("GET", "pool"))["partitions"]["lacking"] == 1

    with_cluster(story)


def test_a_node_is_drained_and_kept_and_asking_twice_is_asking_once() -> None:
    async def story(cluster: SmallCluster, ask: Asked) -> None:
        for _ in range(2):
            assert (await ask("PUT", "nodes", "n1", drain=True))["state"] == "DRAINING"
        assert cluster.supervisor.membership.draining == {"n1"}
        for _ in range(2):
            assert (await ask("PUT", "nodes", "n1", drain=False))["state"] == "ALIVE"
        assert cluster.supervisor.membership.draining == set()

    with_cluster(story)


def test_a_node_that_lives_and_holds_replicas_is_not_given_up() -> None:
    async def story(cluster: SmallCluster, ask: Asked) -> None:
        await cluster.create_table()
        status, reason, message = await ask.refusal("DELETE", "nodes", "n1")
        assert (status, reason) == (409, "NodeHoldsReplicas")
        assert "n1 is ALIVE and holds 2 replicas: drain it first" in message
        assert cluster.supervisor.membership.replaced == set()

    with_cluster(story)


def test_a_node_that_holds_nothing_is_given_up() -> None:
    async def story(cluster: SmallCluster, ask: Asked) -> None:
        assert (await ask("DELETE", "nodes", "n0"))["node_id"] == "n0"
        assert cluster.supervisor.membership.replaced == {"n0"}
        await cluster.until(lambda: "n0" not in cluster.view.nodes)
        assert (await ask.refusal("DELETE", "nodes", "n0"))[:2] == (404, "NotFound")

    with_cluster(story, nodes=4)


def test_what_is_not_known_here_is_refused_by_name() -> None:
    async def story(_: SmallCluster, ask: Asked) -> None:
        assert (await ask.refusal("GET", "tables"))[0] == 404  # Clients keep them here.
        assert await ask.refusal("POST", "pool") == (404, "NotFound", "there is no POST /v1/pool")
        assert (await ask.refusal("GET", "pool", "more"))[0] == 404
        unknown = await ask.refusal("PUT", "nodes", "n9", drain=True)
        assert unknown == (404, "NotFound", "there is no node n9; the nodes: n0, n1, n2")
        wrong = await ask.refusal("PUT", "nodes", "n1", drain="yes", for_good=True)
        assert wrong == (
            400,
            "Malformed",
            "for_good is not known here; drain is no true or false",
        )

    with_cluster(story)


def test_a_new_supervisor_calls_silent_nodes_needed_if_nobody_reports_a_partition() -> None:
    async def story(cluster: SmallCluster, _: Asked) -> None:
        await cluster.create_table()
        holders = [pod for pod in cluster.pods if pod.partitions]
        for pod in holders:
            await pod.kill()
            cluster.view.leave(pod.node_id)  # A new process has none of their reports.
        await cluster.begin_supervisor_anew()

        nodes = (await Asked(cluster)("GET", "pool"))["nodes"]

        needed = {node["node_id"] for node in nodes if node["needed"]}
        assert len(holders) == 3 and needed == {pod.node_id for pod in holders}

    with_cluster(story, nodes=6)


def test_the_format_level_is_raised_once_no_old_process_runs(monkeypatch):
    async def run():
        async with upgraded(monkeypatch) as cluster:
            ask = Asked(cluster)
            await cluster.until(lambda: len(cluster.view.fresh()) == 3)
            with old_gateway(cluster.pods[0]) as links:
                await cluster.until(lambda: links.is_up(cluster.pods[0].node_id))
                assert "old-gateway" in (await ask.refusal("PUT", "format-level", level=5))[2]
            assert (await ask.refusal("PUT", "format-level", level=7))[1] == "PoolTooOld"
            facts = await ask("GET", "pool")
            assert (facts["format_level"], facts["newest_format_level"]) == (4, 6)
            await asyncio.sleep(1)
            for level in (5, 4):
                assert await ask("PUT", "format-level", level=level) == {"format_level": 5}
            assert stored_levels(cluster) == [5, 5, 5]
            assert await ask("PUT", "format-level", level=6) == {"format_level": 6}

    virtual_hosts.run(run())
