"""Reads who has which table of a pool, and admits teams' tables one at a time.

The evidence is the pool's spec, Tables' specs and the supervisor's records. A status is never
evidence, because a namespace's administrator may be able to write it. The supervisor is asked
for a table's owner at every use, so nothing has to announce that one has changed.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Final
from urllib.parse import urlencode
from weakref import WeakValueDictionary

from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.kinds import Object, PoolName
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
    path_of,
)
from stator_operator.teams.quota import Usage, check_quota, check_restore
from stator_operator.teams.shares import Shares, shares_of

CREDENTIALS_READY: Final = "CredentialsReady"


class Sharing:
    """Checks what teams may do with pools. The process has one.

    `namespaces` are those that it serves, or None for all. `supervisor` finds a pool's leader.

    Its coroutines raise ApiError and SupervisorAway.
    """

    def __init__(
        self,
        pools: Observer,
        namespaces: tuple[str, ...] | None = None,
        supervisor: Callable[[str, str], Awaitable[SupervisorAddress | None]] | None = None,
    ) -> None:
        self._pools, self.namespaces = pools, namespaces
        self._supervisor = supervisor or pools.supervisor
        # The owners of which a pool has no record. `operator_process.py` sets it.
        self.unrecorded_holders: Callable[[Object], Awaitable[dict[str, str]]] = _no_holders
        self._locks: WeakValueDictionary[tuple[PoolName, str], asyncio.Lock] = WeakValueDictionary()
        # The state of each team's Secret, by pool and namespace. `access/team_keys.py` sets it.
        self.credentials: dict[PoolName, dict[str, Condition]] = {}

    def serves(self, namespace: str) -> bool:
        return self.namespaces is None or namespace in self.namespaces

    async def pool(self, name: PoolName) -> Object | None:
        """Return the StoragePool, or None if there is none that the operator serves."""
        found = await self._pools.api.get("StoragePool", *name) if self.serves(name[0]) else None
        if found is None:
            self.credentials.pop(name, None)
        return found

    async def has_joined(self, pool: PoolName, namespace: str) -> bool:
        """Return whether a Table of this namespace names the pool.

        Anybody who may create a pool can list any namespace in it. So the operator creates nothing
        in a team's namespace without this consent.
        """
        return self.serves(namespace) and bool(await self.tables(namespace, "/".join(pool)))

    async def shares(self, pool: Object, table_name: str) -> Shares:
        """Return the pool's shares, with the present owner of this table."""
        of_spec = shares_of(pool)
        owners = dict(await self.unrecorded_holders(pool))
        said = await self._ask(of_spec.pool, path_of("owners", table_name))
        if said["owner"] is not None:
            owner = said["owner"] or of_spec.pool[0]
            owners[table_name] = owner
            if of_spec.is_released(owner, table_name):
                del owners[table_name]
        return replace(of_spec, owners={**owners, **of_spec.owners})

    async def check(self, pool: Object, namespace: str, table_name: str) -> None:
        """Raise NotAllowed unless the namespace may manage a table of this name."""
        shares_of(pool).team(namespace)  # This refusal needs no supervisor.
        (await self.shares(pool, table_name)).check(namespace, table_name)

    @asynccontextmanager
    async def admitting(
        self,
        pool: Object,
        namespace: str,
        body: Object,
        *,
        source: str | None = None,
        keeps_indexes: bool = False,
    ) -> AsyncIterator[None]:
        """Check a table against its team's quota and KMS keys. Raises NotAllowed.

        The caller tells the supervisor inside the block. The team's other tables wait meanwhile,
        so two cannot take the same free units. A restored table inherits the key of its `source`.
        """
        if (team := shares_of(pool).team(namespace)) is None:
            yield
            return
        async with self._locks.setdefault((team.pool, namespace), asyncio.Lock()):
            tables = await self.usage(team.pool, owner=namespace, prefix=team.prefix)
            key = body.get("SSESpecification", {}).get("KMSMasterKeyId")
            own = tables.get(body["TableName"])
            if source is None and (own is None or own["kms_key"] != key):
                team.check_key(key)
            if source is None:
                check_quota(team, body, tables, keeps_indexes=keeps_indexes)
            else:
                check_restore(team, body, tables, source)
            yield

    async def tables(self, namespace: str | None, reference: str) -> list[Object]:
        """Return the table's name, namespace and uid of each Table that names a pool so."""
        fields = f"spec.pool={reference}"
        return await self._pools.api.items("Table", namespace, fields=fields, kept=_claim)

    async def usage(self, pool: PoolName, **query: str) -> dict[str, Usage]:
        """Return the usage of the tables of an `owner`, and of ownerless ones with a `prefix`."""
        tables: dict[str, Usage] = (await self._ask(pool, f"/v1/usage?{urlencode(query)}"))[
            "tables"
        ]
        return tables

    async def _ask(self, pool: PoolName, path: str) -> Object:
        if (address := await self._supervisor(*pool)) is None:
            raise SupervisorAway(f"pool {'/'.join(pool)} has no leading supervisor")
        try:
            return await self._pools.supervisors.ask(address, "GET", path)
        except SupervisorRefused as refused:
            raise SupervisorAway(str(refused)) from None


async def _no_holders(_pool: Object) -> dict[str, str]:
    return {}


def _claim(table: Object) -> Object:
    own = table["metadata"]
    return {"name": table["spec"]["tableName"], "namespace": own["namespace"], "uid": own["uid"]}
