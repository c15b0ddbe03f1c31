"""Answers Lambda's operations on mappings, their tags and functions, and lists all triggers.

No answer shows a target's URL or headers.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from typing import Final

import orjson

from stator_core.features.triggers import mappings, members, progress
from stator_core.features.triggers.trigger import HAS_NO_WINDOWS, NEEDS_NEW_IMAGES, Trigger
from stator_core.json_types import Json
from stator_core.model.feeds.stream import NEW_IMAGES
from stator_core.model.tables.arn import region_in_arns, region_of, table_arn
from stator_core.requests.members.constraints import table_name_of
from stator_core.services import LAMBDA
from stator_node import machine
from stator_node.features.triggers.service import Status
from stator_node.features.triggers.wiring import Control
from stator_node.interfaces import Caller
from stator_node.pending import Pending, Tasks
from stator_node.roles.control import ControlRole

PAGE_MAX: Final = 100

Handler = Callable[[Json, Caller], Awaitable[Json]]  # gets a body that has been checked


def serve(role: ControlRole, handlers: dict[str, Handler]) -> None:
    """Add these operations to the role. Each request is checked before its handler gets it."""
    tasks = Tasks()

    async def answer(name: str, body: Json, caller: Caller) -> bytes:
        members.checked(name, body)
        return orjson.dumps(await handlers[name](body, caller))

    def start(name: str, body: Json, caller: Caller) -> Pending[bytes]:
        return tasks.start(answer(name, body, caller))

    role.operations |= {name: partial(start, name) for name in handlers}


class TriggerOperations:
    def __init__(self, role: ControlRole, kept: Control) -> None:
        self._role = role
        self._service = kept.service
        self._functions = kept.functions
        self._is_strict = role.settings.strict
        self._under_way: dict[str, str] = {}  # by UUID: its State until the last change settles
        of_lambda = {
            "CreateEventSourceMapping": self._create,
            "GetEventSourceMapping": self._get,
            "ListEventSourceMappings": self._list,
            "UpdateEventSourceMapping": self._update,
            "DeleteEventSourceMapping": self._delete,
            "ListTags": self._list_tags,
            "TagResource": self._tag,
            "UntagResource": self._untag,
            "ListFunctions": self._list_functions,
            "GetFunction": self._get_function,
            "GetFunctionConfiguration": self._get_configuration,
        }
        named: dict[str, Handler] = {f"{LAMBDA}:{name}": it for name, it in of_lambda.items()}
        serve(role, named | {"StatorListTriggers": self._list_triggers})

    async def _create(self, body: Json, _: Caller) -> Json:
        tables, now = self._role.catalog.tables, self._role.clock.now()
        new = mappings.created(
            body, tables, str(machine.new_uuid()), now, is_strict=self._is_strict
        )
        mappings.check_function(new, self._functions)
        return await self._save(new, "Creating")

    async def _get(self, body: Json, caller: Caller) -> Json:
        return self._shown(self._mapping(body["UUID"], caller))

    async def _list(self, body: Json, caller: Caller) -> Json:
        source, function = body.get("EventSourceArn"), body.get("FunctionName")
        found = (
            each.uuid
            for each in self._service.triggers.values()
            if self._is_visible(each, caller)
            and source in (None, mappings.source_arn(each))
            and (function is None or mappings.is_listed_for(each, function))
        )
        page, more = _page(found, body)
        return {
            "EventSourceMappings": [self._shown(self._service.triggers[it]) for it in page]
        } | more

    async def _update(self, body: Json, caller: Caller) -> Json:
        old = self._changeable(body["UUID"], caller)
        new = mappings.updated(old, body, self._role.clock.now(), is_strict=self._is_strict)
        if new.function != old.function:
            mappings.check_function(new, self._functions)
            mappings.check_move(old, new, self._functions)
        return await self._save(new, mappings.transition(old, new))

    async def _delete(self, body: Json, caller: Caller) -> Json:
        trigger = self._changeable(body["UUID"], caller)
        shown = self._shown(trigger) | {"State": "Deleting"}
        self._under_way.pop(trigger.uuid, None)
        await self._service.delete(trigger.uuid)
        return shown

    async def _save(self, trigger: Trigger, state: str) -> Json:
        mappings.check_unique(trigger, self._service.triggers.values())
        if (target := self._functions.get(trigger.function)) is not None and target.is_index:
            self._check_for_index(trigger)
        shown = self._shown(trigger) | {"State": state}
        self._under_way[trigger.uuid] = state
        try:
            await self._service.save(trigger)
        finally:
            status = self._service.statuses.get(trigger.uuid)
            if status is None or status.is_settled:
                self._under_way.pop(trigger.uuid, None)
        return shown

    async def _list_tags(self, body: Json, caller: Caller) -> Json:
        is_function, name = members.resource_of(body["Resource"])
        if is_function:
            self._configuration(name, caller)
            return {"Tags": {}}
        return {"Tags": self._mapping(name, caller).tags}

    async def _tag(self, body: Json, caller: Caller) -> Json:
        await self._service.save(mappings.tagged(self._taggable(body, caller), body["Tags"]))
        return {}

    async def _untag(self, body: Json, caller: Caller) -> Json:
        await self._service.save(mappings.tagged(self._taggable(body, caller), {}, body["TagKeys"]))
        return {}

    def _taggable(self, body: Json, caller: Caller) -> Trigger:
        is_function, name = members.resource_of(body["Resource"])
        if is_function:
            raise members.invalid("Stator keeps tags only for event source mappings.")
        return self._changeable(name, caller)

    async def _list_functions(self, body: Json, caller: Caller) -> Json:
        page, more = _page(self._functions, body)
        return {"Functions": [self._configuration(name, caller) for name in page]} | more

    async def _get_function(self, body: Json, caller: Caller) -> Json:
        return {"Configuration": await self._get_configuration(body, caller), "Code": {}}

    async def _get_configuration(self, body: Json, caller: Caller) -> Json:
        name, qualifier = members.function_of(body["FunctionName"])
        if qualifier and body.get("Qualifier", qualifier) != qualifier:
            raise members.invalid("The Qualifier is not the one that the FunctionName has.")
        return self._configuration(name, caller, body.get("Qualifier", qualifier))

    def _configuration(self, name: str, caller: Caller, qualifier: str = "") -> Json:
        beside = table_arn(caller.region, self._role.caller.account, "*")
        arn = members.function_arn(beside, f"{name}:{qualifier}" if qualifier else name)
        if name not in self._functions:
            raise members.not_found(f"Function not found: {arn}")
        return {
            "FunctionName": name,
            "FunctionArn": arn,
            "Timeout": max(1, round(self._functions[name].timeout_seconds)),
            "Version": members.version_of(qualifier),
            "State": "Active",
            "LastUpdateStatus": "Successful",
        }

    async def _list_triggers(self, body: Json, _: Caller) -> Json:
        name, triggers = body.get("TableName"), self._service.triggers
        asked = (
            each.uuid
            for each in triggers.values()
            if name is None or each.table_name == table_name_of(name)
        )
        page, more = _page(asked, body)
        return {"Triggers": [self._described(triggers[each]) for each in page]} | more

    def _described(self, trigger: Trigger) -> Json:
        status = self._service.statuses[trigger.uuid]
        told, definition = status.progress, self._service.definition(trigger)
        target, destination = definition.target, mappings.destination_of(trigger.shown)
        described = {
            "UUID": trigger.uuid,
            "TableName": trigger.table_name,
            "Function" if mappings.is_mapping(trigger) else "KinesisStreamArn": trigger.function,
            "Qualifier": trigger.qualifier,
            "MaximumConcurrency": target and target.limit,
            "Owner": trigger.owner or None,
            "State": self._state(trigger),
            "EndedAt": trigger.ended,
            "LagSeconds": round(told.lag_seconds, 3),
            "SendsExistingItems": told.sends_items,
            "WaitsFor": told.problem,
            "UnboundDestination": None if definition.on_failure else destination or None,
            "LastCalledAt": told.called_at or None,
            "LastFailedAt": told.failed_at or None,
            "LastError": told.last_error,
            "Counts": {name: status.counts[name] for name in progress.COUNTS},
        }
        return {name: each for name, each in described.items() if each is not None}

    def _check_for_index(self, trigger: Trigger) -> None:
        table = self._service.table_of(trigger)
        if table is not None and table.stream_view not in (None, *NEW_IMAGES):
            raise members.invalid(NEEDS_NEW_IMAGES)
        if trigger.settings.tumbling_window_seconds:
            raise members.invalid(HAS_NO_WINDOWS)

    def _is_visible(self, trigger: Trigger, caller: Caller) -> bool:
        """Return whether the caller sees a trigger as a mapping.

        With `--strict` but no `--regions`, one catalog has the tables of Regions that are kept
        apart.
        """
        if not mappings.is_mapping(trigger):
            return False
        is_apart = self._is_strict and self._role.ask_region is None
        return not is_apart or region_of(mappings.arn_of(trigger)) == region_in_arns(caller.region)

    def _mapping(self, name: str, caller: Caller) -> Trigger:
        trigger = self._service.triggers.get(name)
        if trigger is None or not self._is_visible(trigger, caller):
            raise members.not_found()
        return trigger

    def _changeable(self, name: str, caller: Caller) -> Trigger:
        trigger = self._mapping(name, caller)
        mappings.check_changeable(trigger)
        return trigger

    def _state(self, trigger: Trigger) -> str:
        status = self._service.statuses.get(trigger.uuid)
        under_way = self._under_way.get(trigger.uuid, "Updating")
        is_settled = status is not None and status.is_settled
        return mappings.state_of(trigger, is_settled=is_settled, under_way=under_way)

    def _shown(self, trigger: Trigger) -> Json:
        status = self._service.statuses.get(trigger.uuid) or Status()
        result = mappings.last_result(status.progress, status.counts)
        return mappings.answer(trigger, self._state(trigger), result)


def _page(names: Iterable[str], body: Json) -> tuple[list[str], Json]:
    """Return one page of the names, and the NextMarker member if more follow."""
    rest = sorted(each for each in names if each > body.get("Marker", ""))
    page = rest[: min(body.get("MaxItems", PAGE_MAX), PAGE_MAX)]
    return page, {"NextMarker": page[-1]} if len(rest) > len(page) else {}
