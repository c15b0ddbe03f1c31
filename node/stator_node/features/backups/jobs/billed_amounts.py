"""Adds up what AWS would bill of backups, restores, exports and imports."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping

from stator_core.features.backups.requests.backup import Backup
from stator_node.features.backups.jobs.facts import EXPORT, IMPORT, RESTORE
from stator_node.features.backups.jobs.jobs import AnyJob, Jobs
from stator_node.features.backups.jobs.restore.restores import copied
from stator_node.features.backups.jobs.transfer.import_run import processed_bytes


def billed_amounts(
    backups: Iterable[Backup], jobs: Jobs, since: float
) -> Mapping[str, Mapping[str, int]]:
    """Return the billed amounts by table name and kind, of kept backups and jobs ended `since`.

    All are bytes, except that restores are items: their jobs know only the stored bytes.
    """
    found = defaultdict[str, Counter[str]](Counter)
    for backup in backups:
        if not backup.is_system:
            found[backup.pin.table.name]["backup"] += backup["BackupSizeBytes"]
    for job in (*jobs.of(RESTORE), *jobs.of(EXPORT), *jobs.of(IMPORT)):
        if job.ended is not None and job.ended >= since and job.failure is None:
            table_name, size = _table_and_size(job)
            found[table_name][job.kind] += size
    return found


def _table_and_size(job: AnyJob) -> tuple[str, int]:
    if RESTORE.includes(job):
        return job.facts["told"]["TargetTableName"], copied(job.facts["shares"])["Items"]
    table_name = job.name.split("/")[1]
    if IMPORT.includes(job):
        return table_name, processed_bytes(job)
    return table_name, job.facts["outcome"].get("BilledSizeBytes", 0)
