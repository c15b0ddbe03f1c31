"""Carries out what is planned for a Table: at the API server, and at its pool's supervisor.

In: actions of `plan.py`, in their order. Out: what the supervisor says of the table after
them, and for what is not taken the reason, as a plan has it. Each action may be repeated. An
ApiError that says nothing of the object itself goes through.
"""

from __future__ import annotations

import logging
from contextlib import suppress
from dataclasses import asdict, replace

from stator_core.features.operator_api.specs.holder import Claim
from stator_core.model.tables.owner import FOR_TEAM
from stator_operator import naming
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.errors import Conflict, NotFound, Refused, WebhookFails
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
from stator_operator.tables.last_seen import LastSeen, noting
from stator_operator.tables.mirroring import follow_deletion, mirror_patch
from stator_operator.tables.object import (
    SupervisorEntry,
    TableObject,
    desired_state,
    supervisor_entry,
    table_object,
)
from stator_operator.tables.observing import TableObservation
from stator_operator.tables.own_pools import CLAIM, POLICY_ANNOTATION, TABLE_NAME_ANNOTATION
from stator_operator.tables.plan import (
    Action,
    DeleteBackups,
    DeleteTable,
    FollowDeletion,
    LeavePool,
    MirrorTable,
    PutTable,
    RemovePlaceholder,
    RetainTable,
    SetFinalizers,
    TablePlan,
    TakePool,
    UsePool,
    supervisor_away,
)
from stator_operator.tables.revisions import (
    may_keep_indexes,
    next_claim,
    seen_now,
    why_outdated,
    withheld_changes,
)
from stator_operator.teams.shares import NotAllowed
from stator_operator.teams.sharing import Sharing

logger = logging.getLogger(__name__)


async def carry_out(
    writer: Writer, sharing: Sharing, key: Key, plan: TablePlan, found: TableObservation
) -> tuple[SupervisorEntry | None, Waiting | None]:
    """Carry out the plan's actions until one is refused. Raises ApiError."""
    api, body, table, entry = writer.api, found.body, found.observed.table, found.observed.entry
    try:
        for action in plan.actions:
            if isinstance(action, Apply):
                name = action.body["metadata"]["name"]
                present = {} if found.pool is None else {("StoragePool", name): found.pool}
                if refusals := (await writer.carry_out(key, [action], present, None)).waiting:
                    return entry, refusals[0]
            elif isinstance(action, SetFinalizers):
                patch = {"metadata": {"finalizers": list(action.finalizers)}}
                body = await api.merge_if_unchanged(body, patch)
            elif isinstance(action, PutTable):
                assert entry is not None
                claim, seen = next_claim(table, entry)
                body = await note(api, body, seen)
                entry = await _put(writer, sharing, action, found, claim)
            elif isinstance(action, MirrorTable):
                assert entry is not None and entry.mirror is not None
                if patch := mirror_patch(body, entry, table.body, entry.mirror):
                    body = await api.merge_if_unchanged(body, patch)
            elif said := await _carry_out(writer, action, found):
                entry = supervisor_entry(said)
    except (Refused, WebhookFails) as error:
        return entry, write_refused(error)
    except SupervisorAway:
        return entry, supervisor_away(found.observed.table.pool)
    except (SupervisorRefused, NotAllowed) as refused:
        return entry, Waiting(refused.reason, refused.message)
    if noting(body, seen := seen_now(table_object(body), entry)):
        with suppress(Conflict, NotFound):  # That change brings another reconcile.
            await note(api, body, seen)
    return entry, plan.waiting or withheld_changes(table, entry)


async def note(api: KubernetesApi, body: Object, seen: LastSeen) -> Object:
    """Annotate the Table, and return it. Raises Conflict if it has changed since it was read.

    The pool's record was read in between, and an overtaken spec would pass for a restored one.
    """
    own = body["metadata"]
    if patch := noting(body, seen):
        try:
            return await api.merge_if_unchanged(body, patch)
        except (Refused, WebhookFails) as error:  # At worst, a change is withheld for that.
            logger.warning("Table %s could not be annotated: %s", own["name"], error)
    again = await api.get("Table", own["namespace"], own["name"])
    if again is None or table_object(again) != table_object(body):
        raise Conflict(409, "Conflict", f"Table {own['name']} has just changed")
    return again


async def mark_claims(api: KubernetesApi, table: TableObject, policy: str) -> None:
    """Annotate the claims of a Table's own pool with its name and policy. Raises ApiError."""
    mark = {TABLE_NAME_ANNOTATION: table.table_name, POLICY_ANNOTATION: policy}
    for claim in await api.items(CLAIM, table.namespace, naming.storage_selector_text(table.pool)):
        own = claim["metadata"]
        if not mark.items() <= own.get("annotations", {}).items():
            await api.annotate(CLAIM, table.namespace, own["name"], own["uid"], mark)


async def _put(
    writer: Writer, sharing: Sharing, action: PutTable, found: TableObservation, claim: Claim
) -> SupervisorEntry:
    table = found.observed.table
    members = desired_state(table) | {"claim": asdict(claim)}
    if action.replaces is not None:
        members["replaces"] = action.replaces
    assert found.pool is not None and found.observed.entry is not None
    keeps = may_keep_indexes(table, found.observed.entry)
    async with sharing.admitting(found.pool, table.namespace, table.body, keeps_indexes=keeps):
        return supervisor_entry(await _tell(writer, found, "PUT", "tables", members))


async def _carry_out(writer: Writer, action: Action, found: TableObservation) -> Object | None:
    """Carry out one action, and return what the supervisor then says of the table, if anything."""
    api, table = writer.api, found.observed.table
    match action:
        case RetainTable(releases):
            members = {"uid": table.uid, "releases": releases}
            await _tell(writer, found, "DELETE", "holders", members)
        case UsePool(name):
            patch = noting(found.body, replace(table.seen, pool=name))
            await api.merge_if_unchanged(found.body, patch)
        case FollowDeletion():
            assert found.observed.entry is not None
            await follow_deletion(api, found.body, found.observed.entry)
        case DeleteTable(evidence):
            return await drop_table(writer, found, evidence)
        case RemovePlaceholder(name, uid):
            await api.delete("Table", table.namespace, name, uid)
        case DeleteBackups(of_backups):
            await drop_backups(writer, found, of_backups)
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
    entry = found.observed.entry
    assert entry is not None
    if table.deletes_backups and entry.description and not why_outdated(table, entry):
        await note(writer.api, found.body, replace(table.seen, backups_follow=True))
    members = {
        "uid": table.uid,
        "table_id": entry.table_id,
        "asked_at": table.deleted_at,
        "is_final": not table.has_manifest,
    }
    return await _tell(writer, found, "DELETE", "tables", members)


async def drop_backups(
    writer: Writer, found: TableObservation, evidence: BackupsFollowTable
) -> None:
    table, members = found.observed.table, {"table_id": evidence.table_id}
    if table.is_of_team:
        members[FOR_TEAM] = table.namespace
    await _tell(writer, found, "DELETE", "backups", members, reason_query(evidence))
    name = table.table_name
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
