"""Puts the triggers of a control role together, over local items or over a cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from functools import partial

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition, Target
from stator_node.engine.operations.items import ItemOperations
from stator_node.features.triggers.dead_letter_table import DeadLetterTables
from stator_node.features.triggers.delivery.context import Call, DeliveryContext
from stator_node.features.triggers.delivery.deliverers import Deliverers
from stator_node.features.triggers.flags import FunctionSettings, targets_of
from stator_node.features.triggers.functions import Functions
from stator_node.features.triggers.leaders import Leaders, LocalLeaders
from stator_node.features.triggers.renewed_target import READ_SECONDS, RenewedTarget
from stator_node.features.triggers.service import TriggerService
from stator_node.features.triggers.targets import binding, invoke, protocols
from stator_node.features.triggers.turns.keeper import MemoryKeeper
from stator_node.features.triggers.turns.taking import Turns
from stator_node.roles.control import ControlRole, LocalData

Delivery = tuple[Leaders, DeadLetterTables, Turns]
MakeDelivery = Callable[[ControlRole, Call], Delivery]


class NoTurn(Exception):
    """A call got no turn. The message says why."""


@dataclass(frozen=True, slots=True)
class Control:
    """What the operations on triggers work with.

    `call` makes the control role's own calls, for redrives and alarms. They take turns too.
    """

    service: TriggerService
    functions: Functions
    dead_letters: DeadLetterTables
    call: Callable[[Definition, Event], Awaitable[Outcome]]


def control(
    role: ControlRole, delivery: MakeDelivery, call: Call, kinesis: Callable[[], Target | None]
) -> Control:
    """Assemble a control role's triggers. `kinesis` returns the target of Kinesis destinations."""

    leaders, tables, turns = delivery(role, call)
    functions = Functions(role)
    service = TriggerService(role, leaders, functions, kinesis)
    for each in targets_of(role.settings).functions:
        if protocols.protocol_of(each.url):
            _bind_with_credentials(role, each, functions)
        elif each.url:
            url = invoke.url_of(each.url, each.name)
            functions.of_flags[each.name] = _limited(Target(url), each)
    functions.on_changed = service.news.set
    role.run(service.run)
    role.at_stop(turns.stop)
    return Control(service, functions, tables, partial(_call_in_turn, role, call, turns))


async def _call_in_turn(
    role: ControlRole, call: Call, turns: Turns, definition: Definition, event: Event
) -> Outcome:
    """Call a target, taking a turn if it has a limit. Without a turn in time the call fails."""

    async def give_up(reason: str | None) -> None:
        if reason is not None:
            raise NoTurn(reason)

    target = definition.target
    if target is None or target.limit is None:
        return await call(definition, event)
    try:
        async with turns.turn(target, give_up):
            await role.leadership.confirm()  # Its turn may have come late.
            return await call(definition, event)
    except NoTurn as error:
        return outcomes.failed(str(error), is_away=True)


def _limited(target: Target, by: FunctionSettings) -> Target:
    return replace(
        target, timeout_seconds=by.timeout_seconds, concurrency=by.concurrency, limit=by.limit
    )


def _bind_with_credentials(role: ControlRole, function: FunctionSettings, to: Functions) -> None:
    """Bind a function, and keep reading its credentials again. Raises CannotStart."""

    def read() -> Target:
        aws_folder = targets_of(role.settings).kinesis_credentials
        return _limited(binding.of_flag(function.url, aws_folder), function)

    async def renew() -> None:
        while True:
            await asyncio.sleep(READ_SECONDS)
            to.of_flags[function.name] = renewed.target()

    renewed = RenewedTarget(f"--function {function.name}", read)
    to.of_flags[function.name] = renewed.target()
    role.run(renew)


def local_delivery(data: LocalData, role: ControlRole, call: Call) -> Delivery:
    items = ItemOperations(role.catalog.serving, data.executor).by_name()
    tables = DeadLetterTables(lambda operation, body: items[operation](body), role.clock)
    turns = Turns(MemoryKeeper(), "local")
    deliverers = Deliverers(DeliveryContext(call, tables, lambda *_: 0, role.clock, turns))
    leaders = LocalLeaders(data.streams, deliverers)
    role.at_stop(leaders.stop)
    role.add_metrics(deliverers.families)
    return leaders, tables, turns
