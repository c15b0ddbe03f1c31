"""Follows collected tables until nothing is left of them, and checks one before it is undeleted.

Its indexes' partitions go at once, and its leaders delete the items. When its streams have ended,
its identifiers are recorded as gone, which destroys each replica whenever it appears. Usually the
leaders trim the shards. Without the table's key or a majority there is no leader, so the streams'
age decides. Invariant: a missing key alone removes no stream, because the key may return.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Iterator

import orjson

from stator_core.engine.partitions.descriptor import gaps_between
from stator_core.engine.placement.types import Reason
from stator_core.errors import ResourceInUseException
from stator_core.model.feeds import ended_streams
from stator_core.model.feeds.ended_streams import StreamsEnded
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.status import DELETED, DELETED_MARK
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reports import holds_everywhere, identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.partition_words import ANSWER_SECONDS, UNDELETED, PartitionWords
from stator_node.engine.tables.catalog import FIRST_IDENTIFIER, Catalog
from stator_node.engine.tables.states import NO_LAST_BACKUP

logger = logging.getLogger(__name__)

AWAITED = (
    "transactions on other tables wait for it, and it has no leader;"
    " bring its key or its nodes back, or give it up with `stator purge`"
)


class DeletedTables:
    """The tables of `Catalog.deleted`, during one supervisor's time as the leader."""

    def __init__(
        self, catalog: Catalog, view: ClusterView, record_gone: Callable[[Iterable[int]], None]
    ) -> None:
        self._catalog = catalog
        self._view = view
        self._record_gone = record_gone
        self.words = PartitionWords(catalog, view)

    def round(self, now: float) -> None:
        """Raises StorageFailed."""
        streaming = []
        for table in tuple(self._catalog.deleted.values()):
            if table.is_kept:
                continue
            if ended := self._ended(table, now):
                self._destroy_partitions(ended, logging.DEBUG)
            else:
                streaming.append(table)
        if len(streaming) > ended_streams.TABLES_MAX:
            empty = {each.identifier for each in streaming if self._has_no_records(each)}
            for ended in ended_streams.streams_over_bound(streaming, empty):
                self._destroy_partitions(ended, logging.WARNING)
        self._announce_gone()

    def _ended(self, table: Table, now: float) -> StreamsEnded | None:
        view, identifier = self._view, table.identifier
        if is_led(view, identifier) and not self._catalog.missing_keys.is_keyless(table):
            leaders = [(each.table, each.shards) for each in view.leaders_of(identifier)]
            return ended_streams.streams_trimmed(table, leaders)
        if self.words.is_undeleted(table):
            return None
        assert table.deletion is not None
        closed = [it.shards for it in view.replicas_of(identifier) if it.table.status == DELETED]
        return ended_streams.streams_expired(table, closed, table.deletion.time, now)

    def _has_no_records(self, table: Table) -> bool:
        leaders = self._view.leaders_of(table.identifier)
        return holds_everywhere(leaders, lambda leader: leader.oldest_change is None)

    def _destroy_partitions(self, ended: StreamsEnded, log_level: int) -> None:
        table = ended.table
        self._record_gone([table.identifier, *(each.identifier for each in table.global_indexes)])
        self._catalog.remove_deleted(table)
        text = "the rest of the deleted table %s is removed: %s"
        logger.log(log_level, text, table.name, ended.reason)

    def _announce_gone(self) -> None:
        """Tell each node which tables no longer need its locks or its seals."""
        catalog, view = self._catalog, self._view
        # This supervisor may have been replaced, unknown to it and to the node. An identifier
        # that it never stored is then that of its successor's table.
        given = range(FIRST_IDENTIFIER, catalog.next_identifier)
        for node in view.fresh():
            sealed = (each for each in node.report.sealed if each not in catalog.deleted)
            if asked := {*node.report.transactions.missed, *sealed}:
                staying = {it.identifier for it in (*catalog.tables.values(), *catalog.kept())}
                if gone := sorted(each for each in asked - staying if each in given):
                    code, body = OperationCode.TABLES_GONE, orjson.dumps(gone)
                    view.links.request(node.node_id, 0, code, 0, body, ANSWER_SECONDS)

    def reasons(self, now: float) -> Iterator[Reason]:
        """Name each table that keeps its name, or outlasts its period, and say why."""
        view = self._view
        for table in self._catalog.tables.values():
            if table.status == "DELETING" and (why := self.words.awaited(table)):
                yield Reason(f"table {table.name}", f"it keeps its name, because {why}")
        missed = {each for node in view.fresh() for each in node.report.transactions.missed}
        for table in self._catalog.kept():
            assert table.deletion is not None
            subject = f"table {table.name}{DELETED_MARK}"
            if self.words.is_undeleted(table):
                yield Reason(subject, UNDELETED)
            elif table.identifier in missed and not is_led(view, table.identifier):
                yield Reason(subject, AWAITED)
            elif now >= (table.deletion.kept_until or 0):
                last_backup = None if table.archive_timeline is None else NO_LAST_BACKUP
                if why := self.words.awaited(table) or last_backup:
                    yield Reason(subject, f"it is kept beyond its period, because {why}")


def is_led(view: ClusterView, identifier: int) -> bool:
    return holds_everywhere(view.leaders_of(identifier), lambda _: True)


def awaits_partitions(catalog: Catalog, view: ClusterView, table: Table) -> bool:
    """Return whether a new table waits for a partition, and not for its key.

    Its deletion would end the creation of partitions, and then wait for their word.
    """
    is_new = table.status == "CREATING" and not table.undeletions
    return is_new and _lacks_partitions(view, table) and not catalog.missing_keys.is_locked(table)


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
            f"The deleted table {kept.name} has lost a partition for good. Bring it back "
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


def keyless_tables(catalog: Catalog) -> frozenset[int]:
    """Return the deleted tables that lack their key, and their indexes. Nobody repairs them."""
    return frozenset(
        identifier
        for table in catalog.deleted.values()
        if catalog.missing_keys.is_keyless(table)
        for identifier in identifiers_of(table)
    )
