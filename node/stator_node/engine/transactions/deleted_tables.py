"""Delays a table's deletion until no lock needs its transaction decisions.

Otherwise a committed transaction would lose its writes to other tables. With this wait, a lock
whose primary's table is gone counts as aborted. The supervisor tells nodes which tables are gone.
A kept table is not gone: its locks end as their decisions say, so it comes back with every commit.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Container, Sequence, Set
from dataclasses import dataclass

import orjson

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.partitions.state import place_key
from stator_core.engine.transactions.messages import keys_body
from stator_core.errors import DynamoDBError
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.reports import cover_all_hashes
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions import fan_out

logger = logging.getLogger(__name__)

WAITS_FOR_NODES = (
    "its deletion waits for a partition without a leader, which may hold the outcome of a "
    "transaction on another table; bring all nodes and disks back. If some are lost for good, run "
    "`stator recover`, and `stator cluster remove` only if there is nothing to recover"
)
ANSWER_SECONDS = 1.0
LOOK_SECONDS = 0.05
# How long to wait for a partition that cannot be asked. By then, each lock that needs it has asked.
AWAY_SECONDS_MAX = 300.0
LOST_SECONDS_MAX = 2.0

Partitions = Sequence[PartitionDescriptor]


@dataclass(frozen=True, slots=True)
class Copies:
    """What the nodes report of a table's copies. `given_up` are the nodes that never return."""

    view: ClusterView
    catalog: Catalog
    table: Table
    given_up: Set[str]

    @property
    def partitions(self) -> Partitions:
        return self.view.partitions_of(self.table.identifier, 0, HASH_SPACE)

    def hears_all_nodes(self) -> bool:
        return self.view.nodes.keys() - self.given_up <= {it.node_id for it in self.view.fresh()}

    def are_lost(self, partitions: Partitions) -> bool:
        """Return whether every node answers, and yet none of these has a majority left on them."""
        return self.hears_all_nodes() and not self._with_majority(partitions, self._replicas())

    def may_return(self, partitions: Partitions) -> Partitions:
        """Return those that may serve again: unless the nodes say that a key or majority is gone.

        Nodes that answer may just have hanging disks or cut links. And a quorum recovery goes on
        from the survivor of nodes that were given up.
        """
        if not self.hears_all_nodes():
            return partitions
        if self.catalog.missing_keys.is_locked(self.table):
            return ()
        whole = [each for each in self._replicas() if not each.rebuilding]
        held = self._with_majority(partitions, whole)
        surviving = {each.descriptor.partition_id for each in whole}
        return [
            each
            for each in partitions
            if each in held or (each.partition_id in surviving and self._awaits_recovery(each))
        ]

    def may_return_whole(self) -> bool:
        returning = (each.range for each in self.may_return(self.partitions))
        return not self.hears_all_nodes() or cover_all_hashes(returning)

    def _awaits_recovery(self, partition: PartitionDescriptor) -> bool:
        """Only a recovery's end gives up the nodes that it excludes, and its record may be lost."""
        voters = {each.node_id for each in partition.voters}
        is_begun = any(each in self.view.links.hello.excluded for each in voters - self.given_up)
        return is_begun or 2 * len(voters & self.given_up) >= len(voters)

    def _replicas(self) -> list[ReportedReplica]:
        reported = self.view.replicas_of(self.table.identifier)
        return [each for each in reported if each.node_id not in self.given_up]

    def _with_majority(self, partitions: Partitions, replicas: list[ReportedReplica]) -> Partitions:
        """A copy that is frozen for a merge counts only if the left partition can end that."""
        held = _ids_with_majority(self.partitions, replicas)
        usable = [
            each
            for each in replicas
            if (left := each.merged_by.frozen_for) is None or left.partition_id in held
        ]
        held = _ids_with_majority(partitions, usable)
        return [each for each in partitions if each.partition_id in held]


def _ids_with_majority(partitions: Partitions, replicas: list[ReportedReplica]) -> set[int]:
    copies = Counter(each.descriptor.partition_id for each in replicas)
    return {it.partition_id for it in partitions if 2 * copies[it.partition_id] > len(it.voters)}


async def until_settled(
    partition_calls: PartitionCalls,
    copies: Callable[[], Copies],
    describe: Callable[[], Awaitable[bool]],
    is_recovering: Callable[[], Awaitable[bool]],
    must_close_stream: Callable[[], bool] = lambda: False,
) -> None:
    """Notify the partitions of a table that it is DELETING, and wait until no decision is open.

    Each silent partition is judged by itself, since a lost one says nothing of the others.
    """
    clock = partition_calls.clock
    heard_at, has_warned = clock.monotonic(), False
    while True:
        await describe()
        partitions = copies().partitions
        silent = await silent_of(partition_calls, partitions)
        if silent is None:
            heard_at, silent = clock.monotonic(), partitions
        elif not silent and cover_all_hashes(each.range for each in partitions):
            return
        known, waited = copies(), clock.monotonic() - heard_at
        is_overdue = waited > (LOST_SECONDS_MAX if known.are_lost(silent) else AWAY_SECONDS_MAX)
        is_unneeded = is_overdue and not _may_be_needed(known, silent, must_close_stream())
        # A recovery takes the lost nodes out of the view before it promotes their survivor.
        if is_unneeded and (known.table.is_kept or not await is_recovering()):
            return
        if is_overdue and not has_warned:
            logger.warning("table %s: %s", known.table.name, WAITS_FOR_NODES)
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


def _may_be_needed(copies: Copies, silent: Partitions, must_close_stream: bool) -> bool:
    """Return whether a silent partition may come back with a decision that a lock needs.

    One that cannot be destroyed now serves until it is notified, so it counts even if no lock needs
    it yet. That is one on silent nodes, or with a stream. A kept table keeps its decisions, and one
    that a job has not filled yet has none.
    """
    if copies.table.is_kept:
        return False
    if not copies.hears_all_nodes():
        deletion = copies.table.deletion
        return must_close_stream or deletion is None or not deletion.is_unfinished
    is_awaited = _may_be_awaited(copies.view, copies.catalog, copies.table)
    return (must_close_stream or is_awaited) and bool(copies.may_return(silent))


def _may_be_awaited(view: ClusterView, catalog: Catalog, table: Table) -> bool:
    """Return whether another table may have a lock that waits. Only a leader reports one."""
    others = (each for each in catalog.tables.values() if each.is_served)
    return _is_missed(view, table) or not all(
        cover_all_hashes(leader.descriptor.range for leader in view.leaders_of(each.identifier))
        for each in others
    )


def _is_missed(view: ClusterView, table: Table) -> bool:
    missed = (node.report.transactions.missed for node in view.fresh())
    return any(table.identifier in each for each in missed)


def is_locked_and_unneeded(view: ClusterView, catalog: Catalog, table: Table) -> bool:
    """Return whether a table cannot be asked without its key, and no node's lock waits for it."""
    return catalog.missing_keys.is_locked(table) and not _is_missed(view, table)


def announce_gone(
    view: ClusterView, catalog: Catalog, leaving: Container[int], given_up: Set[str]
) -> None:
    """Tell each node which of the tables that it cannot reach are deleted, or `leaving` for good.

    A partition that returns without having heard of the deletion could still commit a transaction.
    """
    for node in view.fresh():
        if missed := node.report.transactions.missed:
            living = {table.identifier for table in (*catalog.tables.values(), *catalog.kept())}
            # This supervisor may have been replaced, unknown to it and to the node. An identifier
            # that it never stored is then that of a living table, which its successor has created.
            given = [each for each in missed if 0 < each < catalog.next_identifier]
            ending = {
                each.identifier
                for each in catalog.tables.values()
                if each.identifier in leaving
                and not Copies(view, catalog, each, given_up).may_return_whole()
            }
            if gone := [each for each in given if each not in living or each in ending]:
                code, body = OperationCode.TABLES_GONE, orjson.dumps(gone)
                view.links.request(node.node_id, 0, code, 0, body, ANSWER_SECONDS)
