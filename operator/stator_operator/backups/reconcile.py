"""Reconciles Backups, ScheduledBackups, ScheduledExports, Restores and Rehearsals.

The supervisor does the work and remembers it by a token that follows from the object's identity. So
a reconcile may be broken off anywhere and begin again in another process. Each step sees its object
as if Kubernetes had lost nothing of it (`facts.py`).
"""

from __future__ import annotations

import logging
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime

from stator_operator.backups import (
    allowed_targets,
    backup_plan,
    export_plan,
    facts,
    rehearsal_plan,
    restore_plan,
    scheduled_plan,
)
from stator_operator.backups.context import ReconcileContext
from stator_operator.backups.evidence import (
    BackupObjectEvidence,
    backup_object_deleted,
    beyond_history,
    has_failed,
    never_completed,
)
from stator_operator.backups.object_reconcile import ObjectReconcile
from stator_operator.backups.outcome import HELD_SECONDS, Blocked, Outcome, is_incomplete, succeeded
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.kubernetes.work_queue import Key
from stator_operator.object_records import ObjectRecord
from stator_operator.pools.supervisor_client import path_of, reason_query
from stator_operator.resources.storage_pool import audit_sink
from stator_operator.teams.shares import NO_ACCESS

logger = logging.getLogger(__name__)

_OUT_OF_REACH = ("PoolUnknown", "NoArchive", *NO_ACCESS)


def concerned(body: Object) -> Iterable[Key]:
    """Yield the keys that a change concerns: the object, and the schedule that has made it."""
    metadata = body["metadata"]
    yield Key(body["kind"], metadata["namespace"], metadata["name"])
    if schedule := scheduled_plan.schedule_of(body):
        yield Key("ScheduledBackup", metadata["namespace"], schedule)


class BackupReconcile(ObjectReconcile):
    """The reconcile of all `BACKUP_KINDS`."""

    ends = True

    async def step(self, context: ReconcileContext, body: Object) -> Outcome | None:
        now, kind = self.wall(), body["kind"]
        known = backup_plan.from_annotation(body) if kind == "Backup" else Outcome()
        if kind == "Backup" and backup_plan.arn_of(facts.after(body, known, now)):
            context = context.of_remains()
        if is_ending(body):
            await _let_go(context, facts.after(body, known, now))
            return None
        if kind == "Backup":  # The finalizer is there only while a deletion has something to do.
            holds = backup_plan.takes_backup_along(body)
            await context.set_finalizer(body, backup_plan.FINALIZER, holds=holds)
        elif kind == "Restore" and context.is_shared(body["spec"]["pool"]):
            restore_plan.check_for_team(body["spec"])
        try:
            pool = await _pool_of(context, facts.after(body, known, now))
            its_pool = await context.any_pool(pool)
            async with context.records(pool) as records:
                subject, archived = facts.subject(body), facts.is_archived(body)
                record = await records.identify(its_pool, body, subject, archived=archived)
        except Blocked as held:
            return known.then(_blocked(body, held))
        known = known.then(facts.recalled(facts.after(body, known, now), record))
        resumed = facts.as_first_created(facts.after(body, known, now), record)
        try:
            outcome = await _STEPS[kind](context, resumed, _Look(pool, now, record))
        except Blocked as held:
            outcome = held.outcome()
        await _remember(context, pool, record, facts.after(body, known.then(outcome), now))
        if kind == "Backup":
            known = known.then(backup_plan.policy_withheld(body, record))
        return known.then(outcome)


@dataclass(frozen=True, slots=True)
class _Look:
    pool: str
    now: datetime
    record: ObjectRecord


async def _pool_of(context: ReconcileContext, body: Object) -> str:
    if body["kind"] == "Restore":
        return str(body["spec"]["pool"])
    if backup_plan.arn_of(body):
        return str(body["status"]["pool"])
    try:
        return await context.pool_of(body["spec"]["tableName"])
    except Blocked:
        if former := await _former_pool(context, body):
            return former
        raise


async def _former_pool(context: ReconcileContext, backup: Object) -> str | None:
    """Return the pool that has a forgotten Backup, whose Table may never come back."""
    if backup["kind"] != "Backup" or scheduled_plan.schedule_of(backup):
        return None
    for pool in await context.pools_with_archives():
        with suppress(Blocked):  # It is asked again while the Table is missing.
            async with context.records(pool) as records:
                record = await records.awaiting(await context.any_pool(pool), backup)
            if record and backup_plan.is_of_table(backup_plan.arn_of(record.facts), backup):
                return pool
    return None


def _blocked(body: Object, held: Blocked) -> Outcome:
    if body["kind"] == "Backup":
        return backup_plan.blocked(body, held)
    return restore_plan.blocked(body, held) if body["kind"] == "Restore" else held.outcome()


async def _remember(
    context: ReconcileContext, pool: str, record: ObjectRecord, body: Object
) -> None:
    """Save the facts of the status in `body`, which is written next. Raises Blocked."""
    async with context.records(pool) as records:
        if (lasting := facts.to_record(body, record)) != record.facts:
            await records.save(await context.any_pool(pool), record, lasting)
        if body["kind"] == "Backup" and backup_plan.arn_of(body):
            value = backup_plan.annotation(body, body["status"])
            await records.annotate(body, backup_plan.ANNOTATION, value)


async def _backup(context: ReconcileContext, body: Object, look: _Look) -> Outcome:
    arn = backup_plan.arn_of(body)
    if arn is None and succeeded(body) is False:
        return Outcome()
    try:
        if arn is None:
            return await _find_or_take(context, body, look)
        found = await context.run(look.pool, "DescribeBackup", {"BackupArn": arn})
        state = found["BackupDescription"]["BackupDetails"]["BackupStatus"]
        # The token of a copy would take another backup.
        if state == "AVAILABLE" or look.record.is_copy:
            return backup_plan.outcome(look.pool, found["BackupDescription"])
        # Asked again, this also tells of a backup that will never end.
        made = await context.run(look.pool, "StatorCreateBackup", backup_plan.request(body))
    except Blocked as held:
        return backup_plan.blocked(body, held)
    return backup_plan.outcome(look.pool, made)


async def _find_or_take(context: ReconcileContext, body: Object, look: _Look) -> Outcome:
    """Find the object's backup by its name, or else take a new one. Raises Blocked."""
    record, undeleted = look.record, facts.undeleted_arn(look.record)
    try:
        found = backup_plan.namesakes(body, look.pool, await context.backups(look.pool))
    except Blocked:  # While the archive cannot be read, a new backup can still begin.
        if record.is_copy or undeleted:
            raise
        found = []
    if found and scheduled_plan.schedule_of(body):  # It is named after its run.
        return found[0]
    if record.is_copy:
        is_certain = len(found) == 1 and record.earlier is None
        return facts.earlier_result(body).then(found[0]) if is_certain else backup_plan.UNKNOWN_COPY
    for each in found:
        if each.fields["backupArn"] == undeleted:
            return facts.earlier_result(body).then(each)
    answer = await context.run(look.pool, "StatorCreateBackup", backup_plan.request(body))
    made = backup_plan.outcome(look.pool, answer)
    earlier = [*(each.fields for each in found), (record.earlier or {}).get("status", {})]
    return backup_plan.name_reused(earlier, made.fields["backupArn"]).then(made)


async def _let_go(context: ReconcileContext, body: Object) -> None:
    if body["kind"] == "Backup":
        evidence = backup_object_deleted(body)
        record = await _record_of(context, body) if evidence else None
        if evidence and (record is None or backup_plan.policy_of(body, record)["deletes"]):
            await drop_backup(context, body, evidence)
        elif arn := backup_plan.arn_of(body):
            logger.info("backup %s stays, because its last known deletionPolicy is Retain", arn)
            await _note_retained(context, body["status"]["pool"], body)
        await context.set_finalizer(body, backup_plan.FINALIZER, holds=False)


async def _note_retained(context: ReconcileContext, pool: str, backup: Object) -> None:
    """Record that a Backup's policy has just become Retain.

    No deletion waits for a pool to hear of that.
    """
    with suppress(Blocked):
        if record := await _record_of(context, backup):
            await _remember(context, pool, record, backup)


async def _record_of(context: ReconcileContext, backup: Object) -> ObjectRecord | None:
    """Return a Backup's record, or None if no pool within reach has one. Raises Blocked."""
    if backup_plan.arn_of(backup) is None:
        return None
    pool = backup["status"]["pool"]
    try:
        async with context.records(pool) as records:
            return await records.awaiting(await context.pool(pool), backup)
    except Blocked as held:
        if held.reason not in _OUT_OF_REACH:
            raise
        return None


async def drop_backup(
    context: ReconcileContext, backup: Object, evidence: BackupObjectEvidence
) -> None:
    """Delete a Backup's backup.

    It stays if no pool is left to delete it, as in a namespace that is being deleted.
    """
    assert evidence.arn == backup_plan.arn_of(backup)
    if await _run_on(context, backup, "DeleteBackup", reason_query(evidence)) is not None:
        logger.info("backup %s is deleted, because %s", evidence.arn, evidence.reason)


async def _is_available(context: ReconcileContext, backup: Object) -> bool:
    found = await _run_on(context, backup, "DescribeBackup")
    return found is not None and found["BackupDetails"]["BackupStatus"] == "AVAILABLE"


async def _run_on(
    context: ReconcileContext, backup: Object, operation: str, query: str = ""
) -> Object | None:
    """Return the answer's BackupDescription, or None if no pool within reach has the backup."""
    if (arn := backup_plan.arn_of(backup)) is None:
        return None
    try:
        answer = await context.run(backup["status"]["pool"], operation, {"BackupArn": arn}, query)
    except Blocked as held:
        if held.reason not in _OUT_OF_REACH and held.error != "BackupNotFoundException":
            raise
        return None
    description: Object = answer["BackupDescription"]
    return description


async def _scheduled_backup(context: ReconcileContext, body: Object, look: _Look) -> Outcome:
    label = f"{scheduled_plan.SCHEDULE_LABEL}={body['metadata']['name']}"
    labelled = await context.items("Backup", label)
    kept = scheduled_plan.history_of(body, look.record)["kept"]
    plan = scheduled_plan.plan(
        body | {"spec": body["spec"] | {"history": kept}}, labelled, look.now
    )
    its_pool = await context.pool(look.pool)  # A mistake is told now, not at the first run.
    async with context.records(look.pool) as records:
        recorded = await records.listed(its_pool, "Backup", context.namespace)
    for backup in scheduled_plan.forgotten(body, labelled, recorded):
        await context.make(backup)
    if plan.make is not None:
        await context.make(plan.make)
    try:
        if plan.delete:
            await _prune(context, plan, kept)
    except Blocked as held:
        conditions = (*plan.outcome.conditions, held.condition("Accepted"))
        return Outcome(conditions, plan.outcome.fields, HELD_SECONDS)
    return scheduled_plan.history_withheld(body, kept).then(plan.outcome)


async def _prune(
    context: ReconcileContext, plan: scheduled_plan.ScheduledPlan, history: int
) -> None:
    available = [each for each in plan.kept if await _is_available(context, each)]
    whole = [each for each in available if not is_incomplete(each)]
    for backup in plan.delete:
        evidence: BackupObjectEvidence | None
        if (record := await _record_of(context, backup)) and scheduled_plan.has_left(
            backup, record
        ):
            await context.remove_label(backup, scheduled_plan.SCHEDULE_LABEL)
            continue
        if has_failed(backup):
            evidence = never_completed(backup, is_available=await _is_available(context, backup))
        else:
            newer = available if is_incomplete(backup) else whole
            arns = [each["status"]["backupArn"] for each in newer]
            evidence = beyond_history(backup, history, arns)
        if evidence is not None:
            await drop_backup(context, backup, evidence)
            await context.delete(backup)


async def _scheduled_export(context: ReconcileContext, body: Object, look: _Look) -> Outcome:
    table_name, pool = body["spec"]["tableName"], look.pool
    its_pool = await context.pool(pool)
    allowed_targets.check_export(body["spec"], its_pool, context.team(its_pool))
    path = f"{path_of('exports', table_name)}?token={export_plan.token(body)}"
    said = await context.ask(pool, "GET", path, None)
    plan = export_plan.plan(body, said, look.now)
    if plan.start is not None:
        within = f"{context.namespace}/" if context.is_shared(pool) else ""
        name = f"ScheduledExport/{within}{body['metadata']['name']}"
        asked = {"request": plan.start, "object": name}
        if (audit := its_pool["spec"].get("audit")) is not None:
            asked["audit"] = audit_sink(audit)
        await context.ask(pool, "POST", "/v1/exports", asked)
    return plan.outcome


async def _rehearsal(context: ReconcileContext, body: Object, look: _Look) -> Outcome:
    await context.pool(look.pool)
    request = rehearsal_plan.request(body)
    answer = None if request is None else await context.run(look.pool, "StatorRehearse", request)
    return rehearsal_plan.outcome(body, answer, look.now)


async def _restore(context: ReconcileContext, body: Object, look: _Look) -> Outcome:
    if succeeded(body) is not None:
        return Outcome()
    if look.record.is_copy and not restore_plan.is_feasible(body):
        return restore_plan.UNKNOWN_COPY
    if body["spec"].get("all"):
        return await _restore_all(context, body)
    pool, target = body["spec"]["pool"], body["spec"]["tableName"]
    try:
        if restore_plan.is_feasible(body):
            request = restore_plan.request(body)
        elif body["spec"].get("cancel"):
            return restore_plan.CANCELLED
        else:
            name = body["spec"]["source"].get("backup")
            backup = None if name is None else await context.get("Backup", name)
            request = restore_plan.dry_run(
                body, await context.pool(pool), await context.tables(target), backup
            )
        restore = (await _run_restore(context, pool, request))["Restore"]
    except Blocked as held:
        return restore_plan.blocked(body, held)
    if restore["Status"] == "IN_PROGRESS" and body["spec"].get("cancel"):
        await context.run(pool, "StatorCancelRestore", {"TableName": target})
    tables = await context.adopt(pool, target) if restore["Status"] == "COMPLETED" else []
    return restore_plan.outcome(restore, tables)


async def _run_restore(context: ReconcileContext, pool: str, request: Object) -> Object:
    """Send StatorRestore.

    A team's restore begins only if the table that a dry run describes fits into its quota.
    """
    if not context.is_shared(pool):
        return await context.run(pool, "StatorRestore", request)
    answer = await context.run(pool, "StatorRestore", request | {"DryRun": True})
    if answer["Restore"]["Status"] != "FEASIBLE":  # The token is that of a restore that has begun.
        return answer
    async with context.admitting(pool, answer["Restore"]):
        return answer if "DryRun" in request else await context.run(pool, "StatorRestore", request)


async def _restore_all(context: ReconcileContext, body: Object) -> Outcome:
    pool, is_feasible = body["spec"]["pool"], restore_plan.is_feasible(body)
    if body["spec"].get("cancel") and not is_feasible:
        return restore_plan.CANCELLED
    try:
        request = restore_plan.request_of_all(body, await context.pool(pool))
        restore = (await context.run(pool, "StatorRestoreAll", request))["Restore"]
        if not is_feasible:
            tables = restore_plan.in_the_way(await context.items("Table"), await context.pool(pool))
            restore_plan.check_names_free(restore, tables)
    except Blocked as held:
        return restore_plan.blocked(body, held)
    if is_feasible and restore["Status"] != "IN_PROGRESS":
        for table in restore["Tables"]:
            await context.adopt(pool, table["TableName"])
    return restore_plan.outcome_of_all(body, restore)


_STEPS = {
    "Backup": _backup,
    "ScheduledBackup": _scheduled_backup,
    "ScheduledExport": _scheduled_export,
    "Restore": _restore,
    "Rehearsal": _rehearsal,
}
BACKUP_KINDS = tuple(_STEPS)
