"""Answers StatorDescribePool: what `stator cluster status` knows, summed up and in pages.

Invariants: an answer's size does not grow with the pool. All who ask share one survey, which is
made in slices and only on demand. The longer a survey takes, the longer it is reused.
"""

from __future__ import annotations

import asyncio
import heapq
import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

import orjson

from stator_core.engine.partitions.descriptor import Role
from stator_core.engine.placement.copies import LARGE_POOL_SYSTEM_COPIES
from stator_core.engine.placement.types import COPIES, NodeState
from stator_core.engine.scheduling import WorkClass
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.json_types import Members
from stator_core.model.tables.status import DELETED, DELETED_MARK, table_in
from stator_core.problems import PartProblem, Problem
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, INTEGER, STRING, Structure, check
from stator_node.engine.cluster_client.problem_notes import of_process
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor import status
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.states import NO_LAST_BACKUP
from stator_node.features.monitoring.timings import PoolTimings
from stator_node.interfaces import Caller, Clock
from stator_node.pending import Pending, Tasks
from stator_node.scheduler import running_scheduler

SHAPE: Final = Structure(
    "StatorDescribePoolInput",
    {"TableName": STRING, "Offset": INTEGER, "Timings": BOOLEAN, "Review": BOOLEAN},
)
PAGE: Final = 50  # An answer lists so many tables, partitions, moves, problems or reasons.
HOTTEST: Final = 5
NODES_MAX: Final = 300
SLICE: Final = 250  # partitions in one iteration of the loop
REST_SECONDS_MIN: Final = 1.0
REST_SECONDS_MAX: Final = 10.0
RESTS: Final = 20  # A survey is reused for so many times as long as it took.
NO_LEADER: Final = "NO_LEADER"
LACKS_COPY: Final = "LACKS_COPY"
MOVING: Final = "MOVING"
WHOLE: Final = "WHOLE"
STATES: Final = NO_LEADER, LACKS_COPY, MOVING, WHOLE  # the worst first


class Partition(NamedTuple):
    """`newest` is the leader's report, or else the most advanced. `heard` are from live nodes."""

    name: str  # of its table or global index; empty for the control store
    state: str
    newest: ReportedReplica
    heard: list[ReportedReplica]
    heat: float


@dataclass(frozen=True, slots=True)
class Survey:
    summary: Members
    tables: list[Members]
    partitions: dict[str, list[Partition]]  # by table, with those of its global indexes
    zones: dict[str, str]  # by node


def of_one_process(problems: Iterable[Problem], catalog: Catalog, body: Members) -> bytes:
    _parse(body)
    told = [_problem(each) for each in of_process("local", "", problems)]
    summary: Members = {"Replicated": False, "Problems": told, **_inaccessible(catalog)}
    if waiting := [each.name for each in catalog.kept() if each.archive_timeline is not None]:
        summary["Reasons"] = [
            f"table {it}{DELETED_MARK}: {NO_LAST_BACKUP}" for it in waiting[:PAGE]
        ]
    return orjson.dumps(summary)


def _table_counts(names: Iterable[str], catalog: Catalog) -> Members:
    """Partitions that have not heard of their deletion still have the plain name."""
    freed = {each.name for each in catalog.deleted.values()} - catalog.tables.keys()
    living = [each for each in names if each not in freed and not each.endswith(DELETED_MARK)]
    return {"TableCount": len(living), "DeletedTableCount": len(catalog.deleted)}


def _inaccessible(catalog: Catalog) -> Members:
    """List the tables whose encryption keys are unavailable, if there are any."""
    tables = catalog.tables.values() if catalog.keys_away else ()
    names = sorted(each.name for each in tables if catalog.lacks_key(each))
    return {"InaccessibleTables": names[:PAGE]} if names else {}


def _parse(body: Members) -> tuple[str | None, int]:
    check(body, SHAPE)
    violations = Violations()
    violations.range("offset", body.get("Offset"), 0, 2**31 - 1)
    violations.raise_any()
    return body.get("TableName"), body.get("Offset") or 0


class PoolOverview:
    def __init__(
        self, view: ClusterView, supervisor: Supervisor, catalog: Catalog, clock: Clock
    ) -> None:
        self._view = view
        self._supervisor = supervisor
        self._catalog = catalog
        self._clock = clock
        self._timings = PoolTimings(view)
        self._tasks, self._turn = Tasks(), asyncio.Lock()
        self._last: Survey | None = None
        self._good_until = -math.inf

    def describe(self, body: Members, _: Caller) -> Pending[bytes]:
        return self._tasks.start(self._answer(*_parse(body), is_timed=bool(body.get("Timings"))))

    async def _answer(self, table: str | None, offset: int, *, is_timed: bool) -> bytes:
        async with self._turn:
            if self._last is None or self._clock.monotonic() >= self._good_until:
                began = self._clock.monotonic()
                self._last = await self._survey()
                ended = self._clock.monotonic()
                rest = max(REST_SECONDS_MIN, RESTS * (ended - began))
                self._good_until = ended + min(rest, REST_SECONDS_MAX)
            survey = self._last
        if table is None:
            count, page = len(survey.tables), {"Tables": survey.tables[offset : offset + PAGE]}
        else:
            found = survey.partitions.get(table, [])
            count = len(found)
            page = {"Partitions": _lines(found[offset : offset + PAGE], survey.zones)}
        if is_timed:
            timings = await self._timings.by_node()
            page["Nodes"] = [it | timings.get(it["NodeId"], {}) for it in survey.summary["Nodes"]]
        more = {"NextOffset": offset + PAGE} if offset + PAGE < count else {}
        return orjson.dumps(survey.summary | page | {"Count": count} | more)

    async def _survey(self) -> Survey:
        view, supervisor, now = self._view, self._supervisor, self._clock.now()
        # A broken link tells of a killed process before its silence does.
        states = {
            node: NodeState.SUSPECT if state is NodeState.ALIVE and is_cut else state
            for node, state in supervisor.membership.states().items()
            for is_cut in (not view.links.is_up(node),)
        }
        problems = pool_problems(view, supervisor.membership.replaced)
        lines = status.nodes_of(view, states, self._clock.monotonic())
        nodes = [_node(each, problems) for each in lines]
        zones = {each["NodeId"]: each["Zone"] for each in nodes}
        partitions = await self._partitions({it["NodeId"] for it in nodes if it["Answers"]})
        by_table: dict[str, list[Partition]] = {}
        for each in partitions:
            by_table.setdefault(table_in(each.name), []).append(each)
        by_table.pop("", None)
        tables = []
        for name, own in sorted(by_table.items()):
            own.sort(key=lambda each: (each.name, each.newest.descriptor.range.low))
            tables.append({"TableName": name, **_sums(own)})
            if len(own) > SLICE or len(tables) % SLICE == 0:
                await running_scheduler().next_slice(WorkClass.PAGES)
        troubled = [each for each in partitions if each.state != WHOLE]
        worst = heapq.nsmallest(PAGE, troubled, key=lambda it: (STATES.index(it.state), it.name))
        warm = (each for each in partitions if each.name and each.heat)
        reasons = *supervisor.awaited_nodes(), *supervisor.reasons
        moves = status.moves_of(view)
        summary = {
            "Replicated": True,
            "ObservedAt": now,
            **_table_counts(by_table, self._catalog),
            **{name: sum(each[name] for each in tables) for name in _sums(())},
            "TroubledCount": len(troubled),  # This and `States` include the control store.
            "States": {it: sum(each.state == it for each in troubled) for it in STATES[:-1]},
            "NodeCount": len(nodes),
            "Nodes": sorted(nodes, key=_is_well)[:NODES_MAX],
            "ProblemCount": len(problems),
            "Problems": [_problem(each) for each in problems[:PAGE]],
            **_inaccessible(self._catalog),
            "Troubled": _lines(worst, zones),
            "Hottest": _lines(heapq.nlargest(HOTTEST, warm, key=lambda each: each.heat), zones),
            "UnderReplicatedSeconds": supervisor.lacking_copies.seconds,
            "MoveCount": len(moves),
            "Moves": [_move(each, zones) for each in moves[:PAGE]],
            "Reasons": [f"{each.subject}: {each.text}" for each in reasons[:PAGE]],
        }
        return Survey(summary, tables, by_table, zones)

    async def _partitions(self, answering: set[str]) -> list[Partition]:
        reports: dict[int, list[ReportedReplica]] = {}
        for node in tuple(self._view.nodes.values()):
            for partition_id, replica in node.replicas.items():
                reports.setdefault(partition_id, []).append(replica)
            await running_scheduler().next_slice(WorkClass.PAGES)
        served, found = {"", *self._supervisor.served_names()}, []
        for number, replicas in enumerate(reports.values(), 1):
            partition = _partition(replicas, answering)
            if partition.name not in served:  # Its replicas are being thrown away.
                found.append(partition._replace(state=WHOLE))
            elif partition.state == WHOLE or not self._is_merged_away(partition):
                found.append(partition)
            if number % SLICE == 0:
                await running_scheduler().next_slice(WorkClass.PAGES)
        return found

    def _is_merged_away(self, partition: Partition) -> bool:
        """Return whether only a silent node still reports a partition that another has absorbed."""
        known = partition.newest.descriptor
        holder = self._view.map_of(known.table_identifier).partition_at(known.range.low)
        return not partition.heard and bool(holder and holder.partition_id != known.partition_id)


def _partition(replicas: list[ReportedReplica], answering: set[str]) -> Partition:
    heard = [each for each in replicas if each.node_id in answering]
    leaders = [each for each in heard if each.leads]
    newest = max(leaders or heard or replicas, key=lambda it: (it.term, it.applied))
    descriptor = newest.descriptor
    there = {each.replica_id for each in heard if not each.rebuilding}
    whole = COPIES, LARGE_POOL_SYSTEM_COPIES
    if not leaders:
        state = NO_LEADER
    elif sum(each.replica_id in there for each in descriptor.voters) < max(
        COPIES, len(descriptor.voters)
    ):
        state = LACKS_COPY
    else:
        state = WHOLE if len(descriptor.replicas) in whole else MOVING
    name = "" if descriptor.table_identifier == SYSTEM_IDENTIFIER else descriptor.table_name
    name += DELETED_MARK if newest.table.status == DELETED else ""
    return Partition(name, state, newest, heard, sum(_heat(each) for each in heard))


def _heat(replica: ReportedReplica) -> float:
    """Return a replica's operations a second. Followers have some, for eventual reads."""
    return float(replica.operations_per_second)


def _sums(partitions: Sequence[Partition]) -> Members:
    return {
        "PartitionCount": len(partitions),
        "TroubledCount": sum(each.state != WHOLE for each in partitions),
        "SizeBytes": sum(each.newest.size_bytes for each in partitions),
        "OperationsPerSecond": round(sum(each.heat for each in partitions), 1),
    }


def _problem(problem: PartProblem) -> Members:
    return {
        "Part": problem.part,
        "Pod": problem.pod,
        "Zone": problem.zone,
        "NodeId": problem.node_id,
        "Cause": problem.cause,
        "Detail": problem.detail,
    }


def _move(line: Members, zones: dict[str, str]) -> Members:
    return {
        "PartitionId": line["partition_id"],
        "Name": line["table"],
        "FromNodeId": line["from_node_id"],
        "FromZone": zones.get(line["from_node_id"], ""),
        "ToNodeId": line["to_node_id"],
        "ToZone": zones.get(line["to_node_id"], ""),
        "Bytes": line["bytes"],
        "ExpectedBytes": line["expected_bytes"],
        "BytesPerSecond": line["bytes_per_second"],
        "SecondsLeft": line["seconds_left"],
    }


def _is_well(node: Members) -> bool:
    return node["State"] == "ALIVE" and not node["Causes"]


def _node(line: Members, problems: list[PartProblem]) -> Members:
    answers = line["state"] in ("ALIVE", "DRAINING")
    return {
        "NodeId": line["node_id"],
        "Zone": line["zone"],
        "Pod": line["pod"],
        "State": line["state"],
        "Answers": answers,
        "Causes": [each.cause for each in problems if each.node_id == line["node_id"]],
        "SilentSeconds": None if answers else line["silent_seconds"],
        "Leads": line["leads"] if answers else 0,
        "Replicas": line["replicas"],
        "Rebuilding": line["rebuilding"],
        "SizeBytes": line["size_bytes"],
        "FreeBytes": line["free_bytes"],
        "OperationsPerSecond": line["operations_per_second"] if answers else 0,
    }


def _lines(partitions: Sequence[Partition], zones: dict[str, str]) -> list[Members]:
    return [_line(each, zones) for each in partitions]


def _line(partition: Partition, zones: dict[str, str]) -> Members:
    newest = partition.newest
    copies = [each for each in partition.heard if not each.rebuilding]
    lags = {each.replica_id: each.entries_behind(newest) for each in copies}
    filled = {each.replica_id for each in partition.heard} - lags.keys()
    is_led = newest.leads and bool(partition.heard)
    replicas = [
        {
            "NodeId": member.node_id,
            "Zone": zones.get(member.node_id, ""),
            "Leads": is_led and member.node_id == newest.node_id,
            "Learns": member.role is Role.LEARNER,
            "Fills": member.replica_id in filled,
            "Lag": lags.get(member.replica_id),
        }
        for member in newest.descriptor.replicas
    ]
    return {
        "PartitionId": newest.descriptor.partition_id,
        "Name": partition.name,
        "State": partition.state,
        "FromHash": f"{newest.descriptor.range.start:016x}",
        "ItemCount": newest.item_count,
        "SizeBytes": newest.size_bytes,
        "OperationsPerSecond": round(partition.heat, 1),
        "Replicas": sorted(replicas, key=lambda each: each["Zone"]),
    }
