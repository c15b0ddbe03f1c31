"""The operator API's handlers for `Trigger` objects: see `requests.py`.

An object's `NAMESPACE/NAME` is the owner of its mapping and the name of its function. No flag and
no request of a client can name a function with a slash. The mapping's UUID follows from the object
and the stream, and with existing items from the target's place, so another place gets them again.
With `continues`, the object has had another UID, and keeps the mapping of its name.
Invariant: an object has at most one mapping, so its calls stay in order. The core's
`triggers/handover.py` says when that gives way to the mapping of the next stream.
"""

from __future__ import annotations

import asyncio
import uuid
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Final

from stator_core.errors import DynamoDBError
from stator_core.features.triggers import mappings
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
_PUT: Final = _REQUIRED | {"target": dict, "on_failure": dict, "limit": int, "continues": bool}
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
        """Store an object's mapping and targets, and return the mapping's status.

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
            trigger = await self._put(_owner_of(request), members, target, on_failure)
        except StorageFailed as error:
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Failed", str(error)) from None
        except DynamoDBError as error:
            status = HTTPStatus(error.http_status)
            text = " ".join(str(each) for each in (error.message, error.__cause__) if each)
            raise Refused(status, "InvalidSpec" if status < 500 else error.name(), text) from None
        if flaw is not None:
            raise Refused(HTTPStatus.BAD_REQUEST, "InvalidSpec", flaw)
        if (known := self._service.statuses.get(trigger.uuid)) is None:
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Deleted", "it was deleted meanwhile")
        shown = ("lag_seconds", "problem", "failed_at", "sends_items")
        progress = {name: getattr(known.progress, name) for name in shown}
        # Whoever may read the object's status need not be allowed to read the items.
        progress["last_error"] = known.progress.last_error and WITHOUT_ANSWER
        return {"uuid": trigger.uuid, "counts": dict(known.counts), **progress}

    async def delete(self, request: OperatorRequest) -> Members:
        """Delete an object's function, and its mapping unless the path ends in /targets.

        Raises Refused.
        """
        owner, part = _owner_of(request), request.path[3:]
        if part not in ((), ("targets",)):
            raise malformed("a Trigger's only part is targets")
        try:
            self._functions.bind(owner, None)
            self._functions.bind(on_failure_name(owner), None)
            if not part and (trigger := self._mapping_of(owner)) is not None:
                self._service.keep_position(trigger.uuid)
                await self._service.delete(trigger.uuid)
        except StorageFailed as error:
            raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Failed", str(error)) from None
        return {}

    async def _put(
        self, owner: str, members: Members, target: Target | None, on_failure: Target | None
    ) -> Trigger:
        for kept in self._service.kept.of_owner(owner):
            if _is_own(kept, members) and self._mapping_of(owner) is None:
                await self._service.resume(kept)
            self._service.kept.remove(kept.uuid)
        if self._is_moved(owner, members, target):
            self._created(owner, members, target)  # A wrong spec must leave the old mapping.
        # First, or the records of an earlier object of this name could reach this one's target.
        while (old := self._mapping_of(owner)) and self._is_over(old, members, target):
            await self._service.delete(old.uuid)
        if old is None:
            self._bind(owner, target, on_failure)
            new = self._created(owner, members, target)
        else:
            try:
                new = mappings.updated(old, members["mapping"], self._clock.now())
            except DynamoDBError:
                # The old filter stays, so a new target must wait. The old one may be withdrawn.
                bound = self._functions.get(owner)
                is_same = target and bound and target.url == bound.url
                self._bind(owner, target if is_same else None, on_failure)
                raise
            self._bind(owner, target, on_failure)
            uuid_of = partial(_uuid_of, members["uid"], place=old.place)
            new = self._service.successor(new, uuid_of) or new
        new = replace(new, limit=members.get("limit") or None)
        if old is None or replace(new, modified=old.modified) != old:
            replaced = old.uuid if old and old.uuid != new.uuid else None
            await self._service.save(new, replacing=replaced)
        self._streamed(members)  # Without a stream, the last records are still sent.
        return new

    def _bind(self, owner: str, target: Target | None, on_failure: Target | None) -> None:
        self._functions.bind(on_failure_name(owner), on_failure)
        self._functions.bind(owner, target)

    def _created(self, owner: str, members: Members, target: Target | None) -> Trigger:
        table = self._streamed(members)
        label = table.latest_stream_label or ""
        named = {"EventSourceArn": stream_arn(table.arn, label), "FunctionName": "function"}
        place = target.place if target and _has_items(members) else ""
        its_uuid, now = _uuid_of(members["uid"], table.table_id, label, place), self._clock.now()
        new = mappings.created(members["mapping"] | named, {table.name: table}, its_uuid, now)
        return replace(new, place=place, function=owner, owner=owner)

    def _streamed(self, members: Members) -> Table:
        name = members["table"]
        table = self._catalog.visible(name)
        if table is None or table.status == "DELETING":
            text = f"its pool has no table {name}: see `kubectl get tables`"
            raise Refused(HTTPStatus.CONFLICT, "TableUnknown", text)
        if table.stream_view is None:
            text = f"table {name} has no stream: set the Table's spec.streamSpecification"
            raise Refused(HTTPStatus.CONFLICT, "NoStream", text)
        if _has_items(members) and table.is_being_filled:
            text = f"table {name} is still being filled: its items are sent when it is ACTIVE"
            raise Refused(HTTPStatus.CONFLICT, "TableUnknown", text)
        return table

    def _mapping_of(self, owner: str) -> Trigger | None:
        return next((it for it in self._service.triggers.values() if it.owner == owner), None)

    def _is_moved(self, owner: str, members: Members, target: Target | None) -> bool:
        """Return whether this object's existing items must be sent to another place."""
        if (old := self._mapping_of(owner)) is None or target is None or not old.feed.has_items:
            return False
        return old.place != target.place and _is_own(old, members)

    def _is_over(self, trigger: Trigger, members: Members, target: Target | None) -> bool:
        """Return whether a mapping should be deleted, so that a new one can take its place."""
        return self._is_moved(trigger.owner, members, target) or not _is_own(trigger, members)


def _owner_of(request: OperatorRequest) -> str:
    return "/".join(request.path[1:3])


def _has_items(members: Members) -> bool:
    return bool(members["mapping"].get("StartingPosition") == EXISTING_ITEMS)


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
