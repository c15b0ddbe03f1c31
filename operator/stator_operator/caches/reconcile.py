"""Reconciles a Cache: applies its children, writes its status, and tells its pool's supervisor.

It has no finalizer: Kubernetes deletes the children, and the next report lacks the object.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime

from stator_operator.backups.outcome import Blocked, status_of
from stator_operator.caches import plan
from stator_operator.caches.children import cache_deployment, other_children
from stator_operator.caches.cluster_sync import ClusterSync
from stator_operator.caches.object import CACHE_LABEL, Cache, cache_of
from stator_operator.kubernetes.kinds import Object, is_ending, kind_and_name
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.apply import Writer
from stator_operator.pools.observe import Children, Observer
from stator_operator.pools.planning.actions import Apply
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused
from stator_operator.pools.upgrade_queue import (
    is_upgrade_due,
    release_carrier,
    with_present_template,
)
from stator_operator.resources.storage_pool import PodSettings, Pool


@dataclass(slots=True)
class CacheReconcile:
    observer: Observer
    writer: Writer
    status_writer: StatusWriter
    sync: ClusterSync
    settings: PodSettings
    wall: Callable[[], datetime]
    _pools: dict[Key, str] = field(default_factory=dict)  # of the caches that were looked at

    def of_pool(self, pool: Object) -> Iterator[Key]:
        """Return the keys of the caches that a change of this StoragePool concerns."""
        own = pool["metadata"]["namespace"], pool["metadata"]["name"]
        return (key for key, name in self._pools.items() if (key.namespace, name) == own)

    async def __call__(self, key: Key) -> float | None:
        """Look at the object once. Raises ApiError."""
        body = await self._get(key, "Cache", key.name)
        if body is None or is_ending(body):
            self.writer.applied.forget(key)
            self.status_writer.metrics.said(key.kind, key.namespace, key.name, [])
            if name := self._pools.pop(key, None):
                await self._report(key.namespace, name)
            return None
        cache, held = cache_of(body), None
        self._pools[key] = cache.pool
        pool = await self._get(key, "StoragePool", cache.pool)
        try:
            usable = plan.usable_pool(cache, pool, self.settings)
            of_pool = await self.observer.named(key.namespace, [release_carrier(usable)], {})
            plan.check_gateways(cache, pool, of_pool.get(release_carrier(usable)))
            await self._make_children(key, cache, usable, of_pool)
        except Blocked as blocked:
            held = blocked
        deployment = await self._get(key, "Deployment", cache.service)
        pods = await self.observer.pods(cache.namespace, cache.selector)
        outcome = plan.outcome(cache, body, pool, deployment, pods, held)
        await self.status_writer.write(body, status_of(body, outcome, self.wall(), ends=False))
        await self._report(key.namespace, cache.pool)
        return outcome.again

    async def _make_children(self, key: Key, cache: Cache, pool: Pool, of_pool: Children) -> None:
        """Apply the children.

        The Service comes before the certificate, which gets its name. Raises Blocked.
        """
        others, deployment = other_children(cache, pool), cache_deployment(cache, pool)
        names = [kind_and_name(each) for each in (*others, deployment)]
        present = await self.observer.named(key.namespace, names, {})
        plan.check_names([*others, deployment], present)
        await self._apply(key, others, present)
        if cache.tls_secret is not None:
            plan.check_certificate(cache, pool, await self._get(key, "Secret", cache.tls_secret))
        if is_upgrade_due(pool, of_pool):  # Its nodes are upgraded in their pool's turn.
            deployment = with_present_template(deployment, present)
        await self._apply(key, [deployment], present)

    async def _apply(self, key: Key, children: list[Object], present: Children) -> None:
        done = await self.writer.carry_out(key, map(Apply, children), present, None)
        if done.waiting:
            raise Blocked(done.waiting[0].reason, done.waiting[0].message)

    async def _get(self, key: Key, kind: str, name: str) -> Object | None:
        return (await self.observer.named(key.namespace, [(kind, name)], {})).get((kind, name))

    async def _report(self, namespace: str, pool: str) -> None:
        with suppress(SupervisorAway, SupervisorRefused):  # `ClusterSync.once` tries again.
            await self.sync.report(namespace, pool)


def its_cache(child: Object) -> Iterator[Key]:
    """Yield the key of the cache that a changed child or pod belongs to."""
    if name := child["metadata"].get("labels", {}).get(CACHE_LABEL):
        yield Key("Cache", child["metadata"]["namespace"], name)
