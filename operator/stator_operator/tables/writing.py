"""Carries out what is planned for a Table: at the API server, and at its pool's supervisor.

In: actions of `plan.py`, in their order. Out: what the supervisor says of the table after
them, and for what is not taken the reason, as a plan has it. Each action may be repeated. An
ApiError that says nothing of the object itself goes through.
"""

from __future__ import annotations

import logging

from stator_operator import naming
from stator_operator.kubernetes.errors import Refused, WebhookFails
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.apply import Writer, write_refused
from stator_operator.pools.planning.actions import Apply, Waiting
from stator_operator.pools.supervisor_client import (
    SupervisorAway,
    SupervisorRefused,
    path_of,
    reason_query,
)
from stator_operator.resources.custom_resource import controller_reference
from stator_operator.tables.evidence import BackupsFollowTable, TableObjectDeleted
from stator_operator.tables.object import (
    SupervisorEntry,
    deletion_query,
    desired_state,
    supervisor_entry,
)
from stator_operator.tables.observing import TableObservation
from stator_operator.tables.plan import (
    Action,
    DeleteBackups,
    DeleteTable,
    LeavePool,
    PutTable,
    RemovePlaceholder,
    SetFinalizers,
    TablePlan,
    TakePool,
    supervisor_away,
)
from stator_operator.teams.shares import NotAllowed
from stator_operator.teams.sharing import Sharing

logger = logging.getLogger(__name__)


async def carry_out(
    writer: Writer, sharing: Sharing, key: Key, plan: TablePlan, found: TableObservation
) -> tuple[SupervisorEntry | None, Waiting | None]:
    """Do all of it, up to what is refused. Raises ApiError."""
    entry = found.observed.entry
    try:
        for action in plan.actions:
            if isinstance(action, Apply):
                name = action.body["metadata"]["name"]
                present = {} if found.pool is None else {("StoragePool", name): found.pool}
                if refusals := (await writer.carry_out(key, [action], present, None)).waiting:
                    return entry, refusals[0]
            elif said := await _carry_out(writer, sharing, action, found):
                entry = supervisor_entry(said)
    except (Refused, WebhookFails) as error:
        return entry, write_refused(error)
    except SupervisorAway:
        return entry, supervisor_away(found.observed.table.pool)
    except (SupervisorRefused, NotAllowed) as refused:
        return entry, Waiting(refused.reason, refused.message)
    return entry, plan.waiting


async def _carry_out(
    writer: Writer, sharing: Sharing, action: Action, found: TableObservation
) -> Object | None:
    """Return the supervisor's answer, if it was asked."""
    api, table = writer.api, found.observed.table
    match action:
        case PutTable(replaces):
            members = desired_state(table)
            if replaces is not None:
                members["replaces"] = replaces
            if table.change_request_id:
                members["ask"] = table.change_request_id
            assert found.pool is not None
            async with sharing.admitting(found.pool, table.namespace, table.body):
                return await _tell(writer, found, "PUT", "tables", members)
        case DeleteTable(evidence):
            return await drop_table(writer, found, evidence)
        case RemovePlaceholder(name, uid):
            await api.delete("Table", table.namespace, name, uid)
        case DeleteBackups(of_backups):
            await drop_backups(writer, found, of_backups)
        case SetFinalizers(finalizers):
            await api.merge_if_unchanged(found.body, {"metadata": {"finalizers": list(finalizers)}})
        case LeavePool():
            await _set_pool_owners(writer, found, [], left_by=table.table_name)
        case TakePool():
            owner = controller_reference("Table", table.name, table.uid)
            await _set_pool_owners(writer, found, [owner], left_by=None)
    return None


async def drop_table(
    writer: Writer, found: TableObservation, evidence: TableObjectDeleted
) -> Object:
    table = found.observed.table
    logger.debug("table %s is to be deleted, because %s", table.table_name, evidence.reason)
    query = deletion_query(found.observed.entry, table.namespace)
    return await _tell(writer, found, "DELETE", "tables", desired_state(table), query)


async def drop_backups(
    writer: Writer, found: TableObservation, evidence: BackupsFollowTable
) -> None:
    members = {"table_id": evidence.table_id}
    await _tell(writer, found, "DELETE", "backups", members, reason_query(evidence))
    name = found.observed.table.table_name
    logger.warning("the backups of table %s are deleted, because %s", name, evidence.reason)


async def _tell(
    writer: Writer,
    found: TableObservation,
    method: str,
    collection: str,
    members: Object,
    query: str = "",
) -> Object:
    assert found.supervisor is not None
    path = path_of(collection, found.observed.table.table_name) + query
    return await writer.supervisors.ask(found.supervisor, method, path, members)


async def _set_pool_owners(
    writer: Writer, found: TableObservation, owners: list[Object], *, left_by: str | None
) -> None:
    assert found.pool is not None
    metadata = {"ownerReferences": owners, "annotations": {naming.LEFT_BY_ANNOTATION: left_by}}
    await writer.api.merge_if_unchanged(found.pool, {"metadata": metadata})
