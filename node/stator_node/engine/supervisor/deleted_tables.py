"""Follows deleted tables until nothing is left of them, and checks one before it is undeleted.

A purge removes the items, then the indexes' partitions. Once the streams have ended, the table's
own partitions go, and then its record. Usually the leaders trim the shards. Without the table's key
or a majority there is no leader, so the streams' age decides. Invariant: a missing key alone
removes no stream, because the key may return.
"""

from __future__ import annotations

import logging
from collections.abc import Container, Iterator

from stator_core.engine.partitions.descriptor import gaps_between
from stator_core.engine.placement.types import Reason
from stator_core.engine.quorum_recovery.survey import deletion_needs_partitions
from stator_core.errors import ResourceInUseException
from stator_core.model.feeds.ended_streams import StreamsEnded, streams_expired, streams_trimmed
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.status import DELETED, DELETED_MARK, without_index
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.reports import holds_everywhere, identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions.deleted_tables import WAITS_FOR_NODES

logger = logging.getLogger(__name__)

NO_REPLICA = (
    "its deletion waits for a partition that no answering node holds;"
    " start its nodes, or run `stator recover` if they are lost for good"
)
AWAITED = (
    "transactions on other tables wait for it, and it has no leader;"
    " bring its key or its nodes back, or give it up with `stator purge`"
)
UNDELETED = "its partitions were undeleted, which the control store has lost; undelete it again"


class DeletedTables:
    """The tables of `Catalog.deleted`, during one supervisor's time as the leader."""

    def __init__(self, catalog: Catalog, view: ClusterView) -> None:
        self._catalog = catalog
        self._view = view
        self._seen_at: dict[int, float] = {}  # for deletions that have no recorded time

    def round(self, gone: Container[int], now: float) -> None:
        """`gone` has the tables and indexes of which no partition is left. Raises StorageFailed."""
        catalog = self._catalog
        for identifier, table in tuple(catalog.deleted.items()):
            if removed := [it.name for it in table.global_indexes if it.identifier in gone]:
                for name in removed:
                    table = without_index(table, name)
                catalog.save_deleted(table)
            if table.global_indexes or table.is_kept:
                continue
            if table.status == DELETED and (ended := self._ended(table, now)):
                self._destroy_partitions(ended)
            elif table.status == "DELETING" and identifier in gone:
                catalog.remove_deleted(table)
                self._seen_at.pop(identifier, None)

    def _ended(self, table: Table, now: float) -> StreamsEnded | None:
        view, identifier = self._view, table.identifier
        if is_led(view, identifier) and not self._catalog.missing_keys.is_keyless(table):
            leaders = view.leaders_of(identifier)
            return streams_trimmed(table, [(each.table, each.shards) for each in leaders])
        if _is_undeleted(table, view):
            return None
        closed = [it.shards for it in view.replicas_of(identifier) if it.table.status == DELETED]
        since = table.deletion.time if table.deletion else self._seen_at.setdefault(identifier, now)
        return streams_expired(table, closed, since, now)

    def _destroy_partitions(self, ended: StreamsEnded) -> None:
        table = ended.table
        self._catalog.save_deleted(table.changed(status="DELETING"))
        logger.info("the rest of the deleted table %s is removed: %s", table.name, ended.reason)


def is_led(view: ClusterView, identifier: int) -> bool:
    return holds_everywhere(view.leaders_of(identifier), lambda _: True)


def is_half_created(view: ClusterView, table: Table) -> bool:
    """Return whether the nodes say that a job's table has never served, and lacks a partition.

    Its deletion ends the creation of partitions, so it could never be undeleted.
    """
    if not table.is_being_filled or not view.hears_every_pod():
        return False
    replicas = (each for it in identifiers_of(table) for each in view.replicas_of(it))
    return _lacks_partitions(view, table) and all(each.table.is_being_filled for each in replicas)


def awaits_partitions(catalog: Catalog, view: ClusterView, table: Table) -> bool:
    """Return whether a new table waits for a partition, and not for its key.

    Its deletion would end the creation of partitions, and then wait for them to close its stream.
    """
    is_new = table.status == "CREATING" and not table.undeletions
    return is_new and _lacks_partitions(view, table) and not catalog.missing_keys.is_locked(table)


def has_lasting_gap(view: ClusterView, table: Table) -> bool:
    """Return whether every node answers, and yet none has some part of a table's hashes."""
    return view.hears_every_pod() and _has_gap(view, table.identifier)


def _lacks_partitions(view: ClusterView, table: Table) -> bool:
    return any(_has_gap(view, identifier) for identifier in identifiers_of(table))


def _has_gap(view: ClusterView, identifier: int) -> bool:
    return any(gaps_between(sorted(it.descriptor.range for it in view.replicas_of(identifier))))


def check_whole(kept: Table, view: ClusterView) -> None:
    """Raise ResourceInUseException unless a majority of each partition's replicas is there."""
    if any(stage_of(each.table) is Stage.PURGED for each in view.replicas_of(kept.identifier)):
        raise ResourceInUseException(
            f"The purge of the deleted table {kept.name} has begun. Bring it back from a backup "
            "with `stator archive restore`, and finish the purge with `stator purge`."
        )
    if kept.deletion is not None and kept.deletion.is_partly_lost:
        raise ResourceInUseException(
            f"The deleted table {kept.name} has lost all replicas of a partition. Bring it back "
            "from a backup with `stator archive restore`, and remove the rest with `stator purge`."
        )
    parts = needed_parts(kept)
    if lacking := [part for key, part in parts.items() if not _has_majorities(view, key)]:
        raise ResourceInUseException(
            f"The deleted table {kept.name} would come back only in part, because a partition of "
            f"{lacking[0]} has no majority. Start its nodes and try again, run `stator recover` if "
            "they are lost for good, or use `stator archive restore` with a backup."
        )


def needed_parts(kept: Table) -> dict[int, str]:
    """Name what an undeletion needs, by identifier."""
    parts = {kept.identifier: "its items"}
    for index in kept.global_indexes:
        if index.status != "DELETING" and index.backfilling is not False:
            parts[index.identifier] = f"its index {index.name}"
    return parts


def _has_majorities(view: ClusterView, identifier: int) -> bool:
    """No leader is asked for, so that an election refuses nothing."""
    answering = {each.node_id for each in view.fresh() if view.links.is_up(each.node_id)}
    whole = {
        each.descriptor.partition_id
        for each in view.replicas_of(identifier)
        if each.node_id in answering and not each.rebuilding
    }
    known = view.map_of(identifier)
    return not known.gaps() and all(
        each.partition_id in whole
        and 2 * sum(it.node_id in answering for it in each.voters) > len(each.voters)
        for each in known.partitions
    )


def may_destroy_indexes(deleted: Table, view: ClusterView) -> bool:
    """A purge reaches the table's leaders first, so that a rewound catalog can learn of it."""
    heard = (
        stage_of(each.table) >= stage_of(deleted) for each in view.leaders_of(deleted.identifier)
    )
    return all(heard) and not _is_undeleted(deleted, view)


def _is_undeleted(deleted: Table, view: ClusterView) -> bool:
    replicas = view.replicas_of(deleted.identifier)
    return any(each.table.undeletions > deleted.undeletions for each in replicas)


def keyless_tables(catalog: Catalog) -> frozenset[int]:
    """Return the deleted tables that lack their key, and their indexes. Nobody repairs them."""
    return frozenset(
        identifier
        for table in catalog.deleted.values()
        if table.status == DELETED and catalog.missing_keys.is_keyless(table)
        for identifier in identifiers_of(table)
    )


def stalled_deletions(
    catalog: Catalog, view: ClusterView, leaving: Container[int]
) -> Iterator[Reason]:
    fresh = {each.node_id: each.report for each in view.fresh()}
    for table in catalog.tables.values():
        if table.status != "DELETING":
            continue
        held = (each for each in view.replicas_of(table.identifier) if each.node_id in fresh)
        has_gap = any(gaps_between(sorted(each.descriptor.range for each in held)))
        if has_gap and deletion_needs_partitions(table):
            yield Reason(f"table {table.name}", NO_REPLICA)
        elif not (table.is_kept or table.identifier in leaving or is_led(view, table.identifier)):
            yield Reason(f"table {table.name}", WAITS_FOR_NODES)
    missed = {it for each in fresh.values() for it in each.transactions.missed}
    for table in catalog.kept():
        if _is_undeleted(table, view):
            yield Reason(f"table {table.name}{DELETED_MARK}", UNDELETED)
        elif table.identifier in missed and not is_led(view, table.identifier):
            yield Reason(f"table {table.name}{DELETED_MARK}", AWAITED)
