"""Queues every object periodically, even if no watch has reported a change.

In: the kinds that have a reconcile. Out: keys for the queue, and lists for `watch_freshness.py`,
which finds by them whether a watch is dead. So what a dead watch hides is found all the same, late.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from dataclasses import dataclass

from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import ApiError
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.watch_freshness import WatchFreshness
from stator_operator.kubernetes.work_queue import Key

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Resync:
    """The loop that lists and queues all objects in `namespaces`, or in all if that is None."""

    api: KubernetesApi
    kinds: tuple[str, ...]
    namespaces: tuple[str, ...] | None
    look: Callable[[Key], None]
    freshness: WatchFreshness
    seconds: float

    async def run(self) -> None:
        """List the kinds periodically until cancelled. At the start, the watches do the listing."""
        while True:
            await asyncio.sleep(self.seconds)
            for kind in self.kinds:
                try:
                    await self.once(kind)
                except ApiError as error:
                    logger.warning("%s objects could not be listed: %s", kind, error)

    async def once(self, kind: str) -> None:
        """List a kind. Raises ApiError."""
        listed: list[Object] = []
        for namespace in (None,) if self.namespaces is None else self.namespaces:
            listed += await self.api.items(kind, namespace)
        self.freshness.listed(kind, listed)
        for body in listed:
            self.look(Key(kind, body["metadata"]["namespace"], body["metadata"]["name"]))
