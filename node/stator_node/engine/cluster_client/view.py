"""A process's view of the cluster: tables, partitions, leaders and nodes, from pods' reports.

The view polls every storage pod for its report, which holds only what has changed
(`replica_reports.py`), and `partition_view.py` combines the reports. It needs no supervisor, so a
gateway that starts while the supervisor is unavailable finds every table. Routing needs none of the
replicas' figures, so `run` asks for none. Whoever reads figures calls `poll` or `long_poll` first.

A view may be out of date. That is safe for routing, because a replica refuses what it does not
lead or hold. But reports never show that a table does not exist: only `catalog` does, which a
gateway reads again before it denies one (`routing/unknown_tables.py`).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any, Final

import orjson

from stator_core import records
from stator_core.errors import DynamoDBError, ResourceNotFoundException, ServiceUnavailable
from stator_core.json_types import Members
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.cluster_client.catalog_copy import NO_CATALOG, NOT_FOUND
from stator_node.engine.cluster_client.node_report import NodeReport
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_view import PartitionView
from stator_node.engine.cluster_client.problem_notes import NOTE, ProblemNotes, of_running
from stator_node.engine.cluster_client.report_deltas import CHANGES, FIGURES, long_form, of_pod
from stator_node.engine.cluster_client.reports import (
    NodeView,
)
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.links import Address, Answer, Links
from stator_node.interfaces import Clock
from stator_node.pending import Pending
from stator_node.problems import Problems

POLL_SECONDS: Final = 0.25
NEWS_SECONDS: Final = 2 * POLL_SECONDS  # until every gateway that reaches a pod has its news
REPORT_SECONDS_MAX: Final = 1.0
# Before it serves, a gateway waits for the pods that it has found, but not for one that is silent.
FIRST_REPORTS_SECONDS: Final = 3.0
MANY_NODES: Final = 10  # with more, first reports that arrive close together are combined once
WHOLE_REPORT_SECONDS: Final = 0.1  # the timeout of a first report, for each pod of the pool
REPORTS_PER_SECOND = 40  # from a pool without news to one reader; larger pools are long-polled
HELD_SECONDS_MAX: Final = 3.0
LOOK_SECONDS: Final = 0.05
# The names under which parts of a node write the members of its `NodeReport`.
TRANSACTIONS: Final = "transactions"
SUPERVISORS: Final = "supervisors"
RESOURCES: Final = "resources"
EXCLUDED: Final = "excluded"
MARK: Final = "mark"
UNREACHED: Final = "unreached"
SOURCES_OF: Final = "sources_of"
LOG_ROUND: Final = "log_round"
SUPPORTED_LEVEL, STORED_LEVEL, OLDER = "format_level", "stored_format_level", "older_processes"
NOT_AGREED: Final = "The storage pods and the control store differ on this table: try again."


def hold_seconds(nodes: int) -> float:
    """Return for how long the pods of a pool of this size may hold a report that has no news."""
    return max(0.0, min(nodes / REPORTS_PER_SECOND - POLL_SECONDS, HELD_SECONDS_MAX))


class ClusterView(PartitionView):
    """The latest known state of tables, partitions and nodes."""

    def __init__(
        self, links: Links, clock: Clock, zone: str, problems: Problems | None = None
    ) -> None:
        """`zone` and `problems` are this process' own. Eventual reads go to its zone first."""
        super().__init__(links, clock, zone)
        self.problems = problems or Problems()
        self.notes = ProblemNotes(clock)  # why the nodes that this process started have ended
        self._has_had_problems = False
        self.epoch = 0  # of the latest supervisor that any node has reported
        self.supervisor_host: str | None = None  # of that supervisor
        self.old_reads = 0  # eventual reads that a replica served though it may be out of date
        self.on_log_round: Callable[[NodeView], None] | None = None  # called after a new one
        self._first_heard_at: float | None = None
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
            raise self._not_served(name)
        return found

    def _not_served(self, name: str) -> DynamoDBError:
        if self.catalog is None:
            return ServiceUnavailable(NO_CATALOG)
        record = self.catalog.tables.get(name.rpartition("/")[2])
        if record is not None and record.is_served and name in (record.name, record.arn):
            return ServiceUnavailable(NOT_AGREED)
        return ResourceNotFoundException(NOT_FOUND)

    def hears_every_pod(self) -> bool:
        """Return whether some pod is known, and every known one has reported lately."""
        return len(self.nodes) > 0 and len(self.fresh()) == len(self.nodes)

    def check_catalog(self) -> None:
        """Raise ServiceUnavailable while `tables` may lack any table, however old."""
        if self.catalog is None:
            raise ServiceUnavailable(NO_CATALOG)

    def has_first_reports(self) -> bool:
        """Return whether the start is over: every known pod has reported, or the rest are late."""
        if self._first_heard_at is None:
            return False
        is_late = self._clock.monotonic() - self._first_heard_at > FIRST_REPORTS_SECONDS
        return is_late or all(node.has_reported for node in self.nodes.values())

    async def first_reports(self, waits: Callable[[], bool]) -> None:
        """Poll while `waits` is true, until all known pods have reported or the rest are late."""
        heard_since: float | None = None
        while waits():
            await self.poll()
            now = self._clock.monotonic()
            if self.fresh():
                heard_since = now if heard_since is None else heard_since
                late = now - heard_since > FIRST_REPORTS_SECONDS
                if late or self.hears_every_pod():
                    return
            await asyncio.sleep(LOOK_SECONDS)

    async def run(self) -> None:
        """Poll each pod by itself until cancelled, so that a silent one delays no other's news.

        In a large pool they hold their answers until they have news.
        """
        while True:
            if self.has_first_reports():
                self.long_poll(hold_seconds(len(self.nodes)), with_figures=False)
            else:
                await self.poll()
            await periodic.tick(POLL_SECONDS)

    def long_poll(self, seconds: float, *, with_figures: bool = True) -> None:
        """Combine what has arrived, and ask every pod that has no request waiting."""
        self._combine()
        for node in [each for each in self.nodes.values() if not each.holds_report]:
            self._ask_to_hold(node, seconds, with_figures=with_figures)

    async def poll(self, *, eagerly: bool = False) -> None:
        """Ask every pod once and combine the reports; with `eagerly`, after each answer."""
        ask = partial(self._ask_in_poll, [], not self.has_first_reports(), eagerly)
        await asyncio.gather(*map(ask, tuple(self.nodes.values())))
        self._combine()

    async def poll_node(self, node: NodeView) -> None:
        """Take a report that the pod makes after this call, unless it misses the poll."""
        while True:
            book = node.book
            answer = await self._request(node, {}, with_figures=False)
            if self._take_answer(node, book, answer) or node.has_missed_poll or node.book == book:
                break
        self._combine()

    async def _ask_in_poll(
        self, answered: list[NodeView], is_starting: bool, eagerly: bool, node: NodeView
    ) -> None:
        book, more = node.book, {"members": True} if is_starting else {}
        self._take_answer(node, book, await self._request(node, more, with_figures=True))
        answered.append(node)
        if is_starting and not eagerly and len(self.nodes) > MANY_NODES:
            await asyncio.sleep(LOOK_SECONDS)  # Whole reports take long to combine.
        if (eagerly or is_starting) and answered[-1] is node:
            self._combine()

    async def ask(
        self, node_id: str, code: OperationCode, body: bytes, seconds: float, partition_id: int = 0
    ) -> Any:
        """Send one request to a node. Return its result as parsed JSON, or None without one."""
        answer = await self.links.request(node_id, partition_id, code, 0, body, seconds)
        return orjson.loads(answer.body) if answer.status is Status.RESULT else None

    def _ask_to_hold(self, node: NodeView, seconds: float, *, with_figures: bool) -> None:
        """Ask for a report that the pod may hold for `seconds`."""
        book, node.holds_report = node.book, True

        def answered(pending: Pending[Answer]) -> None:
            node.holds_report = False
            self._take_answer(node, book, pending.result())
            if self._changed and not seconds:
                self._combine()

        more = {"hold": seconds} if seconds else {}
        self._request(node, more, with_figures=with_figures).listen(answered)

    def _request(
        self, node: NodeView, more: dict[str, Any], *, with_figures: bool
    ) -> Pending[Answer]:
        if node.book is None:  # A whole report, and all pods' may have to be read at once.
            asked, seconds = b"", max(REPORT_SECONDS_MAX, len(self.nodes) * WHOLE_REPORT_SECONDS)
        else:
            if reached := list(filter(self.links.is_up, node.report.unreached)):
                more = {**more, "reached": reached}  # Shows whether a node is cut off or dead.
            figures = node.figures_version if with_figures else None
            asked = orjson.dumps({"book": node.book, FIGURES: figures, **more, **self._note()})
            seconds = REPORT_SECONDS_MAX + more.get("hold", 0)
        return self.links.request(node.node_id, 0, OperationCode.REPORT, 0, asked, seconds)

    def _note(self) -> dict[str, Any]:
        """Return the note of this process's problems. A node needs none: its reports have them."""
        self._has_had_problems |= any(self.problems)
        if not self._has_had_problems or self.links.hello.role == "node":
            return {}
        return {NOTE: of_running(self.links.hello, self.problems)}

    def _take_answer(self, node: NodeView, book: list[Any] | None, answer: Answer) -> bool:
        """Apply the answer to a request that knew version `book`. Return whether it was usable."""
        node.has_missed_poll = answer.status is not Status.RESULT
        if node.has_missed_poll or self.nodes.get(node.node_id) is not node:
            return False
        report = orjson.loads(answer.body)
        # Two requests may be under way, and the other's answer may be the newer one.
        if node.book != book and not node.is_continued_by(report):
            return False
        self._take(node, long_form(report, node))
        if node.book is not None and (FIGURES in report or CHANGES not in report):
            node.figures_version = node.book[1]
        return True

    def _take(self, node: NodeView, answer: Members) -> None:
        """Apply a report in its long form, which lists a node's changed replicas or all of them."""
        node.heard_at = self._clock.monotonic()
        if self._first_heard_at is None:
            self._first_heard_at = node.heard_at
        before, node.received = node.report, of_pod(answer)
        report = node.report = records.from_json(NodeReport, node.received)
        node.pod = report.pod
        node.members = answer.get("members", node.members)
        if report.supervisors.epoch >= self.epoch:
            self.epoch = report.supervisors.epoch
            self.supervisor_host = report.supervisors.host or self.supervisor_host
        self._take_replicas(node, answer)
        for node_id in set(before.unreached).difference(report.unreached):
            self.links.note_sign_of_life(node_id)
        self.links.raise_format_level(report.stored_format_level)
        self.links.hello.marks.note(node.node_id, report.mark)
        is_new_round = report.log_round is not None and report.log_round != before.log_round
        if is_new_round and self.on_log_round is not None:
            self.on_log_round(node)
        node.book = answer.get("book")
        if report.excluded is not None:
            self.links.hello.excluded.learn(report.excluded)
