"""Gives the tasks of jobs to storage nodes, asks them for each step, and moves one that is stuck.

The control role runs a task itself in one process, while a node is of a release without tasks, and
where the source is in another Region. It also does once a node has failed at it: a node may lack a
key or a permission, so only the control role's own failure ends a job.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

import orjson

from stator_core.engine.full_disk import SPARED_MEBIBYTES
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.ingestion import file_sinks
from stator_node.engine.transport.frame_format import Status
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.jobs.facts import (
    TaskFacts,
)
from stator_node.features.backups.jobs.item_sinks import TASKS
from stator_node.features.backups.jobs.jobs import FOR_TURN, AnyJob
from stator_node.features.backups.jobs.tasks import ANSWER_SECONDS, Json, Step, TaskRunner
from stator_node.pending import wait

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView, NodeView

logger = logging.getLogger(__name__)

OWN = ""  # in place of a node's id
TASKS_MAX = 4  # on one node: each holds two slices, a cache and maybe a file in memory
REQUEST_SECONDS = ANSWER_SECONDS + 4.0
LOOK_SECONDS = 0.1
LEADER_SECONDS = 3.0  # so long a task waits to be given to its partition's leader
STUCK_SECONDS = 60.0  # then another node is tried
NO_NODE = "no storage node answers"


@dataclass(frozen=True, slots=True)
class Task:
    """It writes to the table `fills`, from the hash `place` on. `reader`: of another Region.

    Nodes get it only while all of them have the member `needs` in their reports.
    """

    share: int
    facts: TaskFacts
    fills: int | None = None
    place: int | None = None
    reader: Reader | None = None
    needs: str = TASKS


class Workers:
    """`view` None: one process."""

    def __init__(self, own: TaskRunner, view: ClusterView | None) -> None:
        self.own = own
        self.view = view
        self.tasks: Counter[str] = Counter()  # by node
        self._waits: dict[tuple[str, str], dict[int, str]] = {}  # by job and share

    @property
    def count(self) -> int:
        """Into how many shares a large job is worth dividing."""
        from stator_core.engine.placement.first_partitions import WRITERS_MIN

        return 1 if self.view is None else max(WRITERS_MIN, len(self.view.nodes))

    def suit_files(self, table: Table, size: int) -> bool:
        """Whether about so many bytes should fill a new table as table files (`file_sinks.py`)."""
        is_known = self.view is None or self.view.all_know(file_sinks.RUNS)
        return is_known and table.is_plain and size >= file_sinks.TABLE_BYTES_MIN

    async def run(
        self, job: AnyJob, task: Task, progress: Json, note: Callable[[Step], Awaitable[None]]
    ) -> None:
        """To its end. `note` saves each step before the next begins. Raises what ends the task."""
        assignment = _Assignment(self, job, task)
        try:
            while not progress["is_done"]:
                answer = await assignment.ask(progress)
                self._show(job, task.share, answer.get("waits_for"))
                if "progress" in answer:
                    progress = answer["progress"]
                    await note(Step(**answer))
        finally:
            assignment.give_to(None)
            self._show(job, task.share, None)

    def _show(self, job: AnyJob, share: int, waits_for: str | None) -> None:
        """A job waits for whatever one of its shares does."""
        waits = self._waits.pop((job.kind, job.name), {})
        if waits_for is None:
            waits.pop(share, None)
        else:
            waits[share] = waits_for
        job.waits_for = min(waits.values(), key=lambda each: each == FOR_TURN, default=None)
        if waits:
            self._waits[job.kind, job.name] = waits


class _Assignment:
    """Which process has one task."""

    def __init__(self, workers: Workers, job: AnyJob, task: Task) -> None:
        self._workers = workers
        self._task = task
        self._id = {"id": [job.kind, job.name, task.share]}
        self._view = None if task.reader else workers.view  # None: no node is asked
        self._node_id: str | None = None
        self._now = asyncio.get_running_loop().time
        self._began_at = self._unhindered_at = self._now()

    async def ask(self, progress: Json) -> Json:
        """An answer of `tasks.py`."""
        request = self._id | {"facts": self._task.facts, "progress": progress}
        if (answer := self._full_disk() or self._lost_partition() or self._assign()) is not None:
            await asyncio.sleep(LOOK_SECONDS)
        elif self._node_id == OWN:
            answer = await self._workers.own.answer(request, self._task.reader)
        else:
            answer = await self._ask_node(request)
        if not answer.get("waits_for"):
            self._unhindered_at = self._now()
        return answer

    def give_to(self, node_id: str | None) -> None:
        workers, before = self._workers, self._node_id
        if node_id == before:
            return
        if before == OWN:
            workers.own.end(self._id)
        elif before is not None and workers.view is not None:
            workers.tasks -= Counter([before])
            body = orjson.dumps(self._id)
            workers.view.links.request(before, 0, OperationCode.TASK, 0, body, REQUEST_SECONDS)
        if node_id:
            workers.tasks[node_id] += 1
        self._node_id, self._unhindered_at = node_id, self._now()

    async def _ask_node(self, request: Json) -> Json:
        assert self._view is not None and self._node_id is not None
        node_id, body = self._node_id, orjson.dumps(request)
        asked = self._view.links.request(node_id, 0, OperationCode.TASK, 0, body, REQUEST_SECONDS)
        if (answer := await wait(asked)).status is not Status.RESULT:
            await asyncio.sleep(LOOK_SECONDS)
            return {"waits_for": f"storage node {node_id} does not answer"}
        found: Json = orjson.loads(answer.body)
        if "failed" in found:
            said = "%s %r has failed on node %s, and the supervisor tries it: %s"
            logger.warning(said, *self._id["id"][:2], node_id, found["failed"])
            self._view = None
        return found

    def _full_disk(self) -> Json | None:
        """A leader knows only its own disk."""
        view, table = self._workers.view, self._task.fills
        for node in view.fresh() if view and table is not None else ():
            room = node.report["free_bytes"] - node.report.get("reserve_bytes", 0)
            if room < SPARED_MEBIBYTES << 20 and _has_any_of(node, table):
                said = f"The disk of {node.node_id} has less than {SPARED_MEBIBYTES} MiB left"
                return {"waits_for": f"{said}: make room."}
        return None

    def _lost_partition(self) -> Json | None:
        """Replicas that lack a table file are rebuilt, and too many of them elect no leader."""
        view, table = self._workers.view, self._task.fills
        rebuilding = Counter[int]()
        for each in view.replicas_of(table) if view and table is not None else ():
            if not (each.said.get("rebuilding") and each.table.is_being_filled):
                continue
            number, voters = each.descriptor.partition_id, each.descriptor.voters
            rebuilding[number] += any(voter.node_id == each.node_id for voter in voters)
            if 2 * rebuilding[number] > len(voters):
                said = f"Most replicas of partition {number} have lost their data"
                return {"waits_for": f"{said}: begin anew if that lasts."}
        return None

    def _assign(self) -> Json | None:
        """None: a process has it. Else the answer for now."""
        view, tasks, needs = self._view, self._workers.tasks, self._task.needs
        if view is None or not view.all_know(needs):
            self.give_to(OWN)
            return None
        able = [
            node.node_id
            for node in view.fresh()
            if needs in node.report and view.links.is_up(node.node_id) and not node.report["ending"]
        ]
        is_stuck = self._now() - self._unhindered_at > STUCK_SECONDS
        if self._node_id in able and not is_stuck:
            return None
        free = [each for each in able if each != self._node_id and tasks[each] < TASKS_MAX]
        if not free:
            return None if self._node_id in able else {"waits_for": FOR_TURN if able else NO_NODE}
        chosen = min(free, key=tasks.__getitem__)
        if self._task.fills is not None and self._task.place is not None:
            partition = view.partition_of(self._task.fills, self._task.place)
            leader = view.leader(partition) if partition else None
            if leader is None and self._now() - self._began_at < LEADER_SECONDS:
                return {"waits_for": None}
            if leader is not None and leader in free and tasks[leader] <= tasks[chosen] + 1:
                chosen = leader
        self.give_to(chosen)
        return None


def _has_any_of(node: NodeView, identifier: int | None) -> bool:
    return any(each.table.identifier == identifier for each in node.replicas.values())
