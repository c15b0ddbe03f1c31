"""Stator's own operations on the archive. Their requests: docs/backups/reference.md."""

from __future__ import annotations

from stator_core.clock import milliseconds_of
from stator_core.errors import (
    BackupNotFoundException,
    ContinuousBackupsUnavailableException,
    IdempotentParameterMismatchException,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.features.backups.archive.timelines import RetainedPoint, Window
from stator_core.features.backups.requests import backup, recovery, restore, wholeness
from stator_core.features.backups.requests.members import invalid, not_found, only
from stator_core.json_types import Members
from stator_core.model.tables.owner import FOR_TEAM, is_found
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_node import machine
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.facts import REHEARSAL, RESTORE
from stator_node.features.backups.jobs.jobs import AnyJob
from stator_node.features.backups.jobs.lookups import Lookups
from stator_node.features.backups.jobs.restore.restores import Restores, plan_of, progress
from stator_node.features.backups.jobs.restore.sources import Source, Sources
from stator_node.features.backups.jobs.table_backups import TableBackups
from stator_node.interfaces import Caller

SHAPE = Structure(
    "StatorInput",
    dict.fromkeys(("TableName", "ClientToken", "SourceTableId", FOR_TEAM), STRING)
    | dict.fromkeys(("DryRun", "FullSpeed"), BOOLEAN),
)
TOKEN_CHARACTERS_MAX = 255
ENDED_SHOWN_MAX = 100
HOLDS_DELETION = ". Its deleted table is kept until then, unless it is purged"
OTHER_REQUEST = "This ClientToken was used for another request"


class StatorOperations:
    def __init__(self, context: BackupContext, backups: TableBackups, restores: Restores) -> None:
        self._context = context
        self._backups = backups
        self._restores = restores
        self._sources = Sources(context)
        self._lookups = Lookups()
        self._making: set[str] = set()  # tokens of backups

    def operations(self) -> dict[str, Operation]:
        return {
            "StatorDescribeArchive": self._describe,
            "StatorListArchive": self._list,
            "StatorTakeOverArchive": self._take_over,
            "StatorCreateBackup": self._create_backup,
            "StatorRestore": self._restore,
            "StatorCancelRestore": self._cancel,
        }

    async def _describe(self, _body: Members, _caller: Caller) -> Members:
        archive_manager = self._context.archive_manager
        await archive_manager.refresh_windows(self._context.catalog.tables.values())
        status, jobs = archive_manager.status(), self._context.jobs.of(RESTORE)
        tables, pending = [], []
        for name, table in sorted(self._context.catalog.tables.items()):
            lag = status["tables"].get(name, {}).get("lag_seconds", 0.0)
            named = {"TableName": name, "TableId": table.table_id, "LagSeconds": lag}
            if window := archive_manager.stored_window(table):
                age = milliseconds_of(archive_manager.shared.now() - window.latest) / 1000
                tables.append(named | recovery.shown(window) | {"LagSeconds": max(lag, age)})
            elif window := archive_manager.window(table):
                pending.append(named | {"Message": archive_manager.why_not_stored(table, window)})
        ended = [job for job in jobs if job.ended is not None][-ENDED_SHOWN_MAX:]
        shown = [*ended, *(job for job in jobs if job.ended is None)]
        answer: Members = {"Configured": True, "Tables": tables}
        answer["IntervalSeconds"] = archive_manager.shared.interval.seconds
        if pending:
            answer["PendingTables"] = pending
        answer["FailedBackups"] = [
            {"BackupArn": each.arn, "Message": why}
            for each in self._backups.all()
            if (why := archive_manager.failure_of(each.pin.name))
        ]
        answer |= _trouble(status)
        answer["Jobs"] = [*map(_running, self._context.jobs.running())] + [
            {
                "Kind": "backup",
                "Id": each.arn,
                "TableName": each.pin.table.name,
                "StartTime": each["BackupCreationDateTime"],
                "Message": self._context.archive_obstacle()
                + (HOLDS_DELETION if each.is_system else ""),
            }
            for each in self._backups.waiting()
        ]
        return answer | {"Restores": [*map(progress, shown)]}

    async def _take_over(self, _body: Members, _caller: Caller) -> Members:
        await self._lookups.result(self._context.archive_manager.take_over)
        return {}

    async def _list(self, body: Members, _: Caller) -> Members:
        check(body, SHAPE)
        name = read_table_name(body) if "TableName" in body else None
        found, points, unreadable = await self._lookups.result(self._listed, name)
        # A lookup's result may be minutes old, so this cluster's windows are taken afterwards.
        manager, own = self._context.archive_manager, self._own_tables(name)
        fed = {each.archive_timeline for each in own}
        windows = [(each, window) for each in own if (window := manager.stored_window(each))]
        windows += [(table, window) for table, window in found if window.timeline not in fed]
        return {
            "Tables": [
                _owner(window.timeline)
                | {"TableName": table.name, "TableId": table.table_id, **recovery.shown(window)}
                for table, window in windows
            ],
            "Backups": [
                _owner(each.pin.moment.timeline) | each.summary()
                for each in backup.among(
                    point for point in points if name in (None, point.table.name)
                )
            ],
            "Unreadable": unreadable,
        }

    def _own_tables(self, name: str | None) -> list[Table]:
        return [each for each in self._context.catalog.tables.values() if name in (None, each.name)]

    async def _listed(
        self, name: str | None
    ) -> tuple[list[tuple[Table, Window]], list[RetainedPoint], list[str]]:
        manager = self._context.archive_manager
        await manager.refresh_windows(self._own_tables(name))
        windows, unreadable = await self._sources.windows(name)
        for table in self._own_tables(name):
            if (window := manager.window(table)) and manager.is_latest_forgotten(window):
                unreadable.append(manager.why_not_stored(table, window))
        points, more = await self._context.reader.retained_points()
        return windows, sorted(points, key=lambda point: point.moment.stamp), unreadable + more

    async def _create_backup(self, body: Members, _: Caller) -> Members:
        names, token = backup.parse_create(body), token_of(body)
        if token in self._making:
            raise ServiceUnavailable("The backup of this ClientToken is being made: ask again.")
        made = next((each for each in self._backups.all() if each.pin.note["token"] == token), None)
        if made is None:
            table = self._context.catalog.tables.get(names[0])
            if table is not None and not is_found(table.owner, body):
                raise not_found(table.name)
            if table is not None and not table.is_witness:  # CreateBackup finds no CREATING table.
                wholeness.check_now(table, ContinuousBackupsUnavailableException)
            self._making.add(token)
            try:
                made = await self._backups.make(*names, token)
            finally:
                self._making.remove(token)
        if (made.pin.table.name, made["BackupName"]) != names:
            raise IdempotentParameterMismatchException(OTHER_REQUEST)
        if why := self._context.archive_manager.failure_of(made.pin.name):
            raise ValidationException(f"The backup {made.arn} cannot be completed: {why}")
        answer: Members = {"BackupDetails": made.details()}
        if answer["BackupDetails"]["BackupStatus"] != "AVAILABLE":
            answer["Message"] = self._context.archive_obstacle()
            answer |= _trouble(self._context.archive_manager.status())
        return answer

    async def _restore(self, body: Members, caller: Caller) -> Members:
        token, jobs = token_of(body), self._context.jobs
        if (job := jobs.get(RESTORE, token)) is None:
            source = await self._source(body, caller)
            if body.get("DryRun"):
                definition = self._restores.check(source, body, caller)
                feasible = {"Status": "FEASIBLE", "TableDefinition": definition}
                return {"Restore": plan_of(source, source.lack, body) | feasible}
            # A repeat of this request may have come while the store was read.
            if (job := jobs.get(RESTORE, token)) is None:
                facts = self._restores.prepare(source, body, caller)
                facts["is_at_full_speed"] = bool(body.get("FullSpeed"))
                job, _ = self._restores.start(token, facts)
        shown = progress(job)
        begun = shown | {"BackupArn": shown.get("SourceBackupArn")}
        named = ["TargetTableName", "BackupArn", "SourceTableName", "RestoreDateTime"]
        if "BackupArn" not in body and not job.facts.get("remote_arn"):  # Those ignore the id.
            named.append("SourceTableId")
        if any(begun[name] != member for name, member in only(body, *named).items()):
            raise IdempotentParameterMismatchException(OTHER_REQUEST)
        return {"Restore": shown}

    async def _cancel(self, body: Members, _: Caller) -> Members:
        check(body, SHAPE)
        return {"Restore": progress(self._restores.cancel(read_table_name(body)))}

    async def _table_anywhere(
        self, team: str | None, name: str, table_id: str | None, seconds: float | None
    ) -> Source:
        return await Sources(self._context, team).table_anywhere(name, table_id, seconds)

    async def _source(self, body: Members, caller: Caller) -> Source:
        if "BackupArn" not in body:
            name, seconds = restore.parse_to_point(body, caller.account, caller.region)
            desired = body.get(FOR_TEAM), name, body.get("SourceTableId"), seconds
            if remote := await self._restores.in_another_region(body, caller):
                return remote
            found = await self._lookups.result(self._table_anywhere, *desired)
            return self._sources.renewed(found) if seconds is None else found
        if any(body.get(name, False) is not False for name in restore.POINT):
            raise invalid("Give either BackupArn, or a source table and a time")
        arn = restore.parse_from_backup(body)
        try:  # The store comes first: it is read when the backup's Region is lost.
            return await self._lookups.result(self._sources.backup_anywhere, arn)
        except BackupNotFoundException:
            if remote := await self._restores.in_another_region(body, caller):
                return remote
            raise


def token_of(body: Members) -> str:
    check(body, SHAPE)
    violations = Violations()
    violations.length("clientToken", body.get("ClientToken"), 1, TOKEN_CHARACTERS_MAX)
    violations.raise_any()
    return str(body.get("ClientToken") or machine.new_uuid())


def _running(job: AnyJob) -> Members:
    """Describe a running job. `Id` is what cancels it: an ARN, a table, or a pool's owner."""
    said = None
    if RESTORE.includes(job):
        name = identifier = job.facts["told"]["TargetTableName"]
    elif REHEARSAL.includes(job):
        name = identifier = job.facts["source"]
        said = job.facts["said"]
    elif job.name.startswith("arn:"):  # an export, import or bulk put
        name, identifier = job.name.split("/")[1], job.name
    else:  # It is of many tables.
        name, identifier = "*", job.name
    shown = {"Kind": job.kind, "Id": identifier, "TableName": name, "StartTime": job.started}
    message = "; ".join(filter(None, (job.failure, job.waits_for))) or said
    return shown | ({"Message": message} if message else {})


def _owner(timeline: str) -> Members:
    return {"Owner": timeline.partition("/")[0]}


def _trouble(status: Members) -> Members:
    if (problem := status["trouble"]) is None:
        return {}
    return {"Trouble": {"Reason": problem["reason"], "Message": problem["message"]}}
