"""Deletes the tombstones of global indexes once no late entry can arrive for them.

Every ten minutes it scans each index partition that this pod leads, and deletes through the log the
tombstones that are older than TOMBSTONE_SECONDS. One that a write in flight replaces is left alone,
or the delete would remove its successor.

After a split, an item's older changes stay in the left half's feed, while the right half delivers
the newer ones. So an index keeps all tombstones until every partition of its table is known to be
less than BATCH_SECONDS_MAX behind. Otherwise an old put could follow a swept removal.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping

from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError
from stator_core.model.feeds import index_entries
from stator_core.model.feeds.index_entries import BATCH_SECONDS_MAX, TOMBSTONE_SECONDS
from stator_core.model.formats.item_format import Damaged
from stator_node import maintenance
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.reports import holds_everywhere
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.commit.group_commit import Group
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.sliced_walk import Entries, SlicedWalk
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.interfaces import Clock, Operation, StorageFailed

logger = logging.getLogger(__name__)

ROUND_SECONDS = 600.0
SLICE_TOMBSTONES = 200  # from one wait for the disk to the next


async def run(partitions: Mapping[int, HostedReplica], view: ClusterView, clock: Clock) -> None:
    """Sweep all partitions every ROUND_SECONDS, until cancelled."""
    while True:
        await maintenance.sleep(ROUND_SECONDS)
        led = [
            it for it in partitions.values() if it.may_write and it.state and it.state.is_of_index
        ]
        # Read before the reports: changes may begin to wait while the sweeps take their time.
        now = clock.now()
        if led:
            await view.poll()
        for hosted in [each for each in led if each.state and _is_fed(each.state, view)]:
            try:
                await sweep(hosted, now)
            except (Damaged, StorageFailed, DynamoDBError, NotLeading) as error:
                logger.warning("partition %d keeps tombstones: %s", hosted.partition_id, error)


def _is_fed(state: PartitionState, view: ClusterView) -> bool:
    """Return whether no partition of the table has a change that waits long for this index."""
    identifier = state.descriptor.table_identifier
    names = [each.name for each in state.table.global_indexes if each.identifier == identifier]

    def is_level(leader: ReportedReplica) -> bool:
        lags = leader.index_lags
        return all(name in lags and lags[name].seconds < BATCH_SECONDS_MAX for name in names)

    return holds_everywhere(view.leaders_of(state.table.identifier), is_level)


async def sweep(hosted: HostedReplica, now: float) -> int:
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
            if now - index_entries.read_tombstone(key, stored).stored_at > TOMBSTONE_SECONDS
            and not commit.is_in_flight("indexes", key)
        ]
        swept += len(due)
        return commit.stage_beside(due) if due else None

    if bounds() is not None:
        walk = SlicedWalk(commit.store, "indexes")
        await walk.write_all(commit, WorkClass.HOUSEKEEPING, SLICE_TOMBSTONES, bounds, stage)
    return swept
