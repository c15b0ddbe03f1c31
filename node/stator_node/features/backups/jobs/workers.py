"""Gives the tasks of jobs to storage nodes, asks them for each step, and moves one that is stuck.

The control role runs a task itself in one process, while a node lacks the object store's flags,
and where the source is in another Region. It also does once a node has failed at it: a node may
lack a key or a permission, so only the control role's own failure ends a job.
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
from stator_core.engine.placement.first_partitions import WRITERS_MIN
from stator_core.json_types import Json
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reports import cover_all_hashes
from stator_node.engine.ingestion import file_sinks
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.jobs.facts import TaskFacts
from stator_node.features.backups.jobs.jobs import FOR_TURN, AnyJob
from stator_node.features.backups.jobs.tasks import ANSWER_SECONDS, Step, TaskRunner

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.reports import NodeView
    from stator_node.engine.cluster_client.view import ClusterView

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
    """One share of a job. If it writes, `fills` is its table's identifier, `place` its first hash.

    `reader` is set for a source in another Region.
    """

    share: int
    facts: TaskFacts
    fills: int | None = None
    place: int | None = None
    reader: Reader | None = None
    needs_store: bool = True


class Workers:
    """Runs every task in this process, which holds the items."""

    def __init__(self, own: TaskRunner) -> None:
        self.own = own
        self._waits: dict[tuple[str, str], dict[int, str]] = {}  # by job and share

    @property
    def count(self) -> int:
        """The number of shares into which a large job is worth dividing."""
        return 1

    def partitions_of(self, table: Table) -> int:
        """Return how many partitions a new table gets."""
        return 1

    def suit_files(self, table: Table, size: int) -> bool:
        """Return whether so many bytes should fill a new table as table files (`file_sinks.py`)."""
        return table.is_plain and file_sinks.is_large(size)

    def defer_indexes(self, table: Table, size: int) -> bool:
        """Return whether a new table's indexes should be filled after its items."""
        return False  # One process writes the entries with their item.

    def is_described(self, table: Table) -> bool:
        """Return whether all partitions of a table have this description."""
        return True

    def reported(self, table: Table) -> list[Table]:
        """Return how a table's replicas have last described it."""
        return []

    def all_answer(self, table: Table) -> bool:
        """Return whether `reported` has the present word of every partition of the table."""
        return True

    def is_gone(self, table: Table) -> bool:
        """Return whether all nodes answer, and none has a replica of this table."""
        return False

    def _assignment(self, job: AnyJob, task: Task) -> _OwnAssignment:
        return _OwnAssignment(self.own, job, task)

    async def run(
        self, job: AnyJob, task: Task, progress: Json, note: Callable[[Step], Awaitable[None]]
    ) -> None:
        """Run a task to its end. `note` saves each step before the next. Raises what fails it."""
        assignment = self._assignment(job, task)
        try:
            while not progress["is_done"]:
                answer = await assignment.ask(progress)
                self._show(job, task.share, answer.get("waits_for"))
                if "progress" in answer:
                    progress = answer["progress"]
                    await note(Step(**answer))
        finally:
            assignment.end()
            self._show(job, task.share, None)

    def _show(self, job: AnyJob, share: int, waits_for: str | None) -> None:
        """Note why a share waits. The job shows one share's reason, a fault before a turn."""
        waits = self._waits.pop((job.kind, job.name), {})
        if waits_for is None:
            waits.pop(share, None)
        else:
            waits[share] = waits_for
        job.waits_for = min(waits.values(), key=lambda each: each == FOR_TURN, default=None)
        if waits:
            self._waits[job.kind, job.name] = waits


class NodeWorkers(Workers):
    """Gives tasks to the storage nodes of a cluster."""

    def __init__(self, view: ClusterView, own: TaskRunner) -> None:
        super().__init__(own)
        self.view = view
        self.tasks: Counter[str] = Counter()  # by node

    @property
    def count(self) -> int:
        return max(WRITERS_MIN, len(self.view.nodes))

    def partitions_of(self, table: Table) -> int:
        return table.partitions_on_creation

    def defer_indexes(self, table: Table, size: int) -> bool:
        return self.suit_files(table, size)

    def is_described(self, table: Table) -> bool:
        leaders = self.view.leaders_of(table.identifier)
        return cover_all_hashes(
            each.descriptor.range for each in leaders if each.has_applied(table)
        )

    def reported(self, table: Table) -> list[Table]:
        return [each.table for each in self.view.replicas_of(table.identifier)]

    def all_answer(self, table: Table) -> bool:
        view = self.view
        led = (each.descriptor.range for each in view.leaders_of(table.identifier))
        return cover_all_hashes(led) or view.hears_every_pod()

    def is_gone(self, table: Table) -> bool:
        view = self.view
        return view.hears_every_pod() and not view.replicas_of(table.identifier)

    def _assignment(self, job: AnyJob, task: Task) -> _Assignment:
        return _Assignment(self, job, task)


class _OwnAssignment:
    """A task that this process runs."""

    def __init__(self, own: TaskRunner, job: AnyJob, task: Task) -> None:
        self._own = own
        self._task = task
        self._id = {"id": [job.kind, job.name, task.share]}

    async def ask(self, progress: Json) -> Json:
        """Ask for the step after `progress`. `tasks.py` describes the answer."""
        return await self._own.answer(self._request(progress), self._task.reader)

    def end(self) -> None:
        self._own.end(self._id)

    def _request(self, progress: Json) -> Json:
        return self._id | {"facts": self._task.facts, "progress": progress}


class _Assignment(_OwnAssignment):
    """A task in a cluster. It moves between storage nodes, and to this process."""

    def __init__(self, workers: NodeWorkers, job: AnyJob, task: Task) -> None:
        super().__init__(workers.own, job, task)
        self._workers = workers
        self._view = workers.view
        self._asks_nodes = task.reader is None
        self._node_id: str | None = None
        self._now = asyncio.get_running_loop().time
        self._began_at = self._unhindered_at = self._now()

    async def ask(self, progress: Json) -> Json:
        if (answer := self._full_disk() or self._lost_partition() or self._assign()) is not None:
            await asyncio.sleep(LOOK_SECONDS)
        elif self._node_id == OWN:
            answer = await super().ask(progress)
        else:
            answer = await self._ask_node(self._request(progress))
        if not answer.get("waits_for"):
            self._unhindered_at = self._now()
        return answer

    def end(self) -> None:
        self._give_to(None)

    def _give_to(self, node_id: str | None) -> None:
        workers, before = self._workers, self._node_id
        if node_id == before:
            return
        if before == OWN:
            super().end()
        elif before is not None:
            workers.tasks -= Counter([before])
            body = orjson.dumps(self._id)
            workers.view.links.request(before, 0, OperationCode.TASK, 0, body, REQUEST_SECONDS)
        if node_id:
            workers.tasks[node_id] += 1
        self._node_id, self._unhindered_at = node_id, self._now()

    async def _ask_node(self, request: Json) -> Json:
        assert self._node_id is not None
        node_id, body = self._node_id, orjson.dumps(request)
        found: Json | None = await self._view.ask(
            node_id, OperationCode.TASK, body, REQUEST_SECONDS
        )
        if found is None:
            await asyncio.sleep(LOOK_SECONDS)
            return {"waits_for": f"storage node {node_id} does not answer"}
        if "failed" in found:
            said = "%s %r has failed on node %s, and the supervisor tries it: %s"
            logger.warning(said, *self._id["id"][:2], node_id, found["failed"])
            self._asks_nodes = False
        return found

    def _full_disk(self) -> Json | None:
        """Return why the task must wait if any replica's disk is full.

        A leader knows only its own.
        """
        view, table = self._view, self._task.fills
        for node in view.fresh() if table is not None else ():
            room = node.report.free_bytes - node.report.reserve_bytes
            if room < SPARED_MEBIBYTES << 20 and _has_any_of(node, table):
                said = f"The disk of {node.node_id} has less than {SPARED_MEBIBYTES} MiB left"
                return {"waits_for": f"{said}: make room."}
        return None

    def _lost_partition(self) -> Json | None:
        """Return why the task must wait if most replicas of a partition have lost their data.

        Replicas that lack a table file are rebuilt, and too many of them elect no leader.
        """
        view, table = self._view, self._task.fills
        rebuilding = Counter[int]()
        for each in view.replicas_of(table) if table is not None else ():
            if not (each.rebuilding and each.table.is_being_filled):
                continue
            number, voters = each.descriptor.partition_id, each.descriptor.voters
            rebuilding[number] += any(voter.node_id == each.node_id for voter in voters)
            if 2 * rebuilding[number] > len(voters):
                said = f"Most replicas of partition {number} have lost their data"
                return {"waits_for": f"{said}: begin again if that lasts."}
        return None

    def _assign(self) -> Json | None:
        """Give the task to a process and return None, or return why it waits."""
        view, tasks = self._view, self._workers.tasks
        lacks_store = self._task.needs_store and not all(node.report.tasks for node in view.fresh())
        if lacks_store or not self._asks_nodes:
            self._give_to(OWN)
            return None
        able = [
            node.node_id
            for node in view.fresh()
            if view.links.is_up(node.node_id) and not node.report.ending
        ]
        # A task that waits for a hanging disk says nothing of it, so it never counts as stuck.
        able = [each for each in able if not view.nodes[each].has_hanging_disk] or able
        able = [each for each in able if not view.nodes[each].lacks_store] or able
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
        self._give_to(chosen)
        return None


def _has_any_of(node: NodeView, identifier: int | None) -> bool:
    return any(each.table.identifier == identifier for each in node.replicas.values())
