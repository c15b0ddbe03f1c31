"""Deletes the tombstones of global indexes once no late entry can arrive for them.

Every ten minutes it walks each index partition that this pod leads, and deletes through the log the
tombstones that are older than TOMBSTONE_SECONDS. One that a write in flight replaces is left alone,
or the delete would remove its successor.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError
from stator_core.model.feeds import index_entries
from stator_core.model.feeds.index_entries import TOMBSTONE_SECONDS
from stator_core.model.formats.item_format import Damaged
from stator_node.engine.commit.group_commit import Group
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.sliced_walk import Entries, SlicedWalk
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.interfaces import Clock, Operation, StorageFailed

logger = logging.getLogger(__name__)

ROUND_SECONDS = 600.0
SLICE_TOMBSTONES = 200  # from one wait for the disk to the next


async def run(partitions: Mapping[int, HostedReplica], clock: Clock) -> None:
    """Sweep all partitions every ROUND_SECONDS, until cancelled."""
    while True:
        await asyncio.sleep(ROUND_SECONDS)
        for hosted in tuple(partitions.values()):
            try:
                await sweep(hosted, clock)
            except (Damaged, StorageFailed, DynamoDBError, NotLeading) as error:
                logger.warning("partition %d keeps tombstones: %s", hosted.partition_id, error)


async def sweep(hosted: HostedReplica, clock: Clock) -> int:
    """Sweep a partition if it is an index's and led here. Return how many tombstones went.

    Raises Damaged, StorageFailed, DynamoDBError, NotLeading.
    """
    commit, swept = hosted.commit, 0

    def bounds() -> tuple[bytes, bytes] | None:
        state = hosted.state
        if state is None or not state.is_of_index or not hosted.may_write:
            return None
        return next((s, e) for f, s, e in state.owned_ranges() if f == "indexes")

    def stage(found: Entries) -> Group | None:
        nonlocal swept
        due: list[Operation] = [
            ("indexes", key, None)
            for key, stored in found
            if clock.now() - index_entries.read_tombstone(key, stored).stored_at > TOMBSTONE_SECONDS
            and not commit.is_in_flight("indexes", key)
        ]
        swept += len(due)
        return commit.stage_beside(due) if due else None

    if bounds() is not None:
        walk = SlicedWalk(commit.store, "indexes")
        await walk.write_all(commit, WorkClass.HOUSEKEEPING, SLICE_TOMBSTONES, bounds, stage)
    return swept
