"""Gives up the unreadable items of a recovered replica, while it is the partition's only copy.

Nothing could repair them. If they were copied, they would fail every Scan, check and backup, and
the replicas would rebuild each other for ever. The first snapshot checks every item, so it finds
them at the latest. Invariant: an item is deleted only after the recovery's record names it.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import orjson

from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.quorum_recovery.record import DAMAGED_ITEMS_MAX, DamagedItem
from stator_core.engine.scheduling import WorkClass
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.errors import DynamoDBError
from stator_core.model.evidence.damaged_items import (
    LastCopyUnreadable,
    is_unreadable,
    last_copy_unreadable,
)
from stator_core.model.formats.item_format import Damaged, shown_key
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.storage_errors import name_of
from stator_node.engine.disk_reads import background
from stator_node.engine.quorum_recovery.surveying import recorded_key
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage.worker.range_walks import Entries, RangeJob
from stator_node.engine.transport.frame_format import Status
from stator_node.interfaces import StorageDamaged, StorageFailed

logger = logging.getLogger(__name__)

ANSWER_SECONDS: Final = 2.0


class UnreadableKeys:
    """A `range_walks.Fold` that keeps one key more than may be given up."""

    def __init__(self) -> None:
        self._keys: list[bytes] = []

    def add(self, entries: Entries) -> None:
        self._keys += [key for key, stored in entries if is_unreadable(key, stored)]
        del self._keys[DAMAGED_ITEMS_MAX + 1 :]

    def result(self) -> list[bytes]:
        return self._keys


class DamagedItems:
    def __init__(
        self, host: ReplicaHost, record: Callable[[list[DamagedItem]], Awaitable[bool]]
    ) -> None:
        """`record` stores the items' names durably, or returns False if they are too many."""
        self._host = host
        self._record = record
        self._tasks: dict[HostedReplica, asyncio.Task[None]] = {}
        self._declined: dict[int, int] = {}  # by partition: the replica whose damage must stay

    def take_on(self, hosted: HostedReplica, damage: Exception) -> bool:
        """Begin to remove the damage. Return False if it is left to the usual repair."""
        if not isinstance(damage, Damaged) or hosted.partition_id == SYSTEM_PARTITION:
            return False
        if not _votes_alone(hosted) or self._declined.get(hosted.partition_id) == hosted.replica_id:
            return False
        if hosted not in self._tasks:
            self._tasks[hosted] = periodic.start(self._try, hosted)
            self._tasks[hosted].add_done_callback(lambda _: self._tasks.pop(hosted))
        return True

    def stop(self) -> None:
        for task in self._tasks.values():
            task.cancel()

    async def _try(self, hosted: HostedReplica) -> None:
        """After a failure, the next read or snapshot that meets the damage begins again."""
        try:
            why_not = await self._give_up_all(hosted)
        except (StorageDamaged, Damaged) as error:
            why_not = str(error)
        except (StorageFailed, DynamoDBError, NotLeading, TimeoutError) as error:
            logger.warning("partition %d still has damaged items: %r", hosted.partition_id, error)
            return
        if why_not:
            self._declined[hosted.partition_id] = hosted.replica_id
            logger.error(
                "partition %d gives up no item, because %s. If FileDamaged lasts, restore the "
                "table from the archive",
                hosted.partition_id,
                why_not,
            )

    async def _give_up_all(self, hosted: HostedReplica) -> str:
        """Return why the damage must stay, or nothing."""
        host, resources, term = self._host, self._host.snapshot_resources, hosted.raft.term
        assert hosted.state is not None
        state, bounds, size = hosted.state, hosted.state.item_bounds(), resources.size_of(hosted)
        job = RangeJob(UnreadableKeys, [("items", *bounds)], size, WorkClass.REPAIR)
        if not (keys := await resources.walker.recent(job)):
            return "all its items can be read"
        if await self._has_other_copy(hosted.state):
            return "another replica has the items by now"
        # The recovery's check writes an index's entries again, so they are no loss.
        names = [] if state.is_of_index else [_named(state, key) for key in keys]
        if len(keys) > DAMAGED_ITEMS_MAX or not await self._record(names):
            return f"more than {DAMAGED_ITEMS_MAX} are damaged"
        for key in keys:
            await background.load(host.store, [("items", key)])
            is_same = host.still_leads(hosted, term) and hosted.state.item_bounds() == bounds
            if not is_same or hosted.is_closed:
                raise NotLeading
            stored = hosted.commit.item(key)
            if evidence := last_copy_unreadable(key, stored, is_last_copy=_votes_alone(hosted)):
                await _give_up(hosted, state, evidence)
        return ""

    async def _has_other_copy(self, state: PartitionState) -> bool:
        """Ask the learners. Raises TimeoutError, because silence is no evidence."""
        body = orjson.dumps(["has_items", state.descriptor.partition_id])
        asked = 0, OperationCode.QUORUM_RECOVERY, 0, body, ANSWER_SECONDS
        for each in state.descriptor.replicas:
            if each.node_id != self._host.node_id:
                answer = await self._host.links.request(each.node_id, *asked)
                if answer.status is not Status.RESULT:
                    raise TimeoutError(f"node {each.node_id} does not say whether it has a copy")
                if orjson.loads(answer.body):
                    return True
        return False


def _votes_alone(hosted: HostedReplica) -> bool:
    return hosted.configuration.voters == {hosted.replica_id}


def _named(state: PartitionState, key: bytes) -> DamagedItem:
    attributes = ""
    with suppress(ValueError, IndexError):  # The damage may be in the key.
        attributes = recorded_key(state.table, key)
    return DamagedItem(state.table.name, attributes, shown_key(key))


async def _give_up(
    hosted: HostedReplica, state: PartitionState, evidence: LastCopyUnreadable
) -> None:
    """Write no change record, or the other Regions would delete their sound copies."""
    logger.error("%s is given up: %s", name_of(evidence.key, [state.table]), evidence.reason)
    await hosted.commit.answer_after(hosted.commit.stage(evidence.key, None, ()), b"")
