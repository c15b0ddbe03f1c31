"""Answers the frames sent to a supervisor: by `stator cluster`, and by gateways for clients.

A command gets a RESULT with JSON, or UNAVAILABLE with the reason. Whoever connects must know the
cluster's id, which is kept in its directory. Invariant: a person's request takes the same way as
the planner's decisions: it is recorded first, and passes the same safety checks.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine, Mapping
from typing import Any

import orjson

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.descriptor import (
    ChangeRefused,
    PartitionDescriptor,
)
from stator_core.engine.placement.splits import OWES_ITEMS
from stator_core.engine.placement.types import (
    MergePartitions,
    NodeState,
    SplitPartition,
    TransferLeader,
)
from stator_core.engine.system_partition.records import SYSTEM_PARTITION, TOKENS_START
from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_core.format_level import NEWEST
from stator_core.json_types import Members
from stator_core.model.keys.bounds import Bound
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import refusal
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.reports import NodeView, identifiers_of
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor import status as cluster_status
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.system_partition.client import AWAY, StoreAway, SystemClient
from stator_node.engine.system_partition.leadership import Unconfirmed
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.server import Request
from stator_node.interfaces import TABLE_APPEARED, ApiOperation, Caller, Clock, StorageFailed
from stator_node.pending import answer_to

logger = logging.getLogger(__name__)

LEADER_SECONDS_MAX = 4.0  # to wait for a partition whose leader ends or hands over
MERGE_SECONDS_MAX = 5.0  # the command waits for ten seconds in all
LOOK_SECONDS = 0.05
FREEZE_SECONDS_MAX = 1.0  # until a round has seen that it is frozen
WITH_AUDIT = "RunWithAudit"  # an internal operation: {"operation", "body", "audit", "user"}
AWAIT_QUESTION = "AwaitQuestion"  # an internal operation, whose caller is a gateway's name


class NotPossible(Exception):
    """The request cannot be carried out. The text says why."""


class SupervisorRequests:
    """The `transport.server.Inbound` of a supervisor."""

    def __init__(
        self,
        cluster_id: str,
        view: ClusterView,
        supervisor: Supervisor,
        clock: Clock,
        tables: Mapping[str, ApiOperation],
        account: Callable[[Members], bytes] | None = None,
        system: SystemClient | None = None,
    ) -> None:
        """`tables`, `account` (`AccountStore.tell`) and `system` answer separate gateways."""
        self._system = system
        self._account = account
        self._tables = tables
        self.further_status: Mapping[str, Callable[[], object]] = {}  # of features, by member
        self._cluster_id = cluster_id
        self._view = view
        self._supervisor = supervisor
        self._clock = clock
        self._tasks: set[asyncio.Task[None]] = set()
        self._handlers: dict[int, Callable[[Members], Coroutine[Any, Any, Members]]] = {
            OperationCode.CLUSTER_STATUS: self._status,
            OperationCode.CLUSTER_BACKUPS: self._backups,
            OperationCode.CLUSTER_CHECK: self._check,
            OperationCode.CLUSTER_HOT: self._hot,
            OperationCode.CLUSTER_CALLERS: self._callers,
            OperationCode.CLUSTER_FINALIZE: self._finalize,
            OperationCode.CLUSTER_LOG_LEVEL: self._log_level,
            OperationCode.CLUSTER_UNDELETE: self._undelete,
            OperationCode.CLUSTER_PURGE: self._purge,
            OperationCode.CLUSTER_DRAIN: self._drain,
            OperationCode.CLUSTER_REMOVE: self._remove,
            OperationCode.CLUSTER_SPLIT: self._split,
            OperationCode.CLUSTER_MERGE: self._merge,
            OperationCode.CLUSTER_TRANSFER: self._transfer,
        }

    def raft_received(self, sender: Hello, partition_id: int, message: bytes) -> None:
        """Log the sender's mistake: a supervisor holds no replicas."""
        logger.warning("a Raft message from %s to a supervisor", sender.sender_id)

    def request_received(self, sender: Hello, request: Request) -> None:
        task = asyncio.get_running_loop().create_task(self._answer(sender, request))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _table_operation(self, request: Request) -> None:
        """Run an operation that a gateway forwards for a client."""
        try:
            members = orjson.loads(request.body)
            operation = self._tables[members["operation"]]
            body, caller = members["body"], Caller(*members["caller"])
        except (ValueError, KeyError, TypeError) as error:
            logger.error("a table operation that cannot be read: %r", error)
            request.answer(Status.UNAVAILABLE, b"")
            return
        try:
            if any(self._supervisor.has_table(it) for it in members.get("absent_tables", ())):
                raise ServiceUnavailable(TABLE_APPEARED)
            request.answer(Status.RESULT, await answer_to(operation(body, caller)))
        except StoreAway:
            request.answer(Status.UNAVAILABLE, b"")
        except Unconfirmed:
            request.answer(Status.UNKNOWN, b"")
        except DynamoDBError as error:
            request.answer(Status.REFUSED, refusal(error))
        except StorageFailed as error:
            logger.error("the control store refuses: %s", error)
            request.answer(Status.REFUSED, refusal(InternalServerError("Internal server error")))

    async def _answer(self, sender: Hello, request: Request) -> None:
        if request.operation == OperationCode.TABLE_OPERATION:
            await self._table_operation(request)
            return
        try:
            if request.operation == OperationCode.ACCOUNT and self._account is not None:
                is_cache = sender.sender_id.startswith("cache")
                self._supervisor.leadership.gateway_requests += not is_cache
                told = self._account(orjson.loads(request.body))
                await self._supervisor.leadership.confirm()
                request.answer(Status.RESULT, told)
                return
            if request.operation == OperationCode.SYSTEM_CATALOG and self._system is not None:
                if not self._system.has_majority():
                    raise StoreAway(AWAY)
                page = await self._system.send(OperationCode.SYSTEM_CATALOG, request.body)
                request.answer(Status.RESULT, page)
                return
            if request.operation == OperationCode.AWAIT_QUESTION and AWAIT_QUESTION in self._tables:
                gateway = Caller(sender.sender_id, "", "")
                question = self._tables[AWAIT_QUESTION](orjson.loads(request.body), gateway)
                request.answer(Status.RESULT, await answer_to(question))
                return
            handler = self._handlers.get(request.operation)
            if handler is None:
                raise NotPossible(f"a supervisor does not know operation {request.operation}")
            members = orjson.loads(request.body)
            is_status = request.operation == OperationCode.CLUSTER_STATUS or (
                request.operation == OperationCode.CLUSTER_CHECK and members["status"]
            )
            if not is_status:
                logger.info("%s asks: %d %s", sender.sender_id, request.operation, members)
            result = await handler(members)
            if not is_status:
                await self._supervisor.leadership.confirm()
        except (NotPossible, StorageFailed) as error:
            request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": str(error)}))
        except (ValueError, KeyError, TypeError) as error:
            reason = f"the request cannot be read: {error!r}"
            request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": reason}))
        else:
            request.answer(Status.RESULT, orjson.dumps(result))

    # The commands.

    async def _status(self, _: Members) -> Members:
        states = self._supervisor.membership.states()
        leadership = self._supervisor.leadership
        reasons = *self._supervisor.awaited_nodes(), *self._supervisor.reasons
        problems = pool_problems(self._view, self._supervisor.membership.replaced)
        system = cluster_status.system_of(self._view, self._clock.now())
        return {
            "cluster_id": self._cluster_id,
            "format_level": self._supervisor.level.number,
            "newest_format_level": NEWEST,
            "problems": [each.to_json() for each in problems],
            "nodes": cluster_status.nodes_of(self._view, states, self._clock.monotonic()),
            "partitions": cluster_status.partitions_of(self._view, self._clock.now()),
            "system": next((it for it in system if it["partition_id"] == SYSTEM_PARTITION), None),
            "tokens": [it for it in system if it["partition_id"] != SYSTEM_PARTITION],
            "moves": cluster_status.moves_of(self._view),
            "checks": await self._checks(),
            "under_replicated_seconds": self._supervisor.lacking_copies.seconds,
            "supervisor": self._view.links.hello.sender_id,
            "epoch": leadership.epoch,
            "reasons": [f"{each.subject}: {each.text}" for each in reasons],
            **{name: member() for name, member in self.further_status.items()},
        }

    async def _backups(self, members: Members) -> Members:
        body = {"TableName": members["subject"]} if members["subject"] else {}
        return await self._as_client("StatorListArchive", body)

    async def _check(self, members: Members) -> Members:
        operation = "StatorDescribeChecks" if members["status"] else "StatorCheckTable"
        return await self._as_client(operation, {"TableName": members["subject"]})

    async def _checks(self) -> list[Members]:
        if "StatorDescribeChecks" not in self._tables:
            return []
        return list((await self._as_client("StatorDescribeChecks", {}))["Tables"])

    async def _hot(self, members: Members) -> Members:
        return await self._as_client("StatorListHotKeys", _ranking(members))

    async def _callers(self, members: Members) -> Members:
        return await self._as_client("StatorListCallers", _ranking(members))

    async def _finalize(self, members: Members) -> Members:
        return await self._audited("StatorFinalizeUpgrade", {}, members)

    async def _log_level(self, members: Members) -> Members:
        if members["level"] is None:
            return await self._as_client("StatorDescribeLogLevel", {})
        body = {"Level": members["level"], "Minutes": members["minutes"]}
        return await self._audited("StatorUpdateLogLevel", body, members)

    async def _undelete(self, members: Members) -> Members:
        if not (body := _choice(members)):
            return await self._as_client("StatorListDeletedTables", {})
        if members["status"]:
            return await self._as_client("DescribeTable", body)
        return await self._audited("StatorUndeleteTable", body, members)

    async def _purge(self, members: Members) -> Members:
        return await self._audited("StatorPurgeTable", _choice(members), members)

    async def _audited(self, operation: str, body: Members, members: Members) -> Members:
        if members.get("audit") is None:
            return await self._as_client(operation, body)
        if WITH_AUDIT not in self._tables:
            raise NotPossible(
                "only a supervisor with --operator-port writes to an audit: use `stator upgrade "
                "finalize`, `stator undelete`, `stator purge` or `stator log-level`, which the "
                "gateway records"
            )
        return await self._as_client(WITH_AUDIT, members | {"operation": operation, "body": body})

    async def _as_client(self, operation: str, body: Members) -> Members:
        try:
            answer = await answer_to(self._tables[operation](body, Caller("", "", "")))
            return dict(orjson.loads(answer))
        except DynamoDBError as error:
            raise NotPossible(error.message) from None

    async def _drain(self, members: Members) -> Members:
        node = self._node(members["node"])
        if members["cancel"]:
            self._supervisor.membership.stay(node.node_id)
        else:
            self._supervisor.membership.drain(node.node_id)
        return {"node_id": node.node_id}

    async def _remove(self, members: Members) -> Members:
        node = self._node(members["node"])
        state = self._supervisor.membership.states()[node.node_id]
        held = len(node.replicas)
        if state is not NodeState.DEAD and held and not node.has_hanging_disk:
            raise NotPossible(
                f"node {node.node_id} is {state.name} and holds {held} replicas: "
                "drain it first, or stop it if it must be given up"
            )
        self._supervisor.membership.give_up(node.node_id)
        return {"node_id": node.node_id, "replicas": held}

    async def _split(self, members: Members) -> Members:
        partition = self._partition(members["subject"])
        cut: Bound
        if partition.partition_id == SYSTEM_PARTITION:
            if members["at"] is not None or partition.range.end == TOKENS_START:
                raise NotPossible(
                    "the system partition is split only once and without --at, which gives the "
                    "client tokens a partition of their own"
                )
            cut = TOKENS_START, b""
        elif members["at"] is None:
            cut = self._middle(partition)
        else:
            cut = int(members["at"], 16), b""
        place, rest = cut
        if not partition.range.is_cut_by(cut):
            raise NotPossible(
                f"{place:016x} does not cut partition {partition.partition_id}, which holds "
                f"{partition.range.start:016x} up to {partition.range.last_hash + 1:016x}"
            )
        child_id = self._supervisor.next_partition_id

        def action() -> SplitPartition:
            try:
                now = self._same_range(partition)
            except NotPossible:  # Maybe by this very split, whose child has not reported yet.
                now = partition
            identifier = now.table_identifier
            return SplitPartition(now.partition_id, identifier, now.epochs, place, child_id, rest)

        def is_done() -> bool:
            exists = any(each.partition_id == child_id for each in self._partitions())
            return exists or self._is_absorbed(child_id)

        if not await self._done_in_time(action, is_done):
            self._same_range(partition)
            for each in self._view.leaders_of(partition.table_identifier):
                if each.descriptor == partition and each.planned_by.owes_items:
                    raise NotPossible(f"partition {partition.partition_id} waits: {OWES_ITEMS}")
            raise NotPossible(f"partition {partition.partition_id} has no leader that can split it")
        return {
            "partition_id": partition.partition_id,
            "at": f"{place:016x}",
            "child_id": child_id,
        }

    async def _done_in_time(
        self,
        action: Callable[[], SplitPartition | MergePartitions],
        is_done: Callable[[], bool],
    ) -> bool:
        """Send the action until it is done, and return False if the time runs out.

        A leader that hands over or ends may drop it. Repeats are harmless, because a leader refuses
        what was planned for other epochs.
        """
        begun = self._clock.monotonic()
        while not is_done():
            if self._clock.monotonic() - begun > LEADER_SECONDS_MAX:
                return False
            if not await self._supervisor.carry_out(action()):
                await asyncio.sleep(LOOK_SECONDS)
        return True

    async def _merge(self, members: Members) -> Members:
        left = self._partition(members["subject"])
        if left.partition_id == SYSTEM_PARTITION:
            raise NotPossible("the system partition is never merged")
        right = self._right_of(left)
        if any(report.shards for report in self._reports(right)):
            raise NotPossible("its table has a stream, whose shards do not merge")
        try:
            whole = partition_descriptor.merge(left, right)
        except ChangeRefused as refused:
            raise NotPossible(str(refused)) from None

        def action() -> MergePartitions:
            if absent := self._supervisor.actions.cannot_freeze(right.partition_id):
                raise NotPossible(
                    f"a merge needs every replica, and the one on node {absent[0]} is unreachable "
                    "or being rebuilt; try again when it is back"
                )
            one, other = self._same_range(left), self._same_range(right)
            return MergePartitions(
                one.partition_id,
                one.table_identifier,
                one.epochs,
                other.partition_id,
                other.epochs,
            )

        def is_begun() -> bool:
            right_id = right.partition_id
            return self._supervisor.merges.is_frozen(right_id) or self._is_absorbed(right_id)

        if not await self._done_in_time(action, is_begun):
            raise NotPossible(
                f"partition {right.partition_id} has no leader that can freeze it, "
                "or its archive, an index or another Region is behind"
            )
        return {
            "partition_id": left.partition_id,
            "right_id": right.partition_id,
            "end": f"{whole.range.last_hash + 1:017x}",
            **await self._merged(left.partition_id, right.partition_id),
        }

    async def _merged(self, left_id: int, right_id: int) -> Members:
        """Wait for the merge, and return its duration. Raises NotPossible if it was given up."""
        begun = self._clock.monotonic()
        while (waited := self._clock.monotonic() - begun) < MERGE_SECONDS_MAX:
            if self._is_absorbed(right_id):
                return {"seconds": round(waited, 3)}
            if waited > FREEZE_SECONDS_MAX and not self._supervisor.merges.is_frozen(right_id):
                break
            await asyncio.sleep(LOOK_SECONDS)
        raise NotPossible(
            f"partition {left_id} did not take over partition {right_id} in time; "
            f"that serves again, or is about to"
        )

    async def _transfer(self, members: Members) -> Members:
        partition = self._partition(members["subject"])
        node = self._node(members["node"])
        if partition.replica_on(node.node_id) not in partition.voters:
            raise NotPossible(
                f"node {node.node_id} holds no voter of partition {partition.partition_id}"
            )
        hint = self._view.hints.leader_of(partition.partition_id)
        if hint is None:
            raise NotPossible(f"partition {partition.partition_id} has no leader at this moment")
        action = TransferLeader(
            partition.partition_id,
            partition.table_identifier,
            hint.term,
            hint.node_id,
            node.node_id,
        )
        if hint.node_id != node.node_id and not await self._supervisor.carry_out(action):
            raise NotPossible(f"the leader on node {hint.node_id} does not hand over now")
        return {"partition_id": partition.partition_id, "node_id": node.node_id}

    # Finding nodes and partitions.

    def _node(self, name: str) -> NodeView:
        """Find a node by its id, a prefix of it, or a zone with one node. Raises NotPossible."""
        nodes = self._view.nodes
        if name in nodes:
            return nodes[name]
        found = [each for each in nodes.values() if name in (each.zone, "")]
        found = found or [each for each in nodes.values() if each.node_id.startswith(name)]
        if len(found) != 1:
            known = ", ".join(f"{each.node_id} ({each.zone})" for each in nodes.values())
            count = "no node is" if not found else f"{len(found)} nodes are"
            raise NotPossible(f"{count} called {name!r}; the nodes: {known}")
        return found[0]

    def _partition(self, name: str) -> PartitionDescriptor:
        """Return a partition by its id, or the largest one of a table. Raises NotPossible."""
        partitions = self._partitions()
        if name.isdecimal():
            found = [each for each in partitions if each.partition_id == int(name)]
        else:
            deleted = {it for each in self._view.deleted.values() for it in identifiers_of(each)}
            found = [
                each
                for each in partitions
                if each.table_name == name and each.table_identifier not in deleted
            ]
        if not found:
            what = "partition" if name.isdecimal() else "table with partitions"
            raise NotPossible(f"there is no {what} {name}")
        return max(found, key=lambda each: (self._size(each), each.range.end - each.range.start))

    def _partitions(self) -> list[PartitionDescriptor]:
        return [each for map_ in self._view.maps.values() for each in map_.partitions]

    def _same_range(self, before: PartitionDescriptor) -> PartitionDescriptor:
        """Return the partition's descriptor now. Raises NotPossible if its range has changed."""
        for each in self._partitions():
            if each.partition_id == before.partition_id and each.range == before.range:
                return each
        raise NotPossible(f"partition {before.partition_id} was changed by somebody else just now")

    def _is_absorbed(self, partition_id: int) -> bool:
        return any(
            partition_id in replica.absorbed
            for node in self._view.fresh()
            for replica in node.replicas.values()
        )

    def _right_of(self, left: PartitionDescriptor) -> PartitionDescriptor:
        """Return the neighbour that begins where this partition ends. Raises NotPossible."""
        known = self._view.maps[left.table_identifier].partitions
        for each in known:
            if each.range.low == left.range.high:
                return each
        raise NotPossible(f"partition {left.partition_id} has no right neighbour")

    def _size(self, partition: PartitionDescriptor) -> int:
        return max((each.size_bytes for each in self._reports(partition)), default=0)

    def _middle(self, partition: PartitionDescriptor) -> Bound:
        """Return the cut that halves the bytes or, if none is reported, the range's middle."""
        held, reports = partition.range, self._reports(partition)
        cuts = [report.byte_cut for report in reports if report.byte_cut is not None]
        cuts += [(report.byte_median, b"") for report in reports if report.byte_median is not None]
        for cut in cuts:
            if held.is_cut_by(cut):
                return cut
        return (held.start + held.end) // 2, b""

    def _reports(self, partition: PartitionDescriptor) -> list[ReportedReplica]:
        return [
            replica
            for replica in self._view.replicas_of(partition.table_identifier)
            if replica.descriptor.partition_id == partition.partition_id
        ]


def _ranking(members: Members) -> Members:
    names = {"TableName": "subject", "Minutes": "minutes", "Limit": "top"}
    return {name: members[given] for name, given in names.items()}


def _choice(members: Members) -> Members:
    """Return the members of a request about a deleted table, from a command's arguments."""
    names = {"TableName": "subject", "TableId": "table_id", "TargetTableName": "new_name"}
    return {name: members[given] for name, given in names.items() if members[given] is not None}
