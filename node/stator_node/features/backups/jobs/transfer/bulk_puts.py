"""Bulk puts: the records in a client's bucket into a table that is in use, by `bulk_run.py`.

However a job ends, what it has written stays.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from stator_core.engine.transactions import series
from stator_core.errors import DynamoDBError, IdempotentParameterMismatchException
from stator_core.features.access.authorization import requester
from stator_core.features.backups.bulk_put import outputs, requests
from stator_core.json_types import Members
from stator_core.model.tables.arn import dated_arn
from stator_core.model.tables.status import bulk_operation_not_found
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.facts import BULK_PUT, BulkPutFacts, BulkPutJob
from stator_node.features.backups.jobs.item_sinks import ItemSink
from stator_node.features.backups.jobs.jobs import FOR_TURN, PASSING, in_turn
from stator_node.features.backups.jobs.transfer import transfers
from stator_node.features.backups.jobs.transfer.bulk_run import (
    STOPPING_SECONDS_MAX,
    BulkRun,
    check_repeatable,
    final_marks,
    shares_of,
    total_of,
)
from stator_node.features.backups.jobs.transfer.transfers import TransferFailed
from stator_node.interfaces import Caller

logger = logging.getLogger(__name__)

BULK_PUTS_MAX: Final = 50
LOOK_SECONDS: Final = 0.25
CANCELLING_SECONDS_MIN: Final = 1.0  # so that a repeated request is answered like the first
# A table often splits just after a load, and a split's right half must be told the marks again.
MARKING_SECONDS: Final = 3_600  # after a job's end
MARKING_PAUSE_SECONDS: Final = 300
CANCELLED: Final = TransferFailed("RequestCancelled", "The request was cancelled").outcome


class BulkPuts:
    def __init__(self, context: BackupContext, sink: ItemSink) -> None:
        self._context = context
        self._sink = sink
        self._marked_at: dict[str, float] = {}  # by job
        self._turn = asyncio.Semaphore(transfers.WORKING_AT_ONCE)
        context.jobs.register(BULK_PUT, self._work)

    def operations(self) -> dict[str, Operation]:
        return {
            "StartBulkPutItems": self._start,
            "DescribeBulkOperation": self._describe,
            "CancelBulkOperation": self._cancel,
            "ListBulkOperations": self._list,
        }

    async def release_ended(self) -> None:
        """Have the partitions delete the memos of the jobs that have ended.

        It runs periodically.
        """
        now = self._context.clock.now()
        for job in self._context.jobs.of(BULK_PUT):
            if (
                job.ended is None
                or "objects" not in job.facts
                or now - job.ended > series.KEPT_SECONDS
            ):
                self._marked_at.pop(job.name, None)
                continue
            if (marked_at := self._marked_at.get(job.name)) is not None and (
                marked_at > job.ended + MARKING_SECONDS or now < marked_at + MARKING_PAUSE_SECONDS
            ):
                continue
            try:
                await self._sink.mark(self._table_of(job), final_marks(job))
            except PASSING as error:
                logger.warning("the memos of bulk put %s stay for now: %s", job.name, error)
                return
            except TransferFailed, DynamoDBError:
                pass  # The table is gone or takes no writes. What is left of the memos expires.
            self._marked_at[job.name] = now

    async def _start(self, body: Members, caller: Caller) -> Members:
        context, asked = self._context, requests.parse_start(body)
        now, others = round(context.clock.now(), 3), context.jobs.of(BULK_PUT)
        token = asked.setdefault("ClientToken", str(machine.new_uuid()))
        compared = requests.with_defaults(asked, caller.account)
        recent = [each for each in others if now - each.started < transfers.TOKEN_SECONDS]
        if (job := transfers.with_token(recent, token, now)) is None:
            busy = [_details(each)["TableId"] for each in others if each.ended is None]
            table = requests.checked_table(asked, context.catalog.visible(asked["TableName"]), busy)
            context.catalog.check_key(table)
            transfers.check_job_limit(others, BULK_PUTS_MAX)
            shown = requests.description(asked, table, now)
            facts = BulkPutFacts(asked=compared, shown=shown) | requester.facts_of(body)
            arn = dated_arn(table.arn, requests.KIND, now, machine.new_uuid().hex)
            job = context.jobs.start(BULK_PUT, arn, facts)
        elif job.facts["asked"] != compared:
            raise IdempotentParameterMismatchException(
                "This ClientToken was used for a request with other parameters"
            )
        return {"BulkOperationDescription": _described(job)}

    async def _describe(self, body: Members, caller: Caller) -> Members:
        return {"BulkOperationDescription": _described(self._named(body, caller))}

    async def _cancel(self, body: Members, caller: Caller) -> Members:
        job = self._named(body, caller)
        if job.ended is not None:
            raise requests.already_ended(_status(job))
        job.facts["is_cancelled"] = True
        self._context.jobs.save(job)
        return {"BulkOperationArn": job.name, "BulkOperationStatus": "CANCELLING"}

    async def _list(self, body: Members, _caller: Caller) -> Members:
        return requests.list_operations(body, map(_described, self._context.jobs.of(BULK_PUT)))

    def _named(self, body: Members, caller: Caller) -> BulkPutJob:
        arn = requests.named_arn(body, caller.account).text
        if (job := self._context.jobs.get(BULK_PUT, arn)) is None:
            raise bulk_operation_not_found(arn)
        return job

    async def _work(self, job: BulkPutJob) -> None:
        if "outcome" not in job.facts and job.failure is None:
            try:
                await self._put_while_wanted(job)
                job.facts["outcome"] = {}
            except TransferFailed as failed:
                job.facts["outcome"] = failed.outcome
            self._context.jobs.save(job)
        try:
            with transfers.asking_a_clients_bucket():
                await BulkRun(self._context, job).write_manifest()
        except TransferFailed as failed:
            job.facts["outcome"] = job.facts.get("outcome") or failed.outcome
        except StoreFailed as error:
            if job.failure is None and not job.facts.get("is_cancelled"):
                raise
            logger.warning("bulk put %s ends without a manifest: %s", job.name, error)
        if job.facts.get("is_cancelled"):
            await asyncio.sleep(CANCELLING_SECONDS_MIN)

    async def _put_while_wanted(self, job: BulkPutJob) -> None:
        """Run the bulk put, and stop it if it is cancelled or its table is gone.

        That is checked from here, because a task may wait for long, even for a table that is gone.
        """
        putting, patience = asyncio.create_task(self._put(job)), STOPPING_SECONDS_MAX
        try:
            while not (await asyncio.wait([putting], timeout=LOOK_SECONDS))[0]:
                self._table_of(job)
                check_repeatable(job, self._context.clock.now())
                if job.facts.get("is_cancelled"):
                    if job.waits_for is not None or patience <= 0:
                        return
                    patience -= LOOK_SECONDS
        finally:
            putting.cancel()
        putting.result()

    async def _put(self, job: BulkPutJob) -> None:
        if job.facts.get("is_cancelled"):
            return
        try:
            async with in_turn(job, self._turn):
                with transfers.asking_a_clients_bucket():
                    await BulkRun(self._context, job).run(self._table_of(job))
        except PASSING:
            raise
        except DynamoDBError as error:  # The table refuses all writes, as when its key is away.
            self._table_of(job)
            raise TransferFailed(error.name(), str(error)) from None

    def _table_of(self, job: BulkPutJob) -> Table:
        name, table_id = _details(job)["TableName"], _details(job)["TableId"]
        table = self._context.catalog.visible(name)
        if table is None or table.table_id != table_id or table.status == "DELETING":
            why = f"Table {name} was deleted during the bulk operation"
            raise TransferFailed("ResourceNotFoundException", why)
        if table.strong is not None:  # Other replicas get its writes like any client's.
            why = f"Table {name} became strongly consistent over Regions, and takes no bulk put"
            raise TransferFailed("ValidationException", why)
        return table


def _details(job: BulkPutJob) -> Members:
    details: Members = job.facts["shown"]["TableDetails"][0]
    return details


def _total(job: BulkPutJob) -> Members:
    return total_of([part for each in shares_of(job) for part in (each.before, each.progress)])


def _status(job: BulkPutJob) -> str:
    if job.facts.get("is_cancelled"):
        return "CANCELLING" if job.ended is None else "CANCELLED"
    if job.ended is None:
        return "IN_PROGRESS"
    if job.failure is not None or job.facts["outcome"]:
        return "FAILED"
    return "COMPLETED_WITH_ERRORS" if _total(job)["errors"] else "COMPLETED"


def _described(job: BulkPutJob) -> Members:
    status, shown, total = _status(job), transfers.shown_now(job), _total(job)
    if status == "CANCELLED":
        shown |= CANCELLED
    elif shown.get("FailureCode") == "S3AccessDenied":
        shown["FailureMessage"] = f"Access Denied: {shown['FailureMessage']}"
    elif status == "IN_PROGRESS" and job.waits_for == FOR_TURN:  # Under a rate, that may be days.
        shown["FailureMessage"] = f"Waiting: {FOR_TURN}"
    if "objects" in job.facts or job.ended is not None:
        shown |= {"ProcessedItemCount": total["rows"], "FailedItemCount": total["errors"]}
    if "objects" in job.facts:
        shown["ProcessedInputBytes"] = total["bytes_read"]
        shown["TotalInputBytes"] = job.facts["total_bytes"]
        shown["BulkOperationUsage"] = outputs.usage_shown(
            _details(job)["TableName"], total["usage"]
        )
    return {"BulkOperationArn": job.name, "BulkOperationStatus": status, **shown}
