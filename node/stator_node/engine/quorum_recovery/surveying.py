"""Reads what this node holds for the coordinator of a recovery, in slices and changing nothing."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Any

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.state import PartitionState, table_of
from stator_core.engine.quorum_recovery.record import DOUBTFUL_ITEMS_MAX
from stator_core.engine.quorum_recovery.survey import (
    Condition,
    Keyspace,
    Survivor,
    keyspace_of,
    streams_of,
)
from stator_core.engine.scheduling import WorkClass
from stator_core.engine.system_partition import records
from stator_core.engine.transactions.messages import CANCELLED
from stator_core.model.formats import item_format, transaction_format
from stator_core.model.formats.transaction_format import DECISION, DIGEST_BYTES, LOCK
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.keys.keys import stored_key_attributes
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.table import Table
from stator_node.engine.disk_reads import background
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.tables.catalog import DELETED_PREFIX, IDENTIFIERS_KEY, TABLE_PREFIX
from stator_node.interfaces import Family, ItemStore, StorageFailed
from stator_node.scheduler import running_scheduler

RECORDS_AT_ONCE = 8  # A lock holds a whole item.


async def survivors(host: ReplicaHost) -> tuple[Survivor, ...]:
    """Describe all replicas. Their ranges are of one moment, so that a split leaves no gap."""
    found = []
    for hosted, state in _replicas(host):
        await running_scheduler().give_way(WorkClass.REPAIR)
        raft_log = hosted.raft.state.log
        found.append(
            Survivor(
                host.node_id,
                hosted.replica_id,
                state.descriptor,
                keyspace_of(state.table, state.descriptor.table_identifier),
                condition_of(hosted),
                (raft_log.last_term, raft_log.last_index),
                hosted.log.applied < raft_log.last_index,
                _complete_until(hosted, state),
                tuple(sorted(state.absorbed)),
            )
        )
    return tuple(found)


def indexed_tables(host: ReplicaHost) -> tuple[Keyspace, ...]:
    tables = (state.table for _, state in _replicas(host) if state.is_of_index)
    return tuple(dict.fromkeys(keyspace_of(each, each.identifier) for each in tables))


def _complete_until(hosted: HostedReplica, state: PartitionState) -> float:
    if state.is_being_filled:
        return 0.0  # What it has yet to get may be of any age.
    # The tail does not count: a later leader may have replaced it by other writes.
    return max(milliseconds_of(hosted.log.newest_timestamp) / 1000, state.table.created)


def condition_of(hosted: HostedReplica) -> Condition:
    if hosted.rebuilding:
        return Condition.PARTIAL
    return Condition.STOPPED if hosted.stopped or hosted.lacks_room else Condition.WHOLE


async def recorded_tables(host: ReplicaHost) -> dict[int, Table]:
    """Return the catalog in this node's system replica, by identifier of table and of index."""
    tables: dict[int, Table] = {}
    async for table, is_deleted in _catalog(host):
        if table.is_kept or not is_deleted:
            tables[table.identifier] = table
            tables |= {index.identifier: table for index in table.global_indexes}
    return tables


async def recorded_streams(host: ReplicaHost) -> list[Keyspace]:
    """Return the deleted tables in that catalog of which only streams are left."""
    return [
        streams_of(table)
        async for table, _ in _catalog(host)
        if stage_of(table) is Stage.PURGED and table.latest_stream_label is not None
    ]


async def next_identifier(host: ReplicaHost) -> int:
    """Return the identifier that this catalog would give out next, or 0 without one."""
    key = records.stored_key(IDENTIFIERS_KEY)
    if _has_catalog(host):
        async for _, stored in _entries(host.store, "items", key, key + b"\0"):
            return int.from_bytes(item_format.payload_of(key, stored), "big")
    return 0


def _has_catalog(host: ReplicaHost) -> bool:
    system = host.partitions.get(records.SYSTEM_PARTITION)
    return system is not None and condition_of(system) is Condition.WHOLE


async def _catalog(host: ReplicaHost) -> AsyncIterator[tuple[Table, bool]]:
    """Yield each recorded table, and whether it is among the deleted ones."""
    if not _has_catalog(host):
        return
    async for key, stored in _entries(
        host.store, "items", *records.bounds(records.Section.RECORDS)
    ):
        if (name := records.name_of(key)).startswith((TABLE_PREFIX, DELETED_PREFIX)):
            record = item_format.payload_of(name, item_format.payload_of(key, stored))
            yield table_of(orjson.loads(record)), name.startswith(DELETED_PREFIX)


async def open_transactions(host: ReplicaHost, identifiers: set[int]) -> dict[str, Any]:
    """Return the commits on record, and the locks that are in these tables or decided in them."""
    locks: list[tuple[str, str, str]] = []
    commits: list[str] = []
    for hosted, state in _replicas(host):
        if state.is_of_index or condition_of(hosted) is not Condition.WHOLE:
            continue
        if state.table.identifier == records.SYSTEM_IDENTIFIER:
            continue  # Its locks are of client tokens.
        (start, end), table, store = state.item_bounds(), state.table, host.store
        with suppress(StorageFailed, item_format.Damaged):  # The other tables must be recovered.
            async for key, it in _entries(store, "transactions", DECISION + start, DECISION + end):
                if transaction_format.read_decision(key, it).commit_time != CANCELLED:
                    commits.append(key[-DIGEST_BYTES:].hex())
            async for key, stored in _entries(store, "transactions", LOCK + start, LOCK + end):
                lock = transaction_format.read_lock(key, stored)
                concerned = {table.identifier, identifier_of(lock.attempt.primary)}
                if concerned & identifiers and len(locks) < 10 * DOUBTFUL_ITEMS_MAX:
                    item_key = recorded_key(table, lock.item_key)
                    locks.append((table.name, item_key, lock.attempt.id.hex()))
    return {"locks": locks, "commits": commits}


def recorded_key(table: Table, item_key: bytes) -> str:
    """Return an item's key for a recovery's record, which only the default key encrypts."""
    if table.key_name:
        return ""
    return orjson.dumps(stored_key_attributes(table, None, item_key)).decode()


def _replicas(host: ReplicaHost) -> list[tuple[HostedReplica, PartitionState]]:
    return [(each, each.state) for each in host.partitions.values() if each.state is not None]


async def _entries(
    store: ItemStore, family: Family, start: bytes, end: bytes
) -> AsyncIterator[tuple[bytes, bytes]]:
    while True:
        await running_scheduler().give_way(WorkClass.REPAIR)
        await background.load_range(store, family, start, end)
        if not (entries := store.cursor(family, start, end).take(RECORDS_AT_ONCE)):
            return
        for entry in entries:
            yield entry
        start = entries[-1][0] + b"\0"
