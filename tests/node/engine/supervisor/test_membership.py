"""Members: a node that is away is awaited, a drained one forgotten, an ending one spared."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from socket import gethostname

import pytest

from stator_core.engine.placement.types import Configuration, NodeState
from stator_core.engine.placement.view import ClusterView as PlannedView
from stator_core.problems import Cause
from stator_node.engine.cluster_client.node_report import ReportedProblem
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.membership import DEAD_SECONDS
from stator_node.engine.supervisor.requests import SupervisorRequests
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.transport.links import Address
from support import virtual_hosts
from support.engine.placement_world import PlannedCluster
from support.engine.plans import plan
from support.small_cluster import SmallCluster


def test_a_node_that_is_away_is_awaited_by_a_supervisor_that_begins_anew() -> None:
    """Else what it holds would be copied at once, as if it were lost."""

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            pod = cluster.pods[2]
            await cluster.until(lambda: cluster.view.nodes["n2"].pod)
            await cluster.until(
                lambda: cluster.supervisor.membership.members == members_on_record(cluster)
            )
            cluster.supervising.cancel()
            await pod.kill()

            view = ClusterView(cluster.links, cluster.clock, "z0")
            leadership = cluster.supervisor.leadership
            again = Supervisor(leadership, cluster.catalog, view, cluster.clock, Configuration())
            assert again.membership.states() == dict.fromkeys(("n0", "n1", "n2"), NodeState.DEAD)
            found = view.nodes["n2"]
            assert (found.zone, found.address.port, found.pod) == ("z2", pod.port, gethostname())
            now = cluster.clock.now()
            seen = PlannedView(again.specification(), again.observation(), now)
            assert not any(seen.is_lost(node_id) for node_id in view.nodes)

    virtual_hosts.run(run())


def members_on_record(cluster: SmallCluster) -> dict[str, dict[str, object]]:
    return {
        pod.node_id: {
            "host": "127.0.0.1",
            "port": pod.port,
            "zone": pod.zone,
            "pod": gethostname(),
        }
        for pod in cluster.pods
    }


def test_a_drained_node_that_has_gone_is_no_member_and_still_drained_when_it_returns() -> None:
    async def run() -> None:
        async with SmallCluster(nodes=4) as cluster:
            await cluster.create_table()
            pod = cluster.pods[3]
            cluster.supervisor.membership.drain("n3")
            await cluster.until(lambda: not cluster.view.nodes["n3"].replicas)
            assert "n3" in cluster.view.nodes  # it idles for as long as it is there
            await pod.kill()
            cluster.view.nodes["n3"].heard_at = -DEAD_SECONDS
            await cluster.until(lambda: "n3" not in cluster.view.nodes)
            await cluster.until(lambda: "n3" not in cluster.supervisor.membership.members)

            # Met, and not yet heard: it is not forgotten before it could say a word.
            cluster.view.join("n3", pod.zone, Address("127.0.0.1", pod.port))
            await cluster.supervisor.round()
            assert "n3" in cluster.view.nodes
            await pod.start()
            await cluster.until(
                lambda: cluster.supervisor.membership.states()["n3"] is NodeState.DRAINING
            )

    virtual_hosts.run(run())


@pytest.mark.parametrize("is_all_reported", [True, False])
def test_a_new_supervisor_forgets_a_drained_node_that_it_never_hears(is_all_reported: bool) -> None:
    async def run() -> None:
        async with SmallCluster(nodes=4) as cluster:
            await cluster.create_table()
            pod, membership = cluster.pods[3], cluster.supervisor.membership
            membership.drain("n3")
            await cluster.until(lambda: not pod.partitions)
            await pod.kill()
            cluster.view.leave("n3")
            cluster.view.meet(members_on_record(cluster))  # as a new supervisor does

            if is_all_reported:
                await asyncio.sleep(DEAD_SECONDS + 1)
            else:
                cluster.supervising.cancel()
                for _ in range(2):
                    membership.forget_emptied(lambda: [999])
                    await asyncio.sleep(DEAD_SECONDS + 1)
            assert ("n3" not in cluster.view.nodes) == is_all_reported

    virtual_hosts.run(run())


def test_a_pod_that_ends_is_given_no_leaders_and_keeps_none() -> None:
    """Between its being drained and its end, it may win an election or be handed a leader."""

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            pod = cluster.leader()
            assert pod.node is not None
            await pod.node.hand_over()
            await cluster.until(lambda: cluster.has_leader())
            await cluster.until(
                lambda: cluster.supervisor.membership.states()[pod.node_id] is NodeState.SUSPECT
            )

            hosted = cluster.leader().partitions[1]
            assert hosted.state is not None
            back = hosted.state.descriptor.replica_on(pod.node_id)
            assert back is not None
            hosted.raft.transfer_leadership(cluster.leader().node.host.now(), back.replica_id)
            term = hosted.raft.term
            await cluster.until(lambda: hosted.raft.term > term)
            await cluster.until(
                lambda: cluster.has_leader() and cluster.leader().node_id != pod.node_id
            )

    virtual_hosts.run(run())


def test_the_status_says_for_how_long_a_silent_node_is_still_awaited(monkeypatch) -> None:
    monkeypatch.setattr("support.small_cluster.CONFIGURATION", Configuration())

    async def run() -> None:
        async with SmallCluster() as cluster:
            requests = SupervisorRequests("c", cluster.view, cluster.supervisor, cluster.clock, {})
            await cluster.create_table()
            assert (await requests._status({}))["reasons"] == []
            await cluster.pods[2].kill()
            await cluster.until(cluster.supervisor.awaited_nodes)
            await asyncio.sleep(10)
            said = (await requests._status({}))["reasons"][0]
            assert said.startswith("node n2: is silent, and waited for 590 s more")
            cluster.supervisor.membership.give_up("n2")
            assert cluster.supervisor.awaited_nodes() == []

    virtual_hosts.run(run())


@pytest.mark.parametrize(
    "causes, targets",
    [
        ({"n3": ["ClockWrong"]}, ["n4"]),
        ({"n3": ["DiskFull"], "n4": ["ClockWrong"]}, ["n4"]),
        ({"n3": ["ClockWrong", "DiskHanging"], "n4": ["DiskFull"]}, []),
    ],
)
def test_a_node_with_only_a_wrong_clock_is_the_last_choice_for_a_repair(causes, targets):
    world = PlannedCluster({"n0": "a", "n1": "b", "n2": "c", "n3": "c", "n4": "c"})
    world.table("n0 n1 n2")
    world.fail("n2", seconds_ago=700)

    async def run():
        async with SmallCluster(nodes=5) as cluster:
            states = cluster.supervisor.membership.states
            await cluster.until(lambda: [*states().values()] == [NodeState.ALIVE] * 5)
            for node_id, named in causes.items():
                node = cluster.view.nodes[node_id]
                problems = tuple(ReportedProblem(cause, "") for cause in named)
                node.report = replace(node.report, problems=problems)
            return {each.node_id: each for each in cluster.supervisor.observation().nodes}

    told, seen = virtual_hosts.run(run()), world.observation()
    nodes = [
        replace(
            told[each.node_id],
            zone="c",
            capacity_bytes=each.capacity_bytes,
            free_bytes=each.free_bytes,
        )
        if each.node_id in causes
        else each
        for each in seen.nodes
    ]
    actions = plan(world.specification(), replace(seen, nodes=tuple(nodes)), world.now)
    assert [each.node_id for each in actions] == targets


def test_a_node_with_a_damaged_file_is_unfit_to_lead_and_may_still_take_a_repair():
    async def run():
        async with SmallCluster() as cluster:
            cluster.pods[1].node.host.problems.set(Cause.FILE_DAMAGED, "7.sst")
            await cluster.until(lambda: cluster.view.nodes["n1"].problems)

            nodes = cluster.supervisor.membership.observed(cluster.clock.now(), 0.1)

            assert [each.node_id for each in nodes if each.is_unfit] == ["n1"]
            assert not any(each.has_unfit_disk for each in nodes)

    virtual_hosts.run(run())
