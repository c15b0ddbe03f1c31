"""Finds whose a table is where its pool has no owner for it, as in 0.4.0 and earlier.

Those releases recorded only the uid of a table's object, and their archives not even that. The pool
records the owner when the Table's spec is next sent. Until then no other team may take the name.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from os.path import commonprefix
from typing import Final

from stator_operator.kubernetes.errors import RoleLacksRule
from stator_operator.kubernetes.kinds import Object, PoolName
from stator_operator.teams.shares import Shares, shares_of
from stator_operator.teams.sharing import Sharing

# How long the holders that only Tables show are remembered. Finding them lists all Tables, so the
# longer time applies once two listings have found none.
HOLDERS_SECONDS: Final = 10.0
NO_HOLDERS_SECONDS: Final = 120.0


@dataclass(frozen=True, slots=True)
class _Remembered:
    basis: tuple[Shares, str, int]  # The pool's UID and generation show a change that was undone.
    holders: dict[str, str]
    until: float


class UnrecordedHolders:
    def __init__(self, sharing: Sharing) -> None:
        self._sharing = sharing
        self._remembered: dict[PoolName, _Remembered] = {}

    async def of_pool(self, pool: Object) -> dict[str, str]:
        """Return the namespace of each table that lies under the prefix of another."""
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
        tables, unreadable = await self._sharing.tables(*shares.pool) if shares.teams else [], []
        for namespace in self._sharing.namespaces or (None,):
            try:
                tables += await self._sharing.tables(namespace, "/".join(shares.pool))
            except RoleLacksRule:
                if namespace is None:
                    raise
                unreadable.append(namespace)
        return [it for it in tables if shares.owner(it["name"]) != it["namespace"]], unreadable

    async def _holders(self, pool: PoolName, claims: list[Object]) -> dict[str, str]:
        """Find holders by their uids."""
        home = pool[0]
        if not claims:
            return {}
        prefix = commonprefix([each["name"] for each in claims])  # noqa: RUF071 - they are no paths
        usage = await self._sharing.usage(pool, prefix=prefix)

        def holds(claim: Object) -> bool:
            """Return whether the claiming Table holds its table.

            A restored pool knows no Table yet. Those of its own namespace then have priority.
            """
            uid = usage[claim["name"]]["uid"]
            return bool(claim["namespace"] == home if uid is None else claim["uid"] == uid)

        return {it["name"]: it["namespace"] for it in claims if it["name"] in usage and holds(it)}
