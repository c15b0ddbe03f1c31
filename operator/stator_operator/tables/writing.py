"""Carries out what is planned for a Table: at the API server, and at its pool's supervisor.

In: actions of `plan.py`, in their order. Out: what the supervisor says of the table after
them, and for what is not taken the reason, as a plan has it. Each action may be repeated. An
ApiError that says nothing of the object itself goes through.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_operator import naming
from stator_operator.kubernetes.errors import Refused, WebhookFails
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.apply import Writer, write_refused
from stator_operator.pools.planning.actions import Apply, Waiting
from stator_operator.pools.supervisor_client import (
    SupervisorAway,
    SupervisorRefused,
    Supervisors,
    path_of,
)
from stator_operator.tables.object import SupervisorEntry, desired_state, supervisor_entry
from stator_operator.tables.observing import TableObservation
from stator_operator.tables.plan import (
    Action,
    DeleteBackups,
    DeletePool,
    DeleteTable,
    DeleteVolumes,
    PutTable,
    SetFinalizers,
    TablePlan,
    supervisor_away,
)


@dataclass(frozen=True, slots=True)
class TableOutcome:
    """What is known after the actions."""

    entry: SupervisorEntry | None
    waiting: Waiting | None


@dataclass(frozen=True, slots=True)
class TableWriter:
    """What writes are made with. One for the process."""

    writer: Writer
    supervisors: Supervisors

    async def carry_out(self, key: Key, plan: TablePlan, found: TableObservation) -> TableOutcome:
        """Do all of it, up to what is refused. Raises ApiError."""
        outcome = TableOutcome(found.observed.entry, plan.waiting)
        for action in plan.actions:
            try:
                outcome = await self._carry_out(key, action, found, outcome)
            except (Refused, WebhookFails) as error:
                return TableOutcome(outcome.entry, write_refused(error))
            if outcome.waiting is not None and outcome.waiting != plan.waiting:
                return outcome
        return outcome

    async def _carry_out(
        self, key: Key, action: Action, found: TableObservation, outcome: TableOutcome
    ) -> TableOutcome:
        match action:
            case Apply():
                pool = action.body["metadata"]["name"]
                present = {} if found.pool is None else {("StoragePool", pool): found.pool}
                done = await self.writer.carry_out(key, [action], present, None)
                return TableOutcome(outcome.entry, done.waiting[0]) if done.waiting else outcome
            case SetFinalizers(finalizers):
                patch = {"metadata": {"finalizers": list(finalizers)}}
                await self.writer.api.merge_if_unchanged(found.body, patch)
                return outcome
            case PutTable(replaces):
                members = desired_state(found.observed.table)
                if replaces is not None:
                    members["replaces"] = replaces
                if change_request_id := found.observed.table.change_request_id:
                    members["ask"] = change_request_id
                return await self._tell("PUT", members, found, outcome)
            case DeletePool(uid):
                pool = found.observed.table.pool
                await self.writer.api.delete("StoragePool", key.namespace, pool, uid)
                return outcome
            case DeleteVolumes():
                await self._delete_volumes(key.namespace, found.observed.table.pool)
                return outcome
            case DeleteTable():
                return await self._tell(
                    "DELETE", desired_state(found.observed.table), found, outcome
                )
            case DeleteBackups(table_id):
                members = {"table_id": table_id}
                return await self._tell("DELETE", members, found, outcome, "backups")

    async def _delete_volumes(self, namespace: str, pool: str) -> None:
        """Those of the pool's pods, which end next: Kubernetes keeps each until its pod has."""
        labels = f"{naming.NAME_LABEL}=stator,{naming.POOL_LABEL}={pool}"
        for claim in await self.writer.api.items("PersistentVolumeClaim", namespace, labels):
            name, uid = claim["metadata"]["name"], claim["metadata"]["uid"]
            await self.writer.api.delete("PersistentVolumeClaim", namespace, name, uid)

    async def _tell(
        self,
        method: str,
        members: Object,
        found: TableObservation,
        outcome: TableOutcome,
        about: str = "tables",
    ) -> TableOutcome:
        """Say it to the supervisor. What it does not take is a reason to wait."""
        table = found.observed.table
        assert found.supervisor is not None
        path = path_of(about, table.table_name)
        try:
            said = await self.supervisors.ask(found.supervisor, method, path, members)
        except SupervisorAway:
            return TableOutcome(outcome.entry, supervisor_away(table.pool))
        except SupervisorRefused as refused:
            return TableOutcome(outcome.entry, Waiting(refused.reason, refused.message))
        return TableOutcome(supervisor_entry(said) if said else outcome.entry, outcome.waiting)
