"""Combines the replicas that pods have reported into partitions, leaders, feeds and tables.

It sends nothing: `view.py` finds the pods and polls them. Only the tables whose replicas have news
are combined again, so new figures cost no more than storing them.
"""

from __future__ import annotations

import logging
from collections import deque
from itertools import islice
from typing import Any, Final

import orjson

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions import map as partition_map
from stator_core.engine.partitions.descriptor import PartitionDescriptor, Role
from stator_core.engine.partitions.map import LeaderHint, LeaderHints, PartitionMap, PartitionReport
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.model.feeds.deleted_tables import names_with_policies
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy, KnownTables, as_deleted
from stator_node.engine.cluster_client.newest_descriptions import NewestDescriptions, is_of_majority
from stator_node.engine.cluster_client.reported_replica import ReportedReplica, parse_replica
from stator_node.engine.cluster_client.reports import (
    FeedView,
    NodeView,
    identifiers_of,
    newest_feeds,
    replicas_in,
    statistics_of,
)
from stator_node.engine.cluster_client.undeletion_flags import flags_by_identifier
from stator_node.engine.transport.links import Links
from stator_node.interfaces import Clock

logger = logging.getLogger(__name__)

REPORT_AGE_SECONDS_MAX: Final = 5.0  # an older report says nothing of who leads
VANISHED_MAX: Final = 256


class PartitionView:
    """What the reports so far say of tables and their partitions."""

    def __init__(self, links: Links, clock: Clock, zone: str) -> None:
        self.links = links
        self.nodes: dict[str, NodeView] = {}
        self.tables: dict[str, Table] = {}
        self.deleted: dict[int, Table] = {}  # by identifier: clients can read only their streams
        # A supervisor's own catalog, or a gateway's copy. Without one, no table is denied.
        self.catalog: KnownTables | None = None
        self.guarded: set[int] = set()  # the identifiers of guarded tables and their indexes
        self.undeletion_flags: dict[int, int] = {}
        self.with_policies: set[str] = set()  # the names of tables that have resource policies
        self.unconfirmed: set[str] = set()  # see `_note_unconfirmed`
        self.maps: dict[int, PartitionMap] = {}
        self.hints = LeaderHints()
        self.changes = 0  # grows when partitions, leaders or tables change; not with figures
        self.feeds: dict[int, FeedView] = {}  # by partition
        # The latest tables and indexes whose last replica went. A description may still name them.
        self.vanished: deque[int] = deque(maxlen=VANISHED_MAX)
        self._clock, self._zone = clock, zone
        self._by_table: dict[int, dict[tuple[str, int], ReportedReplica]] = {}
        self._by_partition: dict[int, ReportedReplica] = {}  # the one that was reported last
        self._changed: set[int] = set()  # identifiers of tables that have changed
        self._believed: set[str] = set()  # the nodes that reported a moment ago
        self._feeds: dict[int, dict[int, FeedView]] = {}
        self._newest = NewestDescriptions()
        self._copy = CatalogCopy()
        self._described: dict[int, Table] = {}  # by identifier, without the deleted ones
        self._confirmed: set[int] = set()  # identifiers of tables that a majority has reported

    def fresh(self) -> list[NodeView]:
        """Return the pods whose latest report is recent enough to believe."""
        now = self._clock.monotonic() - self.links.grace_seconds
        return [
            node
            for node in self.nodes.values()
            if node.heard_at is not None and now - node.heard_at <= REPORT_AGE_SECONDS_MAX
        ]

    def partition_of(self, identifier: int, place: int) -> PartitionDescriptor | None:
        """Return the last known partition that holds this hash of a table or global index."""
        known = self.maps.get(identifier)
        return None if known is None else known.partition_of(place)

    def map_of(self, identifier: int) -> PartitionMap:
        return self.maps.get(identifier) or PartitionMap(identifier)

    def partitions_of(self, identifier: int, start: int, end: int) -> list[PartitionDescriptor]:
        """Return the partitions that hold the hashes [start, end), in order."""
        return list(self.map_of(identifier).partitions_of(start, end))

    def replicas_of(self, identifier: int) -> list[ReportedReplica]:
        """Return what was reported of the replicas of a table or global index."""
        return list(self._by_table.get(identifier, {}).values())

    def is_gone(self, identifier: int) -> bool:
        """Return whether a table or index is left at most in the old reports of a few pods."""
        if any(each.node_id in self._believed for each in self.replicas_of(identifier)):
            return False
        return all(
            2 * sum(it.node_id in self._believed for it in each.voters) > len(each.voters)
            for each in self.map_of(identifier).partitions
        )

    def feeds_of(self, identifier: int) -> list[FeedView]:
        """Return the feed of each known partition of a table."""
        return list(self._feeds.get(identifier, {}).values())

    def leader(self, partition: PartitionDescriptor) -> str | None:
        """Return the node that is believed to lead the partition."""
        hint = self.hints.by_partition.get(partition.partition_id)
        return None if hint is None else hint.node_id

    def doubt_leader(self, partition_id: int, node_id: str) -> None:
        """Stop believing that a node leads a partition, until its next report.

        That report omits an unchanged replica, so nothing else would name an idle leader again.
        """
        self.hints.forget(partition_id, node_id)
        if (node := self.nodes.get(node_id)) is not None:
            node.doubted.add(partition_id)

    def leaders_of(self, identifier: int) -> list[ReportedReplica]:
        """Return the replicas of a table that are believed to lead, in order of their ranges."""
        led = filter(self.leads, self.replicas_of(identifier))
        return sorted(led, key=lambda each: each.descriptor.range.low)

    def leads(self, replica: ReportedReplica) -> bool:
        """Return whether the replica reports that it leads, and its node's report is recent."""
        return replica.leads and replica.node_id in self._believed

    def nearest(self, partition: PartitionDescriptor) -> str | None:
        """Return a reachable voter's node, in this process's zone if possible, or None."""
        found = None
        for member in partition.replicas:
            if member.role is Role.VOTER and self.links.is_up(member.node_id):
                node = self.nodes.get(member.node_id)
                if node is not None and node.zone == self._zone:
                    return member.node_id
                found = found or member.node_id
        return found

    def nearest_first(self, partition: PartitionDescriptor) -> list[str]:
        """Return the voters' nodes: the reachable first, and among them this zone's first."""

        def distance(node_id: str) -> tuple[bool, bool]:
            node = self.nodes.get(node_id)
            return not self.links.is_up(node_id), node is None or node.zone != self._zone

        return sorted((member.node_id for member in partition.voters), key=distance)

    def learn(self, redirect: bytes) -> None:
        """Update the partition's descriptor and leader from the body of a REDIRECT."""
        try:
            members = orjson.loads(redirect)
            descriptor = partition_descriptor.from_json(members["descriptor"])
            leader, term = members["leader"], members["term"]
        except (ValueError, KeyError, TypeError) as error:
            logger.error("a redirect that cannot be read: %r", error)
            return
        identifier = descriptor.table_identifier
        known = self.maps.get(identifier) or PartitionMap(identifier)
        self.maps[identifier] = known.updated(descriptor)
        if leader is not None:
            self.hints.note(LeaderHint(descriptor.partition_id, leader, term))

    def learn_catalog(self, copy: CatalogCopy) -> None:
        """Take a new copy of the catalog. Its records are descriptions like those of replicas."""
        before, after = self._copy.by_identifier, copy.by_identifier
        self.catalog = self._copy = copy
        self._changed.update(key for key, record in after.items() if before.get(key) is not record)
        # A table that has no record is combined again, in case it has been dropped or is back.
        heard = [next(iter(each.values())).table for each in self._by_table.values() if each]
        self._changed |= (before.keys() | {table.identifier for table in heard}) - after.keys()
        self._combine()

    def statistics(self, table: Table) -> TableStatistics:
        """Add up the counts and sizes that the table's partitions have reported."""
        return statistics_of(table, self._counting)

    def _counting(self, identifier: int) -> list[ReportedReplica]:
        """Pick one replica of each partition: its leader, unless that is down or has no count."""
        heard = self.replicas_of(identifier)
        fresh = [each for each in heard if each.node_id in self._believed] or heard
        fresh.sort(key=self._rank_of_count)
        return list({each.descriptor.partition_id: each for each in fresh}.values())

    def _rank_of_count(self, replica: ReportedReplica) -> tuple[Any, ...]:
        """A gateway fetches figures only on demand, so those of a silent pod may be days old."""
        is_current = not (self.nodes[replica.node_id].has_missed_poll or replica.rebuilding)
        return replica.has_counted, is_current, replica.term, replica.leads

    def _take_replicas(self, node: NodeView, report: dict[str, Any]) -> None:
        """Keep the replicas that a report lists, and drop those that the node no longer holds."""
        started_at = self._clock.now() - node.report.life / 1000
        here: set[int] = set(report.get("held", ()))
        for received in replicas_in(report):
            try:
                replica = parse_replica(
                    node.node_id, received, started_at, self._like(node, received)
                )
            except (ValueError, KeyError, TypeError) as error:
                logger.error("node %s reports what cannot be read: %r", node.node_id, error)
                continue
            here.add(replica.descriptor.partition_id)
            self._keep(node, replica)
        if "held" in report or report.get("is_whole", True):
            for partition_id in node.replicas.keys() - here:
                self._drop(node, partition_id)
        while node.doubted:
            if (doubted := node.replicas.get(node.doubted.pop())) is not None:
                self._note_lead(doubted)

    def _like(self, node: NodeView, received: dict[str, Any]) -> list[ReportedReplica]:
        """Return known replicas whose descriptor or table `received` may share, to save parsing."""
        descriptor = received["descriptor"]
        partition_id = descriptor["partition_id"]
        of_table = self._by_table.get(descriptor["table_identifier"], {}).values()
        found = node.replicas.get(partition_id), self._by_partition.get(partition_id)
        return [*filter(None, found), *islice(reversed(of_table), 1)]

    def _keep(self, node: NodeView, replica: ReportedReplica) -> None:
        partition_id = replica.descriptor.partition_id
        known = node.replicas.get(partition_id)
        if known is not None and known.received == replica.received:
            return
        is_news = known is None or not replica.routes_like(known)
        if known is not None and is_news:
            self._drop(node, partition_id)
        node.replicas[partition_id] = self._by_partition[partition_id] = replica
        identifier = replica.descriptor.table_identifier
        of_table = self._by_table.setdefault(identifier, {})
        of_table[node.node_id, partition_id] = replica
        self._note_lead(replica)  # At once: the poll may still wait for the silent old leader.
        if is_news:
            self._changed.add(identifier)

    def _note_lead(self, replica: ReportedReplica) -> None:
        if replica.leads:
            partition_id = replica.descriptor.partition_id
            self.hints.note(LeaderHint(partition_id, replica.node_id, replica.term))

    def _drop(self, node: NodeView, partition_id: int) -> None:
        identifier = node.replicas.pop(partition_id).descriptor.table_identifier
        del self._by_table[identifier][node.node_id, partition_id]
        self._by_partition.pop(partition_id, None)
        self._changed.add(identifier)

    def _combine(self) -> None:
        """Rebuild the maps, leaders and tables that the reports have changed."""
        fresh = {node.node_id for node in self.fresh()}
        for node_id in fresh ^ self._believed:
            if (node := self.nodes.get(node_id)) is not None:
                self._changed |= {
                    each.descriptor.table_identifier for each in node.replicas.values()
                }
        self._believed = fresh
        if self.catalog is not None:  # A supervisor's changes by itself.
            self._changed |= self._described.keys() & self.catalog.deleted.keys()
        changed, self._changed = self._changed, set()
        self.changes += len(changed)
        for identifier in changed:
            self._combine_table(identifier)
        if changed <= {SYSTEM_IDENTIFIER}:
            if self.unconfirmed:
                self._note_unconfirmed()
            return
        self.hints.keep_only(self.maps.values())
        self.feeds = {key: feed for feeds in self._feeds.values() for key, feed in feeds.items()}
        # A name belongs to the table that claims it with the greatest revision.
        oldest_first = sorted(
            self._described.values(), key=lambda table: (table.revision, table.identifier)
        )
        self.tables = {table.name: table for table in oldest_first}
        self.undeletion_flags = flags_by_identifier(self.tables.values())
        guarded = [it for it in (*self.tables.values(), *self.deleted.values()) if it.is_guarded]
        self.guarded = {each for table in guarded for each in identifiers_of(table)}
        self.with_policies = names_with_policies(self.tables.values(), self.deleted.values())
        self._note_unconfirmed()

    def _note_unconfirmed(self) -> None:
        """Find the tables whose policies may be of any age. None is, once there is a catalog."""
        self.unconfirmed = set()
        for table in self.tables.values() if self.catalog is None else ():
            identifier = table.identifier
            if identifier in self._confirmed or is_of_majority(self.replicas_of(identifier)):
                self._confirmed.add(identifier)
            else:
                self.unconfirmed.add(table.name)

    def _combine_table(self, identifier: int) -> None:
        """Rebuild the map, leaders, feeds and description of one table or global index."""
        replicas = self.replicas_of(identifier)
        self.maps.pop(identifier, None)
        self._feeds.pop(identifier, None)
        # An index's partitions describe the table too, but the table's own are more current.
        own = [each for each in replicas if each.table.identifier == identifier]
        is_described = identifier != SYSTEM_IDENTIFIER and self._describe(identifier, own)
        if not replicas:
            if self._by_table.pop(identifier, None) is not None:
                self.vanished.append(identifier)
            return
        leaders = [each for each in replicas if self.leads(each)]
        led = {id(each.descriptor) for each in leaders}  # A follower that shares one adds nothing.
        reports = [
            PartitionReport(each.node_id, each.descriptor, self.leads(each), each.term)
            for each in (*leaders, *[it for it in replicas if id(it.descriptor) not in led])
        ]
        maps, hints = partition_map.from_reports(reports)
        self.maps.update(maps)
        for hint in hints.by_partition.values():
            self.hints.note(hint)
        if is_described:
            self._feeds[identifier] = newest_feeds(own, maps.get(identifier), self._believed)

    def _describe(self, identifier: int, replicas: list[ReportedReplica]) -> bool:
        """Choose a table's description. Return whether it has one."""
        self._described.pop(identifier, None)
        self.deleted.pop(identifier, None)
        # Without any replica a record counts as it is, so a new table does not serve yet.
        table = self._copy.by_identifier.get(identifier)
        if replicas:
            if self.catalog is not None and identifier in self.catalog.deleted:
                table = as_deleted(self.catalog.deleted[identifier])
            table = self._newest.choose(replicas, table)
        else:
            self._newest.forget(identifier)
            self._confirmed.discard(identifier)
        if table is None or self._copy.has_dropped(table):
            return False
        if table.status == DELETED:
            self.deleted[identifier] = table
        else:
            self._described[identifier] = table
        return True
