"""Asks the other nodes how they are, and answers that question for this one.

A node asks only while it needs to know: when it must hand over leaderships, when its syncs are
late or slow, or when a disk is full. A node answers only after it has synced a small write, so an
answer also proves that its disk works now. Question and answer say how full the sender's disk is.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Container
from dataclasses import dataclass
from functools import partial

import orjson

from stator_core import problems
from stator_core.engine.full_disk import Space
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request

ASK_SECONDS = 0.2  # between a peer's answer and the next question
ANSWER_SECONDS_MAX = 10.0
BELIEVED_SECONDS = 1.0  # An older answer says nothing about a disk.


@dataclass(frozen=True, slots=True)
class _Answer:
    received_at: float
    may_lead: bool
    sync_seconds: float


class PeerHealth:
    """The latest answers of the peers."""

    def __init__(self, host: ReplicaHost, view: ClusterView) -> None:
        self._host = host
        self._view = view
        self._answers: dict[str, _Answer] = {}
        self._asked: set[str] = set()
        self.full: dict[str, Space] = {}  # the peers that last said that they lack room
        self.on_space_changed: Callable[[], None] = lambda: None

    def in_reach(self) -> list[str]:
        own, links = self._host.node_id, self._host.links
        return [each for each in self._view.nodes if each != own and links.is_up(each)]

    def ask(self, seconds: float = ASK_SECONDS, only: Container[str] | None = None) -> None:
        """Ask each peer that has no question open and has not answered within these seconds."""
        host, code = self._host, OperationCode.NODE_HEALTH
        body = self._question()
        for node_id in self.in_reach():
            is_due = node_id not in self._asked and self._answer_of(node_id, seconds) is None
            if is_due and (only is None or node_id in only):
                self._asked.add(node_id)
                answered = partial(self._answered, node_id)
                host.links.ask(node_id, 0, code, 0, body, ANSWER_SECONDS_MAX, answered)

    async def time_syncs(self) -> list[float]:
        """Return how many seconds each peer takes to sync and answer, or infinity if too many."""
        host, began = self._host, self._host.loop.time()
        asked = OperationCode.NODE_HEALTH, 0, self._question(), BELIEVED_SECONDS

        async def seconds_of(node_id: str) -> float:
            answer = await host.links.request(node_id, 0, *asked)
            return host.loop.time() - began if answer.status is Status.RESULT else math.inf

        return await asyncio.gather(*map(seconds_of, self.in_reach()))

    def _question(self) -> bytes:
        return orjson.dumps({"node_id": self._host.node_id, "space": self._host.space})

    def has_synced(self, node_id: str) -> bool:
        """Return whether the peer has just answered, and so could store a vote."""
        return self._answer_of(node_id) is not None

    def may_lead(self, node_id: str) -> bool:
        """Return whether the peer can be reached, and has not just said that it should not lead."""
        answer = self._answer_of(node_id)
        return self._host.links.is_up(node_id) and (answer is None or answer.may_lead)

    def sync_seconds(self) -> tuple[float, ...]:
        """Return the slowest recent sync of each peer that has just answered."""
        answers = map(self._answer_of, self._view.nodes)
        return tuple(each.sync_seconds for each in answers if each is not None)

    def answer(self, request: Request) -> None:
        """Handle a peer's question."""
        host, asked = self._host, orjson.loads(request.body)
        self._note_space(asked["node_id"], Space(asked["space"]))

        def synced() -> None:
            said = {
                "problems": problems.to_json(host.problems),
                "space": host.space,
                "ending": host.is_ending,
                "sync_seconds": host.sync.times.slowest_seconds,
            }
            request.answer(Status.RESULT, orjson.dumps(said))

        host.sync.probe(synced)

    def _note_space(self, node_id: str, space: Space) -> None:
        if self.full.get(node_id, Space.AMPLE) is space:
            return
        if space is Space.AMPLE:
            del self.full[node_id]
        else:
            self.full[node_id] = space
        self.on_space_changed()

    def _answer_of(self, node_id: str, seconds: float = BELIEVED_SECONDS) -> _Answer | None:
        answer = self._answers.get(node_id)
        is_recent = answer and self._host.clock.monotonic() - answer.received_at < seconds
        return answer if is_recent else None

    def _answered(self, node_id: str, status: Status, body: bytes) -> None:
        self._asked.discard(node_id)
        now = self._host.clock.monotonic()
        if status is Status.RESULT:
            said = orjson.loads(body)
            is_unfit = problems.forbid_leading(problems.from_json(said["problems"]))
            may_lead = not (is_unfit or said["ending"])
            self._answers[node_id] = _Answer(now, may_lead, said["sync_seconds"])
            self._note_space(node_id, Space(said["space"]))
