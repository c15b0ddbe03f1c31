"""Runs the background loops of every pool, each in a task of its own.

In: the pools of the API server, looked at every few seconds. Out: calls of what is to be done,
again and again: `change_handler.py`, `tables/adoption.py`, `partitions/publishing.py`,
`access_key_propagation.py`, `access/account_sync.py`, `leaders.py`, `triggers/reconcile.py`,
`caches/cluster_sync.py`. Run by `operator_process.py`.
Invariants: a pool that cannot be asked holds up no other; what fails for one is done again.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import ApiError
from stator_operator.kubernetes.kinds import PoolName
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused

logger = logging.getLogger(__name__)

POOLS_SECONDS = 3.0  # how soon a new pool is seen
FAILED_SECONDS = 1.0

# What is done for a pool once: the seconds until it is to be done again.
Doing = Callable[[str, str], Awaitable[float]]


@dataclass(slots=True)
class EachPool:
    """Runs `doings` for each pool of the served `namespaces`, or of all if that is None.

    They may raise the errors of the API and of supervisors.
    """

    api: KubernetesApi
    namespaces: tuple[str, ...] | None
    doings: tuple[Doing, ...]
    _tasks: dict[PoolName, list[asyncio.Task[None]]] = field(default_factory=dict)

    async def run(self) -> None:
        """Go on until cancelled."""
        try:
            while True:
                try:
                    self._have(await self._pools())
                except ApiError as error:
                    logger.warning("the pools could not be listed: %s", error)
                await asyncio.sleep(POOLS_SECONDS)
        finally:
            self._have(set())

    def _have(self, pools: set[PoolName]) -> None:
        """Keep tasks running for exactly these pools, in an order that a simulation can repeat."""
        for gone in sorted(self._tasks.keys() - pools):
            for task in self._tasks.pop(gone):
                task.cancel()
        loop = asyncio.get_running_loop()
        for new in sorted(pools - self._tasks.keys()):
            self._tasks[new] = [loop.create_task(self._go_on(doing, *new)) for doing in self.doings]

    async def _pools(self) -> set[PoolName]:
        found: set[PoolName] = set()
        for namespace in (None,) if self.namespaces is None else self.namespaces:
            for pool in await self.api.items("StoragePool", namespace):
                found.add((pool["metadata"]["namespace"], pool["metadata"]["name"]))
        return found

    async def _go_on(self, doing: Doing, namespace: str, pool: str) -> None:
        while True:
            try:
                seconds = await doing(namespace, pool)
            except (ApiError, SupervisorAway, SupervisorRefused) as error:
                logger.info("pool %s/%s: %s", namespace, pool, error)
                seconds = FAILED_SECONDS
            except Exception:
                # A bug that one pool brings out must not end the work for the others.
                logger.exception("pool %s/%s: a background task failed", namespace, pool)
                seconds = FAILED_SECONDS
            await asyncio.sleep(seconds)
