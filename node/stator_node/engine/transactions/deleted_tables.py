"""Delays a table's deletion until no lock needs its transaction decisions.

Otherwise a committed transaction would lose its writes to other tables. With this wait, a lock
whose primary's table is gone counts as aborted. The supervisor tells nodes which tables are gone.
A kept table is not gone: its locks end as their decisions say, so it comes back with every commit.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Container

import orjson

from stator_core.engine.partitions.state import place_key
from stator_core.engine.transactions.messages import keys_body
from stator_core.errors import DynamoDBError
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.engine.cluster_client.reports import ReportedReplica, cover_all_hashes
from stator_node.engine.cluster_client.view import TRANSACTIONS, ClusterView
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions import fan_out

logger = logging.getLogger(__name__)

FOR_NODES = (
    "a partition without a leader may hold the outcome of a transaction that also wrote to another "
    "table. Bring its nodes or disks back, or run `stator recover`"
)
ANSWER_SECONDS = 1.0
LOOK_SECONDS = 0.05
# How long to wait for a partition that cannot be asked. By then, each lock that needs it has asked.
AWAY_SECONDS_MAX = 300.0
LOST_SECONDS_MAX = 2.0


async def until_settled(
    partition_calls: PartitionCalls,
    table: Table,
    describe: Callable[[Table], Awaitable[bool]],
    catalog: Catalog,
    must_close_stream: Callable[[], bool] = bool,
) -> None:
    """Notify the partitions of a table that it is DELETING, and wait until no decision is open.

    A partition that must close a stream stays in any case, and serves until it is notified. So it
    is waited for even if no lock needs it yet. A kept table keeps its decisions.
    """

    def may_return_for_a_lock() -> bool:
        if table.is_kept or not (must_close_stream() or _may_be_awaited(view, catalog, table)):
            return False
        return _may_return(view, catalog, table)

    view, clock = partition_calls.view, partition_calls.clock
    heard_at, has_warned = clock.monotonic(), False
    while True:
        settled: bool | None = await describe(table) or None
        if view.all_know_transactions():
            settled = await is_settled(partition_calls, table.identifier)
        if settled is not None:
            heard_at = clock.monotonic()
        patience = LOST_SECONDS_MAX if _is_lost(view, table.identifier) else AWAY_SECONDS_MAX
        is_overdue = clock.monotonic() - heard_at > patience
        if settled or (is_overdue and not may_return_for_a_lock()):
            return
        if is_overdue and not has_warned:
            logger.warning("the deletion of table %s waits: %s", table.name, FOR_NODES)
        has_warned = is_overdue
        await asyncio.sleep(ANSWER_SECONDS if is_overdue else LOOK_SECONDS)


def _may_return(view: ClusterView, catalog: Catalog, table: Table) -> bool:
    """Return whether it may serve again: unless its nodes say that its key or a majority is gone.

    Nodes that answer may just have hanging disks or cut links.
    """
    if len(view.fresh()) < len(view.nodes):
        return True
    whole = [it for it in view.replicas_of(table.identifier) if not it.said.get("rebuilding")]
    is_keyless = catalog.missing_keys.is_locked(table)
    return not is_keyless and _have_majorities(view, table.identifier, whole)


def _may_be_awaited(view: ClusterView, catalog: Catalog, table: Table) -> bool:
    """Return whether another table may have a lock that waits. Only a leader reports one."""
    others = (each for each in catalog.tables.values() if each.is_served)
    return _is_missed(view, table) or not all(
        cover_all_hashes(leader.descriptor.range for leader in view.leaders_of(each.identifier))
        for each in others
    )


def _is_missed(view: ClusterView, table: Table) -> bool:
    missed = (node.report.get(TRANSACTIONS, {}).get("missed", ()) for node in view.fresh())
    return any(table.identifier in each for each in missed)


def is_locked_and_unneeded(view: ClusterView, catalog: Catalog, table: Table) -> bool:
    """Return whether a table cannot be asked without its key, and no node's lock waits for it."""
    return catalog.missing_keys.is_locked(table) and not _is_missed(view, table)


def _is_lost(view: ClusterView, identifier: int) -> bool:
    """Return whether every node answers, and yet some partition has no majority left on them."""
    is_held = _have_majorities(view, identifier, view.replicas_of(identifier))
    return not is_held and len(view.fresh()) == len(view.nodes)


def _have_majorities(view: ClusterView, identifier: int, replicas: list[ReportedReplica]) -> bool:
    copies = Counter(each.descriptor.partition_id for each in replicas)
    held = sum(
        each.range.end - each.range.start
        for each in view.partitions_of(identifier, 0, HASH_SPACE)
        if 2 * copies[each.partition_id] > len(each.voters)
    )
    return held >= HASH_SPACE


async def is_settled(partition_calls: PartitionCalls, identifier: int) -> bool | None:
    """Return whether all partitions are DELETING with no open decision. None if one is silent."""
    ranges = [each.range for each in partition_calls.view.partitions_of(identifier, 0, HASH_SPACE)]
    is_whole = cover_all_hashes(ranges)
    for held in ranges:
        ends = [place_key(identifier, each) for each in (held.start, held.end - 1)]
        asked = fan_out.send(
            partition_calls, OperationCode.IS_SETTLED, ends, keys_body(ends), ANSWER_SECONDS
        )
        try:
            if not orjson.loads(await asked):
                return False
        except (DynamoDBError, Scattered):
            is_whole = False
    return True if is_whole else None


def announce_gone(view: ClusterView, catalog: Catalog, leaving: Container[int]) -> None:
    """Tell each node which of the tables that it cannot reach are deleted, or `leaving` for good.

    A partition that returns without having heard of the deletion could still commit a transaction.
    """
    for node in view.fresh():
        if missed := node.report.get(TRANSACTIONS, {}).get("missed"):
            living = {table.identifier for table in (*catalog.tables.values(), *catalog.kept())}
            # This supervisor may have been replaced, unknown to it and to the node. An identifier
            # that it never stored is then that of a living table, which its successor has created.
            given = [each for each in missed if each < catalog.next_identifier]
            ending = {
                each.identifier
                for each in catalog.tables.values()
                if each.identifier in leaving and not _may_return(view, catalog, each)
            }
            if gone := [each for each in given if each not in living or each in ending]:
                code, body = OperationCode.TABLES_GONE, orjson.dumps(gone)
                view.links.request(node.node_id, 0, code, 0, body, ANSWER_SECONDS)
