"""The routes of the operator API, which a pool's supervisor answers.

    GET     /v1/pool            the nodes; how many partitions lack a replica, gateways have a link
    GET     /v1/problems        what is wrong with which process; /v1/pool has it too
    GET     /v1/partitions      every partition: range, leader, replicas, sizes; the nodes
    GET     /v1/tables          every table: what it is, its object, how far the object's spec is
                                (?owner=nobody: those alone of which no object has ever spoken)
                                and "kept", the names of any that can be undeleted, and "witnesses"
    GET     /v1/tables/TABLE    one of them
    PUT     /v1/tables/TABLE    {"uid", "generation", "table", "claim"}: its object wants it so
                                "claim" is a `Claim` of `specs/holder.py`
    DELETE  /v1/tables/TABLE    {"uid", "table_id", "asked_at", "is_final"}: its object wants it to
                                go, with all items; that is judged once
    GET     /v1/owners/TABLE    {"owner"} of that table: a namespace, "" for the pool's, or null
    PUT     /v1/holders/TABLE   {"global_table"}: which spec of its GlobalTable is carried out
    DELETE  /v1/holders/TABLE   {"uid", "releases"}: its object goes, and the table stays
    GET     /v1/usage?owner=NS&prefix=P  what a team's quota counts of each of its tables
    GET     /v1/asks?wait=20    clients' changes of tables, as soon as any wait, or after 20 s none
                                and "outdated", the Tables whose tables have followed another Region
    PUT     /v1/asks/ASK        Kubernetes allows it, so it is carried out
    DELETE  /v1/asks/ASK        its client is answered; {"error", "message"} if it is refused
    PUT     /v1/nodes/NODE      {"drain": true}: everything moves off it; false: it stays after all
    DELETE  /v1/nodes/NODE      the node never comes back: what it held is rebuilt elsewhere
    POST    /v1/deletions       {"volume", "uid", "evidence", "reason"}: log and audit its deletion
    PUT     /v1/format-level    {"level"}: finalize the upgrade, unless an old process may still run
                                ?audit=SINK&object=NAME has it recorded
    PUT     /v1/deleted-tables  {"seconds", "announced"}: the pool's period, and the early purges
                                of /v1/pool that have their Events
    PUT     /v1/teams           {PREFIX: NAMESPACE}: who owns a new table that has no object
    POST    /v1/operations/NAME an operation of `jobs/service.py`, with its request and answer
    DELETE  /v1/backups/TABLE   {"table_id", "StatorTeam"}: the backups of that table are to go
                                Both take ?reason=TEXT for the audit
    GET     /v1/exports/TABLE?token=T  the time, how far back it can be exported, the export of T
    POST    /v1/exports         {"request", "object", "audit"}: ExportTableToPointInTime, recorded
                                in that sink of the audit if there is one
    PUT     /v1/replicas        a GlobalTable's spec, as `membership/wishes.py` describes it
    DELETE  /v1/replicas/TABLE  {"uid"}: the spec of that object holds no more
    PUT     /v1/quotas          {"bytes", "exempt"}: the teams' storage quotas
    GET     /v1/access          what was declared last, with its keys only over TLS
    PUT     /v1/access          {"declared"}: the users, roles, keys and policies of its objects
    GET     /v1/objects[/KIND/NS[/NAME]]  the records of objects; a list omits the deleted ones.
                                These four take ?seen=N, the newest number that Kubernetes has
    PUT     /v1/objects/KIND/NS/NAME  a `Sighting`: the object continues the record, or replaces it
    POST    /v1/objects/KIND/NS/NAME  {"uid", "facts"}: what its status must not lose
    DELETE  /v1/objects/KIND/NS/NAME  {"uid"}: the object is missing
    GET     /v1/triggers        the NAMESPACE/NAME of each Trigger object with a mapping or function
                                (and the table of each mapping)
    PUT     /v1/triggers/NS/NAME  {"uid", "table", "mapping", "target"}; no target: records wait;
                                "limit" is that of calls at a time, if there is one, and
                                "on_failure" the queue or topic for notices of dead letters.
                                "spec" is a digest, by which an edit ends a pause, and "had_mapping"
                                tells an object from before its table was replaced
    DELETE  /v1/triggers/NS/NAME  its mapping and its function go
    DELETE  /v1/triggers/NS/NAME/targets  only its function goes, so records wait

In: requests that `server.py` has read. Out: JSON, or `Refused` with a reason for machines
and a message for people. Invariant: what is asked for goes the way of what the planner decides: on
record first, and past its safety checks; asking twice does what asking once does.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from functools import partial
from http import HTTPStatus

from stator_core.engine.placement.types import NodeState
from stator_core.format_level import NEWEST
from stator_core.json_types import Members
from stator_node.engine.cluster_client.reports import NodeView
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor import status as cluster_status
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.system_partition.client import StoreAway
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.operator_api.access import put_access
from stator_node.features.operator_api.audit import OperatorAudit
from stator_node.features.operator_api.backups import OperatorBackups
from stator_node.features.operator_api.exports import OperatorExports
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    check_members,
    refusing,
)
from stator_node.features.operator_api.pool_facts import is_lacking, pool_facts
from stator_node.features.operator_api.tables import OperatorTables
from stator_node.features.operator_api.triggers import OperatorTriggers
from stator_node.features.upgrade.feature import check_obstacles, finalize
from stator_node.interfaces import Clock
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

Handler = Callable[[OperatorRequest], Awaitable[Members]]
Handlers = dict[tuple[str, str, int], Handler]  # by method, first segment and number of segments


async def retract_replicas(
    retract: Callable[[str, str], None], request: OperatorRequest
) -> Members:
    uid = check_members(request.members, {"uid": str}, frozenset({"uid"}))["uid"]
    retract(request.path[1], uid)
    return {}


class OperatorRequests:
    """Answers the operator."""

    def __init__(
        self,
        cluster_id: str,
        view: ClusterView,
        supervisor: Supervisor,
        clock: Clock,
        tables: OperatorTables | None,
        senders: Callable[[], set[str]] = set,
        backups: OperatorBackups | None = None,
        want_replicas: Callable[[Members], Members] | None = None,
        accounts: AccountStore | None = None,
        triggers: OperatorTriggers | None = None,
        exports: OperatorExports | None = None,
        of_features: Handlers | None = None,
        audit: OperatorAudit | None = None,
    ) -> None:
        """`tables` is None if clients keep the tables themselves.

        `senders` returns the names of the processes that have a link.
        """
        self.more_facts: Callable[[], Members] = dict  # of GET /v1/pool
        self._senders = senders
        self._tasks = Tasks()
        self._backups = backups
        self._tables = tables
        self._want_replicas = want_replicas
        self._cluster_id = cluster_id
        self._view = view
        self._supervisor = supervisor
        self._clock = clock
        self._handlers: Handlers = {
            ("GET", "pool", 1): self._pool,
            ("GET", "problems", 1): self._problems,
            ("GET", "partitions", 1): self._partitions,
            ("PUT", "nodes", 2): self._put_node,
            ("DELETE", "nodes", 2): self._delete_node,
            ("PUT", "replicas", 1): self._put_replicas,
            **(of_features or {}),
        }
        if audit is not None:
            self._handlers["PUT", "format-level", 1] = partial(self._put_format_level, audit)
        if accounts is not None:
            self._handlers["PUT", "access", 1] = partial(put_access, accounts)
        if triggers is not None:
            self._handlers["GET", "triggers", 1] = triggers.owners
            self._handlers["PUT", "triggers", 3] = triggers.put
            self._handlers["DELETE", "triggers", 3] = triggers.delete
            self._handlers["DELETE", "triggers", 4] = triggers.delete
        if backups is not None:
            self._handlers["POST", "operations", 2] = backups.run
            self._handlers["DELETE", "backups", 2] = backups.delete_of
        if exports is not None:
            self._handlers["GET", "exports", 2] = exports.get
            self._handlers["POST", "exports", 1] = exports.start
        if tables is not None:
            self._handlers |= {
                ("GET", "tables", 1): tables.list_tables,
                ("GET", "tables", 2): tables.get,
                ("PUT", "tables", 2): tables.put,
                ("DELETE", "tables", 2): tables.delete,
                ("GET", "owners", 2): tables.get_owner,
                ("PUT", "holders", 2): tables.note_global_table,
                ("DELETE", "holders", 2): tables.retain,
                ("GET", "usage", 1): tables.usage,
                ("GET", "asks", 1): tables.list_change_requests,
                ("PUT", "asks", 2): tables.carry_out_change_request,
                ("DELETE", "asks", 2): tables.end_change_request,
            }

    async def answer(self, request: OperatorRequest) -> Members:
        """Answer a request by its route. Raises Refused."""
        handler = self._handlers.get((request.method, request.path[0], len(request.path)))
        if handler is None:
            asked = f"{request.method} /v1/{'/'.join(request.path)}"
            raise Refused(HTTPStatus.NOT_FOUND, "NotFound", f"there is no {asked}")
        # These only tell what is seen, so they are answered even while the control store is away.
        if handler in (self._pool, self._problems, self._partitions):
            return await handler(request)
        try:
            return await self._confirmed(handler, request)
        except StoreAway as error:
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "StoreAway", str(error)) from None

    async def _confirmed(self, handler: Handler, request: OperatorRequest) -> Members:
        """Run a handler, and answer only once the leadership is confirmed. Raises StoreAway.

        That holds for a refusal too, because it may follow from what is not committed.
        """
        confirm = self._supervisor.leadership.confirm
        try:
            answer = await handler(request)
        except Refused:
            await confirm()
            raise
        await confirm()
        return answer

    async def _pool(self, _: OperatorRequest) -> Members:
        # By `process.process_name`: `stator cluster` connects in a gateway's role too.
        gateways = sum(name.startswith("gateway-") for name in self._senders())
        archive = {} if self._backups is None else self._backups.facts()
        epoch, now = self._supervisor.leadership.epoch, self._clock.now()
        control = {"epoch": epoch, "supervisor": self._view.links.hello.sender_id}
        facts = {"gateways": gateways, "control": control, **archive, **self.more_facts()}
        incarnation = self._view.links.hello.incarnation
        facts |= {"incarnation": incarnation.name, "is_provisional": incarnation.is_provisional}
        facts["is_store_away"] = self._supervisor.leadership.why_away() is not None
        unseen = [] if self._tables is None else self._tables.unseen_kept()
        facts["unseen_kept"] = sorted({name for name, _ in unseen})
        facts |= {"format_level": self._supervisor.level.number, "newest_format_level": NEWEST}
        # These never get their copies back, so they would hold up every restart for ever.
        deleted = self._supervisor.deleted_partitions()
        lines = cluster_status.partitions_of(self._view, now)
        return facts | pool_facts(
            self._cluster_id,
            [self._marked(line) for line in self._nodes()],
            [line for line in lines if line["partition_id"] not in deleted]
            + cluster_status.system_of(self._view, now),
            self._supervisor.served_names(),
            [f"{each.subject}: {each.text}" for each in self._supervisor.reasons],
            pool_problems(self._view, self._supervisor.membership.replaced),
            [of_part for _, of_part in unseen],
        )

    async def _problems(self, _: OperatorRequest) -> Members:
        found = pool_problems(self._view, self._supervisor.membership.replaced)
        return {"problems": [each.to_json() for each in found]}

    async def _partitions(self, _: OperatorRequest) -> Members:
        nodes = self._nodes()
        states = {node["node_id"]: node["state"] for node in nodes}
        lines = cluster_status.partitions_of(self._view, self._clock.now())
        return {
            "nodes": nodes,
            "partitions": [line | {"lacking": is_lacking(line, states)} for line in lines],
        }

    async def _put_replicas(self, request: OperatorRequest) -> Members:
        if self._want_replicas is None:
            raise Refused(HTTPStatus.NOT_FOUND, "NotFound", "the supervisor has no Region yet")
        with refusing():
            return self._want_replicas(request.members)

    async def _put_format_level(self, audit: OperatorAudit, request: OperatorRequest) -> Members:
        wanted = check_members(request.members, {"level": int}, frozenset({"level"}))["level"]
        if wanted > NEWEST:
            raise Refused(HTTPStatus.CONFLICT, "PoolTooOld", f"the newest format level is {NEWEST}")
        level, sink = self._supervisor.level, request.query.get("audit")
        if level.number < wanted:
            with refusing():
                # This check keeps the operator's retries out of the audit. `finalize` checks again,
                # because an older process may connect while the audit writes its intent.
                await check_obstacles(level, wanted)
                asked = "StatorFinalizeUpgrade", {"FormatLevel": wanted}
                by = request.query.get("object", "")
                await audit.run(
                    lambda *_: self._tasks.start(finalize(level, wanted)), *asked, sink=sink, by=by
                )
        return {"format_level": level.number}

    async def _put_node(self, request: OperatorRequest) -> Members:
        drain = check_members(request.members, {"drain": bool}, frozenset({"drain"}))["drain"]
        node_id = self._node(request.path[1]).node_id
        if drain != (node_id in self._supervisor.membership.draining):
            logger.info("the operator %s node %s", "drains" if drain else "keeps", node_id)
            membership = self._supervisor.membership
            (membership.drain if drain else membership.stay)(node_id)
        return self._line(node_id)

    async def _delete_node(self, request: OperatorRequest) -> Members:
        check_members(request.members, {})
        node = self._node(request.path[1])
        held = len(node.replicas)
        state = self._supervisor.membership.states()[node.node_id]
        if state is not NodeState.DEAD and held and not node.has_hanging_disk:
            raise Refused(
                HTTPStatus.CONFLICT,
                "NodeHoldsReplicas",
                f"node {node.node_id} is {state.name} and holds {held} replicas: drain it first,"
                " or stop it if it must be given up",
            )
        line = self._line(node.node_id)
        if node.node_id not in self._supervisor.membership.replaced:
            logger.info("the operator gives node %s up", node.node_id)
            self._supervisor.membership.give_up(node.node_id)
        return line

    def _nodes(self) -> list[Members]:
        return cluster_status.nodes_of(
            self._view, self._supervisor.membership.states(), self._clock.monotonic()
        )

    def _line(self, node_id: str) -> Members:
        return next(self._marked(each) for each in self._nodes() if each["node_id"] == node_id)

    def _marked(self, line: Members) -> Members:
        """Add to a node's line what is on record of it, whether it is reachable or not."""
        return line | {
            "draining": line["node_id"] in self._supervisor.membership.draining,
            "given_up": line["node_id"] in self._supervisor.membership.replaced,
        }

    def _node(self, node_id: str) -> NodeView:
        found = self._view.nodes.get(node_id)
        if found is None:
            known = ", ".join(sorted(self._view.nodes)) or "none"
            message = f"there is no node {node_id}; the nodes: {known}"
            raise Refused(HTTPStatus.NOT_FOUND, "NotFound", message)
        return found
