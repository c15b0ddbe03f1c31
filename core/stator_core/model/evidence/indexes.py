"""The evidence on which a global index is dropped from a table that stays."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from stator_core.evidence import Evidence
from stator_core.model.evidence.tables import Requester
from stator_core.model.tables.table import Table


@dataclass(frozen=True, slots=True)
class IndexDeletionRequested(Evidence):
    index_names: frozenset[str]
    by: Requester

    @property
    def reason(self) -> str:
        return f"{self.by} asked for its deletion"


def index_deletion_requested(
    named: Collection[str], by: Requester
) -> IndexDeletionRequested | None:
    """Return the evidence for the indexes `named` by an UpdateTable's Delete actions, if any."""
    return IndexDeletionRequested(frozenset(named), by) if named else None


def dropped_indexes(before: Table, after: Table) -> set[str]:
    """Return the names of the indexes that a change takes into DELETING, or leaves out."""
    staying = {each.identifier for each in after.global_indexes if each.status != "DELETING"}
    living = (each for each in before.global_indexes if each.status != "DELETING")
    return {each.name for each in living if each.identifier not in staying}
