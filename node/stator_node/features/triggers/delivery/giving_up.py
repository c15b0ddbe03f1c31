"""Keeps what a deliverer gives up as dead letters, and then tells the OnFailure destination.

The cursor passes those records only afterwards, so after a crash the next leader does both.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import replace
from typing import Protocol

from stator_core.errors import DynamoDBError
from stator_core.features.triggers.attempts import PAUSE_SECONDS_MAX, GivenUp
from stator_core.features.triggers.progress import DEAD_LETTERS, DROPPED, UNREPORTED
from stator_core.features.triggers.trigger import Definition
from stator_node.engine.feeds.sources import Source
from stator_node.features.triggers.delivery.context import Calls, DeliveryContext, Outdated
from stator_node.pending import doubling_pauses

RETRY_SECONDS = 0.2
REPORT_SECONDS = 60.0  # so long a message to the OnFailure destination may hold later changes
ONE_TRY_SECONDS = 300.0  # after one was given up; otherwise each failed batch would cost a minute
NOT_TOLD = "The OnFailure destination takes no message"
FOR_DEAD_LETTERS = "The table for dead letters is being created"


class Waiter(Protocol):
    """The deliverer, which waits meanwhile and says for what."""

    uuid: str
    source: Source
    problem: str | None
    now: Callable[[], float]

    def complain(self, problem: str, for_log: str | None = None) -> None: ...

    async def confirm(self) -> None: ...

    async def pause(self, seconds: float) -> None: ...


class GivingUp:
    def __init__(self, waiter: Waiter, context: DeliveryContext, calls: Calls) -> None:
        self._waiter = waiter
        self._context = context
        self._calls = calls
        self._unreported_at = -math.inf  # when the last message was given up, if none went since

    async def keep(self, given_up: GivenUp) -> None:
        """Raises Outdated, NotLeading."""
        waiter, counts, tables = self._waiter, self._calls.counts, self._context.dead_letters
        while (definition := (self._context.definitions or {}).get(waiter.uuid)) is not None:
            try:
                if definition.dead_letters == "ready":
                    await tables.put(waiter.source.table().name, waiter.uuid, given_up)
            except DynamoDBError as error:
                waiter.complain(f"The table for dead letters takes none: {error}")
            else:
                if definition.dead_letters != "absent":
                    is_kept = definition.dead_letters == "ready"
                    counts[DEAD_LETTERS if is_kept else DROPPED] += len(given_up.records)
                    waiter.problem = None
                    await self._report(definition, given_up)
                    return
                waiter.problem = FOR_DEAD_LETTERS
            await waiter.pause(RETRY_SECONDS)
        raise Outdated

    async def _report(self, definition: Definition, given_up: GivenUp) -> None:
        """Tell the OnFailure destination, or count the records as unreported."""
        if definition.on_failure is None:
            return
        from stator_core.features.triggers.invocation_records import event_of

        waiter, calls, clock = self._waiter, self._calls, self._context.clock
        pauses = doubling_pauses(2 * RETRY_SECONDS, PAUSE_SECONDS_MAX)
        event = event_of(definition, given_up, clock.now())
        destination = replace(definition, target=definition.on_failure)
        has_one_try = waiter.now() - self._unreported_at < ONE_TRY_SECONDS
        due = waiter.now() + (0 if has_one_try else REPORT_SECONDS)
        while (outcome := await self._context.call(destination, event, waiter.confirm)).problem:
            calls.failed_at, calls.last_error = clock.now(), f"{NOT_TOLD}: {outcome.problem}"
            if waiter.now() >= due:
                calls.counts[UNREPORTED] += len(given_up.records)
                break
            waiter.complain(calls.last_error, f"{NOT_TOLD}: {outcome.for_log}")
            await waiter.pause(next(pauses))
        waiter.problem, self._unreported_at = None, waiter.now() if outcome.problem else -math.inf
