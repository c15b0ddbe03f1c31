"""Stores a record for each Kubernetes object, and answers /v1/objects: see `requests.py`.

    object/KIND/NAMESPACE/NAME  a record of the control store, version 1: a `StoredRecord`
    object-numbers/all          likewise: the `Numbering`

Invariant: the records of a namespace, and all together, stay within their bytes. Only those of
deleted objects make room. An object that finds no room works without a record.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Final

import orjson

from stator_core.features.operator_api.object_records import (
    UNNUMBERED,
    Numbering,
    Sighting,
    State,
    StoredRecord,
    following,
    fresh,
    yields_to_archive,
)
from stator_core.json_types import Members
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_core.records import from_json, to_json
from stator_node.engine.storage.records import Records
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    check_members,
    malformed,
)
from stator_node.features.operator_api.requests import Handlers
from stator_node.interfaces import Clock, ItemStore
from stator_node.roles.archived_records import ArchivedRecords, ByName

DELETED_SECONDS: Final = RECOVERY_DAYS_MAX * 86_400
ALL: Final = "all"
FACTS_BYTES_MIN: Final = 64  # Each record counts with so many, which hold a name and a UID.
_SIGHTING: Final = {"uid": str, "created": str, "subject": str, "claimed": str, "is_archived": bool}


@dataclass(frozen=True, slots=True)
class Room:
    """The most bytes that one record, a namespace's records and a pool's records may take."""

    record: int = 16 << 10
    namespace: int = 4 << 20
    pool: int = 32 << 20


ROOM: Final = Room()


class OperatorObjects:
    """The records of all objects, and their handlers. Every change raises StorageFailed."""

    def __init__(
        self, store: ItemStore, life: TableLifecycle, clock: Clock, room: Room = ROOM
    ) -> None:
        self._clock, self._room = clock, room
        self._stored = Records(store, "object", life.storage_failed)
        self._numbers = Records(store, "object-numbers", life.storage_failed)
        self._records = {key: from_json(StoredRecord, each) for key, each in self._stored.items()}
        self._sizes = {key: _size(key, each) for key, each in self._records.items()}
        self._offered: ByName | None = None

    def handlers(self) -> Handlers:
        return {
            ("GET", "objects", 1): self._list_all,
            ("GET", "objects", 3): self._list,
            ("GET", "objects", 4): self._get,
            ("PUT", "objects", 4): self._bind,
            ("POST", "objects", 4): self._save_facts,
            ("DELETE", "objects", 4): self._note_deletion,
        }

    def archived(self) -> ArchivedRecords:
        return ArchivedRecords(self._offer, self._restore, lambda _: {})

    @property
    def _numbering(self) -> Numbering:
        return from_json(Numbering, self._numbers.get(ALL, {}))

    async def _list(self, request: OperatorRequest) -> Members:
        prefix = "".join(f"{each}/" for each in request.path[1:])
        living = (key for key, each in self._records.items() if each.deleted_at is None)
        return {"records": [self._shown(key, request) for key in living if key.startswith(prefix)]}

    async def _list_all(self, request: OperatorRequest) -> Members:
        """List all records, and the namespaces or the pool in which the next may find no room."""
        used, room = Counter[str](), self._room
        for key, record in self._records.items():
            if record.deleted_at is None:
                used[f"namespace {key.split('/')[1]}"] += self._sizes[key]
        full = sorted(whose for whose, size in used.items() if size + room.record > room.namespace)
        is_pool_full = used.total() + room.record > room.pool
        return await self._list(request) | {"full": ["the pool"] if is_pool_full else full}

    async def _get(self, request: OperatorRequest) -> Members:
        key = _key(request)
        return {"records": [self._shown(key, request)] if key in self._records else []}

    async def _bind(self, request: OperatorRequest) -> Members:
        sighting = Sighting(**check_members(request.members, _SIGHTING, frozenset(_SIGHTING)))
        key, seen, record = _key(request), _seen(request), fresh(sighting)
        if (before := self._records.get(key)) is not None:
            state = self._numbering.state(before, seen)
            record = following(before, state, sighting)
            if record == before and state is State.KNOWN:
                return await self._get(request) | {"seen": seen}
        in_use = [each.number for each in self._records.values() if each.deleted_at is None]
        numbering = self._numbering.advanced(seen, in_use)
        record = replace(record, number=numbering.newest)
        self._make_room(key, record)
        self._numbers.save({ALL: to_json(numbering)})  # First, so that no number is used twice.
        self._save({key: record})
        shown = self._shown(key, request) | {"state": State.KNOWN}
        return {"records": [shown], "seen": numbering.newest}

    async def _save_facts(self, request: OperatorRequest) -> Members:
        check_members(request.members, {"uid": str, "facts": dict}, frozenset({"uid", "facts"}))
        if (record := self._of_uid(request)) is not None:
            record = replace(record, facts=request.members["facts"])
            self._make_room(_key(request), record)
            self._save({_key(request): record})
        return {}

    async def _note_deletion(self, request: OperatorRequest) -> Members:
        """Record that the operator found an object missing.

        That counts only if Kubernetes knew it.
        """
        check_members(request.members, {"uid": str}, frozenset({"uid"}))
        record, now = self._of_uid(request), self._clock.now()
        if record is not None and self._numbering.state(record, _seen(request)) is State.KNOWN:
            expired = [key for at, key in self._deleted() if now - at > DELETED_SECONDS]
            self._save({**dict.fromkeys(expired), _key(request): replace(record, deleted_at=now)})
        return await self._get(request)

    def _of_uid(self, request: OperatorRequest) -> StoredRecord | None:
        record = self._records.get(_key(request))
        return record if record is not None and record.uid == request.members["uid"] else None

    def _shown(self, key: str, request: OperatorRequest) -> Members:
        state = self._numbering.state(self._records[key], _seen(request))
        return self._stored[key] | {"key": key, "state": state}

    def _deleted(self) -> list[tuple[float, str]]:
        """Return the times and keys of the deleted objects, the oldest first."""
        records = self._records.items()
        return sorted((it.deleted_at, key) for key, it in records if it.deleted_at is not None)

    def _make_room(self, key: str, record: StoredRecord) -> None:
        """Drop the oldest records of deleted objects until this one fits, or raise Refused."""
        size, namespace = _size(key, record), key.split("/")[1]
        if size <= self._sizes.get(key, 0):  # A restore may have filled the pool beyond its bound.
            return
        if size > self._room.record:
            raise _no_room(f"a record has at most {self._room.record} bytes")
        for whose, part, most in (
            (f"namespace {namespace}", f"/{namespace}/", self._room.namespace),
            ("the pool", "", self._room.pool),
        ):
            others = {it: each for it, each in self._sizes.items() if part in it and it != key}
            excess, dropped = sum(others.values()) + size - most, []
            for _, oldest in self._deleted() if excess > 0 else ():
                if excess > 0 and oldest in others:
                    excess -= others[oldest]
                    dropped.append(oldest)
            if excess > 0:
                raise _no_room(f"the records of {whose} have {most} bytes: delete old objects")
            self._save(dict.fromkeys(dropped))

    def _save(self, changes: dict[str, StoredRecord | None]) -> None:
        self._stored.save({key: None if it is None else to_json(it) for key, it in changes.items()})
        for key, record in changes.items():
            self._offered = None
            if record is None:
                del self._records[key], self._sizes[key]
            else:
                self._records[key], self._sizes[key] = record, _size(key, record)

    def _offer(self) -> ByName:
        """Return the records to archive.

        Their numbers are left out, because they mean nothing to the Kubernetes of another pool.
        """
        if self._offered is None:
            self._offered = {
                key: self._stored[key] | {"number": UNNUMBERED, "uid": each.identity}
                for key, each in self._records.items()
                if each.is_archived and each.deleted_at is None
            }
        return self._offered

    def _restore(self, archived: ByName) -> None:
        records = ((key, from_json(StoredRecord, each)) for key, each in archived.items())
        self._save(
            {key: it for key, it in records if yields_to_archive(self._records.get(key), it)}
        )


def _key(request: OperatorRequest) -> str:
    return "/".join(request.path[1:])


def _seen(request: OperatorRequest) -> int:
    try:
        return int(request.query["seen"])
    except KeyError, ValueError:
        raise malformed("the query needs seen=NUMBER") from None


def _size(key: str, record: StoredRecord) -> int:
    """Return a record's bytes without its two numbers, and with room for small facts.

    A full pool can therefore still rebind or delete a record, and save an access object's facts.
    """
    size = len(key) + len(
        orjson.dumps(to_json(replace(record, number=UNNUMBERED, deleted_at=None)))
    )
    return size + max(0, FACTS_BYTES_MIN - len(orjson.dumps(record.facts)))


def _no_room(message: str) -> Refused:
    return Refused(HTTPStatus.CONFLICT, "NoRoom", message)
