"""A pod that comes back waits for what was written without it, and never for what nobody has."""

from __future__ import annotations

import asyncio
import contextlib
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions import catch_up
from stator_node.engine.storage_node.catching_up import (
    _held,
    _without_key,
    leaders_of,
    until_caught_up,
)
from support import virtual_hosts
from support.deleted_tables.kept_tables import kept
from support.engine.partition_states import table_of
from support.small_cluster import OF_TABLES, Pod, SmallCluster


async def put(cluster: SmallCluster, number: int) -> None:
    item = {"pk": {"S": f"key-{number}"}}
    await cluster.execute("PutItem", TableName="Music", Item=item)


def content(pod: Pod) -> list[tuple[bytes, bytes]]:
    return list(pod.store.cursor("items", *OF_TABLES))


async def caught_up(pod: Pod) -> None:
    assert pod.node is not None
    async with asyncio.timeout(20):
        await until_caught_up(pod.node.host, pod.node.view)


def test_a_pod_that_holds_nothing_is_ready_at_once() -> None:
    async def run() -> None:
        async with SmallCluster(nodes=4) as cluster, asyncio.timeout(0.05):
            await caught_up(cluster.pods[0])

    virtual_hosts.run(run())


def test_a_pod_that_was_away_has_all_that_was_written_without_it() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, 0)
            away = next(pod for pod in cluster.pods if pod is not cluster.leader())
            await away.kill()
            for number in range(1, 40):
                await put(cluster, number)
            await away.start()
            assert content(away) != content(cluster.leader())

            await caught_up(away)

            assert content(away) == content(cluster.leader())

    virtual_hosts.run(run())


def test_pods_that_all_begin_at_once_are_ready_when_they_have_elected() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, 0)
            for pod in cluster.pods:
                await pod.kill()
            for pod in cluster.pods:
                await pod.start()

            await asyncio.gather(*(caught_up(pod) for pod in cluster.pods))

            assert cluster.has_leader()

    virtual_hosts.run(run())


def test_a_pod_whose_peers_are_away_waits_a_while_and_no_longer(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(catch_up, "UNREPORTED_SECONDS_MAX", 1.0)

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, 0)
            for pod in cluster.pods:
                await pod.kill()
            await cluster.pods[0].start()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(0.5):
                    await caught_up(cluster.pods[0])
                    raise AssertionError("it cannot know that it has everything")
            await caught_up(cluster.pods[0])
            for pod in cluster.pods[1:]:
                await pod.start()

    virtual_hosts.run(run())


def test_a_report_of_another_version_tells_nothing_and_harms_nobody() -> None:
    assert list(leaders_of({})) == []
    assert list(leaders_of({"node_id": "n1", "partitions": [{"leads": True}]})) == []


@pytest.mark.parametrize(
    "here, locked, is_keyless",
    [("a", "a", False), ("a", "b", False), ("a", "ab", True), ("a", "bc", True), ("d", "bc", True)],
)
def test_a_partition_whose_majority_lacks_the_key_is_not_waited_for(here, locked, is_keyless):
    voters = [SimpleNamespace(node_id=each) for each in "abc"]
    state = SimpleNamespace(descriptor=SimpleNamespace(table_identifier=7, voters=voters))
    hosted = SimpleNamespace(partition_id=1, state=state, stopped=here in locked)
    host = SimpleNamespace(node_id=here, partitions={1: hosted})
    reports = [{"node_id": it, "encryption": {"locked": [7]}} for it in locked if it != here]

    assert list(_without_key(host, reports)) == [1] * is_keyless


@pytest.mark.parametrize("locked, is_awaited", [(7, False), (8, True)])
def test_an_empty_replica_of_a_kept_table_is_waited_for_only_with_its_key(locked, is_awaited):
    empty = SimpleNamespace(partition_id=1, replica_id=3, state=None, stopped=False)
    empty.may_propose, empty.raft, empty.log = False, *[SimpleNamespace(term=1, applied=0)] * 2
    host = SimpleNamespace(partitions={1: empty}, keys=SimpleNamespace(is_locked=locked.__eq__))

    assert bool(_held(host, {1: kept(table_of(7))}, led={1})) == is_awaited
