"""A process's view of the cluster: tables, partitions, leaders and nodes, from pods' reports.

The view polls every storage pod for its report, which holds only what has changed
(`replica_reports.py`), and learns from redirects. It needs no supervisor, so a gateway that starts
while the supervisor is unavailable finds every table.

A view may be out of date. That is safe for routing, because a replica refuses what it does not
lead or hold. But no replica can correct "there is no such table", so the view says that only once
enough zones have reported (`check_informed`). Otherwise a gateway that had heard only a new, empty
pod would answer ResourceNotFoundException for tables that exist. A gateway also polls again
before it denies a table (`routing/unknown_tables.py`).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import partial
from itertools import islice
from typing import Any, Final

import orjson

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions import map as partition_map
from stator_core.engine.partitions.descriptor import PartitionDescriptor, Role
from stator_core.engine.partitions.map import LeaderHint, LeaderHints, PartitionMap, PartitionReport
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.errors import ResourceNotFoundException, ServiceUnavailable
from stator_core.model.feeds.deleted_tables import names_with_policies
from stator_core.model.tables.deletion_order import name_order
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.cluster_client import heard_zones
from stator_node.engine.cluster_client.newest_descriptions import NewestDescriptions
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.problem_notes import NOTE, ProblemNotes, of_running
from stator_node.engine.cluster_client.reports import (
    FeedView,
    NodeView,
    ReportedReplica,
    newest_feeds,
    parse_replica,
    replicas_in,
    statistics_of,
)
from stator_node.engine.cluster_client.undeletion_flags import flags_by_identifier
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.links import Address, Answer, Links
from stator_node.interfaces import Clock
from stator_node.pending import Pending
from stator_node.problems import Problems

logger = logging.getLogger(__name__)

POLL_SECONDS: Final = 0.25
NEWS_SECONDS: Final = 2 * POLL_SECONDS  # until every gateway that reaches a pod has its news
REPORT_SECONDS_MAX: Final = 1.0
MANY_NODES: Final = 10  # with more, first reports that arrive close together are combined once
WHOLE_REPORT_SECONDS: Final = 0.1  # the timeout of a first report, for each pod of the pool
REPORTS_PER_SECOND = 40  # from an idle pool to one gateway; larger pools are long-polled
HELD_SECONDS_MAX: Final = 3.0
REPORT_AGE_SECONDS_MAX: Final = 5.0  # an older report says nothing of who leads
# Before it serves, a gateway waits for the pods that it has found, but not for one that is silent.
FIRST_REPORTS_SECONDS: Final = 3.0
LOOK_SECONDS: Final = 0.05
TRANSACTIONS: Final = "transactions"  # a member in the report of every node that supports them
SUPERVISORS: Final = "supervisors"  # of every node that can hold the system partition
RESOURCES: Final = "resources"  # of every node that reports its CPU time and its disk's size
EXCLUDED: Final = "excluded"  # of every node that knows whom a quorum recovery has excluded
MARK: Final = "mark"  # of every node that marks its volume: `volume_watch.py`
UNREACHED: Final = "unreached"  # of every node that lists the nodes that it cannot call
# The newest format level that a node supports, that of its directory, and by name the level of each
# older process that is connected to it. Nodes of 0.3.0 report none of them.
SUPPORTED_LEVEL, STORED_LEVEL, OLDER = "format_level", "stored_format_level", "older_processes"
NOT_INFORMED: Final = "The storage pods that may know of it have not been heard yet: try again."


class ClusterView:
    """The latest known state of tables, partitions and nodes."""

    def __init__(
        self, links: Links, clock: Clock, zone: str, problems: Problems | None = None
    ) -> None:
        """`zone` and `problems` are this process' own. Eventual reads go to its zone first."""
        self.links = links
        self.problems = problems or Problems()
        self.notes = ProblemNotes(clock)  # why the nodes that this process started have ended
        self._has_had_problems = False
        self.nodes: dict[str, NodeView] = {}
        self.tables: dict[str, Table] = {}
        self._newest = NewestDescriptions()
        self.deleted = self._newest.deleted  # by identifier: clients can read only their streams
        self.undeletion_flags: dict[int, int] = {}
        self.with_policies: set[str] = set()  # the names of tables that have resource policies
        self.unconfirmed: set[str] = set()  # tables whose description may be out of date
        self.unconfirmed_since_start: set[str] = set()  # those that some first report had
        self.maps: dict[int, PartitionMap] = {}
        self.hints = LeaderHints()
        self.changes = 0  # grows when partitions, leaders or tables change; not with figures
        self.epoch = 0  # of the latest supervisor that any node has reported
        self.supervisor_host: str | None = None  # of that supervisor; older nodes do not report it
        self.feeds: dict[int, FeedView] = {}  # by partition
        self.old_reads = 0  # eventual reads that a replica served though it may be out of date
        self._clock, self._zone = clock, zone
        self._by_table: dict[int, dict[tuple[str, int], ReportedReplica]] = {}
        self._by_partition: dict[int, ReportedReplica] = {}  # the one that was reported last
        self._changed: set[int] = set()  # identifiers of tables that have changed
        self._believed: set[str] = set()  # the nodes that reported a moment ago
        self._unlisted: set[str] = set()  # silent nodes that the latest list of members lacks
        self._combined_at: dict[str, float] = {}  # when each node's first report was combined
        self._feeds: dict[int, dict[int, FeedView]] = {}
        self._described: dict[int, tuple[bool, Table]] = {}  # and whether a leader says so
        self._found: set[int] = set()  # identifiers of the tables in any node's first report
        links.hello.excluded.listen(self.leave)

    def join(self, node_id: str, zone: str, address: Address) -> None:
        """Add a storage pod or update its address, and keep a link to it."""
        if node_id in self.links.hello.excluded:
            return
        known = self.nodes.get(node_id)
        if known is None:
            self.nodes[node_id] = NodeView(node_id, zone, address)
        else:
            known.address = address
        self.links.connect(node_id, address)

    def met(self, found: Hello, address: Address) -> None:
        """Add the process that answered at this address, if it is a storage pod."""
        if found.role == "node":
            self.join(found.sender_id, found.zone, address)

    def meet(self, members: Mapping[str, Mapping[str, Any]]) -> None:
        """Add the unknown pods of a list of `members`. A known one may have a newer address."""
        for node_id, member in members.items():
            if node_id not in self.nodes and node_id not in self.links.hello.excluded:
                self.join(node_id, member["zone"], Address(member["host"], member["port"]))
                self.nodes[node_id].pod = member.get("pod", "")

    def meet_listed(self) -> None:
        """Add the pods that are known only from other pods' lists of members."""
        for node in self.fresh():
            self.meet(node.members)

    def leave(self, node_id: str) -> None:
        """Forget a pod that is gone for good."""
        node = self.nodes.pop(node_id, None)
        if node is not None:
            for partition_id in tuple(node.replicas):
                self._drop(node, partition_id)
            self._combined_at.pop(node_id, None)
            self.links.disconnect(node_id)
            self.links.hello.marks.forget(node_id)

    def members(self, without: Collection[str] = ()) -> dict[str, dict[str, Any]]:
        """Return the list of members that is sent to the pods, `without` these node ids."""
        return {
            node.node_id: {
                "host": node.address.host,
                "port": node.address.port,
                "zone": node.zone,
                "pod": node.pod,
            }
            for node in self.nodes.values()
            if node.node_id not in without
        }

    def serving(self, name: str) -> Table:
        """Return the table with this name or ARN, if it serves item operations.

        Raises ResourceNotFoundException, ServiceUnavailable.
        """
        found = self.tables.get(name)
        if found is None and name.startswith("arn:"):
            found = self.tables.get(name.rpartition("/")[2])
            if found is not None and found.arn != name:
                found = None
        if found is None or not found.is_served:
            self.check_informed()
            if not self.hears_enough_pods():  # The table may have been created meanwhile.
                raise ServiceUnavailable(NOT_INFORMED)
            raise ResourceNotFoundException("Requested resource not found")
        return found

    def hears_enough_pods(self) -> bool:
        """Return whether the pods that have answered their latest poll know every table."""
        return self.know_every_table({it.node_id for it in self.fresh() if not it.has_missed_poll})

    def know_every_table(self, heard: set[str]) -> bool:
        return heard_zones.know_every_table(self.nodes, heard, self._unlisted)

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

    def feeds_of(self, identifier: int) -> list[FeedView]:
        """Return the feed of each known partition of a table."""
        return list(self._feeds.get(identifier, {}).values())

    def leader(self, partition: PartitionDescriptor) -> str | None:
        """Return the node that is believed to lead the partition."""
        hint = self.hints.by_partition.get(partition.partition_id)
        return None if hint is None else hint.node_id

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

    def leaderless_tables(self) -> list[Table]:
        """Return the tables without a reachable leader. A dead one's report is believed longer."""
        is_up = self.links.is_up
        are_all_up = all(map(is_up, self._believed))
        return [
            table
            for identifier, (has_leader, table) in self._described.items()
            if not has_leader
            or not (are_all_up or any(is_up(it.node_id) for it in self._writers_of(identifier)))
        ]

    def learn_access(self, recorded: Iterable[Table]) -> None:
        """Use these descriptions' policies, tags and deletions from now on, if they are newer."""
        for table in recorded:
            known = self._newest.recorded.get(table.identifier, table)
            if table.access_revision >= known.access_revision:  # Answers may overtake each other.
                self._newest.recorded[table.identifier] = table
                self._changed.add(table.identifier)
        if self._changed:
            self._combine()

    def statistics(self, table: Table) -> TableStatistics:
        """Add up the counts and sizes that the table's partitions have reported."""
        return statistics_of(table, self._counting)

    def _counting(self, identifier: int) -> list[ReportedReplica]:
        """Pick one replica of each partition: its leader, unless that is down or has no count."""
        heard = self.replicas_of(identifier)
        fresh = [each for each in heard if each.node_id in self._believed] or heard
        fresh.sort(key=lambda each: (each.has_counted, each.said["term"], each.said["leads"]))
        return list({each.descriptor.partition_id: each for each in fresh}.values())

    def all_tables(self) -> dict[str, Table]:
        """Return the tables by name. Raises ServiceUnavailable while some may be missing."""
        self.check_informed()
        return self.tables

    def all_know_transactions(self) -> bool:
        return self.all_know(TRANSACTIONS)

    def all_know(self, member: str) -> bool:
        """Return whether all nodes' reports have this member, and so support its feature.

        An older node that is silent counts only while it still belongs to some partition.
        """
        older = {
            node.node_id
            for node in self.nodes.values()
            if node.report and member not in node.report
        }
        return not older or not any(
            node.node_id in older
            or any(of.descriptor.replica_on(old) for of in node.replicas.values() for old in older)
            for node in self.fresh()
        )

    def check_informed(self) -> None:
        """Raise ServiceUnavailable while there may be a partition that no pod has reported."""
        if not self._is_informed():
            raise ServiceUnavailable(NOT_INFORMED)

    def knows_epoch(self) -> bool:
        """Return whether `epoch` can be trusted. One zone may have missed the first supervisor."""
        zones = {self.nodes[node_id].zone for node_id in self._combined_at}
        return self.epoch > 0 or len(zones) > 1

    def _is_informed(self) -> bool:
        late_before = self._clock.monotonic() - FIRST_REPORTS_SECONDS
        return heard_zones.have_reported(self.nodes, self._combined_at, late_before)

    async def first_reports(self, waits: Callable[[], bool]) -> None:
        """Poll while `waits` is true, until all known pods have reported or the rest are late."""
        heard_since: float | None = None
        while waits():
            await self.poll()
            now = self._clock.monotonic()
            if self.fresh():
                heard_since = now if heard_since is None else heard_since
                late = now - heard_since > FIRST_REPORTS_SECONDS
                if late or (len(self.fresh()) == len(self.nodes) and self._is_informed()):
                    return
            await asyncio.sleep(LOOK_SECONDS)

    async def run(self) -> None:
        """Poll each pod by itself until cancelled, so that a silent one delays no other's news.

        In a large pool they hold their answers until they have news.
        """
        while True:
            seconds = min(len(self.nodes) / REPORTS_PER_SECOND - POLL_SECONDS, HELD_SECONDS_MAX)
            if self._is_informed():
                self.long_poll(max(0, seconds))
            else:
                await self.poll()
            await periodic.tick(POLL_SECONDS)

    def long_poll(self, seconds: float) -> None:
        self._combine()
        for node in [each for each in self.nodes.values() if not each.holds_report]:
            self._ask_to_hold(node, seconds)

    async def poll(self, *, eagerly: bool = False) -> None:
        """Ask every pod once and combine the reports; with `eagerly`, after each answer."""
        ask = partial(self._ask_in_poll, [], self._is_informed(), eagerly)
        await asyncio.gather(*map(ask, tuple(self.nodes.values())))
        self._combine()

    async def poll_node(self, node: NodeView, *, with_members: bool) -> None:
        """Take a report that the pod makes after this call, unless it misses the poll."""
        while True:
            book, answer = node.book, await self._request(node, {"members": with_members})
            is_overtaken = node.book != book  # Then the answer is a delta that cannot be applied.
            self._take_answer(node, book, answer)
            if node.has_missed_poll or not is_overtaken:
                break
        self._combine()

    async def _ask_in_poll(
        self, answered: list[NodeView], is_informed: bool, eagerly: bool, node: NodeView
    ) -> None:
        # The members show whether a silent pod has since been removed.
        book, more = node.book, {} if is_informed else {"members": True}
        self._take_answer(node, book, await self._request(node, more))
        answered.append(node)
        if not is_informed and not eagerly and len(self.nodes) > MANY_NODES:
            await asyncio.sleep(LOOK_SECONDS)  # Whole reports take long to combine.
        if (eagerly or not is_informed) and answered[-1] is node:
            self._combine()

    def fresh(self) -> list[NodeView]:
        """Return the pods whose latest report is recent enough to believe."""
        now = self._clock.monotonic() - self.links.grace_seconds
        return [
            node
            for node in self.nodes.values()
            if node.heard_at is not None and now - node.heard_at <= REPORT_AGE_SECONDS_MAX
        ]

    async def ask(
        self, node_id: str, code: OperationCode, body: bytes, seconds: float, partition_id: int = 0
    ) -> Any:
        """Send one request to a node. Return its result as parsed JSON, or None without one."""
        answer = await self.links.request(node_id, partition_id, code, 0, body, seconds)
        return orjson.loads(answer.body) if answer.status is Status.RESULT else None

    def _ask_to_hold(self, node: NodeView, seconds: float) -> None:
        """Ask for a report that the pod may hold for `seconds`. Older releases answer at once."""
        book, node.holds_report = node.book, True

        def answered(pending: Pending[Answer]) -> None:
            node.holds_report = False
            self._take_answer(node, book, pending.result())
            if self._changed and not seconds:
                self._combine()

        self._request(node, {"hold": seconds} if seconds else {}).listen(answered)

    def _request(self, node: NodeView, more: dict[str, Any]) -> Pending[Answer]:
        if node.book is None:  # A whole report, and all pods' may have to be read at once.
            asked, seconds = b"", max(REPORT_SECONDS_MAX, len(self.nodes) * WHOLE_REPORT_SECONDS)
        else:
            if reached := list(filter(self.links.is_up, node.report.get(UNREACHED, ()))):
                more = {**more, "reached": reached}  # Shows whether a node is cut off or dead.
            asked = orjson.dumps({"book": node.book, **more, **self._note()})
            seconds = REPORT_SECONDS_MAX + more.get("hold", 0)
        return self.links.request(node.node_id, 0, OperationCode.REPORT, 0, asked, seconds)

    def _note(self) -> dict[str, Any]:
        """Return the note of this process's problems. A node needs none: its reports have them."""
        self._has_had_problems |= any(self.problems)
        if not self._has_had_problems or self.links.hello.role == "node":
            return {}
        return {NOTE: of_running(self.links.hello, self.problems)}

    def _take_answer(self, node: NodeView, book: list[Any] | None, answer: Answer) -> None:
        node.has_missed_poll = answer.status is not Status.RESULT
        # Two requests may be under way. A delta since an outdated version is incomplete.
        is_current = node.book == book and self.nodes.get(node.node_id) is node
        if answer.status is Status.RESULT and is_current:
            self._take(node, orjson.loads(answer.body))

    def _take(self, node: NodeView, report: dict[str, Any]) -> None:
        """Apply a node's report, which lists its changed replicas or all of them."""
        is_first, node.heard_at = node.heard_at is None, self._clock.monotonic()
        node.pod = report.get("pod", "")
        node.members = report.get("members", node.members)
        if report.get("members"):
            self._unlisted = self.nodes.keys() - node.members.keys()
        self._unlisted.discard(node.node_id)
        started_at = self._clock.now() - report.get("life", 0) / 1000
        here: set[int] = set(report["held"]) if "held" in report else set()
        supervisor = report.get(SUPERVISORS, {})
        if supervisor.get("epoch", 0) >= self.epoch:
            self.epoch = supervisor.get("epoch", 0)
            self.supervisor_host = supervisor.get("host") or self.supervisor_host
        for said in replicas_in(report):
            try:
                replica = parse_replica(node.node_id, said, started_at, self._like(node, said))
            except (ValueError, KeyError, TypeError) as error:
                logger.error("node %s reports what cannot be read: %r", node.node_id, error)
                continue
            here.add(replica.descriptor.partition_id)
            self._keep(node, replica)
            if is_first:
                self._found.add(replica.descriptor.table_identifier)
        if "held" in report or report.get("is_whole", True):
            for partition_id in node.replicas.keys() - here:
                self._drop(node, partition_id)
        for node_id in set(node.report.get(UNREACHED, ())).difference(report.get(UNREACHED, ())):
            self.links.note_sign_of_life(node_id)
        self.links.raise_format_level(report.get(STORED_LEVEL, 0))
        self.links.hello.marks.note(node.node_id, report.get(MARK, 0))
        node.report = report
        node.book = report.get("book")
        if EXCLUDED in report:
            self.links.hello.excluded.learn(report[EXCLUDED])

    def _like(self, node: NodeView, said: dict[str, Any]) -> list[ReportedReplica]:
        """Return known replicas whose descriptor or table `said` may share, to save parsing."""
        descriptor = said["descriptor"]
        partition_id = descriptor["partition_id"]
        of_table = self._by_table.get(descriptor["table_identifier"], {}).values()
        found = node.replicas.get(partition_id), self._by_partition.get(partition_id)
        return [*filter(None, found), *islice(reversed(of_table), 1)]

    def _keep(self, node: NodeView, replica: ReportedReplica) -> None:
        partition_id = replica.descriptor.partition_id
        known = node.replicas.get(partition_id)
        if known is not None and known.said == replica.said:
            return
        is_news = known is None or not replica.routes_like(known)
        if known is not None and is_news:
            self._drop(node, partition_id)
        node.replicas[partition_id] = self._by_partition[partition_id] = replica
        identifier = replica.descriptor.table_identifier
        of_table = self._by_table.setdefault(identifier, {})
        of_table[node.node_id, partition_id] = replica
        if replica.said["leads"]:  # At once: the poll may still wait for the silent old leader.
            self.hints.note(LeaderHint(partition_id, node.node_id, replica.said["term"]))
        if is_news:
            self._changed.add(identifier)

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
        for node_id in fresh - self._combined_at.keys():
            self._combined_at[node_id] = self._clock.monotonic()
        changed, self._changed = self._changed, set()
        self.changes += len(changed)
        for identifier in changed:
            self._combine_table(identifier)
        if changed <= {SYSTEM_IDENTIFIER}:
            if self.unconfirmed:
                self._note_unconfirmed(self.unconfirmed)
            return
        self.hints.keep_only(self.maps.values())
        self.feeds = {key: feed for feeds in self._feeds.values() for key, feed in feeds.items()}
        by_name: dict[str, tuple[bool, Table]] = {}
        for leads, described in self._described.values():
            known = by_name.get(described.name)
            if known is None or (leads, name_order(described)) > (known[0], name_order(known[1])):
                by_name[described.name] = leads, described
        self.tables = {name: described for name, (_, described) in by_name.items()}
        self.undeletion_flags = flags_by_identifier(self.tables.values())
        self.with_policies = names_with_policies(self.tables.values(), self.deleted.values())
        self._note_unconfirmed(self.tables)

    def _note_unconfirmed(self, names: Iterable[str]) -> None:
        is_confirmed, tables = self._newest.is_confirmed, self.tables
        self.unconfirmed = {
            name
            for name in names
            if not is_confirmed(tables[name].identifier, self.replicas_of, self._surely_leads)
        }
        self.unconfirmed_since_start = {
            name for name in self.unconfirmed if tables[name].identifier in self._found
        }

    def _surely_leads(self, replica: ReportedReplica) -> bool:
        """Return whether a lead has lasted: a replaced leader that thaws claims it for a second."""
        since, node = self._combined_at.get(replica.node_id), self.nodes[replica.node_id]
        if since is None or node.heard_at is None or not replica.said.get("serves"):
            return False
        return self.leads(replica) and node.heard_at - since > FIRST_REPORTS_SECONDS

    def _combine_table(self, identifier: int) -> None:
        """Rebuild the map, leaders, feeds and description of one table or global index."""
        replicas = self.replicas_of(identifier)
        self.maps.pop(identifier, None)
        self._feeds.pop(identifier, None)
        self._described.pop(identifier, None)
        if not replicas:
            self._by_table.pop(identifier, None)
            self._newest.forget(identifier)
            self._found.discard(identifier)
            return
        leaders = [each for each in replicas if self.leads(each)]
        led = {id(each.descriptor) for each in leaders}  # A follower that shares one adds nothing.
        reports = [
            PartitionReport(each.node_id, each.descriptor, self.leads(each), each.said["term"])
            for each in (*leaders, *[it for it in replicas if id(it.descriptor) not in led])
        ]
        maps, hints = partition_map.from_reports(reports)
        self.maps.update(maps)
        for hint in hints.by_partition.values():
            self.hints.note(hint)
        if identifier == SYSTEM_IDENTIFIER:
            return  # It is no table, and has no feed.
        # An index's partitions describe the table too, but the table's own are more current.
        own = [each for each in replicas if each.table.identifier == identifier]
        self._feeds[identifier] = newest_feeds(own, maps.get(identifier), self._believed)
        writable = [each.descriptor.partition_id for each in self._writers_of(identifier)]
        if (newest := self._newest.choose(identifier, own, writable)) is not None:
            self._described[identifier] = newest

    def _writers_of(self, identifier: int) -> list[ReportedReplica]:
        """Return the leaders that can store a new description: one frozen for a merge cannot."""
        replicas = self.replicas_of(identifier)
        return [each for each in replicas if self.leads(each) and not each.said.get("frozen_for")]

    def leaders_of(self, identifier: int) -> list[ReportedReplica]:
        """Return the replicas of a table that are believed to lead, in order of their ranges."""
        led = filter(self.leads, self.replicas_of(identifier))
        return sorted(led, key=lambda each: each.descriptor.range.low)

    def leads(self, replica: ReportedReplica) -> bool:
        """Return whether the replica reports that it leads, and its node's report is recent."""
        leads: bool = replica.said["leads"] and replica.node_id in self._believed
        return leads
