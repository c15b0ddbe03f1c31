"""The operator API's handlers for `Trigger` objects: see `requests.py`.

An object's `NAMESPACE/NAME` is the owner of its triggers and the name of its function. No flag and
no request of a client can name a function with a slash. A trigger's UUID follows from the object
and the table, and with existing items from the target's place, so another place gets them again.
With `continues`, the object has had another UID, and keeps the triggers of its name. The core's
`triggers/objects.py` says which triggers an object has.
"""

from __future__ import annotations

import asyncio
import uuid
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Final

from stator_core.errors import DynamoDBError
from stator_core.features.triggers import mappings, objects
from stator_core.features.triggers.members import EXISTING_ITEMS
from stator_core.features.triggers.outcomes import WITHOUT_ANSWER
from stator_core.features.triggers.trigger import (
    CONCURRENCY_MAX,
    MESSAGE_PROTOCOLS,
    Target,
    Trigger,
)
from stator_core.json_types import Members
from stator_core.model.tables.arn import stream_arn
from stator_core.model.tables.table import Table
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    check_members,
    malformed,
)
from stator_node.features.triggers.functions import on_failure_name
from stator_node.features.triggers.targets import binding
from stator_node.features.triggers.wiring import Control
from stator_node.interfaces import Clock, StorageFailed

_REQUIRED: Final = {"uid": str, "table": str, "mapping": dict}
_TARGETS: Final = {"target": dict, "on_failure": dict}
_PAST: Final = {"spec": str, "had_mapping": bool}
_PUT: Final = _REQUIRED | _TARGETS | _PAST | {"limit": int, "continues": bool, "team": str}
_WITH_SCHEME: Final = {"url": str, "secrets": dict, "timeout_seconds": int}
_TARGET: Final = {"url": str, "protocol": str, "timeout_seconds": int, "headers": dict}


class OperatorTriggers:
    def __init__(self, kept: Control, catalog: Catalog, clock: Clock) -> None:
        self._service, self._functions = kept.service, kept.functions
        self._catalog = catalog
        self._clock = clock

    async def owners(self, _: OperatorRequest) -> Members:
        tables = {it.owner: it.table_name for it in self._service.triggers.values() if it.owner}
        owners = tables.keys() | {
            "/".join(name.split("/")[:2]) for name in self._functions if "/" in name
        }
        return {"owners": sorted(owners), "tables": tables}

    async def put(self, request: OperatorRequest) -> Members:
        """Store an object's triggers and targets, and return the status of the one that sends.

        Raises Refused.
        """
        members = check_members(request.members, _PUT, frozenset(_REQUIRED))
        if not 1 <= members.get("limit", 1) <= CONCURRENCY_MAX:
            raise malformed(f"limit is from 1 to {CONCURRENCY_MAX}")
        target = on_failure = flaw = None
        try:
            target, on_failure = await _targets_of(members)
        except ValueError as error:  # Records wait, and no longer go to an earlier target.
            flaw = str(error)
        try:
            await self._put(_owner_of(request), members, target, on_failure)
        except StorageFailed as error:
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Failed", str(error)) from None
        except DynamoDBError as error:
            status = HTTPStatus(error.http_status)
            text = " ".join(str(each) for each in (error.message, error.__cause__) if each)
            raise Refused(status, "InvalidSpec" if status < 500 else error.name(), text) from None
        if flaw is not None:
            raise Refused(HTTPStatus.BAD_REQUEST, "InvalidSpec", flaw)
        if not (triggers := self._service.of_owner(_owner_of(request))):
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Deleted", "it was deleted meanwhile")
        known = self._service.statuses[triggers[0].uuid]
        shown = ("lag_seconds", "problem", "failed_at", "sends_items")
        progress = {name: getattr(known.progress, name) for name in shown}
        # Whoever may read the object's status need not be allowed to read the items.
        progress["last_error"] = known.progress.last_error and WITHOUT_ANSWER
        if triggers[-1].paused_for is not None:
            progress["is_paused"] = True
        return {"uuid": triggers[0].uuid, "counts": dict(known.counts), **progress}

    async def delete(self, request: OperatorRequest) -> Members:
        """Delete an object's function, and its triggers unless the path ends in /targets.

        Raises Refused.
        """
        owner, part = _owner_of(request), request.path[3:]
        if part not in ((), ("targets",)):
            raise malformed("a Trigger's only part is targets")
        try:
            self._functions.bind(owner, None)
            self._functions.bind(on_failure_name(owner), None)
            if not part and (uuids := [trigger.uuid for trigger in self._service.of_owner(owner)]):
                for its_uuid in uuids:
                    self._service.keep_position(its_uuid)
                await self._service.delete(*uuids)
        except StorageFailed as error:
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Failed", str(error)) from None
        return {}

    async def _put(
        self, owner: str, members: Members, target: Target | None, on_failure: Target | None
    ) -> None:
        await self._resume_kept(owner, members)
        paused_for = self._paused_for(owner, members)
        if any(_is_moved(each, members, target) for each in self._service.of_owner(owner)):
            self._first(owner, members, target)  # A wrong spec must leave the old triggers.
        # First, or the records of an earlier object of this name could reach this one's target.
        while over := [it for it in self._service.of_owner(owner) if _is_over(it, members, target)]:
            await self._service.delete(*(trigger.uuid for trigger in over))
        if stored := self._service.of_owner(owner):
            wanted = self._updated(stored, members, target, on_failure)
        else:
            self._bind(owner, target, on_failure)
            wanted = [self._first(owner, members, target)]
        limit, team = members.get("limit"), members.get("team")
        wanted = [replace(it, limit=limit, team=team, paused_for=paused_for) for it in wanted]
        if paused_for is not None:
            wanted = [replace(trigger, is_enabled=False) for trigger in wanted]
        if changed := [trigger for trigger in wanted if self._differs(trigger)]:
            await self._service.save(*changed)
        if not objects.follows(wanted[-1], self._table(members)):
            self._streamed(members)  # This says why. The earlier records are still sent.

    def _paused_for(self, owner: str, members: Members) -> str | None:
        self._service.follow_replacements()
        table = self._visible(members)
        has_lost_them = bool(members.get("had_mapping") and table and table.replaces)
        stored = self._service.of_owner(owner)
        return objects.paused_for(stored, members.get("spec", ""), has_lost_them=has_lost_them)

    async def _resume_kept(self, owner: str, members: Members) -> None:
        kept = self._service.kept.of_owner(owner)
        own = [trigger for trigger in kept if _is_own(trigger, members)]
        if own and not self._service.of_owner(owner):
            await self._service.resume(*own)
        for trigger in kept:
            self._service.kept.remove(trigger.uuid)

    def _updated(
        self,
        stored: list[Trigger],
        members: Members,
        target: Target | None,
        on_failure: Target | None,
    ) -> list[Trigger]:
        """Bind the targets, and return the triggers as the object wants them.

        The last is new if another table has got the name.
        """
        owner, now = stored[0].owner, self._clock.now()
        try:
            *earlier, last = (mappings.updated(each, members["mapping"], now) for each in stored)
        except DynamoDBError:
            # The old filter stays, so a new target must wait. The old one may be withdrawn.
            bound = self._functions.get(owner)
            is_same = target and bound and target.url == bound.url
            self._bind(owner, target if is_same else None, on_failure)
            raise
        self._bind(owner, target, on_failure)
        if (table := self._visible(members)) is None:
            return [*earlier, last]
        if objects.follows(last, table):
            return [*earlier, mappings.with_latest_stream(last, table)]
        uuid_of = partial(_uuid_of, members["uid"], place=last.place)
        new = objects.following(last, table, uuid_of, now)
        return [*earlier, last] if new is None else [*earlier, last, new]

    def _differs(self, trigger: Trigger) -> bool:
        old = self._service.triggers.get(trigger.uuid)
        return old is None or replace(trigger, modified=old.modified) != old

    def _bind(self, owner: str, target: Target | None, on_failure: Target | None) -> None:
        self._functions.bind(on_failure_name(owner), on_failure)
        self._functions.bind(owner, target)

    def _first(self, owner: str, members: Members, target: Target | None) -> Trigger:
        table = self._streamed(members)
        label = table.latest_stream_label or ""
        named = {"EventSourceArn": stream_arn(table.arn, label), "FunctionName": "function"}
        place = target.place if target and _has_items(members) else ""
        its_uuid, now = _uuid_of(members["uid"], table.table_id, label, place), self._clock.now()
        new = mappings.created(members["mapping"] | named, {table.name: table}, its_uuid, now)
        return objects.first(new, owner, place)

    def _visible(self, members: Members) -> Table | None:
        table = self._catalog.visible(members["table"])
        return table if table is not None and members.get("team") in (None, table.owner) else None

    def _table(self, members: Members) -> Table:
        name, table = members["table"], self._visible(members)
        if table is None or table.status == "DELETING":
            text = f"its pool has no table {name}: see `kubectl get tables`"
            raise Refused(HTTPStatus.CONFLICT, "TableUnknown", text)
        return table

    def _streamed(self, members: Members) -> Table:
        name, table = members["table"], self._table(members)
        if table.stream_view is None:
            text = f"table {name} has no stream: set the Table's spec.streamSpecification"
            raise Refused(HTTPStatus.CONFLICT, "NoStream", text)
        if _has_items(members) and table.is_being_filled:
            text = f"table {name} is still being filled: its items are sent when it is ACTIVE"
            raise Refused(HTTPStatus.CONFLICT, "TableUnknown", text)
        return table


def _owner_of(request: OperatorRequest) -> str:
    return "/".join(request.path[1:3])


def _has_items(members: Members) -> bool:
    return bool(members["mapping"].get("StartingPosition") == EXISTING_ITEMS)


def _is_moved(trigger: Trigger, members: Members, target: Target | None) -> bool:
    """Return whether this object's existing items must be sent to another place."""
    if target is None or not trigger.feed.has_items:
        return False
    return trigger.place != target.place and _is_own(trigger, members)


def _is_over(trigger: Trigger, members: Members, target: Target | None) -> bool:
    """Return whether a trigger should be deleted, so that a new one can take its place."""
    return _is_moved(trigger, members, target) or not _is_own(trigger, members)


def _is_own(trigger: Trigger, members: Members) -> bool:
    """Return whether a mapping is that of the object, and not of an earlier one of its name."""
    if (trigger.table_name, trigger.feed.has_items) != (members["table"], _has_items(members)):
        return False
    stream = trigger.table_id, trigger.feed.stream_label or ""
    its_uuid = _uuid_of(members["uid"], *stream, trigger.place)
    return bool(members.get("continues")) or trigger.uuid == its_uuid


def _uuid_of(uid: str, table_id: str, stream_label: str, place: str) -> str:
    """Return a mapping's UUID. It is stored, so it must never be derived otherwise."""
    return str(uuid.uuid5(uuid.NAMESPACE_URL, f"{uid}/{table_id}/{stream_label}{place}"))


async def _targets_of(members: Members) -> tuple[Target | None, Target | None]:
    """Return the targets of the records and of failures.

    Raises Refused, or ValueError for a wrong spec.
    """
    target = on_failure = None
    if "secrets" in members.get("target", ()):
        target = await asyncio.to_thread(_with_scheme, "spec.target", members["target"])
    elif "target" in members:
        target = _target_of(members["target"])
    if "on_failure" in members:
        on_failure = await asyncio.to_thread(_with_scheme, "spec.onFailure", members["on_failure"])
        if on_failure.protocol not in MESSAGE_PROTOCOLS:
            raise ValueError("spec.onFailure: name a queue or a topic")
    return target, on_failure


def _with_scheme(field: str, members: Members) -> Target:
    """Return the target of a URL with a scheme, which blocks while its protocol is imported.

    The target has only the object's credentials, and none of this process's.
    """
    check_members(members, _WITH_SCHEME, frozenset(_WITH_SCHEME))
    try:
        target = binding.target_of(members["url"], members["secrets"])
    except ValueError as error:
        raise ValueError(f"{field}: {error}") from None
    return replace(target, timeout_seconds=members["timeout_seconds"])


def _target_of(members: Members) -> Target:
    """Return a function's target. The operator has checked its URL and its headers."""
    check_members(members, _TARGET, frozenset(_TARGET))
    if members["protocol"] not in ("invoke", "cloudevents"):
        raise malformed("protocol is invoke or cloudevents")
    return Target(**members)
