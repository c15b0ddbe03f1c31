"""A process's view of the cluster: tables, partitions, leaders and nodes, from pods' reports.

The view polls every storage pod for its report, which holds only what has changed
(`replica_reports.py`), and `partition_view.py` combines the reports. It needs no supervisor, so a
gateway that starts while the supervisor is unavailable finds every table. Routing needs none of the
replicas' figures, so `run` asks for none. Whoever reads figures calls `poll` or `long_poll` first.

A view may be out of date. That is safe for routing, because a replica refuses what it does not
lead or hold. But no replica can correct "there is no such table", so the view says that only once
enough zones have reported (`check_informed`). Otherwise a gateway that had heard only a new, empty
pod would answer ResourceNotFoundException for tables that exist. A gateway also polls again
before it denies a table (`routing/unknown_tables.py`).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any, Final

import orjson

from stator_core import records
from stator_core.errors import ResourceNotFoundException, ServiceUnavailable
from stator_core.json_types import Members
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.cluster_client import heard_zones
from stator_node.engine.cluster_client.node_report import NodeReport
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_view import FIRST_REPORTS_SECONDS, PartitionView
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
LOG_ROUND: Final = "log_round"
SUPPORTED_LEVEL, STORED_LEVEL, OLDER = "format_level", "stored_format_level", "older_processes"
NOT_INFORMED: Final = "The storage pods that may know of it have not been heard yet: try again."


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
        self._unlisted: set[str] = set()  # silent nodes that the latest list of members lacks
        self._left: set[str] = set()  # nodes that are gone, though a list of members may name them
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
            self._left.add(node_id)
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

    def hears_every_pod(self) -> bool:
        """Return whether some pod is known, and every known one has reported lately."""
        return len(self.nodes) > 0 and len(self.fresh()) == len(self.nodes)

    def hears_enough_pods(self) -> bool:
        """Return whether the pods that have answered their latest poll know every table."""
        return self.know_every_table({it.node_id for it in self.fresh() if not it.has_missed_poll})

    def know_every_table(self, heard: set[str]) -> bool:
        left = self._left.union(self.links.hello.excluded) - self.nodes.keys()
        return heard_zones.know_every_table(self.nodes, heard, self._unlisted | left)

    def all_tables(self) -> dict[str, Table]:
        """Return the tables by name. Raises ServiceUnavailable while some may be missing."""
        self.check_informed()
        return self.tables

    def check_informed(self) -> None:
        """Raise ServiceUnavailable while there may be a partition that no pod has reported."""
        if not self._is_informed():
            raise ServiceUnavailable(NOT_INFORMED)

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
            if self._is_informed():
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
        ask = partial(self._ask_in_poll, [], self._is_informed(), eagerly)
        await asyncio.gather(*map(ask, tuple(self.nodes.values())))
        self._combine()

    async def poll_node(self, node: NodeView, *, with_members: bool) -> None:
        """Take a report that the pod makes after this call, unless it misses the poll."""
        while True:
            book = node.book
            answer = await self._request(node, {"members": with_members}, with_figures=False)
            if self._take_answer(node, book, answer) or node.has_missed_poll or node.book == book:
                break
        self._combine()

    async def _ask_in_poll(
        self, answered: list[NodeView], is_informed: bool, eagerly: bool, node: NodeView
    ) -> None:
        # The members show whether a silent pod has since been removed.
        book, more = node.book, {} if is_informed else {"members": True}
        self._take_answer(node, book, await self._request(node, more, with_figures=True))
        answered.append(node)
        if not is_informed and not eagerly and len(self.nodes) > MANY_NODES:
            await asyncio.sleep(LOOK_SECONDS)  # Whole reports take long to combine.
        if (eagerly or not is_informed) and answered[-1] is node:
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
        is_first, node.heard_at = node.heard_at is None, self._clock.monotonic()
        before, node.received = node.report, of_pod(answer)
        report = node.report = records.from_json(NodeReport, node.received)
        node.pod = report.pod
        node.members = answer.get("members", node.members)
        if answer.get("members"):
            self._unlisted = self.nodes.keys() - node.members.keys()
        self._unlisted.discard(node.node_id)
        if report.supervisors.epoch >= self.epoch:
            self.epoch = report.supervisors.epoch
            self.supervisor_host = report.supervisors.host or self.supervisor_host
        self._take_replicas(node, answer, is_first=is_first)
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
