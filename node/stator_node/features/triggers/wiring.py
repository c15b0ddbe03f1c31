"""Puts the triggers of a control role together, over local items or over a cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from stator_core.features.triggers import mappings
from stator_core.features.triggers.trigger import Json, Target, Trigger
from stator_node.engine.operations.items import ItemOperations
from stator_node.engine.storage.records import Records
from stator_node.features.triggers import dead_letter_keeping, functions, service
from stator_node.features.triggers.dead_letter_keeping import DeadLetterKeeping
from stator_node.features.triggers.dead_letter_table import DeadLetterTables
from stator_node.features.triggers.delivery.context import Call, DeliveryContext
from stator_node.features.triggers.delivery.deliverers import Deliverers
from stator_node.features.triggers.flags import FunctionSettings, targets_of
from stator_node.features.triggers.functions import Functions
from stator_node.features.triggers.leaders import ClusterLeaders, Leaders, LocalLeaders
from stator_node.features.triggers.service import TriggerService
from stator_node.features.triggers.targets import invoke, protocols
from stator_node.features.triggers.turns.control_calls import in_turns
from stator_node.features.triggers.turns.keeper import TURNS, MemoryKeeper
from stator_node.features.triggers.turns.taking import Turns
from stator_node.pending import answer_to
from stator_node.roles.archived_records import ArchivedRecords
from stator_node.roles.control import ClusterData, ControlRole, LocalData

Delivery = tuple[Leaders, DeadLetterTables, Turns]
MakeDelivery = Callable[[ControlRole, Call], Delivery]


@dataclass(frozen=True, slots=True)
class Control:
    """What the operations on triggers work with."""

    service: TriggerService
    functions: Functions
    dead_letters: DeadLetterTables
    call: Call


def control(
    role: ControlRole, delivery: MakeDelivery, call: Call, kinesis: Callable[[], Target | None]
) -> Control:
    """`kinesis` gives the target of all Kinesis destinations."""

    def records(kind: str) -> Records:
        return Records(role.store, kind, role.life.storage_failed)

    async def ask(operation: str, body: Json) -> bytes:
        return await answer_to(role.operations[operation](body, role.caller))

    def target_of(trigger: Trigger) -> Target | None:
        return kinesis() if trigger.feed.stream_label is None else bound.get(trigger.function)

    def on_failure_of(trigger: Trigger) -> Target | None:
        if trigger.owner:
            return bound.get(functions.on_failure_name(trigger.owner))
        arn = mappings.destination_of(trigger.shown)
        return bound[name] if arn and (name := bound.bound_to(arn)) else None

    leaders, tables, turns = delivery(role, call)
    bound = Functions(records(functions.KIND), records(functions.KIND_WITH_SCHEME), role.pool_key)
    keeping = DeadLetterKeeping(
        records(dead_letter_keeping.KIND),
        role.catalog,
        ask,
        lambda it: role.life.shown(it).size_bytes,
    )
    role.archived["dead-letters"] = ArchivedRecords(keeping.archived, keeping.restore, lambda _: {})
    parts = role.catalog, role.life.save, leaders, keeping, target_of, on_failure_of, role.clock
    made = TriggerService(records(service.KIND), *parts)
    for each in targets_of(role.settings).functions:
        if protocols.protocol_of(each.url):
            _bind_with_credentials(role, each, bound)
        elif each.url:
            bound.of_flags[each.name] = _at_url(each)
    bound.on_changed = made.news.set
    role.run(made.run)
    role.at_stop(turns.stop)
    own_call = in_turns(call, turns, partial(role.view.all_know, TURNS), role.leadership.confirm)
    return Control(made, bound, tables, own_call)


def _at_url(function: FunctionSettings) -> Target:
    url = invoke.url_of(function.url, function.name)
    return Target(url, "invoke", function.timeout_seconds, {}, function.concurrency, function.limit)


def _bind_with_credentials(role: ControlRole, function: FunctionSettings, to: Functions) -> None:
    """Raises CannotStart."""
    from stator_node.features.triggers.renewed_target import READ_SECONDS, RenewedTarget
    from stator_node.features.triggers.targets import binding

    def read() -> Target:
        return replace(
            binding.of_flag(function.url, targets_of(role.settings).kinesis_credentials),
            timeout_seconds=function.timeout_seconds,
            concurrency=function.concurrency,
            limit=function.limit,
        )

    async def renew() -> None:
        while True:
            await asyncio.sleep(READ_SECONDS)
            to.of_flags[function.name] = renewed.target()

    renewed = RenewedTarget(f"--function {function.name}", read)
    to.of_flags[function.name] = renewed.target()
    role.run(renew)


def cluster_delivery(data: ClusterData, role: ControlRole, _call: Call) -> Delivery:
    from stator_node.engine.routing.router import ClusterRouter
    from stator_node.features.triggers.turns.cluster_keeper import ClusterKeeper

    router = ClusterRouter(data.view, data.partition_calls, {})
    execute = lambda operation, body: router.execute(operation, body, role.caller)
    process = f"{data.view.links.hello.sender_id} {role.clock.now()}"
    turns = Turns(ClusterKeeper(data.partition_calls), process)
    return ClusterLeaders(data.view), DeadLetterTables(execute, role.clock), turns


def local_delivery(data: LocalData, role: ControlRole, call: Call) -> Delivery:
    items = ItemOperations(role.catalog.serving, data.executor).by_name()
    tables = DeadLetterTables(lambda operation, body: items[operation](body), role.clock)
    turns = Turns(MemoryKeeper(), "local")
    deliverers = Deliverers(DeliveryContext(call, tables, lambda *_: 0, role.clock, turns))
    leaders = LocalLeaders(data.streams, deliverers)
    role.at_stop(leaders.stop)
    role.add_metrics(deliverers.families)
    return leaders, tables, turns
