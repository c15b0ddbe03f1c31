"""The entry of kind SCRUB: every replica takes a digest of what it holds at that index.

In: the entry, from `applying.py`. Out: a walk in the background (`scrub.py`), whose digest is left
with the replica for the pod's report.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial

from stator_node.engine.commit.committed import Batch
from stator_node.engine.replicas.hosted import HostedPartition
from stator_node.engine.replicas.scrub import Scrub, Scrubbed, scrub
from stator_node.interfaces import ItemStore


class Scrubbing:
    """The walks that are under way on one pod."""

    def __init__(
        self,
        store: ItemStore,
        loop: asyncio.AbstractEventLoop,
        rebuild: Callable[[HostedPartition], None],
    ) -> None:
        self._store = store
        self._loop = loop
        self._rebuild = rebuild
        self._scrubs: set[asyncio.Task[None]] = set()

    def apply(self, partition: HostedPartition, _stamp: int, _body: bytes, batch: Batch) -> bool:
        """A `context.Applier`."""
        batch.when_stored = partial(self._walk, partition)
        return True

    def _walk(self, partition: HostedPartition, index: int) -> None:
        """Walk the partition's bytes as they are now; damage is mended, the digest reported."""
        assert partition.state is not None

        def done(scrubbed: Scrubbed) -> None:
            partition.scrubbed = scrubbed

        walk = Scrub(self._store, partition.state, index)
        task = self._loop.create_task(scrub(walk, done, lambda: self._rebuild(partition)))
        self._scrubs.add(task)
        task.add_done_callback(self._scrubs.discard)
