"""Applies SCRUB entries: every replica takes a digest of what it holds at that index.

The walk runs in the background, and leaves its digest with the replica for the pod's report.
"""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Protocol

from stator_node.engine.commit.committed import Batch
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.replicas.scrub_comparison import Digest, Scrubbed
from stator_node.engine.storage.worker.range_walks import RangeJob, Walked, Walker
from stator_node.interfaces import StorageFailed


class Sizes(Protocol):
    """What `storage_node/partition_load.py` knows of a partition."""

    def size_bytes(self, hosted: HostedReplica) -> int: ...

    def is_spared(self, hosted: HostedReplica) -> bool: ...


class Scrubbing:
    """The walks that are under way on one pod."""

    def __init__(self, walker: Walker, sizes: Sizes, host: ReplicaHost) -> None:
        self._walker = walker
        self._sizes = sizes
        self._host = host
        self._scrubs: set[asyncio.Task[Walked[str]]] = set()

    def apply(self, partition: HostedReplica, _stamp: int, _body: bytes, batch: Batch) -> bool:
        """A `context.Applier`."""
        # A pod that catches up meets all the scrubs that it has missed, and would read everything.
        # Without its digest nobody is outvoted, and the next scrub compares the replicas.
        if not self._sizes.is_spared(partition):
            batch.when_stored = partial(self._walk, partition)
        return True

    def _walk(self, partition: HostedReplica, _index: int) -> None:
        """Start digesting the partition as it is now. Damage that the walk meets rebuilds it."""
        assert partition.state is not None
        job = RangeJob(Digest, partition.state.content_ranges(), self._sizes.size_bytes(partition))
        task = self._walker.still(job, partition.partition_id)
        self._scrubs.add(task)
        task.add_done_callback(partial(self._walked, partition))

    def _walked(self, partition: HostedReplica, task: asyncio.Task[Walked[str]]) -> None:
        self._scrubs.discard(task)
        if task.cancelled():
            return
        try:
            walked = task.result()
        except StorageFailed as error:  # A sector that cannot be read is damage too.
            if not partition.has_ended:
                self._host.repair(partition, error)
        else:
            partition.scrubbed = Scrubbed(walked.applied, walked.value)
