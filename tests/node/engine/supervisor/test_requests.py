"""What a supervisor does for `stator cluster` or refuses, and what a gateway may retry."""

import asyncio
from functools import partial
from types import SimpleNamespace

import orjson
import pytest

from stator_core.errors import ValidationException
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.supervisor.requests import SupervisorRequests
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.leadership import Unconfirmed
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.interfaces import StorageFailed
from support.small_cluster import SmallCluster
from support.virtual_hosts import run


async def ask(requests, name, **members):
    told = asyncio.Future()
    request = SimpleNamespace(operation=OperationCode[name], body=orjson.dumps(members))
    request.answer = lambda status, body: told.set_result((status, body.decode()))
    requests.request_received(Hello("c", "person", "gateway", ""), request)
    return await asyncio.wait_for(told, 20)


def with_commands(story):
    async def main():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            requests = SupervisorRequests("c", cluster.view, cluster.supervisor, cluster.clock, {})
            await story(cluster, partial(ask, requests))

    return lambda: run(main())


@with_commands
async def test_an_unsafe_or_unclear_command_is_refused_with_its_reason(cluster, command):
    for name, members, reason in (
        ("CLUSTER_REMOVE", {"node": "z1"}, "holds 2 replicas: drain it first"),
        ("CLUSTER_DRAIN", {"node": "n", "cancel": False}, "3 nodes are called 'n'"),
        ("CLUSTER_TRANSFER", {"subject": "1", "node": "x"}, "no node is called 'x'"),
        ("CLUSTER_SPLIT", {"subject": "1", "at": "0"}, "does not cut partition 1"),
        ("CLUSTER_SPLIT", {"subject": "1", "at": f"{1 << 64:x}"}, "does not cut partition 1"),
        ("CLUSTER_SPLIT", {"subject": "1", "at": "middle"}, "cannot be read"),
        ("CLUSTER_SPLIT", {"subject": "Films"}, "no table with partitions Films"),
        ("CLUSTER_MERGE", {"subject": "Music"}, "no right neighbour"),
        ("PUT_ITEM", {}, "does not know operation"),
    ):
        status, said = await command(name, **members)
        assert status is Status.UNAVAILABLE and reason in said
    assert [len(pod.partitions) for pod in cluster.pods] == [1, 1, 1]


@with_commands
async def test_a_split_and_a_merge_are_done_when_they_are_answered(cluster, command):
    _, said = await command("CLUSTER_SPLIT", subject="Music", at=None)
    assert orjson.loads(said) == {"partition_id": 1, "at": "8000000000000000", "child_id": 2}
    assert cluster.leader().partitions[1].state.descriptor.range.end == 1 << 63

    assert (await command("CLUSTER_MERGE", subject="1"))[0] is Status.RESULT
    assert cluster.leader().partitions[1].state.descriptor.range.end == 1 << 64


@pytest.mark.parametrize(
    "error, status, said",
    [
        (StoreAway("nothing was done"), Status.UNAVAILABLE, ""),
        (Unconfirmed("it may have been done"), Status.UNKNOWN, ""),
        (ValidationException("too short"), Status.REFUSED, "too short"),
        (StorageFailed("a private path"), Status.REFUSED, "Internal server error"),
    ],
)
def test_a_gateway_may_repeat_an_operation_only_if_nothing_was_done(error, status, said):
    def fail(_body, _caller):
        raise error

    requests = SupervisorRequests("c", None, None, None, {"CreateTable": fail})
    told = run(ask(requests, "TABLE_OPERATION", operation="CreateTable", body={}, caller=[""] * 3))

    assert told[0] is status and said in told[1] and "private" not in told[1]
