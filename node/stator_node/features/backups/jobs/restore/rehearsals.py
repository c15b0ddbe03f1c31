"""Rehearsals: a job restores a table's newest state into a scratch table, and compares the two.

Their operation, StatorRehearse, is in docs/backups/reference.md.
One runs at a time. After a restart it begins again, so that its time is that of a whole restore.
Invariants: it ends only when its scratch table is gone; it writes to no other table.
"""

from __future__ import annotations

import asyncio
import logging
from functools import partial

import orjson

from stator_core.errors import (
    DynamoDBError,
    IdempotentParameterMismatchException,
    TableNotFoundException,
)
from stator_core.features.backups.archive.timelines import Moment
from stator_core.features.backups.requests import overrides, recovery, restore
from stator_core.features.backups.requests.members import source_table
from stator_core.json_types import Members
from stator_core.model.evidence.tables import scratch_table
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.status import SCRATCH
from stator_core.model.tables.table import Table
from stator_core.requests.members.shapes import check
from stator_core.requests.tables.members import read_table_name
from stator_node import machine
from stator_node.engine.operations.items import OwnScan
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.facts import REHEARSAL, RehearsalFacts, RehearsalJob
from stator_node.features.backups.jobs.jobs import FOR_TURN, with_retries
from stator_node.features.backups.jobs.restore.comparison import Comparison, ComparisonCounts, Items
from stator_node.features.backups.jobs.restore.restores import Restores, copied
from stator_node.features.backups.jobs.stator_operations import OTHER_REQUEST, SHAPE, token_of
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import answer_to

logger = logging.getLogger(__name__)

WAITING_SECONDS_MAX = 300
LOOK_SECONDS = 0.05
PAGE_ITEMS = 1_000


class Rehearsals:
    def __init__(self, context: BackupContext, restores: Restores, scan: ApiOperation) -> None:
        self._context = context
        self._archive_manager = context.archive_manager
        self._restores = restores
        self._scan = scan
        self._turn = asyncio.Lock()
        self._table_id: str | None = None  # of the scratch table that is in use
        context.jobs.register(REHEARSAL, self._work)

    def operations(self) -> dict[str, Operation]:
        return {"StatorRehearse": self._answer, "StatorCancelRehearsal": self._cancel}

    async def clear_away(self) -> None:
        """Remove unused scratch tables and retained points, even if their job's record is lost."""
        for name, point in list(self._archive_manager.retained_points.items()):
            if REHEARSAL.name in point.note and point.note[REHEARSAL.name] != self._table_id:
                self._archive_manager.release(name)
        for table in list(self._context.catalog.tables.values()):
            if (evidence := scratch_table(table)) and table.table_id != self._table_id:
                if table.is_being_filled or table.status == "ACTIVE":
                    self._context.life.drop(table, evidence)

    async def _answer(self, body: Members, caller: Caller) -> Members:
        token, name, jobs = token_of(body), read_table_name(body), self._context.jobs
        if (job := jobs.get(REHEARSAL, token)) is None:
            self._source(name)
            restore.check_target(None, len(jobs.running_of(REHEARSAL)))
            facts = RehearsalFacts(
                source=name,
                caller=[caller.account, caller.region],
                table_id=None,
                said="waits for its turn",
                found={},
            )
            job = jobs.start(REHEARSAL, token, facts)
        if job.facts["source"] != name:
            raise IdempotentParameterMismatchException(OTHER_REQUEST)
        return self._shown(job)

    async def _cancel(self, body: Members, _: Caller) -> Members:
        check(body, SHAPE)
        name, jobs = read_table_name(body), self._context.jobs
        its = [job for job in jobs.running_of(REHEARSAL) if job.facts["source"] == name]
        if not its:
            raise TableNotFoundException(f"No rehearsal of the table {name} is running")
        for job in its:
            if not job.facts["found"]:
                jobs.cancel(job)
        return self._shown(its[0])

    def _shown(self, job: RehearsalJob) -> Members:
        is_restoring = job.ended is None and job.facts["said"] == "restoring"
        return {
            "Status": "IN_PROGRESS" if job.ended is None else "FAILED" if job.failure else "PASSED",
            "Message": job.failure or job.waits_for or job.facts["said"],
            "Seconds": round(max(0.0, (job.ended or self._context.clock.now()) - job.started), 3),
            **({"Restoring": copied(job.facts["shares"])} if is_restoring else {}),
            **job.facts["found"],
        }

    def _source(self, name: str) -> Table:
        """Return the table to rehearse. Raises DynamoDBError, also if its recovery is off."""
        table = source_table(self._context.catalog.tables, name)
        recovery.required_window(self._archive_manager.window(table), name)
        return table

    async def _work(self, job: RehearsalJob) -> None:
        if job.failure or job.facts["found"]:
            await self._until_cleared(job)
            return
        async with self._turn:
            await self._until_cleared(job)
            self._table_id = job.facts["table_id"] = str(machine.new_uuid())
            try:
                await self._watched(job, asyncio.create_task(self._rehearse(job)))
            except (NotRestorable, DynamoDBError, OSError) as error:
                job.failure = str(error)
                logger.error("the rehearsal of %s has failed: %s", job.facts["source"], error)
            finally:
                self._table_id = None
            self._context.jobs.save(job)
            await self._until_cleared(job)

    async def _until_cleared(self, job: RehearsalJob) -> None:
        await self.clear_away()
        while self._context.loader.table_of(job) is not None:
            await asyncio.sleep(LOOK_SECONDS)
            await self.clear_away()

    async def _watched(self, job: RehearsalJob, work: asyncio.Task[None]) -> None:
        """Await the work, but fail sooner than a restore would: a rehearsal reports delays."""
        waited = 0
        try:
            while not work.done():
                waited = waited + 1 if job.waits_for not in (None, FOR_TURN) else 0
                if waited > WAITING_SECONDS_MAX:
                    why = (self._archive_manager.status()["trouble"] or {}).get(
                        "message", job.waits_for
                    )
                    raise NotRestorable(f"no progress for {WAITING_SECONDS_MAX} seconds: {why}")
                await asyncio.wait([work], timeout=1.0)
        finally:
            work.cancel()
        work.result()

    async def _rehearse(self, job: RehearsalJob) -> None:
        facts, context, now = job.facts, self._context, asyncio.get_running_loop().time
        source = self._source(facts["source"])
        moment = await self._archived_now(job, source, "begin")
        facts |= {"said": "restoring", "moment": list(moment), "pin": None, "shares": []}
        context.jobs.save(job)
        began, target = now(), {"TargetTableName": f"{SCRATCH}{facts['table_id']}"}
        scratch = context.loader.begin(job, overrides.definition(source, target), _caller(job))
        await with_retries(job, partial(self._restores.fill, job, scratch))
        await context.loader.finish(job)
        seconds, facts["said"] = now() - began, "comparing"
        counts = await self._compare(job, source, scratch, moment)
        facts["found"] = {
            "RestoreSeconds": round(seconds, 3),
            "Items": counts.items,
            "ItemsWrittenSince": counts.written_since,
            "SourceDigest": f"{counts.source:032x}",
            "RestoredDigest": f"{counts.restored:032x}",
        }
        if counts.differing:
            raise NotRestorable(
                f"items that differ between table and archive: {counts.differing:,}"
            )
        facts["said"] = (
            f"{counts.items:,} items were restored in {seconds:.1f} s and equal the table's "
            f"({counts.written_since:,} were written meanwhile, and compared as they had been)."
        )

    async def _compare(
        self, job: RehearsalJob, source: Table, scratch: Table, moment: Moment
    ) -> ComparisonCounts:
        reader = self._context.reader
        with reader.scratch_file() as aside:
            comparison = Comparison(source, aside, reader.scratch_cipher)
            await comparison.scan(self._items(job, source), self._items(job, scratch))
            end = await self._archived_now(job, source, "end")
            if end.timeline != moment.timeline:
                raise NotRestorable("the table's archive has ended or begun again meanwhile")

            async def judge() -> ComparisonCounts:
                async with reader.changes(moment.stamp, end) as changes:
                    return await comparison.judge(changes)

            return await with_retries(job, judge)

    async def _archived_now(self, job: RehearsalJob, table: Table, which: str) -> Moment:
        name, note = f"{REHEARSAL.name}-{self._table_id}-{which}", {REHEARSAL.name: self._table_id}
        await with_retries(job, partial(self._archive_manager.retain_now, name, table, note))
        return (await self._context.until_whole(job, name)).moment

    async def _items(self, job: RehearsalJob, table: Table) -> Items:
        body = {"TableName": table.name, "ConsistentRead": True, "Limit": PAGE_ITEMS}
        ask = lambda: answer_to(self._scan(OwnScan(body), _caller(job)))
        while True:
            page = orjson.loads(await with_retries(job, ask))
            for item in page["Items"]:
                yield item
            if "LastEvaluatedKey" not in page:
                return
            body["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def _caller(job: RehearsalJob) -> Caller:
    return Caller("", *job.facts["caller"])
