"""The job of a recovery, from the seal to the acceptance. Each step is safe to repeat.

    plan -> fill the tables -> make the seals final -> give the names -> serve
         -> copy the tables that stay deleted -> wait for the acceptance

Invariant: before the seals are final it changes nothing but its own unfinished tables. Afterwards
it cannot fail, and only waits. What may differ between two attempts, as the archive's answer does,
is stored before anything follows from it.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from stator_core import records
from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.quorum_recovery import copies, succession
from stator_core.features.quorum_recovery.recovery import Scope, Seal
from stator_core.model.evidence.purges import purge_requested
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.replicas.lost_replicas import after_replacement
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.storage.pool_key import PoolKeyRefused
from stator_node.features.backups.feature import Backups
from stator_node.features.backups.jobs.jobs import CANCELLED, PASSING
from stator_node.features.quorum_recovery.job import former_pool, planning
from stator_node.features.quorum_recovery.job.decided_settings import DecidedSettings
from stator_node.features.quorum_recovery.job.facts import (
    FILLING,
    RECOVERY,
    FillingJob,
    PlannedCopy,
    RecoveryJob,
    filling_name,
    recovery_of,
)
from stator_node.features.quorum_recovery.job.filling import planned_part
from stator_node.features.quorum_recovery.job.former_pool import FormerRecords
from stator_node.features.quorum_recovery.job.living_tables import LivingTables
from stator_node.features.quorum_recovery.reach import Reach
from stator_node.roles.control import ClusterData, ControlRole

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 0.2
WAIT_SECONDS: Final = 1.0
RETURNED: Final = (
    "a lost node has returned with later writes of {}. Cancel, which loses nothing, and plan again"
    " if the quorum is still lost"
)
REPLACED: Final = "its table has lost its quorum, and a recovery has replaced it"
REFUSALS: Final = NotRestorable, PoolKeyRefused, DynamoDBError


class Recovering:
    def __init__(
        self, role: ControlRole, data: ClusterData, backups: Backups, reach: Callable[[], Reach]
    ) -> None:
        self._role = role
        self._data = data
        self._catalog = role.catalog
        self._jobs, self._loader = backups.service.jobs, backups.service.loader
        self._archive, self._pools = backups.archive, backups.service.archived_pools()
        self._reach = reach
        self._living = LivingTables(role, data, self._jobs)
        self._jobs.register(RECOVERY, self._work)

    def note_seal(self, job: RecoveryJob, seal: Seal) -> None:
        """Record the job's word, which the nodes are then told. Raises StorageFailed."""
        stored = records.to_json(replace(recovery_of(job), seal=seal))
        self._jobs.save(replace(job, facts=job.facts | {"recovery": stored}))
        job.facts["recovery"] = stored

    def fillings(self, job: RecoveryJob) -> list[tuple[PlannedCopy, FillingJob | None]]:
        return [
            (copy, self._jobs.get(FILLING, filling_name(job.name, copy["identifier"])))
            for copy in job.facts["copies"] or ()
        ]

    async def _work(self, job: RecoveryJob) -> None:
        former = None
        if recovery_of(job).seal is Seal.SEALED and job.failure is None:
            try:
                former = await self._prepare(job)
            except PASSING:
                raise
            except REFUSALS as error:
                logger.error("recovery %s has failed: %s", job.name, error)
                job.failure = str(error)
                self._jobs.save(job)
        if recovery_of(job).seal in (Seal.SEALED, Seal.CANCELLED):
            await self._clear_away(job)
            return
        job.failure = None
        try:
            await self._complete(job, former)
        except PASSING:
            raise
        except REFUSALS as error:
            raise ServiceUnavailable(str(error)) from error

    # While it can be cancelled.

    async def _prepare(self, job: RecoveryJob) -> FormerRecords | None:
        if job.facts["copies"] is None:
            calls = self._data.partition_calls
            await planning.fix(job, self._jobs, self._reach(), self._catalog, calls)
        if former := await self._former_records(job):
            former.check()
        if why := await self._fill(job, serves=True):
            raise NotRestorable(why)
        # A table that is replaced where it stands must not be copied after its name has gone.
        if recovery_of(job).scope is Scope.TABLES and (why := await self._fill(job, serves=False)):
            raise NotRestorable(why)
        await self._make_final(job)
        return former

    async def _former_records(self, job: RecoveryJob) -> FormerRecords | None:
        if (confirmed := recovery_of(job)).scope is not Scope.POOL:
            return None
        reach, accepts = self._reach(), confirmed.accepts_empty
        surveys = await planning.sealed_surveys(reach, confirmed)
        store = await former_pool.read_store(reach, surveys, self._role, accepts_damage=accepts)
        stored = DecidedSettings(self._jobs, job, former_pool.own_records(self._role))
        if (decision := await stored.load()) is None:
            serving = (copy["identifier"] for copy in job.facts["copies"] or () if copy["serves"])
            planned = [planned_part(self._jobs, job, identifier)[0] for identifier in serving]
            decision = await former_pool.decide(self._role, store, surveys, planned, self._pools)
            await stored.save(decision)
        return FormerRecords(self._role, store, decision)

    async def _fill(self, job: RecoveryJob, *, serves: bool) -> str | None:
        """Fill the tables that serve, or the others. Return why one has failed."""
        wanted = [pair for pair in self.fillings(job) if pair[0]["serves"] == serves]
        children = [child or self._start_filling(job, copy) for copy, child in wanted]
        job.waits_for = None
        while True:
            for (copy, _), child in zip(wanted, children, strict=True):
                if child.failure is not None and serves:
                    return f"{copy['name']} could not be copied: {child.failure}"
            if all(child.ended is not None for child in children):
                return next(filter(None, (child.failure for child in children)), None)
            await asyncio.sleep(LOOK_SECONDS)

    def _start_filling(self, job: RecoveryJob, copy: PlannedCopy) -> FillingJob:
        return self._jobs.start(
            FILLING,
            filling_name(job.name, copy["identifier"]),
            {
                "plan_id": job.name,
                "identifier": copy["identifier"],
                "table_id": copy["filled_id"],
                "shares": [],
                "is_at_full_speed": True,
                "damaged": [],
                "damaged_count": 0,
            },
        )

    async def _make_final(self, job: RecoveryJob) -> None:
        confirmed, reach = recovery_of(job), self._reach()
        surveys = await planning.sealed_surveys(reach, confirmed)
        if name := planning.overtaken(job, self._jobs, surveys):
            raise NotRestorable(RETURNED.format(name))
        if succession.is_outdated(confirmed, await reach.exchange()):
            raise NotRestorable(succession.OUTDATED)
        for node_id in confirmed.source_nodes:
            stored = await reach.store(node_id, replace(confirmed, seal=Seal.FINAL))
            if stored.seal is not Seal.FINAL:
                raise ServiceUnavailable(f"storage node {node_id} has it as cancelled")
        self.note_seal(job, Seal.FINAL)

    async def _clear_away(self, job: RecoveryJob) -> None:
        """A failed recovery leaves its unfinished tables as kept ones, and a cancelled one none."""
        children = [child for _, child in self.fillings(job) if child is not None]
        for child in children:
            if child.ended is None:
                self._jobs.cancel(child)
        for child in children:
            await self._loader.abandon(replace(child, failure=CANCELLED))
        if recovery_of(job).seal is Seal.CANCELLED:
            self._purge(job.facts["table_ids"])

    def _purge(self, table_ids: Sequence[str]) -> None:
        for kept in self._catalog.kept():
            if kept.table_id in table_ids:
                self._role.life.purge(kept, purge_requested(kept))

    # Once the seals are final.

    async def _complete(self, job: RecoveryJob, former: FormerRecords | None) -> None:
        facts = job.facts
        if not facts["serves"]:
            await self._serve(job, former or await self._former_records(job))
        self._data.view.links.hello.incarnation.note_served()
        if not facts["is_copied"]:
            if why := await self._fill(job, serves=False):
                facts["notes"].append(f"A deleted table could not be copied: {why}")
            await self._hand_over(job, {}, serves=False)
            facts["is_copied"] = True
            self._jobs.save(job)
        await self._until_accepted(job)

    async def _serve(self, job: RecoveryJob, former: FormerRecords | None) -> None:
        if former is not None:
            former.restore()
            if self._archive is not None:
                await self._archive.inherit(former.store)
        await self._hand_over(job, former.decision.narrowed if former else {}, serves=True)
        if former is None:
            await self._living.refill(recovery_of(job))
        else:
            await former.finish()
            self._add_notes(job, former.decision.notes)
        await self._until_acknowledged(job)
        job.facts["serves"] = True
        self._jobs.save(job)

    async def _hand_over(
        self, job: RecoveryJob, narrowed: Mapping[str, Table], *, serves: bool
    ) -> None:
        """`narrowed` has by TableId the sources with the archive's revocations."""
        for copy, child in self.fillings(job):
            filled = None if child is None else self._loader.table_of(child)
            if copy["serves"] != serves or child is None or filled is None:
                continue
            if child.failure is not None:
                await self._loader.abandon(replace(child, failure=CANCELLED))
            else:
                self._give_name(job, copy, filled, narrowed.get(copy["source_id"]))
                await asyncio.sleep(0)

    def _give_name(
        self, job: RecoveryJob, copy: PlannedCopy, filled: Table, narrowed: Table | None
    ) -> None:
        """A copy that takes its source's place gets the policies and tags that it has by now."""
        now, with_recovery = self._role.clock.now(), self._role.with_recovery
        present = self._living.source(copy["source_id"])
        planned = narrowed or planned_part(self._jobs, job, copy["identifier"])[0]
        source = present if present and copy["becomes"] == copy["name"] else planned
        table = copies.serving_copy(filled, source, copy["becomes"], copy["copy_id"], now)
        if not copy["serves"]:
            table = copies.kept_copy(table, source, now)
        elif source.recovery_days and with_recovery is not None:
            table = with_recovery(table, source.recovery_days)
        if copy["serves"]:
            of_regions = [after_replacement(source, table.name)] if source.replication else []
            self._add_notes(job, [*copies.notes(source, table.name), *of_regions])
        if present is not None:
            self._living.end_jobs_of(present, REPLACED)
        self._role.life.hand_over(table, present and copies.replaced(present, now))
        logger.warning("recovery %s has copied %s to %s", job.name, source.name, table.table_id)

    def _add_notes(self, job: RecoveryJob, notes: Sequence[str]) -> None:
        if new := [note for note in notes if note not in job.facts["notes"]]:
            job.facts["notes"] += new
            self._jobs.save(job)

    async def _until_acknowledged(self, job: RecoveryJob) -> None:
        copy_ids = {copy["copy_id"] for copy in job.facts["copies"] or ()}
        descriptions = self._data.supervisor.descriptions
        for name in [name for name, of in self._catalog.tables.items() if of.table_id in copy_ids]:
            while (table := self._catalog.tables.get(name)) and table.table_id in copy_ids:
                if descriptions.is_acknowledged(table):
                    break
                await asyncio.sleep(LOOK_SECONDS)

    async def _until_accepted(self, job: RecoveryJob) -> None:
        """Purging its sources accepts a recovery of tables too."""
        source_ids = [copy["source_id"] for copy in job.facts["copies"] or ()]
        while (confirmed := recovery_of(job)).seal is not Seal.ACCEPTED:
            job.waits_for = None
            if confirmed.scope is Scope.TABLES:
                await self._living.end_locks(job)
                if not (job.facts["finishes"] or any(map(self._living.source, source_ids))):
                    self.note_seal(job, Seal.ACCEPTED)
                    break
            await periodic.tick(WAIT_SECONDS)
        while job.facts["finishes"]:
            await self._living.end_locks(job)
            await periodic.tick(WAIT_SECONDS)
        self._purge(source_ids)
        if self._archive is not None and confirmed.scope is Scope.POOL:
            self._archive.own_inherited()
