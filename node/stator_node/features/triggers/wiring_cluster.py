"""Puts the delivery of triggers together for a cluster. One process starts without it."""

from __future__ import annotations

from stator_node.engine.routing.router import ClusterRouter
from stator_node.features.triggers.dead_letter_table import DeadLetterTables
from stator_node.features.triggers.delivery.context import Call
from stator_node.features.triggers.leaders import ClusterLeaders
from stator_node.features.triggers.turns.cluster_keeper import ClusterKeeper
from stator_node.features.triggers.turns.taking import Turns
from stator_node.features.triggers.wiring import Delivery
from stator_node.roles.control import ClusterData, ControlRole


def cluster_delivery(data: ClusterData, role: ControlRole, _call: Call) -> Delivery:
    router = ClusterRouter(data.view, data.partition_calls, {})
    execute = lambda operation, body: router.execute(operation, body, role.caller)
    process = f"{data.view.links.hello.sender_id} {role.clock.now()}"
    turns = Turns(ClusterKeeper(data.partition_calls), process)
    return ClusterLeaders(data.view), DeadLetterTables(execute, role.clock), turns
