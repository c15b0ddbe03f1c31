"""The context of a reconcile: access to the objects of one namespace and to its supervisors.

Whatever keeps a supervisor from doing what is asked is raised as Blocked. ApiError goes through.
A pool is named as the object names it, so perhaps as NAMESPACE/NAME. Every request to a pool of
another namespace passes `ask`, which refuses it unless the table that it needs is the team's. And
`run` tells the pool to find only the team's backups. Only `retract` needs no permission.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, replace
from http import HTTPStatus

from stator_core.model.tables.arn import parse_dated_arn
from stator_core.model.tables.owner import FOR_TEAM
from stator_operator import naming
from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.conditions import with_cause
from stator_operator.kubernetes.errors import Conflict
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.object_records import ObjectRecords
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused, path_of
from stator_operator.tables.adoption import TableAdoption
from stator_operator.tables.object import table_object
from stator_operator.tables.observing import TableObserver
from stator_operator.tables.plan import supervisor_away
from stator_operator.teams.shares import NotAllowed, Team, shares_of

ANSWER_SECONDS_MAX = 15.0  # some operations read the store
# These pass by themselves, as the server's errors do. NotFound means that its pod has not got the
# archive, or the Region, yet.
PASSING_ERRORS = frozenset(
    {
        "NotFound",
        "BackupInUseException",
        "ContinuousBackupsUnavailableException",
        "LimitExceededException",
        "TableInUseException",
    }
)


@dataclass(frozen=True, slots=True)
class ReconcileContext:
    """The context of one reconcile. `table_name` is the spec.tableName of its object."""

    observer: TableObserver
    namespace: str
    table_name: str = ""
    needs_table: bool = True

    def of_remains(self) -> ReconcileContext:
        """Return the context for a backup or a trigger, which the supervisor judges by its owner.

        It does not matter who has the table's name or its prefix by now.
        """
        return replace(self, needs_table=False)

    @property
    def _api(self) -> KubernetesApi:
        return self.observer.api

    async def get(self, kind: str, name: str) -> Object | None:
        return await self._api.get(kind, self.namespace, name)

    async def items(self, kind: str, labels: str = "") -> list[Object]:
        return await self._api.items(kind, self.namespace, labels)

    async def tables(self, table_name: str) -> list[Object]:
        return await self.observer.objects(self.namespace, table_name)

    async def pool_of(self, table_name: str) -> str:
        """Return the name of the pool that holds a table."""
        found = await self.observer.sole.known("Table", self.namespace, table_name)
        if not found:
            text = f"no Table has the tableName {table_name}: see `kubectl get tables`"
            raise Blocked("TableUnknown", text)
        for table in map(table_object, found):
            if table.table_id is not None:
                return table.pool
        if (table := table_object(found[0])).is_of_team:
            await self.any_pool(table.pool)  # A refusal is no mere delay.
        text = with_cause(f"table {table_name} is not made yet", found[0])
        raise Blocked("Postponed", text, passes=True)

    async def last_pool_of(self, body: Object) -> str:
        """Return the pool of an object's table.

        A retained table outlives its Table, and stays there.
        """
        try:
            return await self.pool_of(body["spec"]["tableName"])
        except Blocked:
            if "pool" not in body.get("status", {}):
                raise
            return str(body["status"]["pool"])

    def is_shared(self, pool: str) -> bool:
        """Return whether the pool is in another namespace."""
        return naming.referenced_pool(pool, self.namespace)[0] != self.namespace

    async def find_pool(self, pool: str) -> Object | None:
        return await self.observer.sharing.pool(naming.referenced_pool(pool, self.namespace))

    async def any_pool(self, pool: str, *sources: str) -> Object:
        """Return a pool, if this namespace may use the object's table and its sources in it."""
        body = await self.find_pool(pool)
        if body is None or is_ending(body):
            namespace, name = naming.referenced_pool(pool, self.namespace)
            raise Blocked("PoolUnknown", f"namespace {namespace} has no StoragePool {name}")
        if self.is_shared(pool):
            async with self._blocking(pool):
                if self.needs_table:
                    await self.observer.sharing.check(body, self.namespace, self.table_name)
                for name in sources if self.needs_table else (self.table_name, *sources):
                    shares_of(body).check_remains(self.namespace, name)
        return body

    def team(self, pool: Object) -> Team | None:
        """Return this namespace's team in a pool from `any_pool`, or None in its own pool."""
        return shares_of(pool).team(self.namespace)

    @contextlib.asynccontextmanager
    async def admitting(self, pool: str, restore: Object) -> AsyncIterator[None]:
        """Enter `Sharing.admitting` for the table of a restore's dry run."""
        body, sharing = await self.any_pool(pool), self.observer.sharing
        admitted = sharing.admitting(
            body, self.namespace, restore["TableDefinition"], source=restore["SourceTableName"]
        )
        async with self._blocking(pool), admitted:
            yield

    @contextlib.asynccontextmanager
    async def records(self, pool: str) -> AsyncIterator[ObjectRecords]:
        async with self._blocking(pool):
            yield self.observer.records

    async def pools_with_archives(self) -> list[str]:
        """Return this namespace's pools with an archive, and all pools that are shared with it."""
        own = [it for it in await self.items("StoragePool") if "archive" in it["spec"]]
        shared = self.observer.shared_pools(self.namespace)
        return [*(it["metadata"]["name"] for it in own), *("/".join(it) for it in shared)]

    async def pool(self, name: str) -> Object:
        """Return a pool. Raises Blocked unless it has an archive."""
        body = await self.any_pool(name)
        if "archive" not in body["spec"]:
            raise Blocked("NoArchive", f"StoragePool {name} has no archive: set its spec.archive")
        return body

    async def run(self, pool: str, operation: str, body: Object, query: str = "") -> Object:
        """Run an operation in a pool, and return its answer as a client would get it."""
        await self.pool(pool)
        if self.is_shared(pool):
            body = body | {FOR_TEAM: self.namespace}
        return await self.ask(pool, "POST", path_of("operations", operation) + query, body)

    async def backups(self, pool: str) -> list[Object]:
        """Return ListBackups' summaries for the object's table, the oldest first."""
        asked, found = {"TableName": self.table_name, "BackupType": "USER"}, []
        while True:
            page = await self.run(pool, "ListBackups", asked)
            found += page["BackupSummaries"]
            if "LastEvaluatedBackupArn" not in page:
                return found
            asked["ExclusiveStartBackupArn"] = page["LastEvaluatedBackupArn"]

    async def adopt(self, pool: str, table_name: str) -> list[Object]:
        """Give a table its object, unless it has one. Return the objects of that table name."""
        entry = await self.ask(pool, "GET", path_of("tables", table_name), None)
        body = await self.any_pool(pool)
        async with self._blocking(pool):
            await TableAdoption(self.observer).adopt(body, entry, self.namespace)
        return await self.tables(table_name)

    async def ask(self, pool: str, method: str, path: str, body: Object | None) -> Object:
        if self.is_shared(pool):
            await self.any_pool(pool, *_sources(body or {}))
        address = await self.observer.supervisor(*naming.referenced_pool(pool, self.namespace))
        if address is None:
            raise await self._supervisor_away(pool)
        try:
            return await self.observer.supervisors.ask(
                address, method, path, body, seconds=ANSWER_SECONDS_MAX
            )
        except SupervisorAway:
            raise await self._supervisor_away(pool) from None
        except SupervisorRefused as refused:
            error = refused.reason
            passes = refused.status >= HTTPStatus.INTERNAL_SERVER_ERROR or error in PASSING_ERRORS
            reason = "Postponed" if passes else "Refused"
            raise Blocked(
                reason, f"{error}: {refused.message}", passes=passes, error=error
            ) from None

    async def retract(self, pool: str, path: str, body: Object) -> None:
        """Take back what this object has asked for, if the supervisor answers.

        That is found by the object's uid, so a namespace reaches only its own.
        """
        address = await self.observer.supervisor(*naming.referenced_pool(pool, self.namespace))
        if address is not None:
            with contextlib.suppress(SupervisorAway, SupervisorRefused):
                named = {"uid": body["metadata"]["uid"]}
                await self.observer.supervisors.ask(address, "DELETE", path, named)

    @contextlib.asynccontextmanager
    async def _blocking(self, pool: str) -> AsyncIterator[None]:
        try:
            yield
        except NotAllowed as error:
            raise Blocked(error.reason, error.message, passes=error.reason == "Postponed") from None
        except SupervisorAway:
            raise await self._supervisor_away(pool) from None

    async def _supervisor_away(self, pool: str) -> Blocked:
        text = with_cause(supervisor_away(pool).message, await self.find_pool(pool))
        return Blocked("SupervisorAway", text, passes=True)

    async def make(self, body: Object) -> None:
        """Create an object, unless it is there already."""
        with contextlib.suppress(Conflict):
            await self._api.create(body)

    async def delete(self, body: Object) -> None:
        metadata = body["metadata"]
        await self._api.delete(body["kind"], self.namespace, metadata["name"], metadata["uid"])

    async def remove_label(self, body: Object, label: str) -> None:
        await self._api.merge_if_unchanged(body, {"metadata": {"labels": {label: None}}})

    async def set_finalizer(self, body: Object, finalizer: str, *, holds: bool) -> None:
        """Add or remove one finalizer, and leave those of others as they are."""
        present = body["metadata"].get("finalizers", [])
        if (finalizer in present) != holds:
            wanted = [*present, finalizer] if holds else [it for it in present if it != finalizer]
            await self._api.merge_if_unchanged(body, {"metadata": {"finalizers": wanted}})


def _sources(request: Object) -> Iterator[str]:
    """Yield the tables whose backups or windows a request names."""
    if "SourceTableName" in request:
        yield request["SourceTableName"]
    if arn := parse_dated_arn(request.get("BackupArn") or "", "backup"):
        yield arn.table_name
