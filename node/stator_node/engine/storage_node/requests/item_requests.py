"""Handles a partition's requests for its items, its index entries and its feed.

`partition_requests.py` calls this once for each replica, and gets its operations by their codes.
`operations/items.py` and `operations/plain.py` execute those on items.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import orjson

from stator_core.errors import (
    ResourceNotFoundException,
)
from stator_core.model.expressions.translated import from_gateway
from stator_core.model.feeds import index_keys
from stator_core.model.formats.change_format import ChangeDamaged
from stator_core.model.keys.key_format import identifier_of, successor
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import NAMES, OperationCode
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import DAMAGED, StorageError, for_client
from stator_node.engine.disk_reads.store_reads import DiskReads
from stator_node.engine.feeds.feed_reading import read_changes
from stator_node.engine.feeds.index_feeder import IndexFeeder
from stator_node.engine.feeds.index_writes import IndexWrites
from stator_node.engine.feeds.read_positions import ReadPositions
from stator_node.engine.ingestion.ingest_entries import note_entries
from stator_node.engine.operations.items import Answer, ItemOperation, ItemOperations
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.operations.plain import PlainOperations
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.requests.partition_requests import (
    OF_PAGES,
    OfBytes,
    RequestKinds,
)
from stator_node.interfaces import StorageFailed

READS: Final = frozenset(
    (
        OperationCode.GET_ITEM,
        OperationCode.QUERY,
        OperationCode.SCAN,
        OperationCode.BATCH_GET_ITEM,
        OperationCode.PLAIN_GET,
        OperationCode.READ_CHANGES,
        OperationCode.AWAIT_INDEX,
    )
)
WRITES: Final = frozenset((*NAMES, OperationCode.PLAIN_PUT, OperationCode.INDEX_WRITE)) - READS


def kinds(host: ReplicaHost, positions: ReadPositions, feeder: IndexFeeder) -> RequestKinds:
    """For `PartitionRequests.register`."""

    def of(hosted: HostedReplica, executor: ItemExecutor, guard: KeyGuard) -> dict[int, OfBytes]:
        assert hosted.state is not None
        items = ItemOperations(_serving(hosted), executor, guard)
        usual = items.by_name()
        disk = executor.disk_reads
        if hosted.state.is_of_index:
            noted = partial(note_entries, hosted, host.clock)
            writes = IndexWrites(hosted.state.table, guard, hosted.commit, host.clock, disk, noted)
            pages: dict[int, OfBytes] = {code: _of_json(usual[NAMES[code]]) for code in OF_PAGES}
            return {**pages, OperationCode.INDEX_WRITE: writes.write}
        operations = {code: _of_json(usual[name]) for code, name in NAMES.items()}
        table, put = served_table(hosted), items.put
        plain = PlainOperations(table, guard, executor, put)
        operations[OperationCode.PLAIN_PUT] = plain.put
        operations[OperationCode.PLAIN_GET] = plain.get
        operations[OperationCode.READ_CHANGES] = partial(read_feed, hosted, disk)
        operations[OperationCode.AWAIT_INDEX] = partial(await_index, hosted, guard)
        return operations

    def await_index(hosted: HostedReplica, guard: KeyGuard, body: bytes) -> Answer:
        """A committed transaction's change enters the feed only when its lock ends."""
        index, *anchors = index_keys.from_text(body.decode())
        for anchor in anchors:
            guard.check_held(anchor)
        if guard.locks is not None:
            guard.locks.check_ranges([(anchor, successor(anchor)) for anchor in anchors])
        return feeder.delivery(hosted.partition_id, identifier_of(index))

    def read_feed(hosted: HostedReplica, disk: DiskReads, body: bytes) -> bytes:
        """Read the feed for a stream, even of a deleted table."""
        assert hosted.state is not None
        try:
            found = read_changes(host.store, hosted.state, body, disk)
        except ChangeDamaged as damage:
            raise StorageError(DAMAGED, damage) from None
        except StorageFailed as error:
            raise for_client(error, (hosted.state.table,)) from None
        if found.position is not None:
            positions.note(hosted.partition_id, found.position)
        return found.answer

    in_steps = (OperationCode.BATCH_WRITE_ITEM,)
    of_items = READS - {OperationCode.READ_CHANGES, OperationCode.AWAIT_INDEX}
    return RequestKinds(of, READS, WRITES, in_steps, of_items=of_items)


def _of_json(operation: ItemOperation) -> OfBytes:
    """Make an operation on parsed JSON take the body's bytes."""
    return lambda body: operation(from_gateway(orjson.loads(body)))


def served_table(hosted: HostedReplica) -> Callable[[], Table]:
    """Return a getter of the table, which raises ResourceNotFoundException if it is not served."""

    def table() -> Table:
        state = hosted.state
        if state is not None and state.table.is_served:
            return state.table
        raise ResourceNotFoundException("Requested resource not found")

    return table


def _serving(hosted: HostedReplica) -> Callable[[str], Table]:
    table_of = served_table(hosted)

    def serving(name: str) -> Table:
        table = table_of()
        if name in (table.name, table.arn):
            return table
        raise ResourceNotFoundException("Requested resource not found")

    return serving
