"""The evidence on which a table is dropped, and the step into DELETING that takes it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import ClassVar, Literal

from stator_core.evidence import Evidence, NoEvidence
from stator_core.model.tables.deleted import deletion_record
from stator_core.model.tables.deletion import Cause, Deletion
from stator_core.model.tables.status import check_unprotected, is_of_rehearsal
from stator_core.model.tables.table import Table

Requester = Literal["a client", "its Table object", "another Region"]


@dataclass(frozen=True, slots=True)
class DropEvidence(Evidence):
    """Holds for one table, and not for a later one of its name."""

    cause: ClassVar[Cause]
    table_id: str


@dataclass(frozen=True, slots=True)
class DeletionRequested(DropEvidence):
    cause = "REQUESTED"
    by: Requester

    @property
    def reason(self) -> str:
        return f"{self.by} asked for its deletion"


def deletion_requested(table: Table, by: Requester) -> DeletionRequested:
    return DeletionRequested(table.table_id, by)


@dataclass(frozen=True, slots=True)
class JobCancelled(DropEvidence):
    cause = "JOB_ENDED"
    job_kind: str

    @property
    def reason(self) -> str:
        return f"its {self.job_kind} was cancelled"


def job_cancelled(table: Table, job_kind: str, reported: Iterable[Table]) -> JobCancelled | None:
    """Return the evidence if a cancelled job's table was never served.

    `reported` are its replicas' descriptions. Silent replicas do not hold up a request.
    """
    return JobCancelled(table.table_id, job_kind) if is_unserved(table, reported) else None


@dataclass(frozen=True, slots=True)
class NeverServed(DropEvidence):
    cause = "JOB_ENDED"
    job_kind: str | None  # None: no job fills it any more

    @property
    def reason(self) -> str:
        ended = f"its {self.job_kind} has failed" if self.job_kind else "the job to fill it is gone"
        return f"{ended}, and it has never served"


def never_served(
    table: Table, job_kind: str | None, reported: Iterable[Table], *, all_answer: bool
) -> NeverServed | None:
    """Return the evidence if the table is known never to have been served.

    `all_answer` means that `reported` has a present description from every partition.
    """
    is_known = all_answer or not table.partitions_on_creation
    if is_known and is_unserved(table, reported):
        return NeverServed(table.table_id, job_kind)
    return None


def is_unserved(table: Table, reported: Iterable[Table]) -> bool:
    """Return whether neither the catalog nor a replica says that a table's filling has ended."""
    return table.is_being_filled and not any(each.is_served for each in reported)


@dataclass(frozen=True, slots=True)
class ScratchTable(DropEvidence):
    cause = "SCRATCH"

    @property
    def reason(self) -> str:
        return "it was the scratch table of a rehearsal"


def scratch_table(table: Table) -> ScratchTable | None:
    return ScratchTable(table.table_id) if is_of_rehearsal(table) else None


def table_dropped(present: Table, last: Table, evidence: DropEvidence) -> Table:
    """Return `last` in DELETING. It is the catalog's `present` table, with any final changes.

    Raises ValidationException for a protected table, and NoEvidence.
    """
    if not present.table_id == last.table_id == evidence.table_id:
        raise NoEvidence(f"table {present.name} is not the one of {evidence}")
    if evidence.cause == "JOB_ENDED" and not present.is_being_filled:
        raise NoEvidence(f"table {present.name} has been filled since {evidence}")
    if _is_for_clients(present):
        check_unprotected(present)
    return last.changed(status="DELETING", fill=None)


def deletion_of(present: Table, evidence: DropEvidence, now: float, kept_seconds: int) -> Deletion:
    """Return the record of a table's deletion. One that cannot hold items has a period of 0."""
    has_period = _is_for_clients(present) and present.partitions_on_creation
    kept_until = now + kept_seconds if has_period else now
    return deletion_record(present, now, evidence.cause, evidence.reason, kept_until)


def _is_for_clients(table: Table) -> bool:
    return not table.is_witness and not is_of_rehearsal(table)
