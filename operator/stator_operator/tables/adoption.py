"""Gives an object to each table that is there without one: restored, undeleted, or older.

In: the tables of a pool of which no object has ever spoken. Out: Table objects that say of them
what they are, for the reconcile to go on with. Run by `each_pool.py`. A table whose object was
deleted and that was retained is not among them: it gets no object unless somebody applies one, or
changes the table. Invariant: a table name that any object of the namespace has is left alone.
"""

from __future__ import annotations

import logging
from contextlib import suppress
from dataclasses import dataclass

from stator_core.json_types import Members
from stator_operator import naming
from stator_operator.kubernetes.errors import Conflict, Refused
from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.left_pools import left_by
from stator_operator.tables.change_handler import create_first
from stator_operator.tables.change_plan import table_bodies
from stator_operator.tables.object import PLACEHOLDER_ANNOTATIONS, owning_table, supervisor_entry
from stator_operator.tables.observing import TableObserver
from stator_operator.tables.own_pools import created_for
from stator_operator.teams.shares import shares_of

logger = logging.getLogger(__name__)

ROUND_SECONDS = 30.0
SCRATCH_PREFIX = "stator-rehearsal-"


@dataclass(frozen=True, slots=True)
class TableAdoption:
    """Creates Table objects for the tables that have none."""

    observer: TableObserver

    async def once(self, namespace: str, pool: str) -> float:
        """Adopt the pool's tables that have no object, and return the seconds to the next round.

        Raises ApiError, SupervisorAway and SupervisorRefused.
        """
        body = await self.observer.api.get("StoragePool", namespace, pool)
        supervisor = await self.observer.pools.supervisor(namespace, pool)
        if body is not None and owning_table(body) is None and supervisor is not None:
            said = await self.observer.supervisors.ask(supervisor, "GET", "/v1/tables?owner=nobody")
            for entry in said["tables"]:
                try:
                    await self.adopt(body, entry)
                except Refused as error:  # One team's ResourceQuota must not hold up the others.
                    logger.warning("table %s gets no object: %s", entry["name"], error)
        return ROUND_SECONDS

    async def adopt(self, pool: Object, entry: Members, asked_by: str = "") -> None:
        """Create the object of a table that is there to stay.

        The object of a table that is about to go would create it again, empty.

        `asked_by` is the namespace whose Restore has created the table.
        """
        shown = entry["description"]
        if shown is None or shown["TableStatus"] in ("CREATING", "DELETING"):
            return
        if entry["name"].startswith(SCRATCH_PREFIX):
            return
        if created_for(pool) == entry["name"] or (entry.get("undeleted") and left_by(pool)):
            return  # An object that names this pool would keep out the Table with `storage`.
        sharing, shares = self.observer.sharing, shares_of(pool)
        said = supervisor_entry(entry)
        if shares.teams or said.may_be_of_team:
            shares = await sharing.shares(pool, entry["name"])
        namespace = shares.owner(entry["name"])
        if namespace != shares.pool[0] and namespace not in shares.teams:
            return
        is_wanted = namespace in (shares.pool[0], asked_by)
        if not is_wanted and not await sharing.has_joined(shares.pool, namespace):
            return
        reference = naming.pool_reference(shares.pool, namespace)
        if await self.observer.objects(namespace, entry["name"]):
            return  # Its own reconcile looks after it.
        bodies = table_bodies(entry["table"], namespace, reference, said.table_id)
        if entry.get("undeleted") or said.is_held:
            for body in bodies:
                body["metadata"]["annotations"] |= PLACEHOLDER_ANNOTATIONS
        with suppress(Conflict):
            await create_first(self.observer.api, bodies)
            logger.info("table %s of pool %s/%s has an object", entry["name"], *shares.pool)
