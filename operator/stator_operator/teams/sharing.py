"""Reads who has which table of a pool, and admits teams' tables one at a time.

The evidence is the pool's spec, Tables' specs and the supervisor's records. A status is never
evidence, because a namespace's administrator may be able to write it. The supervisor is asked
for its holders at every use, so nothing has to announce that one has changed.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from http import HTTPStatus
from os.path import commonprefix
from typing import Final
from urllib.parse import urlencode
from weakref import WeakValueDictionary

from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.errors import RoleLacksRule
from stator_operator.kubernetes.kinds import Object, PoolName
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
)
from stator_operator.teams.quota import Usage, check_quota, check_restore
from stator_operator.teams.shares import NotAllowed, Shares, shares_of

# How long the holders that only Tables show are remembered. Finding them lists all Tables, so the
# longer time applies once two listings have found none.
HOLDERS_SECONDS: Final = 10.0
NO_HOLDERS_SECONDS: Final = 120.0
CREDENTIALS_READY: Final = "CredentialsReady"


@dataclass(frozen=True, slots=True)
class _Remembered:
    basis: tuple[Shares, str, int]  # The pool's UID and generation show a change that was undone.
    holders: dict[str, str]
    until: float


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
        self._pools, self._namespaces = pools, namespaces
        self._supervisor = supervisor or pools.supervisor
        self._remembered: dict[PoolName, _Remembered] = {}
        self._locks: WeakValueDictionary[tuple[PoolName, str], asyncio.Lock] = WeakValueDictionary()
        # The state of each team's Secret, by pool and namespace. `access/team_keys.py` sets it.
        self.credentials: dict[PoolName, dict[str, Condition]] = {}

    def serves(self, namespace: str) -> bool:
        return self._namespaces is None or namespace in self._namespaces

    async def pool(self, name: PoolName) -> Object | None:
        """Return the StoragePool, or None if there is none that the operator serves."""
        found = await self._pools.api.get("StoragePool", *name) if self.serves(name[0]) else None
        if found is None:
            self._remembered.pop(name, None)
            self.credentials.pop(name, None)
        return found

    async def has_joined(self, pool: PoolName, namespace: str) -> bool:
        """Return whether a Table of this namespace names the pool.

        Anybody who may create a pool can list any namespace in it. So the operator creates nothing
        in a team's namespace without this consent.
        """
        return self.serves(namespace) and bool(await self._tables(namespace, "/".join(pool)))

    async def shares(self, pool: Object, table_name: str | None = None) -> Shares:
        """Return who has which name now. With `table_name`, the answer is only about that one."""
        of_spec = shares_of(pool)
        holders = await self._shown_by_tables(pool) | await self._recorded(of_spec, table_name)
        holders = {name: it for name, it in holders.items() if of_spec.owner(name) != it}
        return replace(of_spec, holders={**holders, **of_spec.holders})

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
            shares, usage = await self.shares(pool), await self._usage(team.pool, team.prefix)
            tables = {name: it for name, it in usage.items() if shares.owner(name) == namespace}
            key = body.get("SSESpecification", {}).get("KMSMasterKeyId")
            own = tables.get(body["TableName"])
            if source is None and (own is None or own["kms_key"] != key):
                team.check_key(key)
            if source is None:
                check_quota(team, body, tables, keeps_indexes=keeps_indexes)
            else:
                check_restore(team, body, tables, source)
            yield

    async def _shown_by_tables(self, pool: Object) -> dict[str, str]:
        """Return the holders for which the pool may have no record, as in 0.4.0 and earlier."""
        of_spec, now = shares_of(pool), asyncio.get_running_loop().time()
        known = self._remembered.get(of_spec.pool)
        basis = of_spec, pool["metadata"]["uid"], pool["metadata"]["generation"]
        if known is None or known.basis != basis or now >= known.until:
            claims, unreadable = await self._claims(of_spec)
            earlier = known.holders if known else {}
            holders = {name: holder for name, holder in earlier.items() if holder in unreadable}
            holders |= await self._holders(of_spec.pool, claims)
            is_settled = not (holders or unreadable or earlier) and known and known.basis == basis
            until = now + (NO_HOLDERS_SECONDS if is_settled else HOLDERS_SECONDS)
            known = self._remembered[of_spec.pool] = _Remembered(basis, holders, until)
        return known.holders

    async def _claims(self, shares: Shares) -> tuple[list[Object], list[str]]:
        """Return the Tables that ask for another namespace's name, and the unreadable namespaces.

        A deleted namespace takes the operator's role along, which must not stop the other teams.
        """
        tables, unreadable = await self._tables(*shares.pool) if shares.teams else [], []
        for namespace in self._namespaces or (None,):
            try:
                tables += await self._tables(namespace, "/".join(shares.pool))
            except RoleLacksRule:
                if namespace is None:
                    raise
                unreadable.append(namespace)
        return [it for it in tables if shares.owner(it["name"]) != it["namespace"]], unreadable

    async def _recorded(self, shares: Shares, table_name: str | None) -> dict[str, str]:
        """Return the namespace of each table as the pool has it, whether or not a Table exists."""
        query = "" if table_name is None else f"?{urlencode({'table': table_name})}"
        said = await self._ask(shares.pool, f"/v1/holders{query}") or {"holders": {}}
        holders = {name: it or shares.pool[0] for name, it in said["holders"].items()}
        return {name: it for name, it in holders.items() if not shares.is_released(it, name)}

    async def _holders(self, pool: PoolName, claims: list[Object]) -> dict[str, str]:
        """Find holders by their uids, which is all that 0.4.0 and earlier have recorded."""
        home = pool[0]
        if not claims:
            return {}
        prefix = commonprefix([each["name"] for each in claims])  # noqa: RUF071 - they are no paths
        try:
            usage = await self._usage(pool, prefix)
        except NotAllowed:  # An older version's pool admits only its own namespace's Tables.
            return {each["name"]: home for each in claims if each["namespace"] == home}

        def holds(claim: Object) -> bool:
            """Return whether the claiming Table holds its table.

            A restored pool knows no Table yet. Those of its own namespace then have priority.
            """
            uid = usage[claim["name"]]["uid"]
            return bool(claim["namespace"] == home if uid is None else claim["uid"] == uid)

        return {it["name"]: it["namespace"] for it in claims if it["name"] in usage and holds(it)}

    async def _tables(self, namespace: str | None, reference: str) -> list[Object]:
        fields = f"spec.pool={reference}"
        return await self._pools.api.items("Table", namespace, fields=fields, kept=_claim)

    async def _usage(self, pool: PoolName, prefix: str) -> dict[str, Usage]:
        """Return the usage of the tables with this prefix.

        Raises NotAllowed if the supervisor runs an older version without teams.
        """
        if (said := await self._ask(pool, f"/v1/usage?prefix={prefix}")) is None:
            text = f"StoragePool {'/'.join(pool)} runs a release without teams: upgrade its image"
            raise NotAllowed("PoolTooOld", text)
        tables: dict[str, Usage] = said["tables"]
        return tables

    async def _ask(self, pool: PoolName, path: str) -> Object | None:
        """GET a path from the supervisor. Return None if its version lacks this route."""
        if (address := await self._supervisor(*pool)) is None:
            raise SupervisorAway(f"pool {'/'.join(pool)} has no leading supervisor")
        try:
            return await self._pools.supervisors.ask(address, "GET", path)
        except SupervisorRefused as refused:
            if refused.status != HTTPStatus.NOT_FOUND:
                raise SupervisorAway(str(refused)) from None
            return None


def _claim(table: Object) -> Object:
    own = table["metadata"]
    return {"name": table["spec"]["tableName"], "namespace": own["namespace"], "uid": own["uid"]}
