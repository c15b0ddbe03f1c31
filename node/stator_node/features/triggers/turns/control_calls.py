"""Has the control role's own calls take turns too: those of redrives and of alarms' actions."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition
from stator_node.features.triggers.delivery.context import Call, Confirm
from stator_node.features.triggers.turns.taking import Turns


class NoTurn(Exception):
    """Its text says why."""


def in_turns(
    call: Call,
    turns: Turns,
    are_kept: Callable[[], bool],
    confirm_lead: Callable[[], Awaitable[None]],
) -> Call:
    """A call that has no turn within its timeout fails. `are_kept`: all nodes know of turns."""

    async def give_up(reason: str | None) -> None:
        if reason is not None:
            raise NoTurn(reason)

    async def limited(
        definition: Definition, event: Event, confirm: Confirm | None = None, /
    ) -> Outcome:
        target = definition.target
        if target is None or target.limit is None or not are_kept():
            return await call(definition, event, confirm)
        try:
            async with turns.turn(target, give_up):
                await confirm_lead()  # Its turn may have come late.
                return await call(definition, event, confirm)
        except NoTurn as error:
            return outcomes.failed(str(error), is_away=True)

    return limited
