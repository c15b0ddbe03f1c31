"""The problems of every kind of process reach the supervisor's status, and leave it again."""

import asyncio
import socket

from stator_core.exposition import taken
from stator_core.problems import Cause, Problem
from stator_core.problems import family as own_family
from stator_node.cli.cluster import status_tables
from stator_node.engine.cluster_client.problem_notes import of_ended_node
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.pool_problems import of_ended_nodes, pool_problems
from stator_node.engine.supervisor.requests import SupervisorRequests
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address, Links
from support.monitoring.sdk_page import page
from support.small_cluster import CLUSTER, SmallCluster
from support.virtual_hosts import run


def found(cluster, given_up=()):
    return [(it.part, it.zone, it.cause) for it in pool_problems(cluster.view, given_up)]


def test_the_problems_of_all_processes_are_told_within_two_seconds():
    async def story():
        async with SmallCluster() as cluster:
            # A supervisor that stands by, and reaches a single node.
            links = Links(Hello(CLUSTER, "supervisor-b", "gateway", ""), cluster.clock, lambda: 0.5)
            standby, pod = ClusterView(links, cluster.clock, ""), cluster.pods[2]
            standby.join(pod.node_id, pod.zone, Address("127.0.0.1", pod.port))
            polling = asyncio.create_task(standby.run())
            hurt = (
                (cluster.pods[1].node.host.problems, Cause.OBJECT_STORE_FAILING),
                (cluster.view.problems, Cause.FILE_DAMAGED),
                (standby.problems, Cause.SUPERVISOR_RESIGNED),
            )
            for problems, cause in hurt:
                problems.set(cause, "as measured")
            await asyncio.sleep(2)
            assert found(cluster) == [
                ("storage", "z1", "ObjectStoreFailing"),
                ("gateway", "z0", "FileDamaged"),
                ("supervisor", "", "SupervisorResigned"),
            ]
            requests = SupervisorRequests("c", cluster.view, cluster.supervisor, cluster.clock, {})
            text = status_tables(await requests._status({}))
            line = f"ObjectStoreFailing at storage pod {socket.gethostname()} in z1: as measured"
            assert f"NOT HEALTHY\n  {line}\n" in text
            assert "ALIVE, ObjectStoreFailing" in text

            for problems, cause in hurt:
                problems.clear(cause)
            await asyncio.sleep(2)
            assert found(cluster) == []
            assert "NOT HEALTHY" not in status_tables(await requests._status({}))
            polling.cancel()
            links.close()

    run(story())


def test_why_a_node_has_ended_is_told_only_while_it_is_missed():
    async def story():
        async with SmallCluster() as cluster:
            await cluster.until(lambda: len(cluster.view.fresh()) == 3)
            cluster.view.notes.take(of_ended_node("n1", "z1", Problem(Cause.FILE_DAMAGED, "7.sst")))
            assert found(cluster) == []

            cluster.pods[1].node.host.problems.set(Cause.OBJECT_STORE_FAILING, "no longer current")
            await asyncio.sleep(1)
            await cluster.pods[1].kill()
            await asyncio.sleep(6)
            assert found(cluster) == [("storage", "z1", "FileDamaged")]
            assert found(cluster, given_up={"n1"}) == []
            metrics = page(taken([own_family(()), *of_ended_nodes(cluster.view, ())]))
            assert f'{{cause="FileDamaged",ended_pod="{socket.gethostname()}"}} 1' in metrics
            assert metrics.count("# TYPE stator_problem") == 1

    run(story())
