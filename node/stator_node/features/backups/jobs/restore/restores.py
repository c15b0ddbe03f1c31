"""Restores: a job has tasks copy a moment from the archive, each a share, into a new table.

`sources.py` finds the moment, and `jobs/table_loader.py` creates the table. `jobs/workers.py` has
each share copied by a `restore_task.py`.

Each step of a share is on record, so a restart repeats at most one. Invariants: a source of this
cluster is retained while it is read; a restore that fails leaves no unfinished table.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from functools import partial
from typing import Any

from stator_core.errors import (
    BackupInUseException,
    BackupNotFoundException,
    ItemCollectionSizeLimitExceededException,
    ResourceInUseException,
    ServiceUnavailable,
    TableNotFoundException,
)
from stator_core.features.backups.archive.timelines import Moment
from stator_core.features.backups.requests import backup, overrides, restore, restore_all, wholeness
from stator_core.json_types import Members
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_core.model.replicas.marks import INCOMPLETE, marked
from stator_core.model.tables.arn import region_of
from stator_core.model.tables.description import description
from stator_core.model.tables.encryption import KeyRefused
from stator_core.model.tables.owner import FOR_TEAM, is_found
from stator_core.model.tables.replication import Lack, Mark
from stator_core.model.tables.table import Table, from_json, to_json
from stator_core.requests.references.resolver import is_foreign
from stator_node import machine
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.facts import (
    RESTORE,
    CopyJob,
    RestoreFacts,
    RestoreJob,
)
from stator_node.features.backups.jobs.jobs import FOR_ARCHIVE, in_turn
from stator_node.features.backups.jobs.restore.other_regions import RemoteSources
from stator_node.features.backups.jobs.restore.sources import Source, Sources, of_backup
from stator_node.features.backups.jobs.table_backups import TableBackups
from stator_node.interfaces import Caller, RestoringCaller

logger = logging.getLogger(__name__)

RESTORES_AT_ONCE = 2  # the others wait: their tasks would take the nodes' memory
# A DescribeTable right after DynamoDB's restores finds the table CREATING, however small it is.
SHOWN_SECONDS = 1.0
# These end a restore: another try would meet them again.
FINAL = (NotRestorable, ItemCollectionSizeLimitExceededException, ResourceInUseException)


class Restores:
    def __init__(self, context: BackupContext, backups: TableBackups) -> None:
        self._context = context
        self._loader = context.loader
        self._backups = backups
        self._sources = Sources(context)
        self.remote: RemoteSources | None = None  # where there are Regions
        # Called just before a table of a pool's restore serves. An error of `PASSING` delays that.
        self.before_serving: Callable[[], None] = lambda: None
        self._turns = asyncio.Semaphore(RESTORES_AT_ONCE)
        context.jobs.register(RESTORE, self._work)

    def operations(self) -> dict[str, Operation]:
        return {
            "RestoreTableFromBackup": self._from_backup,
            "RestoreTableToPointInTime": self._to_point,
        }

    def check(self, source: Source, body: Members, caller: Caller) -> Members:
        """Return the CreateTable request for the target and its overrides. Raises DynamoDBError."""
        if not is_found(source.table.owner, body):
            if "BackupArn" in body:
                raise BackupNotFoundException(f"Backup not found: {source.backup_arn}")
            raise TableNotFoundException(f"Table not found: {source.table.name}")
        definition = overrides.definition(source.table, body)
        running = len(self._context.jobs.running_of(RESTORE))
        restore.check_target(self._context.catalog.tables.get(body["TargetTableName"]), running)
        self._loader.check(definition, caller)
        return definition

    def prepare(self, source: Source, body: Members, caller: Caller) -> RestoreFacts:
        """Check a request, and retain its source. Raises DynamoDBError, StorageFailed."""
        facts = self._facts(source, source.lack, body, self.check(source, body, caller), caller)
        if body.get(FOR_TEAM) is not None:  # It is the source's owner, so the target stays theirs.
            facts["team"] = body[FOR_TEAM]
        return facts

    def start(self, token: str, facts: RestoreFacts) -> tuple[RestoreJob, Table]:
        """Record a prepared job, and create its table. Raises DynamoDBError, StorageFailed."""
        job = self._context.jobs.start(RESTORE, token, facts)
        return job, self._begin(job)

    def start_with_settings(
        self, source: Source, lack: Lack | None, caller: Caller, name: str, attempt: int
    ) -> None:
        """Start one table's job in a pool's restore. Raises StorageFailed.

        The table keeps its name and settings. A source without a timeline gives an empty table.
        `lack` is that of its items, which may be of another time than the settings.
        """
        body = {"TargetTableName": source.table.name}
        facts = self._facts(source, lack, body, overrides.definition(source.table, body), caller)
        self._context.jobs.start(
            RESTORE, name, facts | {"try": attempt, "settings": to_json(source.table)}
        )

    def _facts(
        self, source: Source, lack: Lack | None, body: Members, definition: Members, caller: Caller
    ) -> RestoreFacts:
        logger.info("table %s is restored from %s", body["TargetTableName"], source.table.name)
        table_id = str(machine.new_uuid())
        facts: RestoreFacts = {
            "table_id": table_id,
            "definition": definition,
            "caller": [caller.account, caller.region],
            "summary": restore.summary(source.table, source.backup_arn, source.seconds),
            "told": plan_of(source, lack, body),
            "moment": list(source.moment),
            "pin": self._retain(source, f"{RESTORE.name}-{table_id}"),
            "remote_arn": source.remote_arn,
            "shown_seconds": 0.0,
            "shares": [],
            "is_filled": False,
        }
        if lack is not None:
            since = lack.since if lack.kind == INCOMPLETE else source.seconds
            facts["incomplete"] = [lack.regions, since]
        return facts

    def cancel(self, table_name: str) -> RestoreJob:
        """Cancel and return the restore that fills a table. Raises DynamoDBError, StorageFailed."""
        table = self._context.catalog.visible(table_name)
        for job in self._context.jobs.of(RESTORE):
            if table and table.is_being_filled and job.facts["table_id"] == table.table_id:
                self._context.jobs.cancel(job)
                return job
        raise TableNotFoundException(f"No restore is filling the table {table_name}")

    async def release_ended(self) -> None:
        """Release the retained points that no running restore needs."""
        needed = {job.facts["pin"] for job in self._context.jobs.running_of(RESTORE)}
        for name, point in list(self._context.archive_manager.retained_points.items()):
            if RESTORE.name in point.note and name not in needed:
                self._context.archive_manager.release(name)

    async def in_another_region(self, body: Members, caller: Caller) -> Source | None:
        """Return the request's source if another Region has it, or None. Raises DynamoDBError."""
        if self.remote is None:
            return None
        own, find = self.remote.region, self._context.catalog.tables.get
        if "BackupArn" in body:
            arn = restore.parse_from_backup(body)
            is_here = (
                region_of(arn) == own
                or backup.pin_name(arn) in self._context.archive_manager.retained_points
            )
            return None if is_here else await self.remote.find(arn)
        _, seconds = restore.parse_to_point(body, caller.account, caller.region)
        if "SourceTableArn" not in body or not is_foreign(find, own, body["SourceTableArn"]):
            return None
        if source := await self.remote.find(body["SourceTableArn"], seconds):
            return source
        raise TableNotFoundException(f"Table not found: {body['SourceTableArn']}")

    async def _from_backup(self, body: Members, caller: Caller) -> Members:
        find = partial(self._unused_backup, restore.parse_from_backup(body), caller)
        source = await self.in_another_region(body, caller) or await self._sources.own(find)
        return self._answer(source, body, caller)

    def _unused_backup(self, arn: str, caller: Caller) -> Source:
        found = self._backups.find(arn, caller)
        if self._backups.is_in_use(found.arn):
            raise BackupInUseException(
                f"Backup is being used to restore another table: {found.arn}"
            )
        return of_backup(found)

    async def _to_point(self, body: Members, caller: Caller) -> Members:
        name, seconds = restore.parse_to_point(body, caller.account, caller.region)
        body.pop("BackupArn", None)  # It is no member of this operation.
        source = await self.in_another_region(body, caller)
        source = source or await self._sources.of_table(name, seconds, by_rules=True)
        return self._answer(source, body, caller)

    def _answer(self, source: Source, body: Members, caller: Caller) -> Members:
        token, facts = str(machine.new_uuid()), self.prepare(source, body, caller)
        _, table = self.start(token, facts | {"shown_seconds": SHOWN_SECONDS})
        return {"TableDescription": description(table)}

    def _retain(self, source: Source, name: str) -> str | None:
        """Retain a source and return the point's name, or None if another cluster has it."""
        archive_manager = self._context.archive_manager
        if source.remote_arn is not None:
            return None
        if source.backup_arn is not None:
            name = backup.pin_name(source.backup_arn)
            return name if name in archive_manager.retained_points else None
        own = self._context.catalog.tables.get(source.table.name)
        if own is None or own.table_id != source.table.table_id:
            return None
        return archive_manager.retain(name, own, source.moment, {RESTORE.name: True}).name

    def _begin(self, job: RestoreJob) -> Table:
        facts = job.facts
        definition, summary = facts["definition"], facts["summary"]
        caller = (RestoringCaller if "settings" in facts else Caller)("", *facts["caller"])
        return self._loader.begin(job, definition, caller, summary, partial(_as_target, facts))

    def _table_of(self, job: RestoreJob) -> Table:
        """Return the job's table. That of a pool's restore is created only now."""
        try:
            return self._loader.table_of(job) or self._begin(job)
        except KeyRefused as error:  # It has failed since the request was checked. The job waits.
            raise ServiceUnavailable(error.reason) from None

    async def _work(self, job: RestoreJob) -> None:
        facts, loop = job.facts, asyncio.get_running_loop()
        shown_until = loop.time() + facts["shown_seconds"]
        if not facts["is_filled"] and job.failure is None:
            try:
                await self.fill(job, self._table_of(job))
                facts["is_filled"] = True
            except FINAL as error:
                name, job.failure = facts["definition"]["TableName"], str(error)
                logger.error("the restore of table %s has failed: %s", name, error)
        self._context.jobs.save(job)
        if self.remote is not None and (arn := facts.get("remote_arn")):
            await self.remote.release(arn, _remote_point(job))
        await asyncio.sleep(shown_until - loop.time())
        if job.failure is not None:
            await self._loader.abandon(job)
        elif "settings" in facts:
            await self._finish_as(job, from_json(facts["settings"]))
        else:
            await self._loader.finish(job)

    async def _finish_as(self, job: RestoreJob, source: Table) -> None:
        def with_settings(filled: Table) -> Table:
            self.before_serving()
            return restore_all.with_settings(filled, source, self._context.clock.now())

        await self._loader.finish(job, with_settings)
        table = self._loader.table_of(job)
        if table and table.status != "DELETING" and source.recovery_days > table.recovery_days:
            await self._context.archive_manager.set_recovery(table, source.recovery_days)

    async def fill(self, job: CopyJob, table: Table) -> None:
        """Copy the job's moment into the table, all shares side by side. Rehearsals use it too."""
        facts = job.facts
        if not Moment(*facts["moment"]).timeline:
            self._loader.divide(job, size=0)
            return
        reader = await self._reader_of(job)
        async with in_turn(job, self._turns):
            items, size = await reader.base_size(Moment(*facts["moment"]))
            source = {"work": RESTORE.name, "moment": facts["moment"]}
            remote = reader if facts.get("remote_arn") else None
            await self._loader.copy(
                job, table, lambda _: source, size=size, items=items, reader=remote
            )

    async def _reader_of(self, job: CopyJob) -> Reader:
        """Wait until the archive has all of the source, and return a reader of that archive."""
        facts, reader = job.facts, self._context.reader
        if arn := facts.get("remote_arn"):
            if self.remote is None:
                raise NotRestorable(f"{arn} is in another Region, and this server knows none")
            moment, job.waits_for = Moment(*facts["moment"]), job.waits_for or FOR_ARCHIVE
            reader = reader.of(await self.remote.objects(arn, _remote_point(job), moment))
            job.waits_for = None
        elif facts["pin"] is not None:
            await self._context.until_whole(job, facts["pin"])
        return reader


def _as_target(facts: RestoreFacts, table: Table) -> Table:
    if "incomplete" in facts:
        table = marked(table, INCOMPLETE, Mark(*facts["incomplete"]))
    if "settings" in facts:
        return restore_all.guarded_as(table, from_json(facts["settings"]))
    return table.changed(owner=facts.get("team", table.owner))


def _remote_point(job: CopyJob) -> str:
    return f"region-{job.facts['table_id']}"


def plan_of(source: Source, lack: Lack | None, body: Members) -> Members:
    """Return what StatorRestore says of a restore before it begins."""
    shown = {
        "TargetTableName": body["TargetTableName"],
        "SourceTableName": source.table.name,
        "SourceTableId": source.table.table_id,
        "RestoreDateTime": source.seconds,
        **wholeness.warning(lack),
    }
    return shown | ({"SourceBackupArn": source.backup_arn} if source.backup_arn else {})


def progress(job: RestoreJob) -> Members:
    """Return what StatorRestore says of a restore that has begun."""
    facts = job.facts
    shown: Members = {
        **facts["told"],
        "Status": "IN_PROGRESS",
        "ClientToken": job.name,
        "TargetTableId": facts["table_id"],
        "StartTime": job.started,
        **copied(facts["shares"]),
    }
    if job.ended is not None:
        shown["EndTime"] = job.ended
        shown |= {"Status": "FAILED"} if job.failure else {"Status": "COMPLETED", "Percent": 100}
    if message := job.failure or job.waits_for:
        shown["Message"] = message
    return shown


def copied(shares: list[Any]) -> Members:
    """Add up the shares. Hashes are spread evenly, so a position says how much of one is done."""
    items, size = (sum(share[column] for share in shares) for column in (0, 1))
    done = 0.0
    for number, (_, _, is_done, position) in enumerate(shares):
        if is_done:
            done += 1
        elif position:
            done += hash_of(bytes.fromhex(position)) * len(shares) / HASH_SPACE - number
    return {"Items": items, "Bytes": size, "Percent": min(99, int(100 * done / (len(shares) or 1)))}
