"""Long-polls a supervisor for its clients' changes of tables, and writes each into an object.

A request takes four steps: its write is tried as a dry run, the pool carries it out, the write is
made, and the client is answered. So whoever refuses it, Kubernetes or the pool, does that before
anything has changed. A request is received again until it is answered, so this may be broken off
anywhere. If that takes too long, the Table's reconcile or `adoption.py` makes up for the write.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass

from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Conflict, NotFound, Refused
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.leaders import LeaderChanged
from stator_operator.pools.supervisor_client import SupervisorAddress, SupervisorAway, path_of
from stator_operator.tables.change_plan import (
    ChangeRequest,
    Decision,
    DeleteObject,
    MakeObject,
    PatchObject,
    RefuseChange,
    ReleaseObject,
    decide,
)
from stator_operator.tables.mirroring import follow_deletion
from stator_operator.tables.object import SupervisorEntry, owning_table
from stator_operator.tables.observing import TableObserver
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
        for team, name in said["outdated"]:
            self.wake(Key("Table", team or namespace, name))
        for ask in said["asks"]:
            await _Change(self.observer, supervisor, ask).take_up()
        return 0.0


class _Change:
    """One request, of a client of this supervisor's pool."""

    def __init__(
        self, observer: TableObserver, supervisor: SupervisorAddress, ask: ChangeRequest
    ) -> None:
        self._observer, self._api = observer, observer.api
        self._supervisor, self._ask = supervisor, ask
        self._namespace, self._pool = supervisor.pool

    async def take_up(self) -> None:
        """Have the request carried out and write it into an object, or refuse it.

        Raises ApiError and SupervisorAway, after which the request is to be taken up again.
        """
        refusal = None if self._ask["is_carried_out"] else await self._write(self._api.dry_run())
        if refusal is None and (await self._tell("PUT", {}))["is_carried_out"]:
            self._ask["is_carried_out"] = True
            refusal = await self._write(self._api)
        members = {}
        if refusal is not None:
            operation, name = self._ask["operation"], self._ask["name"]
            logger.info("no object takes %s of table %s: %s", operation, name, refusal.message)
            members = {"error": refusal.error, "message": refusal.message}
        await self._tell("DELETE", members)

    async def _write(self, api: KubernetesApi) -> RefuseChange | None:
        """Write the change into its object by this client, or return why that cannot be done."""
        for _ in range(CONFLICTS_MAX):
            try:
                decision, entry = await self._decide()
                if isinstance(decision, RefuseChange):
                    return decision
                if isinstance(decision, ReleaseObject):  # Its reconcile would do the same.
                    await self._api.merge_if_unchanged(decision.found, decision.patch)
                    continue
                await self._apply(api, decision, entry)
            except Conflict, NotFound:
                continue  # Somebody else was faster: look again.
            except (Refused, NotAllowed) as refused:
                # No object can say it, or nobody may: a policy of the cluster, a quota, a schema.
                return RefuseChange("ValidationException", refused.message)
            return None
        message = f"Table {self._ask['name']} changes too fast at this moment"
        return RefuseChange("ServiceUnavailable", message)

    async def _decide(self) -> tuple[Decision, SupervisorEntry]:
        name = self._ask["name"]
        found = await self._observer.objects(self._namespace, name)
        entry = await self._observer.entry(self._supervisor, name)
        if entry is None:
            raise SupervisorAway(f"nothing is known of table {name}")
        pool = await self._api.get("StoragePool", self._namespace, self._pool)
        namespace = await self._namespace_of_table(pool, found, entry)
        if namespace != self._namespace:
            found = await self._observer.objects(namespace, name)
        reference = naming.pool_reference(self._supervisor.pool, namespace)
        decision = decide(self._ask, found, entry, namespace, reference)
        if isinstance(decision, MakeObject) and pool and owning_table(pool):
            decision = await self._in_own_pool(pool, decision)
        return decision, entry

    async def _apply(self, api: KubernetesApi, decision: Decision, entry: SupervisorEntry) -> None:
        is_dry_run = not self._ask["is_carried_out"]
        match decision:
            case DeleteObject(body) if is_dry_run:
                await _delete(api, body)
            case DeleteObject(body):
                await follow_deletion(api, body, entry)
            case PatchObject(body, patch):
                await api.merge_if_unchanged(body, patch)
            case MakeObject(bodies, in_place_of):
                if in_place_of is not None:
                    await _delete(api, in_place_of)
                if in_place_of is None or not is_dry_run:  # In a dry run its name stays taken.
                    await create_first(api, bodies)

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

    async def _in_own_pool(self, pool: Object, made: MakeObject) -> MakeObject | RefuseChange:
        """Give a new object in a table's own pool that table as its owner, if it may lie there."""
        if not await self._observer.takes(pool, self._ask["name"]):
            message = f"Pool {self._pool} is a table's own and takes no other table"
            return RefuseChange("ValidationException", message)
        owners = {"ownerReferences": pool["metadata"]["ownerReferences"]}
        bodies = tuple(body | {"metadata": body["metadata"] | owners} for body in made.bodies)
        return MakeObject(bodies, made.in_place_of)

    async def _tell(self, method: str, members: Object) -> Object:
        path = path_of("asks", self._ask["id"])
        return await self._observer.supervisors.ask(self._supervisor, method, path, members)


async def _delete(api: KubernetesApi, body: Object) -> None:
    own = body["metadata"]
    await api.delete("Table", own["namespace"], own["name"], own["uid"])


async def create_first(api: KubernetesApi, bodies: tuple[Object, ...]) -> Object:
    """Make the first object whose name is free. Raises Conflict where none is."""
    for body in bodies[:-1]:
        with suppress(Conflict):
            return await api.create(body)
    return await api.create(bodies[-1])
