"""The evidence on which a quorum recovery records deletions that the catalog has missed."""

from __future__ import annotations

from collections.abc import Sized
from dataclasses import dataclass
from typing import Literal, NamedTuple

from stator_core.evidence import Evidence
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.table import Table


@dataclass(frozen=True, slots=True)
class RecoveryEvidence(Evidence):
    table: Table


@dataclass(frozen=True, slots=True)
class DeletionReported(RecoveryEvidence):
    @property
    def reason(self) -> str:
        return "a quorum recovery found that its partitions had been told so"


def deletion_reported(newest: Table) -> DeletionReported | None:
    """Return the evidence if a table's greatest revision has a deletion, which was committed."""
    return DeletionReported(newest) if stage_of(newest) > Stage.LIVING else None


@dataclass(frozen=True, slots=True)
class NameTaken(RecoveryEvidence):
    @property
    def reason(self) -> str:
        return "a quorum recovery found that a later table has its name"


def name_taken(table: Table, holder: Table | None) -> NameTaken | None:
    """Return the evidence if `holder` has taken the table's name, which only a deletion frees."""
    return NameTaken(table) if holder and holder.revision >= table.revision else None


@dataclass(frozen=True, slots=True)
class NoReplicaLeft(RecoveryEvidence):
    @property
    def reason(self) -> str:
        return "after a quorum recovery, every node says that it has none of its items"


def no_replica_left(deleted: Table, replicas: Sized, *, all_answer: bool) -> NoReplicaLeft | None:
    return NoReplicaLeft(deleted) if all_answer and not len(replicas) else None


class DeletionEvent(NamedTuple):
    """A deletion to audit. It is stored with the corrected catalog, as the audit starts later."""

    event: Literal["TableDropped", "TablePurged"]
    table_name: str
    table_id: str
    evidence: str
    reason: str


def events_of(
    evidence: RecoveryEvidence, recorded: Table | None, *, is_kept: bool
) -> list[DeletionEvent]:
    """Return the steps that the catalog's table lacks. `is_kept`: its items still stay."""
    table = evidence.table
    details = table.name, table.table_id, type(evidence).__name__, evidence.reason
    if recorded is None or stage_of(recorded) is Stage.LIVING:
        return [DeletionEvent("TableDropped", *details)]
    return [DeletionEvent("TablePurged", *details)] if recorded.is_kept and not is_kept else []
