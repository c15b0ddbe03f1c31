"""The settings that a pool's recovery has decided on, as parts of its job.

    the system partition's part   gets "decided": {"records": their number,
                                  "tables": the narrowed ones' TableIds, "notes"}
    record-NUMBER                 {"kind", "record"}: one record by its name, in Base64. A secret
                                  one is sealed by the pool key, as in the archive
    table-TABLE_ID                the description of a source whose policies are narrowed

Invariant: "decided" is written after the other parts, and before anything is restored. The control
store keeps writes in order, so whoever finds a restored record also finds the decision.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from typing import Any, Final, NamedTuple

from stator_core.engine.scheduling import WorkClass
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.json_types import Json
from stator_core.model.tables.table import Table, from_json, to_json
from stator_node.features.backups.archive.writing.pool_records import ControlRecords
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.quorum_recovery.job.facts import RecoveryJob
from stator_node.roles.archived_records import ByName
from stator_node.scheduler import running_scheduler

SYSTEM_PART: Final = str(SYSTEM_IDENTIFIER)
KEY_LOST: Final = "Not restored: {}, whose pool key is declared lost."


class Decision(NamedTuple):
    records: dict[str, ByName]  # by kind
    narrowed: dict[str, Table]  # by the source's TableId
    notes: list[str]


class DecidedSettings:
    """Its methods raise StorageFailed."""

    def __init__(self, jobs: Jobs, job: RecoveryJob, own: ControlRecords) -> None:
        self._jobs = jobs
        self._job = job
        self._own = own

    async def save(self, decision: Decision) -> None:
        """Each record is a part of its own, because a large account fits into no single write."""
        count = 0
        for kind, its in decision.records.items():
            for name, record in its.items():
                await running_scheduler().give_way(WorkClass.JOBS)
                sealed = b64encode(self._own.sealed(kind, {name: record})).decode()
                self._jobs.save_part(self._job, f"record-{count}", {"kind": kind, "record": sealed})
                count += 1
        for table_id, table in decision.narrowed.items():
            self._jobs.save_part(self._job, f"table-{table_id}", to_json(table))
        self._write({"records": count, "tables": [*decision.narrowed], "notes": decision.notes})

    async def load(self) -> Decision | None:
        """Return None if nothing is decided. Raises PoolKeyRefused."""
        if (decided := self._part(SYSTEM_PART).get("decided")) is None:
            return None
        records: dict[str, dict[str, Any]] = {}
        lost = set[str]()
        for number in range(decided["records"]):
            await running_scheduler().give_way(WorkClass.JOBS)
            part = self._part(f"record-{number}")
            if (opened := self._own.opened(part["kind"], b64decode(part["record"]))) is None:
                lost.add(part["kind"])
            else:
                records.setdefault(part["kind"], {}).update(opened)
        return Decision(
            {**records},
            {each: from_json(self._part(f"table-{each}")) for each in decided["tables"]},
            [*decided["notes"], *map(KEY_LOST.format, sorted(lost))],
        )

    def _part(self, name: str) -> Any:
        return self._jobs.part(self._job, name)

    def _write(self, decided: Json) -> None:
        self._jobs.save_part(self._job, SYSTEM_PART, self._part(SYSTEM_PART) | {"decided": decided})
        self._jobs.save(self._job)
