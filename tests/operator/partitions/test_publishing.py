"""Partitions of a real supervisor, published at a fake API server, and left alone at rest."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from copy import deepcopy
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from model.objects import lose, restore
from real_supervisor import NAMESPACE, NOON, Kept, play
from stator_operator import naming
from stator_operator.partitions.publishing import PartitionPublisher
from stator_operator.pools.supervisor_client import SupervisorAway


def publisher_of(kept: Kept) -> PartitionPublisher:
    return PartitionPublisher(kept.api, kept.pools, lambda: NOON)


async def publish(publisher: PartitionPublisher) -> None:
    await publisher.once(NAMESPACE, "default")


def shown(kept: Kept) -> dict[str, Any]:
    return {each["metadata"]["name"]: each for each in kept.server.of("Partition")}


def test_partitions_are_shown_and_written_again_only_when_something_changes() -> None:
    async def scene(kept: Kept) -> None:
        publisher = publisher_of(kept)
        kept.put_table()
        await kept.until_rest()
        await publish(publisher)
        ((name, found),) = shown(kept).items()
        assert name == "default-1"
        assert found["spec"]["tableName"] == "Music"
        assert found["status"]["conditions"][0]["status"] == "True"
        assert len(found["status"]["replicas"]) == 3

        kept.server.asked.clear()
        for _ in range(3):
            await publish(publisher)
        assert kept.server.writes == []

        leader = kept.cluster.leader().node_id
        await kept.cluster.leader().kill()
        await kept.cluster.until(lambda: kept.cluster.has_leader())
        await kept.cluster.until(
            lambda: kept.cluster.supervisor.membership.states()[leader].name in ("SUSPECT", "DEAD")
        )
        await publish(publisher)
        after = shown(kept)["default-1"]["status"]
        assert after["conditions"][1]["reason"] == "ReplicasLacking"

    play(scene)


def test_what_is_gone_is_removed_and_what_was_deleted_is_made_again() -> None:
    async def scene(kept: Kept) -> None:
        publisher = publisher_of(kept)
        kept.put_table(deletionPolicy="Delete")
        await kept.until_rest()
        await publish(publisher)
        kept.server.remove("partitions", NAMESPACE, "default-1")
        again = publisher_of(kept)  # Another operator, or the next time that all is read.
        await publish(again)
        assert set(shown(kept)) == {"default-1"}

        uid = kept.object()["metadata"]["uid"]
        await kept.api.delete("Table", NAMESPACE, "music", uid)
        await kept.until(
            lambda: kept.server.of("Table") == [] and not kept.cluster.view.replicas_of(1)
        )
        await publish(again)
        assert shown(kept) == {}

    play(scene)


def test_a_pool_without_a_supervisor_is_left_as_it_is() -> None:
    async def scene(kept: Kept) -> None:
        publisher = publisher_of(kept)
        kept.put_table()
        await kept.until_rest()
        await publish(publisher)
        kept.server.remove("pods", NAMESPACE, "default-supervisor-0")
        kept.server.asked.clear()
        await publish(publisher)
        assert kept.server.writes == []
        assert len(shown(kept)) == 1
        await asyncio.sleep(0)

    play(scene)


@pytest.mark.parametrize("is_found", [False, True])
def test_after_a_minute_without_a_supervisor_the_conditions_are_unknown(
    is_found: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def silent(*_: object, **__: object) -> None:
        if is_found:
            raise SupervisorAway("nobody answers")

    async def scene(kept: Kept) -> None:
        async def status_after(seconds: float) -> dict[str, Any]:
            publisher.wall = lambda: NOON + timedelta(seconds=seconds)
            with suppress(SupervisorAway):
                await publish(publisher)
            return deepcopy(shown(kept)["default-1"]["status"])

        publisher = publisher_of(kept)
        kept.put_table()
        await kept.until_rest()
        before = await status_after(0)
        with monkeypatch.context() as patch:
            if is_found:
                patch.setattr(kept.supervisor, "ask", silent)
            else:
                patch.setattr(publisher, "observer", SimpleNamespace(supervisor=silent))
            assert await status_after(10) == await status_after(69) == before
            unknown = await status_after(70)
            kept.server.asked.clear()
            await status_after(80)
            assert kept.server.writes == []

        said = [(each["status"], each["reason"]) for each in unknown["conditions"]]
        assert said == [("Unknown", "SupervisorAway")] * 2
        assert unknown["replicas"] == before["replicas"]
        assert [each["status"] for each in (await status_after(90))["conditions"]] == ["True"] * 2

    play(scene)


def test_a_pod_is_known_by_its_address_of_either_family() -> None:
    async def scene(kept: Kept) -> None:
        labels = naming.labels("default", naming.STORAGE)
        metadata = {"name": "one", "namespace": NAMESPACE, "labels": labels}
        status = {"podIP": "10.0.0.2", "podIPs": [{"ip": "10.0.0.2"}, {"ip": "fd00::2"}]}
        kept.server.put({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": status})
        addresses = ["10.0.0.2:8002", "fd00::2:8002", "[fd00::2]:8002"]
        nodes = [{"node_id": each, "address": each} for each in addresses]

        found = await publisher_of(kept)._pods(NAMESPACE, "default", nodes)

        assert found == dict.fromkeys(addresses, "one")

    play(scene)


def test_a_pool_is_woken_only_while_its_status_is_wrong_about_having_tables() -> None:
    async def scene(kept: Kept) -> None:
        async def is_woken(*, has_tables):
            woken = []
            kept.server.of("StoragePool")[0]["status"] = {"hasTables": has_tables}
            await publish(replace(publisher_of(kept), wake_pool=lambda *pool: woken.append(pool)))
            return woken == [(NAMESPACE, "default")]

        assert [await is_woken(has_tables=each) for each in (False, True)] == [False, True]
        kept.put_table()
        await kept.until_rest()
        assert [await is_woken(has_tables=each) for each in (False, True)] == [True, False]

    play(scene)


def test_a_restored_partition_gets_its_owner_again():
    async def scene(kept):
        kept.put_table()
        await kept.until_rest()
        await publish(publisher_of(kept))
        restore(kept.server, lose(kept.server, "Partition"))
        await publish(publisher_of(kept))
        assert shown(kept)["default-1"]["metadata"]["ownerReferences"]

    play(scene)
