"""Carries a check's requests to the leaders of partitions, and answers them on a storage node."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

import orjson

from stator_core.engine.partitions.descriptor import Generation
from stator_core.engine.partitions.state import FeedCursor, PartitionState
from stator_core.errors import ServiceUnavailable
from stator_core.json_types import Members
from stator_core.model.feeds.index_entries import IndexEntry
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import (
    NO_LEADER,
    PartitionCalls,
    Scattered,
    span_of,
)
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.operations.key_guard import OutsideRange
from stator_node.features.checks.calls import REPAIRS, Calls, Regroup, Verb, index_of
from stator_node.features.checks.steps import STEP_SECONDS_MAX, Steps
from stator_node.pending import Tasks, when_cancelled

if TYPE_CHECKING:
    from stator_node.engine.replicas.hosted_replica import HostedReplica
    from stator_node.engine.storage_node.node import Node


class ClusterCalls(Calls):
    feeds_indexes = True

    def __init__(self, calls: PartitionCalls, seconds: float = STEP_SECONDS_MAX + 1) -> None:
        self._calls = calls
        self._seconds = seconds

    def partition_of(self, key: bytes) -> tuple[int, Generation | None]:
        """Return the identifier and the generation of the partition that holds a key.

        The id is not enough: after a split, a view may know one half by the parent's id in its
        older generation.
        """
        identifier = identifier_of(key)
        partition = self._calls.view.map_of(identifier).partition_of_key(key)
        return identifier, None if partition is None else partition.generation

    async def send(self, table: Table, keys: Sequence[bytes], verb: Verb, body: Members) -> Members:
        code = OperationCode.CHECK_REPAIR if verb in REPAIRS else OperationCode.CHECK_READ
        asked = identifier_of(keys[0]), (), code, orjson.dumps([verb, body])
        sent = self._calls.send(*asked, seconds=self._seconds, span=span_of(keys))
        try:
            return dict(orjson.loads(await sent))
        except Scattered:
            raise Regroup from None
        except ServiceUnavailable as error:
            if error.message != NO_LEADER:
                raise
            _, known = self.partition_of(keys[0])
            name = "A partition" if known is None else f"Partition {known.partition_id}"
            raise ServiceUnavailable(f"{name} has no leader that answers") from None


def serve(node: Node) -> None:
    """Have a storage node answer the requests."""
    # Imported here, because a supervisor needs nothing of a storage node.
    from stator_node.engine.storage_node.requests.partition_requests import OfBytes, RequestKinds

    # A step's own calls end before the step does, so that their reason is passed on.
    calls, tasks = ClusterCalls(node.partition_calls, STEP_SECONDS_MAX * 0.75), Tasks()
    read, repair = OperationCode.CHECK_READ, OperationCode.CHECK_REPAIR

    async def answer(partition: _LedPartition, body: bytes) -> bytes:
        return orjson.dumps(await Steps(partition, calls).answer(*orjson.loads(body)))

    def of(hosted: HostedReplica, executor: ItemExecutor, _: object) -> dict[int, OfBytes]:
        led = partial(_LedPartition, node, hosted, executor)
        return dict.fromkeys((read, repair), lambda body: tasks.start(answer(led(), body)))

    node.items.register(RequestKinds(of, reads=[read], writes=[repair]))
    node.background.append(when_cancelled(tasks.cancel))


class _LedPartition:
    """The `steps.Partition` of a replica, for one request and within the term of its arrival."""

    def __init__(self, node: Node, hosted: HostedReplica, executor: ItemExecutor) -> None:
        self.executor = executor
        self.partition_id = hosted.partition_id
        self._node = node
        self._hosted = hosted
        self._term = hosted.raft.term
        # An index refuses entries so old that the tombstone which should stop them may be gone.
        self._arrived_at = node.feeder.now_milliseconds()

    def table(self) -> Table:
        return self._state().table

    def bounds(self, key: bytes) -> tuple[bytes, bytes]:
        start, end = self._state().item_bounds()
        if not start <= key < end:
            raise OutsideRange
        return start, end

    def cursor(self, consumer: str) -> FeedCursor | None:
        saved = self._state().cursor(consumer)
        return saved and self._node.feeder.reached(self.partition_id, saved)

    async def deliver(self, written: list[IndexEntry]) -> None:
        for identifier in sorted({identifier_of(each.key) for each in written}):
            own = [each for each in written if identifier_of(each.key) == identifier]
            if not await self._node.feeder.deliver(identifier, own, self._arrived_at):
                name = index_of(self.table(), identifier).name
                raise ServiceUnavailable(f"Index {name} does not take its repaired entries")

    def _state(self) -> PartitionState:
        state = self._hosted.state
        if state is None or not self._node.host.still_leads(self._hosted, self._term):
            raise NotLeading
        if state.frozen_for is not None or state.is_of_deleted:
            raise NotLeading
        return state
