"""Raft's responses return on the connection of the append, if both nodes allow that."""

import asyncio

from simulation.cluster_run import ending
from simulation.cluster_world import ClusterWorld, Shape
from simulation.transactions.bank_world import BankWorld
from simulation.workloads import SPREAD
from stator_core.raft.settings import Settings
from stator_node.engine.transport.frame_format import RAFT, partition_header
from support.engine.linked_pods import LinkedPods
from support.small_cluster import SmallCluster
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_followers_respond_on_the_leaders_links():
    cluster, returned = SmallCluster(), []
    async with cluster:
        await cluster.create_table()
        links = cluster.leader().node.links
        deliver = links.on_returned
        links.on_returned = lambda *frame: returned.append(deliver(*frame))
        for number in range(5):
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": f"{number}"}})
            await asyncio.sleep(0.01)

    assert len(returned) >= 10


def test_a_leader_that_nobody_can_call_is_replaced_before_the_links_to_it_time_out():
    cluster = ClusterWorld(0, Shape(parts=1, settings=Settings(quiesce_after=0)), (SPREAD,))

    def leaders():
        return {
            node.name
            for node, hosted in cluster.hosted()
            if hosted.may_write and hosted.state.table.name == SPREAD.name
        }

    with ending(cluster.world):
        BankWorld(cluster).commands.begin()
        cluster.run(3.0)
        (old,) = leaders()
        for caller in cluster.world.nodes:
            cluster.world.network.block_calls(caller, old)
        cluster.run(1.25)

        assert leaders() - {old}


def path_after_a_message(pods):
    """Send from a to b, and return the connection on which b would respond."""
    pods["b"].raft_received = lambda *_: None
    pods["a"].loop.call_soon(pods["a"].links.send_raft, "b", 7, b"append")
    pods.run(0.1)
    return pods["b"].links.return_paths.to("a")


def is_response_delivered(pods):
    received = []
    pods["a"].raft_received = lambda sender, *message: received.append((sender.sender_id, *message))
    pods["b"].loop.call_soon(path_after_a_message(pods).send, RAFT, partition_header(7), b"yes")
    pods.run(0.1)
    return received == [("b", 7, b"yes")]


def test_a_response_counts_only_while_the_server_accepts_its_sender():
    with LinkedPods() as pods:
        assert is_response_delivered(pods)
        pods["b"].loop.call_soon(pods["b"].links.disconnect, "a")
        assert not is_response_delivered(pods)


def test_a_response_follows_a_detour():
    with LinkedPods() as pods:
        assert is_response_delivered(pods)
        pods.network.cut("a", "b")
        pods.run(8.0)
        assert pods["a"].via("b") == "c" and is_response_delivered(pods)


def test_a_response_does_not_wait_behind_large_answers():
    with LinkedPods() as pods:
        path_after_a_message(pods).pause_writing()
        assert path_after_a_message(pods) is None
