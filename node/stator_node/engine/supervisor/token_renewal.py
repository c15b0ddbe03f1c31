"""Gives lost ranges of the client tokens' home new, empty partitions (`placement/renewals.py`).

The planner destroys the old replicas once the renewal is on record. A renewal that no node reports
is a lost range again, so the next supervisor needs to know nothing of one that was under way.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Collection
from dataclasses import replace
from typing import Final

from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.descriptor import PartitionDescriptor, gaps_between
from stator_core.engine.placement.renewals import is_abandoned, lost_ranges, renewal_of
from stator_core.engine.system_partition.records import (
    SYSTEM_IDENTIFIER,
    SYSTEM_PARTITION,
    state_of,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.interfaces import ItemStore

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 0.25
LOOKS_MAX: Final = 40


class TokenRenewal:
    def __init__(
        self, record: SupervisorRecord, store: ItemStore, view: ClusterView, actions: ClusterActions
    ) -> None:
        self._record = record
        self._store = store
        self._view = view
        self._actions = actions

    async def renew(self, partition_ids: Collection[int]) -> bool:
        """Return whether the ranges are served after some seconds. Raises StorageFailed."""
        leaders = self._view.leaders_of(SYSTEM_IDENTIFIER)
        if not leaders or leaders[0].descriptor.partition_id != SYSTEM_PARTITION:
            return False
        begun = self._begin(leaders[0].descriptor, partition_ids)
        for _ in range(LOOKS_MAX):
            if self._is_served():
                return True
            await asyncio.gather(*map(self._create, begun))
            await asyncio.sleep(LOOK_SECONDS)
        return False

    def _begin(
        self, system: PartitionDescriptor, partition_ids: Collection[int]
    ) -> list[PartitionDescriptor]:
        """Record a renewal for each lost range."""
        record, reported, renewals = self._record, self._reported(), self._renewals()
        lost = lost_ranges(system, reported, renewals, partition_ids)
        if not lost:
            return []
        begun = [
            renewal_of(hashes, partition_id, system, [system, *reported, *renewals])
            for partition_id, hashes in enumerate(lost, record.next_partition_id)
        ]
        outdone = {each.partition_id for each in renewals if each.range in lost}
        recorded = {key: each for key, each in record.recorded.items() if key not in outdone}
        recorded |= {each.partition_id: each for each in begun}
        record.next_partition_id += len(begun)
        # Write first: rounds destroy what is abandoned, and a successor must know why.
        replace(record, recorded=recorded).write(self._store)
        record.recorded = recorded
        for each in begun:
            logger.warning("client tokens begin anew, in the empty partition %d", each.partition_id)
        return begun

    async def _create(self, renewal: PartitionDescriptor) -> None:
        """A node ignores this while it has the old replica, so it is repeated."""
        body, code = partition_state.to_json(state_of(renewal)), OperationCode.CREATE_PARTITION
        node_ids = [node.node_id for node in self._view.fresh() if node.node_id in renewal.node_ids]
        await asyncio.gather(
            *(self._actions.ask(node_id, renewal.partition_id, code, body) for node_id in node_ids)
        )

    def _is_served(self) -> bool:
        renewals = self._renewals()
        leaders = [each.descriptor for each in self._view.leaders_of(SYSTEM_IDENTIFIER)]
        gaps = gaps_between(each.range for each in leaders if not is_abandoned(each, renewals))
        return not any(gap.overlaps(renewal.range) for gap in gaps for renewal in renewals)

    def _reported(self) -> list[PartitionDescriptor]:
        fresh = {node.node_id for node in self._view.fresh()}
        replicas = self._view.replicas_of(SYSTEM_IDENTIFIER)
        return [each.descriptor for each in replicas if each.node_id in fresh]

    def _renewals(self) -> list[PartitionDescriptor]:
        recorded = self._record.recorded.values()
        return [each for each in recorded if each.table_identifier == SYSTEM_IDENTIFIER]
