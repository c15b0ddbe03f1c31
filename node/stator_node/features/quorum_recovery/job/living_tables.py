"""What a recovery of tables does to the pool that goes on serving around them."""

from __future__ import annotations

import asyncio
from typing import Final

import orjson

from stator_core.engine.transactions.messages import Finish
from stator_core.features.quorum_recovery import copies
from stator_core.features.quorum_recovery.recovery import Recovery
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions import fan_out
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.quorum_recovery.job.facts import RecoveryJob, recovery_of
from stator_node.roles.control import ClusterData, ControlRole

ANSWER_SECONDS: Final = 2.0
LOOK_SECONDS: Final = 0.2


class LivingTables:
    """Methods raise StorageFailed."""

    def __init__(self, role: ControlRole, data: ClusterData, jobs: Jobs) -> None:
        self._life, self._catalog = role.life, role.catalog
        self._data = data
        self._jobs = jobs

    def _tables(self) -> list[Table]:
        return [*self._catalog.tables.values(), *self._catalog.kept()]

    def source(self, table_id: str) -> Table | None:
        """Return a source as this pool's catalog has it, unless it is purged."""
        return next((table for table in self._tables() if table.table_id == table_id), None)

    def end_jobs_of(self, source: Table, why: str) -> None:
        for job in self._jobs.running():
            if job.facts.get("table_id") == source.table_id and job.failure is None:
                self._jobs.fail(job, why)

    async def refill(self, confirmed: Recovery) -> None:
        """Have the lost indexes filled again, and let the tokens' home begin anew."""
        for table in self._tables():
            lost = {
                index.identifier: index.name
                for index in table.global_indexes
                if index.identifier in confirmed.indexes and index.status != "DELETING"
            }
            if lost:
                renewed = copies.with_new_indexes(
                    table, dict(zip(lost, self._catalog.identifiers(), strict=False))
                )
                if table.identifier in self._catalog.deleted:
                    self._catalog.save_deleted(renewed)
                else:
                    self._life.save(renewed, refilled=frozenset(lost.values()))
        used = {index.identifier for table in self._tables() for index in table.global_indexes}
        self._data.supervisor.record_gone(set(confirmed.indexes) - used)
        while (lost_tokens := confirmed.token_partitions) is not None:
            if await self._data.supervisor.renew_tokens(lost_tokens):
                return
            await asyncio.sleep(LOOK_SECONDS)

    async def end_locks(self, job: RecoveryJob) -> None:
        """End the locks of other tables whose primary is a source: first those that it decided."""
        staying = {0, *(table.identifier for table in self._tables())}
        finishes = [
            Finish(bytes.fromhex(anchor), bytes.fromhex(attempt_id), time)
            for anchor, attempt_id, time in job.facts["finishes"]
        ]
        if finishes:
            wanted = [finish for finish in finishes if identifier_of(finish.anchor) in staying]
            left = await fan_out.finish(self._data.partition_calls, wanted, ANSWER_SECONDS)
            job.facts["finishes"] = [
                [key.hex(), attempt.hex(), time] for key, attempt, time in left
            ]
            if len(left) < len(finishes):
                self._jobs.save(job)
            if left:
                return
        view, sources = self._data.view, set(recovery_of(job).tables)
        for node in view.fresh():
            if missed := sorted(sources.intersection(node.report.transactions.missed)):
                code, body = OperationCode.TABLES_GONE, orjson.dumps(missed)
                view.links.request(node.node_id, 0, code, 0, body, ANSWER_SECONDS)
