"""Asks a pool who an object is, and has it keep the facts that a status would lose.

The core's `object_records.py` decides. Invariant: a number goes into the StoragePool's annotation
only after its object was read, so every state of etcd that has the number has had the object.
An object for whose record the pool has no room has its UID as its identity.

The number is not only in the pool's status, which is written last and not by every reconcile. The
condition `ObjectsRecorded` repeats it, because `kubectl replace` and `helm upgrade --force` remove
annotations. Resource versions cannot replace it, because a restore of etcd is supposed to raise
them. An object can select only the record of its own name, so no team reaches another's.

For about a minute after a StoragePool is recreated or recovered, a deletion looks like a loss.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import Final
from weakref import WeakValueDictionary

from stator_core.features.operator_api.object_records import (
    ANY_IDENTITY,
    Sighting,
    State,
    fresh,
)
from stator_core.records import to_json
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import NotFound, Refused, RoleLacksRule, WebhookFails
from stator_operator.kubernetes.kinds import Object, PoolName, is_ending
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.planning.missing_objects import NEWEST_ANNOTATION, newest_record
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
)
from stator_operator.resources.custom_resource import GROUP

logger = logging.getLogger(__name__)

IDENTITY_ANNOTATION: Final = f"{GROUP}/identity"  # KIND/NAMESPACE/NAME/IDENTITY
VELERO_LABEL: Final = "velero.io/restore-name"
SWEEP_SECONDS: Final = 60.0


@dataclass(frozen=True, slots=True)
class ObjectRecord:
    """A pool's record of an object.

    `identity` and `created` are the UID and the creation time that the object first had.
    """

    kind: str
    namespace: str
    name: str
    uid: str
    identity: str
    created: str
    facts: Object
    earlier: Object | None  # the facts of the deleted object of this name, if any
    is_copy: bool  # The object had a past, of which the pool knows nothing.
    state: State | None  # None: the pool does not keep this record

    @property
    def key(self) -> str:
        return f"{self.kind}/{self.namespace}/{self.name}"


class ObjectRecords:
    """The pools' records of objects.

    The process has one. `pool` is a StoragePool, and all coroutines raise ApiError and
    SupervisorAway.
    """

    def __init__(
        self,
        api: KubernetesApi,
        supervisors: Leaders,
        supervisor_of: Callable[[str, str], Awaitable[SupervisorAddress | None]],
    ) -> None:
        self._api, self._supervisors, self._supervisor_of = api, supervisors, supervisor_of
        self._locks: WeakValueDictionary[PoolName, asyncio.Lock] = WeakValueDictionary()
        self.missing: dict[PoolName, list[str]] = {}  # the forgotten objects at the last sweep
        self.full: dict[PoolName, list[str]] = {}  # whose records were at their bound then

    async def identify(
        self, pool: Object, body: Object, subject: str = "", *, archived: bool = True
    ) -> ObjectRecord:
        """Return the object's record. A new object with another `subject` continues none.

        A record that changes by itself is not `archived`, since each change would add an object.
        """
        key, sighting = _key(body), _sighting(body, subject, archived)
        record = next(iter(_records(await self._ask(pool, "GET", key))), None)
        if not _is_bound(record, sighting):
            record = await self._bind(pool, key, sighting)
        return await self._identified(body, sighting, record)

    async def identify_all(self, pool: Object, bodies: Sequence[Object]) -> list[ObjectRecord]:
        """Return the objects' records. A terminating pool keeps none for a new object."""
        found: dict[str, dict[str, ObjectRecord]] = {}
        records = []
        for body in bodies:
            if (group := _key(body).rpartition("/")[0]) not in found:
                answer = await self._ask(pool, "GET", group)
                found[group] = {it.key: it for it in _records(answer)}
            record, sighting = found[group].get(_key(body)), _sighting(body)
            if not _is_bound(record, sighting):
                record = None if is_ending(pool) else await self._bind(pool, _key(body), sighting)
            records.append(await self._identified(body, sighting, record))
        return records

    async def save(self, pool: Object, record: ObjectRecord, facts: Object) -> None:
        if record.state is not None and facts != record.facts:
            await self._store(pool, "POST", record.key, {"uid": record.uid, "facts": facts})

    async def awaiting(self, pool: Object, body: Object) -> ObjectRecord | None:
        """Return the record that the object would continue, and change nothing."""
        found = _records(await self._ask(pool, "GET", _key(body)))
        return next(
            (it for it in found if it.state is State.FORGOTTEN or _continues(body, it)), None
        )

    async def listed(self, pool: Object, kind: str, namespace: str) -> list[ObjectRecord]:
        """Return the records of the objects that are not known to be deleted."""
        return _records(await self._ask(pool, "GET", f"{kind}/{namespace}"))

    async def was_deleted(self, pool: Object, kind: str, namespace: str, name: str) -> bool | None:
        """Return whether the recorded object was deleted on purpose, or None without a record."""
        async with self._lock(pool):
            pool = await self._read_again(pool)
            found = _records(await self._ask(pool, "GET", f"{kind}/{namespace}/{name}"))
            if found and found[0].state is not State.FORGOTTEN:
                body = await self._api.get(kind, namespace, name)
                if body is not None and not is_ending(body) and _continues(body, found[0]):
                    return False
            if found and found[0].state is State.KNOWN:
                pool = await self._read_again(pool)  # etcd may just have been restored.
                answer = await self._ask(pool, "DELETE", found[0].key, {"uid": found[0].uid})
                found = _records(answer)
        return found[0].state is State.DELETED if found else None

    async def sweep(self, namespace: str, name: str) -> float:
        """Tell a pool of deleted objects, so that their records expire. For `each_pool.py`."""
        if (pool := await self._api.get("StoragePool", namespace, name)) is None:
            self.missing.pop((namespace, name), None)
            self.full.pop((namespace, name), None)
            return SWEEP_SECONDS
        forgotten = []
        groups: dict[tuple[str, str], set[str]] = {}
        answer = await self._ask(pool, "GET", "")
        self.full[namespace, name] = answer["full"]
        for record in _records(answer):
            groups.setdefault((record.kind, record.namespace), set()).add(record.name)
        for group, names in groups.items():
            with suppress(NotFound, RoleLacksRule):  # Its objects may still exist.
                present = await self._api.items(*group, kept=lambda it: {"name": _name(it)[1]})
                forgotten += [
                    "/".join((*group, missing))
                    for missing in sorted(names - {each["name"] for each in present})
                    if await self.was_deleted(pool, *group, missing) is False
                ]
        self.missing[namespace, name] = sorted(forgotten)
        return SWEEP_SECONDS

    async def annotate(self, body: Object, annotation: str, value: str) -> None:
        """Annotate an object.

        A refusal stops no work, since it only makes a later restore less certain.
        """
        own = body["metadata"]
        if own.get("annotations", {}).get(annotation) == value or is_ending(body):
            return
        try:
            await self._api.annotate(body["kind"], *_name(body), own["uid"], {annotation: value})
        except (Refused, WebhookFails) as error:
            logger.warning("%s could not be annotated with %s: %s", _key(body), annotation, error)

    async def _identified(
        self, body: Object, sighting: Sighting, record: ObjectRecord | None
    ) -> ObjectRecord:
        """Note the identity on the object. Without a stored `record`, it gets a fresh one."""
        key = _key(body)
        if record is None:
            record = _record(to_json(fresh(sighting)) | {"key": key})
        if record.state is not None or not record.is_copy:  # Otherwise nothing else says so.
            await self.annotate(body, IDENTITY_ANNOTATION, f"{key}/{record.identity}")
        return record

    async def _bind(self, pool: Object, key: str, sighting: Sighting) -> ObjectRecord | None:
        async with self._lock(pool):
            pool = await self._read_again(pool)
            if (answer := await self._store(pool, "PUT", key, asdict(sighting))) is None:
                return None
            newest = f"{pool['metadata']['uid']}/{answer['seen']}"
            await self.annotate(pool, NEWEST_ANNOTATION, newest)
        return _records(answer)[0]

    def _lock(self, pool: Object) -> asyncio.Lock:
        """Return the lock around a pool's numbering.

        A number that is not yet in the annotation looks like one that Kubernetes has lost.
        """
        return self._locks.setdefault(_name(pool), asyncio.Lock())

    async def _read_again(self, pool: Object) -> Object:
        found = await self._api.get("StoragePool", *_name(pool))
        if found is None or is_ending(found):
            raise SupervisorAway(f"{_key(pool)} has just been deleted")
        return found

    async def _store(self, pool: Object, method: str, key: str, members: Object) -> Object | None:
        """Return None if the pool has no room for this record."""
        try:
            return await self._send(pool, method, key, members)
        except SupervisorRefused as refused:
            if refused.reason != "NoRoom":
                raise SupervisorAway(str(refused)) from refused
            logger.warning("%s is not recorded by %s: %s", key, _key(pool), refused.message)
            return None

    async def _ask(
        self, pool: Object, method: str, key: str, members: Object | None = None
    ) -> Object:
        try:
            return await self._send(pool, method, key, members)
        except SupervisorRefused as refused:
            raise SupervisorAway(str(refused)) from refused

    async def _send(self, pool: Object, method: str, key: str, members: Object | None) -> Object:
        if (address := await self._supervisor_of(*_name(pool))) is None:
            raise SupervisorAway(f"no supervisor leads {_key(pool)}")
        path = f"/v1/objects/{key}".removesuffix("/") + f"?seen={newest_record(pool)}"
        return await self._supervisors.ask(address, method, path, members)


def claimed_identity(body: Object) -> str:
    """Return what the object says of its past. An annotation from another name says nothing."""
    own = body["metadata"]
    key, _, identity = own.get("annotations", {}).get(IDENTITY_ANNOTATION, "").rpartition("/")
    if key == _key(body):
        return str(identity)
    return ANY_IDENTITY if VELERO_LABEL in own.get("labels", {}) else ""


def _is_bound(record: ObjectRecord | None, sighting: Sighting) -> bool:
    return record is not None and (record.uid, record.state) == (sighting.uid, State.KNOWN)


def _continues(body: Object, record: ObjectRecord) -> bool:
    is_copy = claimed_identity(body) in (record.identity, ANY_IDENTITY)
    return is_copy or body["metadata"]["uid"] == record.uid


def _sighting(body: Object, subject: str = "", archived: bool = True) -> Sighting:
    own, digest = body["metadata"], hashlib.sha256(subject.encode()).hexdigest()[:16]
    created = own.get("creationTimestamp", "")
    return Sighting(own["uid"], created, digest, claimed_identity(body), archived)


def _records(answer: Object) -> list[ObjectRecord]:
    return [_record(each) for each in answer["records"]]


def _record(said: Object) -> ObjectRecord:
    kind, namespace, name = said["key"].split("/")
    copied = "uid", "identity", "created", "facts", "earlier", "is_copy"
    members = {each: said[each] for each in copied}
    state = State(said["state"]) if "state" in said else None
    return ObjectRecord(kind, namespace, name, state=state, **members)


def _name(body: Object) -> tuple[str, str]:
    return body["metadata"]["namespace"], body["metadata"]["name"]


def _key(body: Object) -> str:
    return "/".join((body["kind"], *_name(body)))
