"""Stator's operations on a trigger's dead letters: list them, send them again, delete them.

Each does one page, and its NextMarker says where to go on. A call may last longer than a gateway
waits, so it runs by itself: while the answer says Calling, the client asks again with Continue.
"""

from __future__ import annotations

import asyncio
from typing import Final

from stator_core.errors import DynamoDBError, ResourceNotFoundException, ValidationException
from stator_core.features.triggers.batches import Batch, Event
from stator_core.features.triggers.dead_letters import Letter
from stator_core.features.triggers.outcomes import one_line
from stator_core.features.triggers.search_documents import is_current
from stator_core.features.triggers.trigger import Trigger
from stator_core.json_types import Json
from stator_node.features.triggers.operations import PAGE_MAX, Handler, serve
from stator_node.features.triggers.wiring import Control
from stator_node.interfaces import Caller
from stator_node.roles.control import ControlRole

ANSWER_SECONDS: Final = 3.0


class DeadLetterOperations:
    def __init__(self, role: ControlRole, kept: Control) -> None:
        self._kept = kept
        self._leadership = role.leadership
        self._calls: dict[str, asyncio.Task[Json]] = {}  # by UUID, until the result is told
        role.at_stop(self._stop)
        handlers: dict[str, Handler] = {
            "StatorListDeadLetters": self._list,
            "StatorRedriveDeadLetters": self._redrive,
            "StatorDeleteDeadLetters": self._delete,
        }
        serve(role, handlers)

    async def _list(self, body: Json, _: Caller) -> Json:
        limit = min(body.get("MaxItems", PAGE_MAX), PAGE_MAX)
        letters, marker = await self._read(self._trigger(body), body, limit)
        return {"DeadLetters": [each.shown() for each in letters]} | _next(marker)

    async def _delete(self, body: Json, _: Caller) -> Json:
        trigger = self._trigger(body)
        letters, marker = await self._read(trigger, body, PAGE_MAX)
        await self._remove(trigger, letters)
        return {"Deleted": len(letters)} | _next(marker)

    async def _redrive(self, body: Json, _: Caller) -> Json:
        """Send dead letters again. A trigger has one call at a time, so no letter is sent twice."""
        trigger = self._trigger(body)
        call = self._calls.get(trigger.uuid)
        if call is None or (call.done() and not body.get("Continue")):
            call = self._calls[trigger.uuid] = asyncio.create_task(self._send(trigger, body))
        await asyncio.wait([call], timeout=ANSWER_SECONDS)
        if not call.done() or call.cancelled():
            return {"Delivered": 0, "Calling": True}
        if self._calls.get(trigger.uuid) is call:
            del self._calls[trigger.uuid]
        return call.result()

    async def _send(self, trigger: Trigger, body: Json) -> Json:
        definition = self._kept.service.definition(trigger)
        if definition.target is None:
            raise ValidationException(f"No target is bound to {trigger.function}")
        if trigger.settings.tumbling_window_seconds:
            raise ValidationException("These records belong to tumbling windows that have ended")
        letters, marker = await self._read(trigger, body, trigger.settings.batch_size)
        count = len(letters)
        if definition.target.is_index:
            letters = await self._drop_outdated(trigger, letters)
        outdated = count - len(letters)  # They count as delivered, as those that an index ignores.
        if not letters:
            return {"Delivered": outdated} | _next(marker)
        batch = Batch(trigger.settings)
        for each in letters:
            if not batch.add(each.record):
                marker = letters[len(batch.records) - 1].marker
                break
        await self._leadership.confirm()
        outcome = await self._kept.call(definition, Event(batch.records))
        taken = {*range(outcome.done), *outcome.also_done} - {at for at, _ in outcome.refused}
        answer: Json = {"Delivered": outdated + len(taken)}
        if outcome.refused:  # These letters stay, and the later ones are still sent.
            answer |= {"Refused": len(outcome.refused), "Reason": one_line(outcome.refused[0][1])}
        try:
            await self._remove(trigger, [letters[i] for i in taken])
        except DynamoDBError as error:
            return answer | {"Problem": f"Delivered dead letters were not deleted: {error}"}
        return answer | (_next(marker) if outcome.problem is None else {"Problem": outcome.problem})

    async def _drop_outdated(self, trigger: Trigger, letters: list[Letter]) -> list[Letter]:
        """Delete the letters whose items have changed since, and return the others.

        A search index may have forgotten that their items were deleted. Raises DynamoDBError.
        """
        tables, source = self._kept.dead_letters, trigger.table_name
        current: list[Letter] = []
        outdated: list[Letter] = []
        for each in letters:
            try:
                item = await tables.item_of(source, each)
            finally:  # After the read, because that goes to whichever table has the name.
                self._check_table(trigger)
            (current if is_current(each.record, item) else outdated).append(each)
        await self._remove(trigger, outdated)
        return current

    def _check_table(self, trigger: Trigger) -> None:
        if self._kept.service.table_of(trigger) is None:
            raise ValidationException(
                f"Table {trigger.table_name} was deleted, so nothing shows which of these records "
                "are outdated. They stay: see `stator triggers dead-letters`"
            )

    async def _read(self, trigger: Trigger, body: Json, limit: int) -> tuple[list[Letter], str]:
        names, after = self._kept.service.dead_letter_tables(trigger), body.get("Marker", "")
        return await self._kept.dead_letters.read(names, trigger.uuid, after, limit)

    async def _remove(self, trigger: Trigger, letters: list[Letter]) -> None:
        await self._kept.dead_letters.delete(
            self._kept.service.dead_letter_tables(trigger), letters
        )

    def _trigger(self, body: Json) -> Trigger:
        trigger = self._kept.service.triggers.get(body["UUID"])
        if trigger is None:
            raise ResourceNotFoundException(f"There is no trigger {body['UUID']}")
        return trigger

    async def _stop(self) -> None:
        for call in self._calls.values():
            call.cancel()
        await asyncio.gather(*self._calls.values(), return_exceptions=True)


def _next(marker: str) -> Json:
    return {"NextMarker": marker} if marker else {}
