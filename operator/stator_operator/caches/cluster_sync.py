"""Reports a pool's Cache objects to its supervisor, and writes clients' changes into them.

Invariants: a pool has one report under way, so none is older than a write before it; a change's
mark is written after all else of it.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

from stator_core.features.cache.clusters.objects import Change
from stator_core.features.operator_api.object_records import State
from stator_operator.caches import clusters
from stator_operator.caches.object import CACHE_LABEL
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import (
    Conflict,
    NotFound,
    Refused,
    RoleLacksRule,
    WebhookFails,
)
from stator_operator.kubernetes.kinds import Object, PoolName, is_ending
from stator_operator.object_records import ObjectRecords
from stator_operator.pools.apply import write_refused
from stator_operator.pools.leaders import LeaderChanged
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
)

PATH: Final = "/v1/caches"
WAIT_SECONDS_MAX: Final = 30.0  # the supervisor answers after 20
AWAY_SECONDS: Final = 1.0
UNKNOWN_SECONDS: Final = 30.0  # while Caches cannot be listed
DELETION_COST: Final = "controller.kubernetes.io/pod-deletion-cost"
NOT_INSTALLED: Final = (
    "The operator cannot list Cache objects: upgrade its chart, or crds/ and roles."
)


@dataclass(slots=True)
class ClusterSync:
    """Syncs the caches of all pools.

    The process has one. Both methods raise ApiError, SupervisorAway and SupervisorRefused.
    """

    api: KubernetesApi
    observer: Observer
    records: ObjectRecords
    _locks: dict[PoolName, asyncio.Lock] = field(default_factory=lambda: defaultdict(asyncio.Lock))
    _refusals: dict[PoolName, dict[str, str]] = field(default_factory=lambda: defaultdict(dict))
    # Pools that had no Cache at the last listing. A Cache's reconcile lists again, by `report`.
    _without_caches: set[PoolName] = field(default_factory=set)

    async def once(self, namespace: str, pool: str) -> float:
        """Report, and wait for clients' changes. Return the seconds until the next time."""
        address = await self.observer.supervisor(namespace, pool)
        if address is None:
            return AWAY_SECONDS
        try:
            if not await self._exchange(address):
                return UNKNOWN_SECONDS
            await self.observer.supervisors.ask(address, "GET", PATH, seconds=WAIT_SECONDS_MAX)
        except LeaderChanged:
            pass
        return 0.0

    async def report(self, namespace: str, pool: str) -> None:
        self._without_caches.discard((namespace, pool))
        if (address := await self.observer.supervisor(namespace, pool)) is not None:
            await self._exchange(address, must_list=True)

    async def _exchange(self, address: SupervisorAddress, *, must_list: bool = False) -> bool:
        """Report and write changes until each was tried. Return whether Caches can be listed."""
        (namespace, pool), ask = address.pool, self.observer.supervisors.ask
        tried: list[Change] = []
        async with self._locks[address.pool]:
            refusals = self._refusals[address.pool]
            while True:
                try:
                    caches = await self._caches(address.pool, must_list=must_list or bool(tried))
                except NotFound, RoleLacksRule:
                    await ask(address, "PUT", PATH, {"refusal": NOT_INSTALLED})
                    return False
                path = f"{PATH}?kept={','.join(await self._kept(address.pool, caches))}"
                said = await ask(address, "PUT", path, clusters.report(pool, caches, refusals))
                changes = [Change(**each) for each in said["changes"]]
                for name in refusals.keys() - {each.name for each in changes}:
                    del refusals[name]
                if not (new := [each for each in changes if each not in tried]):
                    return True
                tried += new
                for change in new:
                    try:
                        await self._write(namespace, pool, change)
                        refusals.pop(change.name, None)
                    except (Refused, WebhookFails) as error:
                        refusals[change.name] = write_refused(error).message

    async def _kept(self, name: PoolName, caches: list[Object]) -> list[str]:
        """Return the clusters that go on though their object is missing or has another UID."""
        if (pool := await self.api.get("StoragePool", *name)) is None or is_ending(pool):
            raise SupervisorAway(f"StoragePool {'/'.join(name)} has just been deleted")
        kept, names = [], {each["metadata"]["name"] for each in caches}
        for body in caches:
            if body["spec"]["pool"] == name[1] and not is_ending(body):
                record = await self.records.identify(pool, body, archived=False)
                if clusters.has_lost_owner(body, record):
                    with suppress(Refused, WebhookFails):
                        await self.api.merge_if_unchanged(body, {"metadata": clusters.owner(pool)})
                else:
                    await self.records.save(pool, record, clusters.facts(body))
                if record.identity != record.uid or record.is_copy:
                    kept.append(record.name)
        for record in await self.records.listed(pool, "Cache", name[0]):
            if record.name in names:
                continue
            if await self.records.was_deleted(pool, "Cache", name[0], record.name):
                continue
            kept.append(record.name)
            if record.facts and record.state is State.FORGOTTEN:
                self._without_caches.discard(name)
                with suppress(
                    Conflict, Refused, WebhookFails
                ):  # Its cluster says that it is missing.
                    await self.api.create(clusters.recorded_object(record, pool))
        return kept

    async def _caches(self, pool: PoolName, *, must_list: bool) -> list[Object]:
        if pool in self._without_caches and not must_list:
            return []
        self._without_caches.discard(pool)
        caches = await self.api.items("Cache", pool[0])
        if not any(each["spec"]["pool"] == pool[1] for each in caches):
            self._without_caches.add(pool)
        return caches

    async def _write(self, namespace: str, pool: str, change: Change) -> None:
        """Write a client's change into its Cache.

        If that has come, gone or changed meanwhile, the next report says so.
        """
        with suppress(Conflict, NotFound):
            if change.is_deleting:
                await self.api.delete("Cache", namespace, change.name, change.uid)
            elif change.uid:
                await self._end_nodes(namespace, change)
                await self.api.merge("Cache", namespace, change.name, clusters.patch(change))
            elif (body := await self.api.get("StoragePool", namespace, pool)) is not None:
                await self.api.create(clusters.new_object(change, body))

    async def _end_nodes(self, namespace: str, change: Change) -> None:
        """Delete the pods that are to reboot, and mark those to be removed as cheapest.

        A Deployment replaces deleted pods, and gives up its cheapest first when it shrinks.
        """
        if not (change.rebooting or change.removing):
            return
        for pod in await self.api.items("Pod", namespace, f"{CACHE_LABEL}={change.name}"):
            name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
            if name in change.rebooting:
                await self.api.delete("Pod", namespace, name, uid)
            elif name in change.removing:
                cheap: Object = {"metadata": {"annotations": {DELETION_COST: "-1"}}}
                with suppress(NotFound):
                    await self.api.merge("Pod", namespace, name, cheap)
