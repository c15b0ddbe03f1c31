"""StatorRestoreAll: a job that restores each table of another pool, and its control records.

The job is named by that pool's owner, and has the plan among its facts. So a repeated request finds
it, and the instant stays. Each table is a job of `restores.py`. The states: docs/design/birth.md.

Invariants: it begins only in a pool without clients' tables, and when all is known to be feasible;
the records are restored once, just before the first table serves. So an earlier failure leaves
nothing to undo but unfinished tables.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from dataclasses import replace

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError, ServiceUnavailable, ValidationException
from stator_core.features.backups.archive import pool_plan
from stator_core.features.backups.archive.pool_objects import PoolRecord
from stator_core.features.backups.archive.pool_plan import PoolPlan, TablePlan, seconds_of, some
from stator_core.features.backups.archive.timelines import Moment
from stator_core.features.backups.requests import overrides, restore_all
from stator_core.features.backups.requests.members import shown_time
from stator_core.features.backups.requests.restore_all import RestoreAll
from stator_core.json_types import Members
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.policies.moved_tables import lapses
from stator_core.model.tables.arn import region_of
from stator_core.model.tables.replication import Lack
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.storage.pool_key import PoolKeyRefused
from stator_node.features.backups.archive.writing.pool_records import ControlRecords
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.facts import (
    POOL_RESTORE,
    RESTORE,
    PoolRestoreFacts,
    PoolRestoreJob,
    RestoreJob,
)
from stator_node.features.backups.jobs.jobs import FOR_TURN
from stator_node.features.backups.jobs.lookups import Lookups
from stator_node.features.backups.jobs.restore import audit_tables, pool_settings, restores
from stator_node.features.backups.jobs.restore.pool_settings import Settings, settings_of
from stator_node.features.backups.jobs.restore.pool_sources import PoolSources
from stator_node.features.backups.jobs.restore.restore_gate import RestoreGate
from stator_node.features.backups.jobs.restore.sources import Source
from stator_node.features.backups.jobs.stator_operations import token_of
from stator_node.interfaces import Caller, RestoringCaller
from stator_node.roles.archived_records import ByName
from stator_node.scheduler import running_scheduler

LOOK_SECONDS = 0.2
ACTIVATING_MAX = 100  # tables at once: the lifecycle refuses too many
TOKENS_MAX = 100
FOR_RECORDS = "the pool's records are not back yet"


class PoolRestores:
    def __init__(
        self, context: BackupContext, tables: restores.Restores, records: ControlRecords
    ) -> None:
        self._context = context
        self._jobs = context.jobs
        self._tables = tables
        self._records = records
        self._sources = PoolSources(context)
        self._lookups = Lookups()
        self.gate = RestoreGate(next(iter(context.jobs.running_of(POOL_RESTORE)), None))
        self._settings: Settings | None = None  # of the running job, once it has read them
        context.life.creation_checks.append(self.gate.check_creation)
        tables.before_serving = self._before_serving
        context.jobs.register(POOL_RESTORE, self._work)

    def operations(self) -> dict[str, Operation]:
        return {"StatorRestoreAll": self._answer}

    async def _answer(self, body: Members, _: Caller) -> Members:
        request, token = restore_all.parse(body), token_of(body)
        if (job := self._begun(request, token)) is None:
            if request.cancels:
                raise ValidationException("No restore of a pool has begun")
            self._check_empty()
            asked = _asked(request)
            plan, history = await self._lookups.result(self._sources.plan, request.owner, asked)
            try:
                settings = await settings_of(history, plan.tables, self._records)
            except PoolKeyRefused as error:
                raise ValidationException(f"The archive cannot be read: {error}.") from None
            # A repeat of this request may have come while the store was read.
            if (job := self._begun(request, token)) is None:
                facts = self._checked(plan, settings, asked, token)
                restore_all.check_empty_tables(request, _tables(facts))
                if request.is_dry_run:
                    return {"Restore": _planned(plan.owner, facts) | {"Status": "FEASIBLE"}}
                job = self._start_job(plan.owner, facts)
        if request.cancels and job.ended is None:
            self._jobs.cancel(job)
        elif not (request.is_dry_run or request.cancels or token in job.facts["tokens"]):
            job = self._joined(job, token)
        return {"Restore": self._progress(job)}

    def _begun(self, request: RestoreAll, token: str) -> PoolRestoreJob | None:
        """Return the job that a request repeats, or None.

        Raises ValidationException if an earlier restore is in the request's way.
        """
        jobs = self._jobs.of(POOL_RESTORE)
        if own := next((each for each in jobs if token in each.facts["tokens"]), None):
            return own
        if not (its := [each for each in jobs if request.owner in (None, each.name)]):
            return None
        job, instant = its[-1], seconds_of(its[-1].facts["instant"])
        has_tables = self._living_ids() & {each.facts["table_id"] for each in self._children(job)}
        if job.ended is not None and not (has_tables or request.cancels):
            return None
        if _asked(request) not in (None, pool_plan.stamp_of(instant), job.facts["asked"]):
            raise ValidationException(
                f"This pool has been restored as of {shown_time(instant)}, or is being. For "
                "another time, cancel that and delete its tables, or take an empty pool"
            )
        return job

    def _living_ids(self) -> set[str]:
        """Return the TableIds with which the tables that are not deleted were made."""
        tables = self._context.catalog.tables.values()
        return {each.first_table_id for each in tables if each.status != "DELETING"}

    def _joined(self, job: PoolRestoreJob, token: str) -> PoolRestoreJob:
        """Add a request's token to a job, and restart it if it failed.

        Raises ValidationException, StorageFailed.
        """
        if has_failed := job.ended is not None and job.failure:
            self._check_none_runs()
        job.facts["tokens"] = [*job.facts["tokens"], token][-TOKENS_MAX:]
        if has_failed:
            return self._start_job(job.name, job.facts | {"try": job.facts["try"] + 1})
        self._jobs.save(job)
        return job

    def _start_job(self, owner: str, facts: PoolRestoreFacts) -> PoolRestoreJob:
        self.gate.job = job = self._jobs.start(POOL_RESTORE, owner, facts)
        return job

    # Before anything is made.

    def _check_none_runs(self) -> None:
        if job := self.gate.running():
            raise ValidationException(
                f"The pool {job.name} is being restored here. Wait for that, or run `stator archive"
                f" cancel {job.name}`"
            )

    def _check_empty(self) -> None:
        self._check_none_runs()
        tables = self._context.catalog.tables.values()
        if names := [each.name for each in tables if not audit_tables.is_of_audit(each)]:
            raise ValidationException(
                f"A whole pool is restored only into one without tables, and this one has"
                f" {some(names)}. Nothing was changed. Take an empty pool, delete these tables and"
                " wait until they are gone, or restore single tables with `stator archive restore`"
            )

    def _checked(
        self, plan: PoolPlan, settings: Settings, asked: int | None, token: str
    ) -> PoolRestoreFacts:
        """Check that a plan fits this pool, and return its job's facts. Raises DynamoDBError."""
        self._check_empty()  # The store was read meanwhile.
        record, opened, warnings = settings
        self._check_tables(record)
        if why := self._obstacle(opened):
            raise ValidationException(why)
        counts: Counter[str] = Counter()
        for kind, records in opened.items():
            counts.update(self._records.kinds[kind].count(records))
        own = self._records.region
        if own is not None and any(region_of(each.arn) != own for each in record.tables):
            self._check_policies(record, opened, own)
            warnings.append(f"The tables get ARNs of {own}. Policies still name the old ones.")
        facts: PoolRestoreFacts = {
            "record": plan.record,
            "instant": plan.instant,
            "tables": [list(each) for each in plan.tables],
            "warnings": plan.warnings + warnings,
            "counts": dict(counts),
            "run": machine.new_uuid().hex,
            "try": 1,
            "has_records": False,
            "asked": asked,
            "tokens": [token],
        }
        for table in record.tables:
            if audit_tables.is_replaced(table, self._context.catalog.tables):
                audit_tables.leave_out(facts, table)
        return facts

    def _obstacle(self, opened: dict[str, ByName]) -> str | None:
        """Return why the records cannot be restored. The request asks, and its job asks again."""
        for name, kind in self._records.kinds.items():
            if why := kind.obstacle(opened.get(name, {})):
                return why
        return None

    def _check_tables(self, record: PoolRecord) -> None:
        present, life = self._context.catalog.tables, self._context.life
        if record.account not in ("", self._records.account):
            raise ValidationException(
                f"That pool's account is {record.account}, which its policies name, and this one's "
                f"is {self._records.account}: start this pool with the same"
            )
        for table in record.tables:
            if audit_tables.is_replaced(table, present):
                continue
            if table.key_name and not (life.keys.encrypts or life.keys.state(table.key_name)):
                raise ValidationException(
                    f"Table {table.name} needs the encryption key {table.key_name}, and this pool "
                    "encrypts nothing: give it that key"
                )
            try:
                definition = overrides.definition(table, {"TargetTableName": table.name})
                self._context.loader.check(definition, self._maker_of(table))
            except DynamoDBError as error:
                raise type(error)(f"Table {table.name}: {error.message}") from None

    def _check_policies(self, record: PoolRecord, opened: dict[str, ByName], own: str) -> None:
        """Refuse to give the tables ARNs of the Region `own` if that would lift a Deny."""
        old = sorted({region_of(each.arn) for each in record.tables} - {own})
        texts = pool_settings.policies(record.tables, opened, self._records)
        if lapsing := {name for name, text in texts if lapses(text, old, own)}:
            raise ValidationException(
                f"The policies of {some(list(lapsing))} deny access by ARNs of {some(old)}, and "
                f"the tables would get ARNs of {own}: start this pool as the lost Region or "
                "without Regions, or restore single tables"
            )

    def _maker_of(self, table: Table) -> Caller:
        """Return a caller under whom the table keeps its ARN, because policies name it by that."""
        region = self._records.region or region_of(table.arn)
        return RestoringCaller("", self._records.account, region)

    # The job.

    async def _work(self, job: PoolRestoreJob) -> None:
        why = None
        if job.failure is None:
            try:
                await self._begin(job)
            except (NotRestorable, PoolKeyRefused) as error:
                why = str(error)
        self._settings, job.waits_for = None, None
        if not job.facts["has_records"]:
            job.failure = job.failure or why  # Its tables must not serve.
        while running := [each for each in self._children(job) if each.ended is None]:
            if job.failure is not None:
                for child in running:
                    self._jobs.cancel(child)
            await asyncio.sleep(LOOK_SECONDS)
        for finish in filter(None, [each.finish for each in self._records.kinds.values()]):
            await finish()
        failed = [each for each in self._children(job) if each.failure]
        if failed and why is None:
            names = [each.facts["told"]["TargetTableName"] for each in failed]
            why = f"not restored: {some(names)}. {names[0]}: {failed[0].failure}"
        job.failure = job.failure or why

    async def _begin(self, job: PoolRestoreJob) -> None:
        """Start all tables' jobs, and return when the records are back or no table is left."""
        facts = job.facts
        stored = await self._sources.read(job.name, facts["record"], facts["asked"])
        history = await self._sources.history(stored, _tables(facts))
        self._settings = settings = await settings_of(history, _tables(facts), self._records)
        sources = {each.name: self._completed(each, settings) for each in settings.record.tables}
        for plan in _tables(facts):
            child = self._jobs.get(RESTORE, _child_name(job, plan))
            if child is not None and not (child.failure and child.facts["try"] < facts["try"]):
                continue
            if child is not None and self._has_left_its_table(child):
                self._jobs.start(RESTORE, child.name, child.facts | {"try": facts["try"]})
            elif plan.name not in sources:
                raise NotRestorable(f"the archive no longer has table {plan.name}")
            elif audit_tables.is_replaced(sources[plan.name], self._context.catalog.tables):
                audit_tables.hand_on_policy(self._context, sources[plan.name])
                audit_tables.leave_out(facts, sources[plan.name])  # It was made since the last try.
            else:
                lack = pool_plan.lack_in(sources[plan.name], plan, stored.backups)
                await self._start(job, plan, sources[plan.name], lack)
        while not facts["has_records"]:
            children = self._children(job)
            if any(each.ended is None for each in children):
                await asyncio.sleep(LOOK_SECONDS)
            elif children and all(each.failure for each in children):
                return
            else:  # It has no tables.
                self._restore_records(job, settings)

    def _completed(self, table: Table, settings: Settings) -> Table:
        for name, records in settings.opened.items():
            table = self._records.kinds[name].completed(records, table)
        return table

    def _before_serving(self) -> None:
        """Restore the records, unless they are back. Raises ServiceUnavailable, StorageFailed."""
        if (job := self.gate.running()) is None or job.facts["has_records"]:
            return
        if job.failure is None and self._settings is not None:
            try:
                self._restore_records(job, self._settings)
                return
            except NotRestorable as error:
                self._jobs.fail(job, str(error))
        raise ServiceUnavailable(FOR_RECORDS)

    def _restore_records(self, job: PoolRestoreJob, settings: Settings) -> None:
        """Restore all kinds or none. It is safe to repeat. Raises NotRestorable, StorageFailed."""
        record, opened, _ = settings
        if why := self._obstacle(opened):
            raise NotRestorable(why)
        self._context.archive_manager.shared.interval.inherit(record.interval_seconds)
        planned = {each.name for each in _tables(job.facts)}
        for table in record.tables:
            is_replaced = audit_tables.is_replaced(table, self._context.catalog.tables)
            if is_replaced and table.name not in planned:
                audit_tables.hand_on_policy(self._context, table)
        for name, records in opened.items():
            self._records.kinds[name].restore(records)
        self._jobs.save(replace(job, facts=job.facts | {"has_records": True}))
        job.facts["has_records"] = True

    def _has_left_its_table(self, failed: RestoreJob) -> bool:
        """Return whether a failed job has left its filled table, which may still lack recovery."""
        table = self._context.loader.table_of(failed)
        return table is not None and not table.is_being_filled and table.status != "DELETING"

    async def _start(
        self, job: PoolRestoreJob, plan: TablePlan, table: Table, lack: Lack | None
    ) -> None:
        while self._activating() >= ACTIVATING_MAX:  # noqa: ASYNC110  # Other jobs do it.
            await asyncio.sleep(LOOK_SECONDS)
        seconds = seconds_of(plan.stamp or job.facts["instant"])
        source = Source(table, Moment(plan.timeline, plan.stamp), seconds, plan.backup_arn)
        name, maker = _child_name(job, plan), self._maker_of(table)
        self._tables.start_with_settings(source, lack, maker, name, job.facts["try"])
        await running_scheduler().next_slice(WorkClass.JOBS)

    def _activating(self) -> int:
        return sum(each.facts["is_filled"] for each in self._jobs.running_of(RESTORE))

    def _children(self, job: PoolRestoreJob) -> list[RestoreJob]:
        found = (self._jobs.get(RESTORE, _child_name(job, it)) for it in _tables(job.facts))
        return [each for each in found if each is not None]

    def _progress(self, job: PoolRestoreJob) -> Members:
        shown = _planned(job.name, job.facts)
        children = {
            each["TargetTableName"]: each for each in map(restores.progress, self._children(job))
        }
        living = self._living_ids()
        for table in shown["Tables"]:
            child = children.get(table["TableName"], {})
            if child.get("Status") == "COMPLETED" and child["TargetTableId"] not in living:
                table["Warning"] = "it has been deleted since"
            table |= {"Status": child.get("Status", "WAITING"), "Items": child.get("Items", 0)}
        if partial_tables := [name for name, each in children.items() if "Warning" in each]:
            shown["Warning"] = f"Items may be missing in {some(partial_tables)}"
        done = sum(each["Percent"] for each in children.values())
        shown |= {
            "Status": "IN_PROGRESS",
            "StartTime": job.started,
            "Items": sum(each["Items"] for each in children.values()),
            "Bytes": sum(each["Bytes"] for each in children.values()),
            "Percent": min(99, done // max(len(shown["Tables"]), 1)),
        }
        if job.ended is not None:
            shown["EndTime"] = job.ended
            shown |= (
                {"Status": "FAILED"} if job.failure else {"Status": "COMPLETED", "Percent": 100}
            )
        waiting = (
            f"{name}: {each['Message']}"
            for name, each in children.items()
            if each.get("Message") not in (None, FOR_TURN)
        )
        if message := job.failure or job.waits_for or next(waiting, None):
            shown["Message"] = message
        return shown


def _asked(request: RestoreAll) -> int | None:
    return None if request.seconds is None else pool_plan.stamp_of(request.seconds)


def _tables(facts: PoolRestoreFacts) -> list[TablePlan]:
    return [TablePlan(*each) for each in facts["tables"]]


def _child_name(job: PoolRestoreJob, table: TablePlan) -> str:
    return f"{job.facts['run']}/{table.name}"


def _planned(owner: str, facts: PoolRestoreFacts) -> Members:
    return {
        "Owner": owner,
        "RestoreDateTime": seconds_of(facts["instant"]),
        "Tables": [_table_planned(each) for each in _tables(facts)],
        "Records": facts["counts"],
        "Warnings": facts["warnings"],
    }


def _table_planned(table: TablePlan) -> Members:
    shown = {
        "TableName": table.name,
        "Source": "BACKUP" if table.backup_arn else "RECOVERY" if table.timeline else "EMPTY",
        "RestoreDateTime": seconds_of(table.stamp),
        "SourceBackupArn": table.backup_arn,
        "Warning": table.message,
    }
    return {name: each for name, each in shown.items() if each}
