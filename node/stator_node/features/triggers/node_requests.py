"""Runs a storage node's deliverers, and answers TRIGGERS: what `leaders.py` tells and asks.

    request   {"version", "definitions"?}      all `Definition`s, where the node has another version
    answer    {"version", "progress", "led"}   with that version: a `Progress` by UUID, and the
                                               partitions that those are of

The definitions are only in memory, since a target's headers may be secret.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Any

import orjson

from stator_core import records
from stator_core.features.triggers.trigger import Definition
from stator_core.json_types import Json
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.node import Node
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.features.triggers.dead_letter_table import DeadLetterTables
from stator_node.features.triggers.delivery.context import Call, DeliveryContext
from stator_node.features.triggers.delivery.deliverers import Deliverers
from stator_node.features.triggers.turns import cluster_keeper
from stator_node.features.triggers.turns.taking import Turns
from stator_node.interfaces import Caller
from stator_node.pending import when_cancelled

if TYPE_CHECKING:
    from stator_node.engine.routing.router import ClusterRouter


class TriggerRequests:
    """Answers a storage node's requests about triggers. Create it before the node starts."""

    def __init__(self, node: Node, call: Call) -> None:
        self._host, self._calls = node.host, node.partition_calls
        tables = DeadLetterTables(self._execute, self._host.clock)
        process = f"{node.links.hello.sender_id} {self._host.clock.now()}"
        turns = Turns(cluster_keeper.ClusterKeeper(self._calls), process)
        cluster_keeper.serve(node)
        context = DeliveryContext(call, tables, self._cursor_of, self._host.clock, turns)
        self._deliverers = Deliverers(context)
        self.families = self._deliverers.families
        self._version = ""
        self._deliverers.watch(node.led_partitions)
        node.requests.register({OperationCode.TRIGGERS: self._answer})
        node.background += when_cancelled(self._deliverers.stop), when_cancelled(turns.stop)

    def _answer(self, request: Request) -> None:
        told = orjson.loads(request.body)
        if "definitions" in told:
            self._deliverers.define(
                records.from_json(Definition, stored) for stored in told["definitions"]
            )
            self._version = told["version"]
        is_current = told["version"] == self._version
        answer = {"version": self._version, "progress": is_current and self._deliverers.report()}
        led = sorted(self._deliverers.partitions())
        request.answer(Status.RESULT, orjson.dumps(answer | {"led": led}))

    def _cursor_of(self, table: Table, partition_id: int, name: str) -> int:
        """Return how far a partition has delivered.

        Any replica's cursor will do, because cursors are in the log. After a split a replica is on
        this node, until it moves.
        """
        hosted = self._host.partitions.get(partition_id)
        if hosted and hosted.state and not hosted.rebuilding and not hosted.stopped:
            if (cursor := hosted.state.cursor(name)) is not None and hosted.raft.leader:
                return cursor.delivered
        self._calls.look()
        return max(
            (
                cursor.delivered
                for replica in self._calls.view.replicas_of(table.identifier)
                if replica.descriptor.partition_id == partition_id
                for cursor in replica.followers
                if cursor.name == name
            ),
            default=0,
        )

    def _execute(self, operation: str, body: Json) -> Any:
        self._calls.look()
        return self._router.execute(operation, body, Caller("", "", ""))

    @cached_property
    def _router(self) -> ClusterRouter:
        """The router for dead letters. A node loads a gateway's code only for the first one."""
        from stator_node.engine.routing.router import ClusterRouter

        return ClusterRouter(self._calls.view, self._calls, {})
