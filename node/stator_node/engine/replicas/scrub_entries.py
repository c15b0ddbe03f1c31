"""Applies SCRUB entries: every replica takes a digest of what it holds at that index.

The scan runs in the background, and leaves its digest with the replica for the pod's report. A
replica has at most two scans: the oldest, so that one always ends, and the newest, which its peers
also take. The same scan counts a large partition, which then needs no scan for that alone.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple, Protocol

from stator_core.engine.system_partition import records
from stator_core.raft.raft import Raft
from stator_node.engine.cluster_client.reported_replica import Scrubbed
from stator_node.engine.commit.committed import Batch
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.replicas.scrub_comparison import WITHOUT_MINUTES
from stator_node.engine.replicas.scrub_sums.memories import Memories
from stator_node.engine.replicas.scrub_sums.scan import Scanned, summing_job
from stator_node.engine.storage.worker.range_walks import (
    SideFolds,
    Walked,
    Walker,
)
from stator_node.interfaces import Family, StorageFailed

_Scan = asyncio.Task[Walked[Scanned]]


class Recount(NamedTuple):
    """The folds that count a partition during its scrub, and what takes their results."""

    folds: SideFolds
    take: Callable[[dict[Family, Any]], None]


class Sizes(Protocol):
    """What `storage_node/partition_load.py` knows of a partition."""

    def size_bytes(self, hosted: HostedReplica) -> int: ...

    def item_count(self, hosted: HostedReplica) -> int: ...

    def is_spared(self, hosted: HostedReplica) -> bool: ...

    def recount(self, hosted: HostedReplica, index: int) -> Recount | None: ...


class Scrubbing:
    """The scans that are under way on one pod."""

    def __init__(self, walker: Walker, sizes: Sizes, host: ReplicaHost) -> None:
        self._walker = walker
        self._sizes = sizes
        self._host = host
        self._scrubs: dict[HostedReplica, list[_Scan]] = {}
        self._memories = Memories()

    def apply(self, partition: HostedReplica, _stamp: int, body: bytes, batch: Batch) -> bool:
        """A `context.Applier`."""
        # A pod that catches up meets all the scrubs that it has missed, and would read everything.
        # Without its digest nobody is outvoted, and the next scrub compares the replicas.
        if not self._sizes.is_spared(partition):
            batch.when_stored = partial(self._walk, partition, bytes(body))
        return True

    def _walk(self, partition: HostedReplica, body: bytes, index: int) -> None:
        """Start digesting the partition as it is now. Damage that the scan meets rebuilds it."""
        assert partition.state is not None
        ranges = partition.state.content_ranges()
        if body == WITHOUT_MINUTES:
            others = (each for each in records.Section if each is not records.Section.MINUTES)
            ranges = [("items", *records.bounds(each)) for each in others]
        recount = None if body == WITHOUT_MINUTES else self._sizes.recount(partition, index)
        sides, size_bytes = recount.folds if recount else {}, self._sizes.size_bytes(partition)
        job = summing_job(ranges, size_bytes, sides, self._memory_of(partition))
        task = self._walker.still(job, partition.partition_id)
        running = self._scrubs.setdefault(partition, [])
        for superseded in running[1:]:
            superseded.cancel()
        running.append(task)
        task.add_done_callback(partial(self._walked, partition, partition.raft, recount))

    def _memory_of(self, partition: HostedReplica) -> bytes:
        if partition.partition_id == records.SYSTEM_PARTITION:
            return b""  # Its scrubs differ in their ranges, which a memory's buckets divide.
        hosted, count = self._host.partitions, self._sizes.item_count
        # A rebuild drops the digest. The memory goes too, in case a wrong sum was the cause.
        self._memories.forget_all_but({key for key, it in hosted.items() if it.scrubbed})
        pod_items = sum(map(count, hosted.values()))
        return self._memories.for_scan(partition.partition_id, count(partition), pod_items)

    def _walked(
        self, partition: HostedReplica, raft: Raft, recount: Recount | None, task: _Scan
    ) -> None:
        self._scrubs[partition].remove(task)
        if not self._scrubs[partition]:
            del self._scrubs[partition]
        if task.cancelled():
            return
        if partition.has_ended or partition.rebuilding or partition.raft is not raft:
            task.exception()  # Neither the digest nor an error concerns what is stored now.
            return
        try:
            walked = task.result()
        except StorageFailed as error:  # A sector that cannot be read is damage too.
            self._host.repair(partition, error)
        else:
            (digest, is_damaged, memory), counts = walked.value
            self._memories.keep(partition.partition_id, memory)
            if recount is not None:
                recount.take(counts)
            if partition.scrubbed is None or partition.scrubbed.index < walked.applied:
                partition.scrubbed = Scrubbed(walked.applied, digest, is_damaged)
                self._host.keep_time(partition)  # Reports examine the replicas that have worked.
