"""The facts of a recovery's two kinds of job. See `backups/jobs/facts.py`."""

from __future__ import annotations

from typing import Any, Final, TypedDict

from stator_core import records
from stator_core.features.quorum_recovery.recovery import Recovery
from stator_core.json_types import Json
from stator_node.features.backups.jobs.facts import CopyFacts
from stator_node.features.backups.jobs.jobs import Job, Kind

LISTED_MAX: Final = 100  # items of each list. The notes count the rest.


class PlannedCopy(TypedDict):
    """One table of a recovery. Its description and its sources are a part of the job."""

    identifier: int  # of the source, as the next two
    name: str
    source_id: str
    becomes: str
    filled_id: str  # the TableId under which it is filled
    copy_id: str  # and that under which it serves
    serves: bool
    size: int
    missing_since: float


class RecoveryFacts(TypedDict):
    recovery: Json  # Its `seal` is the job's word: FINAL once the nodes have said so.
    copies: list[PlannedCopy] | None  # None until they are planned
    table_ids: list[str]  # of the tables that it fills
    committed: list[str]  # the attempts whose locks count as items
    finishes: list[list[Any]]  # for other tables' locks, until those have them
    doubtful: list[Json]
    notes: list[str]
    serves: bool
    is_copied: bool  # The tables that stay deleted are copied too.


class FillingFacts(CopyFacts):
    plan_id: str
    identifier: int
    damaged: list[Json]
    damaged_count: int


RECOVERY = Kind[RecoveryFacts]("recovery")
FILLING = Kind[FillingFacts]("recovery-table")
RecoveryJob = Job[RecoveryFacts]
FillingJob = Job[FillingFacts]


def recovery_of(job: RecoveryJob) -> Recovery:
    return records.from_json(Recovery, job.facts["recovery"])


def filling_name(plan_id: str, identifier: int) -> str:
    return f"{plan_id}/{identifier}"
