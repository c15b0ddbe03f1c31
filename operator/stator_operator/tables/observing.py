"""Reads a Table's observed state from objects and from its pool's supervisor. Decides nothing.

In: the key of an object, or the name of a table. Out: objects as they are now, and `ObservedTable`
for `plan.py`. ApiError goes through. Used by `reconcile.py` and `change_handler.py`.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import dataclass

from stator_core.features.triggers import dead_letters
from stator_operator import naming
from stator_operator.kubernetes.errors import Unavailable
from stator_operator.kubernetes.kinds import Object, PoolName, controller
from stator_operator.kubernetes.work_queue import Key
from stator_operator.object_records import ObjectRecords
from stator_operator.pools.observe import Observer
from stator_operator.pools.planning.actions import Waiting
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
    path_of,
)
from stator_operator.tables.object import (
    SupervisorEntry,
    TableObject,
    owning_table,
    supervisor_entry,
    table_object,
)
from stator_operator.tables.own_pools import CLAIM, earlier_pool, may_take
from stator_operator.tables.plan import ObservedTable
from stator_operator.tables.sole_objects import SoleObjects
from stator_operator.teams.shares import NotAllowed, shares_of
from stator_operator.teams.sharing import Sharing

logger = logging.getLogger(__name__)

REMEMBERED_SECONDS = 2.0


@dataclass(frozen=True, slots=True)
class TableObservation:
    """A Table's object, its pool's, and where its supervisor is asked."""

    body: Object
    pool: Object | None
    supervisor: SupervisorAddress | None
    observed: ObservedTable


@dataclass(frozen=True, slots=True)
class _Pool:
    body: Object | None
    supervisor: SupervisorAddress | None
    read_at: float


class TableObserver:
    """Reads the state of Tables. The process has one.

    A pool and where its supervisor answers are remembered for `remembered_seconds`: many tables of
    one pool are looked at side by side.
    """

    def __init__(
        self,
        pools: Observer,
        remembered_seconds: float = REMEMBERED_SECONDS,
        namespaces: tuple[str, ...] | None = None,
    ) -> None:
        self.pools, self.api, self.supervisors = pools, pools.api, pools.supervisors
        self.remembered_seconds = remembered_seconds
        self.records = ObjectRecords(self.api, self.supervisors, self.supervisor)
        self.sole = SoleObjects(self.api)
        self.sharing = Sharing(pools, namespaces, self.supervisor)
        self._known: dict[PoolName, _Pool] = {}
        # For each Table of a team: its pool, and the pool's generation when it was last checked.
        self._of_teams: dict[Key, tuple[PoolName, int]] = {}

    def of_pool(self, body: Object) -> list[Key]:
        """Return the teams' Tables that have not seen this spec of their pool. Watches call it."""
        name, generation = (
            (body["metadata"]["namespace"], body["metadata"]["name"]),
            _generation(body),
        )
        if name in self._known and _generation(self._known[name].body) != generation:
            del self._known[name]
        checked = self._of_teams.items()
        return [key for key, (pool, seen) in checked if pool == name and seen != generation]

    def shared_pools(self, namespace: str) -> list[PoolName]:
        """Return the pools of other namespaces that have given this one a key."""
        return [pool for pool, teams in self.sharing.credentials.items() if namespace in teams]

    async def table(self, key: Key) -> TableObservation | None:
        """Observe a Table, or return None if there is no such object. Raises ApiError."""
        body = await self.api.get("Table", key.namespace, key.name)
        if body is None:
            self.sole.forget(key)
            self._of_teams.pop(key, None)
            return None
        table = table_object(body)
        may_be_renamed = self.sole.may_be_renamed(body)
        namesakes = [table_object(each) for each in await self.sole.namesakes(body)]
        anew = table.storage is not None or (table.is_of_team and table.is_ending)
        found = await self._pool(*table.pool_name, anew=anew)
        if table.is_of_team:
            self._of_teams[key] = table.pool_name, _generation(found.body)
        pool, supervisor, entry = found.body, found.supervisor, None
        lodgers: tuple[str, ...] = ()
        if supervisor is not None:
            entry = await self.entry(supervisor, table.table_name)
            if table.is_ending and table.storage is not None:
                lodgers = await self._others(supervisor, table.table_name)
        refusal = None
        try:
            if pool is not None and table.is_ending and entry and entry.description is None:
                shares_of(pool).check_remains(table.namespace, table.table_name)
            elif pool is not None and _may_be_anothers(table, pool, entry):
                await self.sharing.check(pool, table.namespace, table.table_name)
        except NotAllowed as error:
            entry, refusal = None, Waiting(error.reason, error.message)
        except SupervisorAway:
            entry = None
        is_shared = pool is None or await self.takes(pool, table.table_name)
        lacks_own_pool = table.storage is not None and pool is None
        by_prefix = table.namespace if pool is None else shares_of(pool).owner(table.table_name)
        observed = ObservedTable(
            table,
            tuple(namesakes),
            None if pool is None else pool["metadata"]["uid"],
            "" if pool is None or is_shared else owning_table(pool) or "",
            entry,
            lodgers,
            refusal,
            self.sharing.credentials.get(table.pool_name, {}).get(table.namespace),
            may_take_pool=pool is not None and may_take(table, pool),
            earlier_pool=await self._earlier_pool(table) if lacks_own_pool else "",
            has_foreign_prefix=by_prefix != table.namespace and not table.is_of_team,
            may_be_renamed=may_be_renamed,
            may_be_unprotected=self.sole.may_be_unprotected(body),
        )
        return TableObservation(body, pool, supervisor, observed)

    async def _earlier_pool(self, table: TableObject) -> str:
        ours = table.namespace, f"{naming.NAME_LABEL}=stator"
        pools = await self.api.items("StoragePool", *ours)
        return earlier_pool(table, pools + await self.api.items(CLAIM, *ours))

    async def takes(self, pool: Object, table_name: str) -> bool:
        """Return whether a table may lie in a pool that is not its own. Raises ApiError.

        A table's own pool takes only that table's dead letters.
        """
        if owning_table(pool) is None or (reference := controller(pool)) is None:
            return True
        if not table_name.endswith(dead_letters.SUFFIX):
            return False
        owner = await self.api.get("Table", pool["metadata"]["namespace"], reference["name"])
        if owner is None:
            return False
        return dead_letters.is_named_after(table_name, owner["spec"]["tableName"])

    async def supervisor(self, namespace: str, pool: str) -> SupervisorAddress | None:
        """Return where a pool's leading supervisor answers, or None. Raises ApiError."""
        return (await self._pool(namespace, pool)).supervisor

    async def _pool(self, namespace: str, pool: str, *, anew: bool = False) -> _Pool:
        """Return a pool and its supervisor's address, from memory if that is fresh.

        A table's own pool is read `anew` each time, because the table may be changing it. So is
        that of a team's deleted Table, whose permission may just have been withdrawn. That no
        supervisor answers is remembered too, since all tables then ask again every few seconds.
        """
        name, now = (namespace, pool), asyncio.get_running_loop().time()
        known = self._known.get(name)
        if known is not None and known.body is not None and not anew:
            is_fresh = now - known.read_at < self.remembered_seconds
            leader = known.supervisor
            if is_fresh and (leader is None or self.pools.supervisors.leads(leader)):
                return known
        body, supervisor = await self.sharing.pool(name), None
        if body is not None:
            supervisor = await self.pools.supervisor(*name)
        self._known[name] = _Pool(body, supervisor, now)
        return self._known[name]

    async def objects(self, namespace: str, table_name: str) -> list[Object]:
        """Return the Tables of a namespace with this tableName. Raises ApiError."""
        return await self.sole.listed("Table", namespace, table_name)

    async def _others(self, supervisor: SupervisorAddress, table_name: str) -> tuple[str, ...]:
        """Return a pool's tables except this one and its dead letters. Raises ApiError."""
        try:
            said = await self.supervisors.ask(supervisor, "GET", "/v1/tables")
        except (SupervisorAway, SupervisorRefused) as error:
            raise Unavailable(0, "SupervisorAway", str(error)) from error
        names = [each["name"] for each in said["tables"] if each["description"] is not None]
        others = (name for name in names if name != table_name)
        return tuple(name for name in others if not dead_letters.is_named_after(name, table_name))

    async def entry(self, supervisor: SupervisorAddress, table_name: str) -> SupervisorEntry | None:
        """Return what the supervisor says of a table, or None if it does not answer."""
        try:
            said = await self.supervisors.ask(supervisor, "GET", path_of("tables", table_name))
        except (SupervisorAway, SupervisorRefused) as error:
            logger.info("nothing is known of table %s: %s", table_name, error)
            return None
        return supervisor_entry(said)


def _may_be_anothers(table: TableObject, pool: Object, entry: SupervisorEntry | None) -> bool:
    """Return whether the table's name may belong to another namespace.

    A pool without teams may still have the tables of a team that it no longer allows.
    """
    if table.is_of_team:
        return True
    if entry is None or table.is_known_to_supervisor(entry):
        return False
    return bool(pool["spec"].get("teams")) or entry.may_be_of_team


def _generation(body: Object | None) -> int:
    return 0 if body is None else int(body["metadata"]["generation"])
