"""Handles a client's change request: writes it into an object, then tells the supervisor.

In: change requests, from `change_listener.py`. Out: a Table made, changed or deleted, and the
supervisor's permission that the client's own request may be carried out; or the error that the
client gets. May be broken off anywhere and be called again for the same request. Objects are made
and changed by their version and not by server-side apply: that cannot take away what somebody
else's field manager has set, as an index that kubectl applied.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass

from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Conflict, NotFound, Refused
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorRefused,
    Supervisors,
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
    decide,
)
from stator_operator.tables.object import FINALIZER, desired_state, owning_table, table_object
from stator_operator.tables.observing import TableObserver

logger = logging.getLogger(__name__)

CONFLICTS_MAX = 5


@dataclass(frozen=True, slots=True)
class RequestingPool:
    """The pool whose client sent a change request."""

    namespace: str
    pool: str
    supervisor: SupervisorAddress


@dataclass(frozen=True, slots=True)
class ChangeHandler:
    """What asks are taken up with. `wake`: have a Table looked at."""

    api: KubernetesApi
    supervisors: Supervisors
    observer: TableObserver
    wake: Callable[[Key], None]

    async def take_up(self, asker: RequestingPool, ask: ChangeRequest) -> None:
        """Raises ApiError and SupervisorAway: then it is to be taken up again."""
        try:
            await self._take_up(asker, ask)
        except (Refused, SupervisorRefused) as refused:
            # No object can say it, or nobody may: a policy of the cluster, a quota, a schema.
            await self._refuse(asker, ask, RefuseChange("ValidationException", refused.message))

    async def _take_up(self, asker: RequestingPool, ask: ChangeRequest) -> None:
        for _ in range(CONFLICTS_MAX):
            found = await self.observer.objects(asker.namespace, ask.table_name)
            entry = await self.observer.entry(asker.supervisor, ask.table_name)
            owner = None if entry is None else entry.object_uid
            decision = decide(ask, found, owner, asker.namespace, asker.pool)
            logger.info(
                "%s of table %s: %s", ask.operation, ask.table_name, type(decision).__name__
            )
            try:
                match decision:
                    case RefuseChange():
                        await self._refuse(asker, ask, decision)
                    case DeleteBare(object_uid):
                        await self._tell(asker, ask, "DELETE", {"uid": object_uid})
                    case DeleteObject(body):
                        await self._delete(asker, ask, body)
                    case ReleaseObject(body, patch):
                        await self.api.merge_if_unchanged(body, patch)
                        continue
                    case MakeObject(bodies):
                        bodies = await self._placed(asker, ask, bodies)
                        await self._accept(asker, ask, await self._make(bodies), owner)
                    case PatchObject(body, patch):
                        changed = (
                            await self.api.merge_if_unchanged(body, {"spec": patch})
                            if patch
                            else body
                        )
                        await self._accept(asker, ask, changed, owner)
            except (Conflict, NotFound):
                continue  # Somebody else was faster: look again.
            return
        message = f"Table {ask.table_name} changes too fast at this moment"
        await self._refuse(asker, ask, RefuseChange("ServiceUnavailable", message))

    async def _placed(
        self, asker: RequestingPool, ask: ChangeRequest, bodies: tuple[Object, ...]
    ) -> tuple[Object, ...]:
        """In a table's own pool they go with that table. Raises SupervisorRefused for others."""
        pool = await self.api.get("StoragePool", asker.namespace, asker.pool)
        if pool is None or owning_table(pool) is None:
            return bodies
        if not await self.observer.takes(pool, ask.table_name):
            message = f"Pool {asker.pool} is a table's own and takes no other table"
            raise SupervisorRefused(409, "PoolIsOwn", message)
        owners = {"ownerReferences": pool["metadata"]["ownerReferences"]}
        return tuple(each | {"metadata": each["metadata"] | owners} for each in bodies)

    async def _make(self, bodies: tuple[Object, ...]) -> Object:
        """The first whose name is free. Raises Conflict where none is."""
        for body in bodies[:-1]:
            try:
                return await self.api.create(body)
            except Conflict:
                continue
        return await self.api.create(bodies[-1])

    async def _delete(self, asker: RequestingPool, ask: ChangeRequest, body: Object) -> None:
        """DeleteTable takes the items along, whatever the object's policy says of kubectl."""
        table, policy = table_object(body), body["spec"].get("deletionPolicy")
        if not table.is_ending:
            patch = {
                "metadata": {"finalizers": [*table.other_finalizers, FINALIZER]},
                "spec": {"deletionPolicy": "Delete"},
            }
            changed = await self.api.merge_if_unchanged(body, patch)
            try:
                await self.api.delete("Table", table.namespace, table.name, table.uid)
            except Refused:
                # Somebody does not let it go: it is to be as it was.
                back = {
                    "metadata": {"finalizers": list(table.finalizers)},
                    "spec": {"deletionPolicy": policy},
                }
                await self.api.merge_if_unchanged(changed, back)
                raise
        await self._tell(asker, ask, "DELETE", desired_state(table))

    async def _accept(
        self, asker: RequestingPool, ask: ChangeRequest, body: Object, owner: str | None
    ) -> None:
        """The object says it: so does the supervisor now."""
        table = table_object(body)
        members = desired_state(table)
        if owner not in (None, table.uid):
            members["replaces"] = owner
        await self._tell(asker, ask, "PUT", members)
        self.wake(Key("Table", table.namespace, table.name))

    async def _tell(
        self, asker: RequestingPool, ask: ChangeRequest, method: str, members: Object
    ) -> None:
        path = path_of("tables", ask.table_name)
        given = {**members, "ask": ask.change_request_id}
        await self.supervisors.ask(asker.supervisor, method, path, given)

    async def _refuse(
        self, asker: RequestingPool, ask: ChangeRequest, refusal: RefuseChange
    ) -> None:
        logger.info("%s of table %s: %s", ask.operation, ask.table_name, refusal.message)
        members = {"error": refusal.error, "message": refusal.message}
        path = path_of("asks", ask.change_request_id)
        await self.supervisors.ask(asker.supervisor, "DELETE", path, members)
