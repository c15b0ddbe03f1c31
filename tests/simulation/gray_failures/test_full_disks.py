"""All disks fill together, as equal disks do. Without their reserve, the nodes end."""

from __future__ import annotations

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest

from simulation.cluster_run import ending, is_served
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.machines.world import SimulationFailed
from simulation.workloads import SPREAD, execute, execute_until_done
from stator_core.engine import full_disk
from stator_core.errors import ServiceUnavailable
from stator_core.problems import Cause
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.interfaces import FAMILIES
from stator_node.processes.storage import _watch_space

pytestmark = pytest.mark.long

VOLUME_BYTES = 400_000
ITEM_BYTES = 8_000
# A simulated disk frees what is deleted at once, so there is nothing to compact.
HOUSEKEEPER = SimpleNamespace(
    database=SimpleNamespace(path=Path("/data/rocksdb")), reclaim=lambda: asyncio.sleep(0)
)


class SmallVolume:
    """Its node's disk refuses every write once it is found to have no byte left."""

    def __init__(self, node):
        self._disk = node.disk

    def free_bytes(self):
        free = max(0, VOLUME_BYTES - self._stored_bytes())
        if not free:
            self._disk.fill()
        return free

    def reserve_bytes(self):
        return full_disk.reserve_bytes(VOLUME_BYTES, self._stored_bytes())

    def _stored_bytes(self):
        return sum(len(value) for family in FAMILIES for _, value in self._disk.content(family))


def key_of(number):
    return {"pk": {"S": str(number)}, "sk": {"S": "a"}}


def item_of(number):
    return key_of(number) | {"value": {"S": "x" * ITEM_BYTES}}


async def fill_read_and_make_room(cluster):
    def ask(operation, send=execute_until_done, **body):
        return send(cluster.console, operation, {"TableName": SPREAD.name} | body)

    def named():
        return sorted((it.zone, it.cause) for it in pool_problems(cluster.supervisor._view))

    await ask("PutItem", Item=item_of(0))
    taken, refusals = [0], set()
    for number in range(1, 2 * VOLUME_BYTES // ITEM_BYTES):
        try:
            await ask("PutItem", execute, Item=item_of(number))
            taken.append(number)
        except ServiceUnavailable as refusal:
            refusals.add(refusal.message)
        await asyncio.sleep(0.1)
    assert refusals == {full_disk.FULL}
    assert named() == [(node.zone, Cause.DISK_FULL.value) for node in cluster.machines]
    assert (await ask("Scan", Select="COUNT", ConsistentRead=True))["Count"] == len(taken)

    for number in taken:
        await ask("DeleteItem", execute, Key=key_of(number))
    await asyncio.sleep(3)
    await ask("PutItem", execute, Item=item_of(0))
    assert not named()


def all_disks_fill():
    cluster = ClusterWorld(0, Shape(supervised=True, wild=False), (SPREAD,))
    cluster.on_storage = lambda node, product: node.loop.call_soon(
        _watch_space, product, SmallVolume(node), HOUSEKEEPER
    )

    def failures():
        return [node.product.failure for node in cluster.machines if node.product.failed]

    with ending(cluster.world):
        assert cluster.run(30.0, until=lambda: is_served(cluster))
        client = cluster.world.nodes[CONSOLE].loop.create_task(fill_read_and_make_room(cluster))
        assert cluster.run(60.0, until=lambda: client.done() or bool(failures()))
        assert not failures(), f"a node ends: {failures()[0]}"
        client.result()


def test_full_disks_are_named_refuse_puts_serve_reads_and_get_room_by_deletes():
    all_disks_fill()


def test_disks_without_a_reserve_are_found_out(monkeypatch):
    monkeypatch.setattr(full_disk, "reserve_bytes", lambda *_: 0)

    with pytest.raises(SimulationFailed, match=r"a node ends: .*No space left"):
        all_disks_fill()
