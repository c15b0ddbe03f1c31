"""Starts a job for each recovery that the nodes have stored, and keeps the two in agreement.

Each second of a recovery, the nodes get the job's status and its word on the seal, and the job gets
the person's wishes. So a node that returns is sealed, and one that missed the end hears of it.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

from stator_core import records
from stator_core.engine.system_partition import birth
from stator_core.errors import ResourceInUseException, ServiceUnavailable
from stator_core.features.quorum_recovery import answers, copies, recovery
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal, Wish
from stator_core.features.quorum_recovery.survey import Survey
from stator_core.json_types import Json
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.tables.lifecycle import Change
from stator_node.features.backups.feature import Backups
from stator_node.features.backups.jobs.jobs import CANCELLED
from stator_node.features.quorum_recovery.job import status
from stator_node.features.quorum_recovery.job.facts import RECOVERY, RecoveryJob, recovery_of
from stator_node.features.quorum_recovery.job.filling import Fillings
from stator_node.features.quorum_recovery.job.recovering import Recovering
from stator_node.features.quorum_recovery.reach import Pool, Reach
from stator_node.interfaces import Caller, RestoringCaller, StorageFailed
from stator_node.roles.control import ClusterData, ControlRole

LOOK_SECONDS: Final = 1.0
TOLD_SECONDS: Final = 10.0  # So long the nodes are still told of a recovery that has ended.
SHOWN_SECONDS: Final = 35 * 86_400  # as long as the archive can have what was lost


class RecoveryService:
    def __init__(self, role: ControlRole, data: ClusterData, backups: Backups, pool: Pool) -> None:
        self._role = role
        self._view = data.view
        self._incarnation = data.view.links.hello.incarnation
        self._pool = pool
        self._reach: Reach | None = None
        self._jobs = jobs = backups.service.jobs
        Fillings(jobs, backups.service.loader, role.settings.account, self._reaching)
        self._recovering = Recovering(role, data, backups, self._reaching)
        role.life.creation_checks.append(self._check_new)
        role.life.amendments.insert(0, self._check_change)  # It judges a change as it was asked.
        role.status["recoveries"] = self.statuses
        role.run(self._run)
        role.at_stop(self._close)

    def statuses(self) -> list[Json]:
        """Describe the recent recoveries, without the keys of any items."""
        return [answers.without_keys(shown) for shown in self._statuses()]

    def _statuses(self) -> list[Json]:
        """The pool's own recovery is always among them: it says whether its sources may go."""
        now, jobs = self._role.clock.now(), self._jobs.of(RECOVERY)
        recent = [job for job in jobs if now - (job.ended or now) < SHOWN_SECONDS]
        shown = (
            job
            for job in jobs
            if job in recent[1 - recovery.ENDED_KEPT :] or recovery_of(job).scope is Scope.POOL
        )
        return [status.of_job(job, self._recovering.fillings(job)) for job in shown]

    def _check_new(self, table: Table, caller: Caller) -> None:
        if self._incarnation.is_provisional and not isinstance(caller, RestoringCaller):
            raise ServiceUnavailable(answers.PROVISIONAL)

    def _check_change(self, change: Change, caller: Caller) -> Change:
        """A copy gets its source's latest policies and tags. Any other change would be lost."""
        for job in self._jobs.running_of(RECOVERY) if change.before is not None else ():
            assert change.before is not None
            confirmed = recovery_of(job)
            is_source = (
                confirmed.scope is Scope.TABLES and change.before.identifier in confirmed.tables
            )
            if is_source and not copies.differ_only_in_access(change.before, change.after):
                raise ResourceInUseException(
                    f"Table {change.before.name} is being copied by recovery {job.name}. Wait for "
                    "that, or cancel it."
                )
        return change

    def _reaching(self) -> Reach:
        self._reach = self._reach or Reach(self._pool)
        return self._reach

    def _close(self) -> None:
        if self._reach is not None:
            self._reach.close()
        self._reach = None

    async def _run(self) -> None:
        quiet_from = 0.0
        while True:
            now = self._view.links.clock.monotonic()
            is_reported = any(node.report.sources_of for node in self._view.fresh())
            if is_reported or self._incarnation.is_provisional or self._jobs.running_of(RECOVERY):
                quiet_from = now + TOLD_SECONDS
            if now < quiet_from:
                with suppress(StorageFailed):
                    await self._round()
            else:
                self._close()
            await periodic.tick(LOOK_SECONDS)

    async def _round(self) -> None:
        """What the nodes are told must be on record, so that no successor says otherwise."""
        jobs, statuses = self._jobs.of(RECOVERY), self._statuses()
        words = [recovery_of(job) for job in jobs]
        serves = self._incarnation.name if any(job.facts["serves"] for job in jobs) else None
        await self._role.leadership.confirm()
        briefs = await self._reaching().exchange(statuses=statuses, serves=serves)
        await asyncio.gather(*(self._tell(brief, word) for word in words for brief in briefs))
        stored = [each for brief in briefs for each in brief.recoveries if self._is_own(each)]
        for found in recovery.furthest(stored).values():
            is_open = any(each.plan_id == found.plan_id and not each.has_ended for each in stored)
            if self._jobs.get(RECOVERY, found.plan_id) is None and (
                is_open or self._incarnation.is_provisional
            ):
                self._start(found)
        wishes = {plan_id: wish for brief in briefs for plan_id, wish in brief.wishes.items()}
        wishes |= {each.plan_id: Wish.CANCEL for each in stored if each.seal is Seal.CANCELLED}
        for plan_id, wish in wishes.items():
            if (job := self._jobs.get(RECOVERY, plan_id)) is not None:
                self._grant(job, wish)

    def _is_own(self, stored: Recovery) -> bool:
        own = self._incarnation.name
        if stored.scope is Scope.TABLES:
            return stored.incarnation == own
        is_of_predecessor = birth.own_part(stored.incarnation) == birth.predecessor_of(own)
        return is_of_predecessor and stored.successor == own and self._incarnation.is_provisional

    async def _tell(self, brief: Survey, word: Recovery) -> None:
        held = next((each for each in brief.recoveries if each.plan_id == word.plan_id), None)
        if held is None:
            is_due = not word.has_ended
        else:
            is_due = word.seal not in (held.seal, Seal.SEALED)
        if is_due and brief.incarnation == word.incarnation:
            with suppress(ServiceUnavailable):
                await self._reaching().store(brief.node_id, word, is_decided=True)

    def _start(self, found: Recovery) -> None:
        self._jobs.start(
            RECOVERY,
            found.plan_id,
            {
                "recovery": records.to_json(found) | {"seal": Seal.SEALED},
                "copies": None,
                "table_ids": [],
                "committed": [],
                "finishes": [],
                "doubtful": [],
                "notes": [],
                "serves": False,
                "is_copied": False,
            },
        )

    def _grant(self, job: RecoveryJob, wish: str) -> None:
        seal = recovery_of(job).seal
        if wish == Wish.ACCEPT and seal is Seal.FINAL and job.facts["is_copied"]:
            self._recovering.note_seal(job, Seal.ACCEPTED)
        elif wish == Wish.CANCEL and seal is Seal.SEALED:
            self._recovering.note_seal(job, Seal.CANCELLED)
            if job.ended is None:
                self._jobs.fail(job, CANCELLED)
            else:  # It has failed, and runs once more to purge what it has left.
                self._jobs.start(RECOVERY, job.name, job.facts)
