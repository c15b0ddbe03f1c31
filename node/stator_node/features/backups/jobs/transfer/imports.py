"""Imports: a new table from the files in a client's bucket, which `import_run.py` reads.

Wrong rows fail the import and leave the table with the good ones, as in DynamoDB. Any other failure
leaves no table.
"""

from __future__ import annotations

import asyncio
from typing import Final

from stator_core.errors import ImportNotFoundException, ResourceInUseException
from stator_core.features.access.authorization import requester
from stator_core.features.backups.transfers import import_table, lookups
from stator_core.features.backups.transfers.import_table import TABLE
from stator_core.json_types import Members
from stator_core.model.tables.arn import dated_arn
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.facts import IMPORT, ImportFacts, ImportJob
from stator_node.features.backups.jobs.jobs import in_turn
from stator_node.features.backups.jobs.transfer import transfers
from stator_node.features.backups.jobs.transfer.import_run import (
    ImportRun,
    Progress,
    processed_bytes,
)
from stator_node.features.backups.jobs.transfer.transfers import TransferFailed
from stator_node.interfaces import Caller

IMPORTS_MAX: Final = 50
WRONG_ROWS: Final = {
    "FailureCode": "ItemValidationError",
    "FailureMessage": "Some of the items failed validation checks and were not imported. "
    "Please check CloudWatch error logs for more details.",
}


class Imports:
    def __init__(self, context: BackupContext) -> None:
        self._context = context
        self._turn = asyncio.Semaphore(transfers.WORKING_AT_ONCE)
        context.jobs.register(IMPORT, self._work)

    def operations(self) -> dict[str, Operation]:
        return {
            "ImportTable": self._start,
            "DescribeImport": self._describe,
            "StatorCancelImport": self._cancel,
            "ListImports": self._list,
        }

    async def _start(self, body: Members, caller: Caller) -> Members:
        context, asked = self._context, import_table.parse(body)
        name, now = asked[TABLE]["TableName"], round(context.clock.now(), 3)
        others = context.jobs.of(IMPORT)
        running = {job.name: job for job in others if job.ended is None}
        if arn := import_table.repeated(asked, map(transfers.described, running.values())):
            return {"ImportTableDescription": _described(running[arn])}
        if name in context.catalog.tables:
            raise ResourceInUseException(f"Table already exists: {name}")
        transfers.check_job_limit(others, IMPORTS_MAX)
        table_arn = context.loader.check(asked[TABLE], caller).arn
        table_id = str(machine.new_uuid())
        shown = import_table.description(asked, table_arn, table_id, now)
        arn = dated_arn(table_arn, IMPORT.name, now, machine.new_uuid().hex)
        owner = asked["S3BucketSource"].get("S3BucketOwner")
        facts = ImportFacts(shown=shown, table_id=table_id, owner=owner) | requester.facts_of(body)
        job = context.jobs.start(IMPORT, arn, facts)
        self._begin(job)
        return {"ImportTableDescription": _described(job)}

    async def _describe(self, body: Members, caller: Caller) -> Members:
        return {"ImportTableDescription": _described(self._named(body, caller))}

    async def _cancel(self, body: Members, caller: Caller) -> Members:
        job = self._named(body, caller)
        table = self._context.loader.table_of(job)
        is_filled = "outcome" in job.facts and not (table and table.is_being_filled)
        transfers.cancel(self._context.jobs, job, is_too_late=is_filled)
        return {"ImportTableDescription": _described(job)}

    def _named(self, body: Members, caller: Caller) -> ImportJob:
        arn = lookups.described_arn(body, IMPORT.name, caller.account)
        if (job := self._context.jobs.get(IMPORT, arn)) is None:
            raise ImportNotFoundException(f"Import not found: Import with arn: {arn} doesn't exist")
        return job

    async def _list(self, body: Members, caller: Caller) -> Members:
        imports = map(transfers.described, self._context.jobs.of(IMPORT))
        return lookups.list_imports(body, imports, caller.account)

    def _begin(self, job: ImportJob) -> Table:
        _, _, _, region, account, _ = job.name.split(":")
        caller = Caller("", account, region)
        job.facts.pop("shares", None)
        try:
            return self._context.loader.begin(job, job.facts["shown"][TABLE], caller)
        except ResourceInUseException as error:  # The name was taken after a crash.
            raise TransferFailed("TableAlreadyExists", str(error)) from None

    async def _work(self, job: ImportJob) -> None:
        loader = self._context.loader
        if "outcome" not in job.facts and job.failure is None:
            try:
                table = loader.table_of(job) or self._begin(job)
                async with in_turn(job, self._turn):
                    with transfers.asking_a_clients_bucket():
                        await ImportRun(self._context, job, table).run()
                job.facts["outcome"] = WRONG_ROWS if any(e.errors for e in Progress.of(job)) else {}
            except TransferFailed as failed:
                job.facts["outcome"] = failed.outcome
        self._context.jobs.save(job)
        is_kept = job.failure is None and job.facts["outcome"] in ({}, WRONG_ROWS)
        await (loader.finish if is_kept else loader.abandon)(job)


def _described(job: ImportJob) -> Members:
    shares = Progress.of(job)
    imported, errors = sum(e.imported for e in shares), sum(e.errors for e in shares)
    shown = transfers.described(job)
    if (size := processed_bytes(job)) or job.ended is not None:
        shown["ProcessedSizeBytes"] = size
    return shown | {
        "ProcessedItemCount": imported + errors,
        "ImportedItemCount": imported,
        "ErrorCount": errors,
    }
