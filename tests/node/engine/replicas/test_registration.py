"""A new package registers its own entry and requests; only their numbers are added elsewhere."""

from __future__ import annotations

from enum import IntEnum

import pytest

from stator_core.model.formats import entry_format
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.control_requests import OK, led
from stator_node.engine.storage_node.requests.partition_requests import RequestKinds
from stator_node.engine.transport.frame_format import EVENTUAL, Status
from stator_node.features.global_tables.node_requests import ReplicationRequests
from support import virtual_hosts
from support.small_cluster import SmallCluster

NOTE = IntEnum("NewKind", {"NOTE": 200}).NOTE
WRITE_NOTE, READ_NOTE = 201, 202
KEY = b"\xfenote"


def dock_notes(node: Node) -> None:
    """A whole feature: a note that all replicas keep."""

    def apply(_hosted, _stamp, body, batch):
        batch.operations.append(("items", KEY, body))
        return True

    def write(request):
        led(node.host, request).propose_change(NOTE, request.body)
        request.answer(Status.RESULT, OK)

    def operations(_hosted, _replica, _fence):
        return {READ_NOTE: lambda _: node.host.store.get(KEY)}

    node.host.register(NOTE, apply)
    node.requests.register({WRITE_NOTE: write})
    node.items.register(RequestKinds(operations, reads=(READ_NOTE,)))


def test_new_kinds_are_replicated_and_redirected_like_the_others(monkeypatch) -> None:
    numbered = {kind.value: kind for kind in (*EntryKind, NOTE)}

    def kind_of(number):
        return numbered[number]

    kind_of.WRITES = EntryKind.WRITES
    monkeypatch.setattr(entry_format, "EntryKind", kind_of)  # The format's one new line.

    async def run() -> None:
        async with SmallCluster() as cluster:
            for pod in cluster.pods:
                dock_notes(pod.node)
            await cluster.create_table()
            leader = cluster.leader()
            follower = next(pod for pod in cluster.pods if pod is not leader)
            await cluster.ask(leader.node_id, 1, WRITE_NOTE, b"hello")
            await cluster.until(lambda: all(pod.store.get(KEY) for pod in cluster.pods))
            assert (await cluster.ask(leader.node_id, 1, READ_NOTE)).body == b"hello"
            assert follower.node.requests.own(1, READ_NOTE, EVENTUAL, b"").result().body == b"hello"
            for code in (WRITE_NOTE, READ_NOTE):
                assert (await cluster.ask(follower.node_id, 1, code)).status is Status.REDIRECT

    virtual_hosts.run(run())


def test_no_number_gets_a_second_owner() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            node = cluster.pods[0].node
            ReplicationRequests(node, None)
            node.requests.register({OperationCode.FIGURES: lambda _: None})  # as its process does
            for kind in EntryKind:
                with pytest.raises(ValueError, match=kind.name):
                    node.host.register(kind, lambda *_: True)
            for code in (each for each in OperationCode if each < OperationCode.CLUSTER_STATUS):
                with pytest.raises(ValueError, match=code.name):
                    node.requests.register({code: lambda _: None})
                with pytest.raises(ValueError, match=code.name):
                    node.items.register(RequestKinds(lambda *_: {}, writes=(code,)))

    virtual_hosts.run(run())
