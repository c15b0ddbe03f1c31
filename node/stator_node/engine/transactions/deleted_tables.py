"""Delays a table's deletion until no lock needs its transaction decisions.

Otherwise a committed transaction would lose its writes to other tables. With this wait, a lock
whose primary's table is gone counts as aborted. The supervisor tells nodes which tables are gone.
A kept table is not gone: its locks end as their decisions say, so it comes back with every commit.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Container, Sequence

import orjson

from stator_core.engine.partitions.descriptor import PartitionDescriptor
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
# How long to wait for a partition that may lack only its key or a rebuild, and for a kept table.
AWAY_SECONDS_MAX = 300.0
LOST_SECONDS_MAX = 2.0

Partitions = Sequence[PartitionDescriptor]


async def until_settled(
    partition_calls: PartitionCalls,
    table: Table,
    describe: Callable[[Table], Awaitable[bool]],
    catalog: Catalog,
) -> None:
    """Notify the partitions of a table that it is DELETING, and wait until no decision is open.

    Gateways serve a partition until it is notified, so it is waited for even if no lock needs it
    yet. It is given up only when all nodes answer, and show that it cannot serve again. Time alone
    suffices for a kept table, which keeps its decisions.
    """
    view, clock = partition_calls.view, partition_calls.clock
    heard_at, has_warned = clock.monotonic(), False
    while True:
        is_described = await describe(table)
        partitions = view.partitions_of(table.identifier, 0, HASH_SPACE)
        silent: Partitions | None = partitions
        if view.all_know_transactions():
            silent = await silent_of(partition_calls, partitions)
        elif is_described:
            return
        if silent is None:
            heard_at, silent = clock.monotonic(), partitions
        elif not silent and cover_all_hashes(each.range for each in partitions):
            return
        waited = clock.monotonic() - heard_at
        if waited > LOST_SECONDS_MAX and _are_lost(
            view, silent, view.replicas_of(table.identifier)
        ):
            return
        is_overdue = waited > AWAY_SECONDS_MAX
        if is_overdue and (table.is_kept or _cannot_serve(view, catalog, table, silent)):
            return
        if is_overdue and not has_warned:
            logger.warning("the deletion of table %s waits: %s", table.name, FOR_NODES)
        has_warned = is_overdue
        await asyncio.sleep(ANSWER_SECONDS if is_overdue else LOOK_SECONDS)


async def silent_of(partition_calls: PartitionCalls, partitions: Partitions) -> Partitions | None:
    """Return those that do not answer. None if one is not DELETING yet, or has an open decision."""
    silent = []
    for partition in partitions:
        hashes = (partition.range.start, partition.range.end - 1)
        ends = [place_key(partition.table_identifier, each) for each in hashes]
        asked = fan_out.send(
            partition_calls, OperationCode.IS_SETTLED, ends, keys_body(ends), ANSWER_SECONDS
        )
        try:
            if not orjson.loads(await asked):
                return None
        except (DynamoDBError, Scattered):
            silent.append(partition)
    return silent


def _cannot_serve(view: ClusterView, catalog: Catalog, table: Table, silent: Partitions) -> bool:
    """Return whether all nodes answer, and these partitions lack their key or whole copies.

    Otherwise nodes that answer may just have hanging disks or cut links.
    """
    keys = catalog.missing_keys
    # One locked replica suffices beside a node that has lost its copy.
    lacks_key = keys.is_locked(table) or keys.is_keyless(table)
    whole = [it for it in view.replicas_of(table.identifier) if not it.said.get("rebuilding")]
    return _are_lost(view, silent, [] if lacks_key else whole)


def _are_lost(view: ClusterView, partitions: Partitions, replicas: list[ReportedReplica]) -> bool:
    """Return whether all nodes answer, and none of these partitions has a majority among them."""
    copies = Counter(each.descriptor.partition_id for each in replicas)
    return len(view.fresh()) == len(view.nodes) and all(
        2 * copies[each.partition_id] <= len(each.voters) for each in partitions
    )


def is_locked_and_unneeded(view: ClusterView, catalog: Catalog, table: Table) -> bool:
    """Return whether a table cannot be asked without its key, and no node's lock waits for it."""
    missed = (node.report.get(TRANSACTIONS, {}).get("missed", ()) for node in view.fresh())
    is_missed = any(table.identifier in each for each in missed)
    return catalog.missing_keys.is_locked(table) and not is_missed


def _was_given_up(view: ClusterView, catalog: Catalog, table: Table) -> bool:
    """Return whether a part of a leaving table cannot serve again. The other parts are settled."""
    partitions = view.partitions_of(table.identifier, 0, HASH_SPACE)
    parts = [[each] for each in partitions]
    if not cover_all_hashes(each.range for each in partitions):
        parts.append([])  # a range of which no copy is known
    return any(_cannot_serve(view, catalog, table, each) for each in parts)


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
                if each.identifier in leaving and _was_given_up(view, catalog, each)
            }
            if gone := [each for each in given if each not in living or each in ending]:
                code, body = OperationCode.TABLES_GONE, orjson.dumps(gone)
                view.links.request(node.node_id, 0, code, 0, body, ANSWER_SECONDS)
