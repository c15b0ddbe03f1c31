"""Receives all of a pod's frames, and answers the requests for its report and for joining.

The supervisor, `stator cluster` and peers send the codes from 32 up, and get JSON. Each request is
safe to repeat: it names the wanted state, and succeeds if that holds already. The pod obeys only
what fits its own log, so nobody outside decides a range or a member (`partitions/changes.py`).

Other kinds of request `register` here, in `storage_node/node.py`. The rest go to
`partition_requests.py`.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import orjson

from stator_core import problems
from stator_core.raft.refusals import NotLeader, Refusal
from stator_node import machine
from stator_node.engine.cluster_client.members import ClusterMembers
from stator_node.engine.cluster_client.operation_codes import OperationCode, name_of
from stator_node.engine.cluster_client.problem_notes import NOTE, NOTES, ProblemNotes
from stator_node.engine.cluster_client.report_deltas import FIGURES
from stator_node.engine.cluster_client.view import MARK, SUPERVISORS
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.replicas.snapshot_transfer import ChunkRefused
from stator_node.engine.storage_node.held_reports import HeldReports
from stator_node.engine.storage_node.partition_load import PartitionLoads
from stator_node.engine.storage_node.replica_reports import (
    POD_NEWS,
    UNASKED_SECONDS,
    ReplicaReports,
    known_version,
)
from stator_node.engine.storage_node.requests.control_requests import OK, Handler
from stator_node.engine.storage_node.requests.epoch_requests import EpochRequests
from stator_node.engine.storage_node.requests.partition_requests import (
    OF_BACKGROUND,
    OF_CLIENTS,
    PartitionRequests,
    redirect,
)
from stator_node.engine.system_partition.epochs import COMMANDS
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.links import Answer
from stator_node.engine.transport.server import OwnRequest, Request
from stator_node.movable_clock import MovableClock
from stator_node.pending import Pending
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

logger = logging.getLogger(__name__)


class NodeRequests:
    """The `transport.server.Inbound` of a storage pod."""

    def __init__(
        self,
        host: ReplicaHost,
        items: PartitionRequests,
        loads: PartitionLoads,
        members: ClusterMembers,
        reports: ReplicaReports,
    ) -> None:
        self._reports = reports
        self._held_reports = HeldReports(host, reports, lambda: self._told(POD_NEWS))
        self._pod_noted_at = -math.inf  # when the reports last got all of `_pod`
        self._members = members
        self._host = host
        self._items = items
        self._loads = loads
        self._epochs = EpochRequests(host)
        self.notes = ProblemNotes(host.clock)
        # Further members of every report.
        self.reported: dict[str, Callable[[], Any]] = {SUPERVISORS: self._epochs.report}
        # Called with the nodes that this one cannot reach, but the asker of a report can.
        self.on_reached: list[Callable[[list[str]], None]] = []
        self._handlers: dict[int, Handler] = {}
        self.register(
            {
                OperationCode.REPORT: self._report,
                OperationCode.JOIN: self._join,
                OperationCode.TELL_ADDRESSES: self._tell_addresses,
                OperationCode.WITH_EPOCH: self._with_epoch,
                OperationCode.MOVE_CLOCK: self._move_clock,
                # `traced_requests.py` takes it before, where tracing is on.
                OperationCode.TRACE: lambda request: request.answer(Status.UNAVAILABLE, b""),
            }
        )

    def register(self, handlers: Mapping[int, Handler]) -> None:
        """Register the handlers of these codes. Raises ValueError if one is taken."""
        self._items.claim(handlers)
        self._handlers.update(handlers)

    def raft_received(self, sender: Hello, partition_id: int, message: bytes) -> None:
        self._host.raft_received(sender, partition_id, message)

    def request_received(self, _sender: Hello, request: Request) -> None:
        operation = request.operation
        if operation in COMMANDS and not self._epochs.admits(request):
            return
        if operation in self._handlers:
            self._handle(request)
        else:
            self._items.receive(request)

    def log_slow(self, request: Request, status: Status, began: float) -> None:
        """Log a slow request on behalf of a client. Many others are meant to take long."""
        if request.operation not in OF_CLIENTS - OF_BACKGROUND:
            return
        hosted = self._host.partitions.get(request.partition_id)
        if hosted is None or hosted.state is None or not SLOW_REQUESTS.admits_line():
            return
        fields = {
            "operation": name_of(request.operation),
            "table": hosted.state.table.name,
            "index": hosted.state.index.name if hosted.state.index else "",
            "partition": request.partition_id,
            "node": self._host.links.hello.sender_id,
            "role": "leader" if hosted.raft.leads else "follower",
            "outcome": status.name.lower(),
            "total": SLOW_REQUESTS.now() - began,
        }
        SLOW_REQUESTS.write("slow storage request", fields, began)

    def _with_epoch(self, request: Request) -> None:
        if (command := self._epochs.unwrapped(request)) is not None:
            (self._handle if command.operation in self._handlers else self._items.handle)(command)

    def _handle(self, request: Request) -> None:
        try:
            self._handlers[request.operation](request)
        except NotLeader:
            hosted = self._host.partitions[request.partition_id]
            if hosted.state is None:  # Without a state it knows no leader to redirect to.
                request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": "no state here yet"}))
            else:
                request.answer(Status.REDIRECT, redirect(hosted))
        except (Refusal, ChunkRefused, ValueError, KeyError) as error:
            reason = orjson.dumps({"reason": str(error)})
            request.answer(Status.UNAVAILABLE, reason)

    def own(self, partition_id: int, operation: int, flags: int, body: bytes) -> Pending[Answer]:
        """Answer a request of this pod to itself."""
        pending: Pending[Answer] = Pending()

        def settle(status: Status, answer: bytes) -> None:
            if not pending.done:
                pending.resolve(Answer(status, answer))

        request = OwnRequest(partition_id, operation, flags, body, settle)
        self.request_received(self._host.links.hello, request)
        return pending

    def _report(self, request: Request) -> None:
        """Answer with what has changed since the version that the asker knows."""
        known = known_version(request.body)
        asked = {} if known is None else orjson.loads(request.body)
        if reached := asked.get("reached"):
            for listener in self.on_reached:
                listener(reached)
        if NOTE in asked:
            self.notes.take(asked[NOTE])

        known_figures = asked.get(FIGURES)
        with_figures = known is None or known_figures is not None

        def answer() -> None:
            self._note_pod(with_figures=with_figures)
            news = self._reports.since(known, known_figures)
            if known is None or asked.get("members"):
                news["members"] = self._members.known  # a starting process must know whom to ask
            request.answer(Status.RESULT, orjson.dumps(news))

        if known is not None and isinstance(seconds := asked.get("hold"), int | float):
            self._held_reports.hold(known, seconds, answer, with_figures=with_figures)
        else:
            self._reports.look(known, with_figures=with_figures)
            answer()

    def _note_pod(self, *, with_figures: bool) -> None:
        """Gateways ask often and read little, so most members may be some seconds old for them."""
        now = self._host.clock.monotonic()
        if with_figures or now - self._pod_noted_at >= UNASKED_SECONDS:
            self._reports.note_pod(self._pod(), is_whole=True)
            self._pod_noted_at = now
        else:
            self._reports.note_pod(self._told((*POD_NEWS, MARK)) | self._health(), is_whole=False)

    def summary(self) -> dict[str, Any]:
        """Return the part of `report` that this pod's metrics need."""
        return {**self._pod(), "partitions": self._loads.summaries(self._host.partitions)}

    def report(self) -> dict[str, Any]:
        """Return a fresh description of all that this pod holds."""
        return {**self._pod(), "partitions": self._reports.all()}

    def _told(self, names: Iterable[str]) -> dict[str, Any]:
        return {name: self.reported[name]() for name in names if name in self.reported}

    def _health(self) -> dict[str, Any]:
        """Return how the pod is. `life` is the monotonic milliseconds since its start."""
        return {
            "ending": self._host.is_ending,
            "problems": problems.to_json(self._host.problems),
            "life": self._host.now() - self._host.started_at,
        }

    def _pod(self) -> dict[str, Any]:
        """Return the report's part on the pod itself."""
        copied = [
            each for each in self._host.partitions.values() if each.rebuilding or each.state is None
        ]
        empty = [each for each in copied if each.state is None]
        return {
            **self._told(self.reported),
            **self._health(),
            "node_id": self._host.node_id,
            "zone": self._host.links.hello.zone,
            "pod": machine.host_name(),
            NOTES: self.notes.report(),
            "free_bytes": self._loads.free_bytes(),
            "sealed": sorted(self._host.seals.revisions),
            "rebuilding": [hosted.partition_id for hosted in copied],
            "empty": [
                {"partition_id": hosted.partition_id, "replica_id": hosted.replica_id}
                for hosted in empty
            ],
        }

    def _join(self, request: Request) -> None:
        """Store the cluster's members and their addresses."""
        self._members.learn(orjson.loads(request.body))
        request.answer(Status.RESULT, OK)

    def _tell_addresses(self, request: Request) -> None:
        """Add addresses, so that the system partition's replicas meet before a supervisor leads."""
        self._members.learn(self._members.known | orjson.loads(request.body))
        request.answer(Status.RESULT, OK)

    def _move_clock(self, request: Request) -> None:
        """Move the test clock ahead. A pod that was started without --test-clock refuses."""
        clock = self._host.clock
        if not isinstance(clock, MovableClock):
            raise ValueError("this pod's clock is not moved: it runs without --test-clock")
        clock.follow(float(orjson.loads(request.body)))
        request.answer(Status.RESULT, OK)
