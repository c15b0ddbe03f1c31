"""Long-polls a supervisor for its clients' changes of tables, and writes each into an object.

In: change requests. Out: a Table made, changed or deleted, and the supervisor's permission that
the client's own request may be carried out; or the error that the client gets. A request is
received again until it was taken up or its client has given up, so this may be broken off anywhere.
Objects are made and changed by their version and not by server-side apply: that cannot take away
what somebody else's field manager has set, as an index that kubectl applied.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, nullcontext, suppress
from dataclasses import asdict, dataclass, replace

from stator_core.features.operator_api.specs.holder import Claim
from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Conflict, NotFound, Refused
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.leaders import LeaderChanged
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
    path_of,
)
from stator_operator.tables.change_plan import (
    ChangeRequest,
    DeleteBare,
    DeleteObject,
    MakeObject,
    PatchObject,
    RefuseChange,
    ReleaseObject,
    RemoveObject,
    decide,
)
from stator_operator.tables.last_seen import noting
from stator_operator.tables.object import (
    FINALIZER,
    SupervisorEntry,
    deletion_of,
    desired_state,
    owning_table,
    table_object,
)
from stator_operator.tables.observing import TableObserver
from stator_operator.tables.revisions import (
    is_sent,
    may_keep_indexes,
    next_claim,
    why_outdated,
)
from stator_operator.tables.writing import note
from stator_operator.teams.shares import NotAllowed

logger = logging.getLogger(__name__)

WAIT_SECONDS = 20
ANSWER_SECONDS_MAX = WAIT_SECONDS + 10.0
AWAY_SECONDS = 1.0
CONFLICTS_MAX = 5


@dataclass(frozen=True, slots=True)
class ChangeListener:
    """Takes up a pool's change requests. `each_pool.py` runs it, and `wake` queues a Table."""

    observer: TableObserver
    wake: Callable[[Key], None]

    async def once(self, namespace: str, pool: str) -> float:
        """Wait for requests and take them up in turn. Return the seconds to the next round.

        Raises ApiError, SupervisorAway and SupervisorRefused.
        """
        supervisor = await self.observer.pools.supervisor(namespace, pool)
        if supervisor is None:
            return AWAY_SECONDS
        supervisors, path = self.observer.supervisors, f"/v1/asks?wait={WAIT_SECONDS}"
        try:
            said = await supervisors.ask(supervisor, "GET", path, seconds=ANSWER_SECONDS_MAX)
        except LeaderChanged:
            return 0.0
        for ask in said["asks"]:
            await _Change(self, supervisor, ask).take_up()
        return 0.0


class _Change:
    """One request, of a client of this supervisor's pool."""

    def __init__(
        self, listener: ChangeListener, supervisor: SupervisorAddress, ask: ChangeRequest
    ) -> None:
        self._observer, self._api = listener.observer, listener.observer.api
        self._wake, self._supervisor, self._ask = listener.wake, supervisor, ask
        self._namespace, self._pool = supervisor.pool

    async def take_up(self) -> None:
        """Write the request into an object, or refuse it.

        Raises ApiError and SupervisorAway, after which the request is to be taken up again.
        """
        try:
            await self._take_up()
        except (Refused, SupervisorRefused, NotAllowed) as refused:
            # No object can say it, or nobody may: a policy of the cluster, a quota, a schema.
            await self._refuse("ValidationException", refused.message)

    async def _take_up(self) -> None:
        operation, name = self._ask["operation"], self._ask["name"]
        for _ in range(CONFLICTS_MAX):
            found = await self._observer.objects(self._namespace, name)
            entry = await self._observer.entry(self._supervisor, name)
            if entry is None:
                raise SupervisorAway(f"nothing is known of table {name}")
            pool = await self._api.get("StoragePool", self._namespace, self._pool)
            namespace = await self._namespace_of_table(pool, found, entry)
            if namespace != self._namespace:
                found = await self._observer.objects(namespace, name)
            reference = naming.pool_reference(self._supervisor.pool, namespace)
            decision = decide(
                self._ask, found, _owner_uid(found, entry, reference), namespace, reference
            )
            logger.info("%s of table %s: %s", operation, name, type(decision).__name__)
            try:
                match decision:
                    case RefuseChange(error, message):
                        await self._refuse(error, message)
                    case DeleteBare(object_uid):
                        await self._tell("DELETE", {"uid": object_uid} | deletion_of(entry))
                    case DeleteObject(body):
                        await self._delete(body, entry)
                    case ReleaseObject(body, patch):
                        await self._api.merge_if_unchanged(body, patch)
                        continue
                    case RemoveObject(body):
                        own = body["metadata"]
                        await self._api.delete("Table", namespace, own["name"], own["uid"])
                        continue
                    case MakeObject(bodies):
                        made = await create_first(self._api, await self._placed(pool, bodies))
                        await self._accept(made, entry, next_claim(table_object(made), entry)[0])
                    case PatchObject(body, patch):
                        async with self._admitting(pool, body, entry):
                            await self._patch(body, patch, entry)
            except Conflict, NotFound:
                continue  # Somebody else was faster: look again.
            return
        await self._refuse("ServiceUnavailable", f"Table {name} changes too fast at this moment")

    async def _namespace_of_table(
        self, pool: Object | None, found: list[Object], entry: SupervisorEntry
    ) -> str:
        """Return the namespace that the table's object belongs in. Raises NotAllowed.

        `found` are the Tables of that name in the pool's namespace.
        """
        sharing, name = self._observer.sharing, self._ask["name"]
        owner = entry.object_uid
        if pool is None or any(each["metadata"]["uid"] == owner for each in found):
            return self._namespace
        if not entry.may_be_of_team and not pool["spec"].get("teams"):
            return self._namespace
        shares = await sharing.shares(pool, name)
        namespace = shares.owner(name)
        shares.check(namespace, name)
        if namespace == self._namespace or await sharing.has_joined(shares.pool, namespace):
            return namespace
        if self._ask["after"] is None:  # A retained table is deleted without any object.
            return self._namespace
        text = f"The name {name} belongs to namespace {namespace}: apply a Table there first"
        raise NotAllowed("NameInUse", text)

    def _admitting(
        self, pool: Object | None, body: Object, entry: SupervisorEntry
    ) -> AbstractAsyncContextManager[None]:
        """Return a context that checks the Table's spec against its team's limits, if unsent.

        The supervisor gets the whole spec, so a team's refused edit would pass with it.
        """
        table = table_object(body)
        if pool is None or is_sent(table, entry):
            return nullcontext()
        sharing, keeps = self._observer.sharing, may_keep_indexes(table, entry)
        return sharing.admitting(pool, table.namespace, table.body, keeps_indexes=keeps)

    async def _placed(self, pool: Object | None, bodies: tuple[Object, ...]) -> tuple[Object, ...]:
        """Return the bodies, which in a table's own pool get that table as their owner.

        Raises SupervisorRefused if that pool does not take the table.
        """
        if pool is None or owning_table(pool) is None:
            return bodies
        if not await self._observer.takes(pool, self._ask["name"]):
            message = f"Pool {self._pool} is a table's own and takes no other table"
            raise SupervisorRefused(409, "PoolIsOwn", message)
        owners = {"ownerReferences": pool["metadata"]["ownerReferences"]}
        return tuple(each | {"metadata": each["metadata"] | owners} for each in bodies)

    async def _delete(self, body: Object, entry: SupervisorEntry) -> None:
        """Delete the object and its table's items, whatever the object's deletion policy is."""
        table = table_object(body)
        self._observer.deleting.add(table.uid)
        try:
            await self._delete_object(body, entry)
            members = desired_state(table) | {"uid": entry.object_uid or table.uid}
            await self._tell("DELETE", members | deletion_of(entry))
        finally:
            self._observer.deleting.discard(table.uid)

    async def _delete_object(self, body: Object, entry: SupervisorEntry) -> None:
        """Delete the Table object, and then set its deletion policy to Delete.

        The policy changes last, so that no object lives on with one that nobody gave it.
        """
        table = table_object(body)
        if not table.is_ending:
            held = {"metadata": {"finalizers": [*table.other_finalizers, FINALIZER]}}
            changed = await self._api.merge_if_unchanged(body, held)
            try:
                await self._api.delete("Table", table.namespace, table.name, table.uid)
            except Refused:
                # The deletion was refused, so put the object back as it was.
                back = {"metadata": {"finalizers": list(table.finalizers)}}
                await self._api.merge_if_unchanged(changed, back)
                raise
        backups_follow = table.deletes_backups and not why_outdated(table, entry)
        noted = noting(body, replace(table.seen, backups_follow=backups_follow))
        if noted or not table.deletes_items:
            metadata = {"uid": table.uid, **noted.get("metadata", {})}
            patch = {"metadata": metadata, "spec": {"deletionPolicy": "Delete"}}
            await self._api.merge("Table", table.namespace, table.name, patch)

    async def _patch(self, body: Object, patch: Object, entry: SupervisorEntry) -> None:
        """Write the change and its revision at once, because the first write wakes a reconcile."""
        table = table_object(body)
        claim, seen = next_claim(table, entry, is_patched=bool(patch))
        if patch:
            body = await self._api.merge_if_unchanged(body, {"spec": patch} | noting(body, seen))
        else:
            body = await note(self._api, body, seen)
        await self._accept(body, entry, replace(claim, digest=table_object(body).digest))

    async def _accept(self, body: Object, entry: SupervisorEntry, claim: Claim) -> None:
        """Send the object's spec to the supervisor, and queue the Table."""
        table = table_object(body)
        members = desired_state(table)
        if entry.object_uid not in (None, table.uid):
            members["replaces"] = entry.object_uid
        await self._tell("PUT", members | {"claim": asdict(claim)})
        self._wake(Key("Table", table.namespace, table.name))

    async def _tell(self, method: str, members: Object) -> None:
        path, given = path_of("tables", self._ask["name"]), {**members, "ask": self._ask["id"]}
        await self._observer.supervisors.ask(self._supervisor, method, path, given)

    async def _refuse(self, error: str, message: str) -> None:
        logger.info("%s of table %s: %s", self._ask["operation"], self._ask["name"], message)
        path, members = path_of("asks", self._ask["id"]), {"error": error, "message": message}
        await self._observer.supervisors.ask(self._supervisor, "DELETE", path, members)


def _owner_uid(found: list[Object], entry: SupervisorEntry, pool: str) -> str | None:
    """Return the uid of the Table that holds the table.

    The holder may have been restored with a uid that the supervisor does not know yet.
    """
    holder = entry.holder.name
    named = (it.uid for it in map(table_object, found) if (it.name, it.pool) == (holder, pool))
    return next(named, entry.object_uid)


async def create_first(api: KubernetesApi, bodies: tuple[Object, ...]) -> Object:
    """Make the first object whose name is free. Raises Conflict where none is."""
    for body in bodies[:-1]:
        with suppress(Conflict):
            return await api.create(body)
    return await api.create(bodies[-1])
