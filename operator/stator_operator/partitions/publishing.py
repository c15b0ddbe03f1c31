"""Publishes each pool's partitions as Partition objects, for people, with few writes.

In: what a pool's supervisor says of its partitions, every few seconds. Out: few writes
(`objects.py` says which). What was written is remembered, and read again only now and
then; who edits or deletes a Partition sees it put right then. Run by `each_pool.py`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime

from stator_core.model.tables.status import DELETED_MARK
from stator_core.times import time_text
from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Conflict, NotFound
from stator_operator.kubernetes.kinds import Object, PoolName, is_ending, new_object
from stator_operator.partitions.objects import (
    PoolView,
    WritePartition,
    is_behind,
    plan,
    plan_without_supervisor,
)
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused

ROUND_SECONDS = 10.0
BEHIND_SECONDS = 2.0  # where partitions have no object yet: a pool may have thousands
READ_AGAIN_SECONDS = 300.0
UNKNOWN_SECONDS = 60.0  # without a supervisor; a takeover is not worth two writes of each object


@dataclass(slots=True)
class _Known:
    """The objects of the pool with `pool_uid`, as they were read and written since."""

    pool_uid: str
    objects: dict[str, Object]
    read_at: float


@dataclass(slots=True)
class PartitionPublisher:
    """Publishes the partitions of all pools. `wall` tells the time of day, as statuses have it."""

    api: KubernetesApi
    observer: Observer
    wall: Callable[[], datetime]
    wake_pool: Callable[[str, str], None] = lambda _namespace, _name: None
    _known: dict[PoolName, _Known] = field(default_factory=dict)
    _unheard_since: dict[PoolName, datetime] = field(default_factory=dict)

    async def once(self, namespace: str, pool: str) -> float:
        """Run one round for a pool. Raises ApiError, SupervisorAway and SupervisorRefused."""
        body = await self.api.get("StoragePool", namespace, pool)
        supervisor = await self.observer.supervisor(namespace, pool)
        if body is None or is_ending(body):
            self._known.pop((namespace, pool), None)
            self._unheard_since.pop((namespace, pool), None)
            return ROUND_SECONDS
        unheard = PoolView(pool, namespace, body["metadata"]["uid"], {})
        if supervisor is None:
            await self._without_supervisor(unheard)
            return ROUND_SECONDS
        try:
            said = await self.observer.supervisors.ask(supervisor, "GET", "/v1/partitions")
        except SupervisorAway, SupervisorRefused:
            await self._without_supervisor(unheard)
            raise
        self._unheard_since.pop((namespace, pool), None)
        has_tables = not all(each["table"].endswith(DELETED_MARK) for each in said["partitions"])
        if has_tables != body.get("status", {}).get("hasTables", False):
            self.wake_pool(namespace, pool)  # Its deletion protection must not wait for a resync.
        pods = await self._pods(namespace, pool, said["nodes"])
        view = replace(unheard, pods=pods)
        known = await self._objects(view)
        actions = plan(view, said["partitions"], known.objects, time_text(self.wall()))
        for action in actions:
            if isinstance(action, WritePartition):
                await self._write(known, action)
            else:
                await self.api.delete("Partition", namespace, action.name, action.uid)
                known.objects.pop(action.name, None)
        return BEHIND_SECONDS if is_behind(actions) else ROUND_SECONDS

    async def _without_supervisor(self, view: PoolView) -> None:
        """Make the partitions' conditions Unknown, once no supervisor has answered for long."""
        now = self.wall()
        since = self._unheard_since.setdefault((view.namespace, view.name), now)
        if (now - since).total_seconds() >= UNKNOWN_SECONDS:
            known = await self._objects(view)
            for action in plan_without_supervisor(known.objects, time_text(now)):
                await self._write(known, action)

    async def _pods(self, namespace: str, pool: str, nodes: list[Object]) -> dict[str, str]:
        """Return the names of pods by the ids of the nodes that run in them."""
        found = await self.observer.pods(namespace, naming.selector(pool, naming.STORAGE))
        names = {
            address: each["metadata"]["name"] for each in found for address in _addresses(each)
        }
        hosts = {each["node_id"]: each["address"].rpartition(":")[0].strip("[]") for each in nodes}
        return {node_id: names[host] for node_id, host in hosts.items() if host in names}

    async def _objects(self, view: PoolView) -> _Known:
        """Return the objects of a pool from memory, or read them again if that is due."""
        now = asyncio.get_running_loop().time()
        known = self._known.get((view.namespace, view.name))
        fresh = known is not None and now - known.read_at < READ_AGAIN_SECONDS
        if known is not None and fresh and known.pool_uid == view.uid:
            return known
        labels = naming.selector_text(naming.pool_selector(view.name))
        found = await self.api.items("Partition", view.namespace, labels, kept=_needed)
        read = _Known(view.uid, {each["metadata"]["name"]: each for each in found}, now)
        self._known[view.namespace, view.name] = read
        return read

    async def _write(self, known: _Known, action: WritePartition) -> None:
        name = action.body["metadata"]["name"]
        if action.is_new:
            known.objects[name] = _needed(await self.api.apply(action.body))
        metadata = known.objects[name]["metadata"]
        own = {key: metadata[key] for key in ("name", "namespace", "uid")}
        body = new_object("Partition", own, status=action.status)
        try:
            known.objects[name] = _needed(await self.api.apply_status(body))
        except NotFound, Conflict:
            known.objects.pop(name, None)  # Somebody has deleted it: it is made again.


def _needed(body: Object) -> Object:
    """Return what is remembered of an object.

    Its managed fields alone are several times as large.
    """
    metadata = {key: body["metadata"][key] for key in ("name", "namespace", "uid", "generation")}
    metadata["ownerReferences"] = body["metadata"].get("ownerReferences", [])
    return {"metadata": metadata, "status": body.get("status", {})}


def _addresses(pod: Object) -> list[str]:
    """Return a pod's addresses, one of each IP family that the cluster has."""
    status = pod.get("status", {})
    return [status.get("podIP"), *(each["ip"] for each in status.get("podIPs", ()))]
