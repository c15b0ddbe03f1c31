"""The facts of each kind of job, and of each kind of task.

They are plain JSON: a job's are stored, and a task's are sent to storage nodes. A `table` is
written by `to_json`, a `moment` is a `Moment` as a list, and a `share` is its number and the count
of shares.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, fields
from typing import TYPE_CHECKING, Any, NotRequired, TypedDict

from stator_core.json_types import Json
from stator_node.features.backups.jobs.jobs import Job, Kind

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


# How often a pool's restore has been begun. Its tables' restores note the try that started them.
_Try = TypedDict("_Try", {"try": int}, total=False)


class FillFacts(TypedDict):
    """The facts of a job that fills a new table.

    A rehearsal has no table while it waits for its turn.
    """

    table_id: str | None


class CopyFacts(FillFacts, total=False):
    """The facts of a job that copies a moment from the archive.

    A rehearsal gets them when it begins to copy.
    """

    moment: list[Any]
    pin: str | None  # the name of the retained point
    remote_arn: str | None  # of a source in another Region
    shares: list[Any]  # of each: items, bytes, whether it is done, its position
    is_at_full_speed: bool


class RestoreFacts(CopyFacts, _Try):
    definition: Json  # the CreateTable of the target
    caller: list[Any]  # account and Region
    summary: Json  # the target's RestoreSummary
    told: Json  # what `plan_of` has said before it began
    shown_seconds: float  # the target stays CREATING for at least so long
    is_filled: bool
    team: NotRequired[str]  # that has asked for it, and owns the target
    incomplete: NotRequired[list[Any]]  # the target's mark, if the source lacked items
    settings: NotRequired[Json]  # the table whose settings the target gets at the end


class RehearsalFacts(CopyFacts):
    source: str  # a table's name
    caller: list[Any]
    said: str  # its Message
    found: Json  # the result of the comparison; empty until then


class PoolRestoreFacts(_Try):
    """The facts of a pool's restore. The first four are those of its `PoolPlan`."""

    record: int
    instant: int
    tables: list[list[Any]]
    warnings: list[str]
    counts: dict[str, int]  # of the control records
    run: str  # in the names of its tables' jobs
    has_records: bool  # The control records have been restored.
    asked: int | None  # the timestamp that the first request named
    tokens: list[str]  # of the requests that it answers


class TransferFacts(TypedDict):
    """The facts of an export, an import or a bulk put."""

    shown: Json  # its description as it began
    requester: NotRequired[Json | None]  # who asked, with their policies; none: an administrator
    outcome: NotRequired[Json]  # what its end adds; saved before it lets go of its point or table


class ExportFacts(TransferFacts):
    asked: Json  # the request
    table_owner: NotRequired[str | None]
    shares: NotRequired[list[Json]]  # the progress of each


class ImportFacts(TransferFacts, FillFacts, total=False):
    owner: str | None  # the S3BucketOwner, if the request named one
    objects: int  # how many the input has, once it is listed
    shares: list[Json]  # a `Progress` each


class BulkPutFacts(TransferFacts, total=False):
    asked: Json  # the request, with the defaults filled in
    objects: int  # how many the input has, once it is listed
    total_bytes: int
    shares: list[Json]  # a `Share` each
    plan: str  # a random name of this division into shares
    stepped_at: list[float]  # when each share last saved a step
    is_cancelled: bool


class TaskFacts(TypedDict):
    work: str  # its kind
    table: Json


class RestoreTaskFacts(TaskFacts):
    moment: NotRequired[list[Any]]  # of the archive. Another source has members of its own.
    share: Sequence[int]
    is_at_full_speed: bool
    by_files: bool


class ExportTaskFacts(TaskFacts, TransferFacts):
    moment: list[Any]
    asked: Json  # the request's S3SseAlgorithm, if it has one
    since: int  # the timestamp after which an incremental export begins
    share: Sequence[int]


class ImportTaskFacts(TaskFacts, TransferFacts, total=False):
    owner: str | None
    object: str  # its name
    objects: list[str]  # in its place, for a large import
    etags: dict[str, str]  # by name, as they were listed.


class BulkPutTaskFacts(TaskFacts, TransferFacts):
    object: list[Any]  # its name, size and ETag
    rate: float | None  # write units a second
    series: list[Any]  # its share's in hexadecimal, and the object's number


RESTORE = Kind[RestoreFacts]("restore")
REHEARSAL = Kind[RehearsalFacts]("rehearsal")
POOL_RESTORE = Kind[PoolRestoreFacts]("pool-restore")
EXPORT = Kind[ExportFacts]("export")
IMPORT = Kind[ImportFacts]("import")
BULK_PUT = Kind[BulkPutFacts]("bulk")

FillJob = Job[FillFacts]
CopyJob = Job[CopyFacts]
RestoreJob = Job[RestoreFacts]
RehearsalJob = Job[RehearsalFacts]
PoolRestoreJob = Job[PoolRestoreFacts]
TransferJob = Job[TransferFacts]
ExportJob = Job[ExportFacts]
ImportJob = Job[ImportFacts]
BulkPutJob = Job[BulkPutFacts]
RestoreTask = Job[RestoreTaskFacts]
ExportTask = Job[ExportTaskFacts]
ImportTask = Job[ImportTaskFacts]
BulkPutTask = Job[BulkPutTaskFacts]


def shares_from[S: "DataclassInstance"](kind: type[S], job: ImportJob | BulkPutJob) -> list[S]:
    """Return a job's shares as objects, without the members that their class lacks."""
    names = {member.name for member in fields(kind)}
    stored = job.facts.get("shares", ())
    return [kind(**{name: share[name] for name in names & share.keys()}) for share in stored]


def update_shares(job: ImportJob | BulkPutJob, shares: Sequence[DataclassInstance]) -> None:
    """Put the shares into a job's facts, which keep the members that their class lacks."""
    stored = dict(enumerate(job.facts.get("shares", ())))
    job.facts["shares"] = [
        stored.get(number, {}) | asdict(share) for number, share in enumerate(shares)
    ]
