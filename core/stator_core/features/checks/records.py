"""A table's current check and its last one: their stored form, their schedule, their description.

The record is stored as `check/IDENTIFIER` in the control store, at version 1. Golden bytes in
tests/core/features/checks/test_records.py pin it. Times are seconds since 1970.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from stator_core import records
from stator_core.features.checks import entries
from stator_core.features.checks.entries import FAULTS, Observation
from stator_core.features.checks.spans import Span, passes_in, spans_of
from stator_core.json_types import Members
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.tables.description import DAY_SECONDS
from stator_core.model.tables.table import Index, Table

# A table is checked daily, unless that would take more comparisons a second than this on average.
COMPARISONS_A_SECOND: Final = 200
INTERVAL_SECONDS_MAX: Final = 30 * DAY_SECONDS
FIRST_CHECK_SECONDS: Final = 3_600  # after a table's creation


def checked_indexes(table: Table) -> list[Index]:
    """Return the indexes that should be complete: not those being filled or deleted."""
    return [each for each in table.indexes if each.status in ("ACTIVE", "UPDATING")]


def awaited_indexes(table: Table) -> list[Index]:
    """Return the indexes that are being filled. No check ends before it has read them too."""
    return [each for each in table.indexes if each.status == "CREATING"]


def compared_regions(table: Table) -> list[str]:
    """Return the other Regions that should have all items of the table, or are getting them."""
    agreement, witness = Agreement.of(table), table.strong and table.strong.witness
    others = agreement.others() if agreement else ()
    return sorted({it.region for it in others if it.state <= State.ACTIVE and it.region != witness})


def is_joining(table: Table, region: str) -> bool:
    member = agreement.in_region(region) if (agreement := Agreement.of(table)) else None
    return member is not None and member.state < State.ACTIVE


@dataclass(frozen=True, slots=True)
class Check(records.Record):
    """One check. It is complete once it has neither `spans` to read nor `repairs` to make."""

    due_at: float
    started_at: float
    is_requested: bool
    indexes: dict[str, int]  # their identifiers, by name
    regions: dict[str, int]  # how many items differ, by Region
    spans: tuple[Span, ...]
    passes: float  # that the spans amounted to at the start
    repairs: tuple[Observation, ...] = ()  # These are already counted in `faults`.
    faults: dict[str, dict[str, int]] = field(default_factory=dict)  # by index name and fault
    compared: int = 0
    undecided: str = ""  # why it makes no progress, once that has lasted
    ended_at: float = 0.0

    @property
    def result(self) -> str:
        if any(self.regions.values()):
            return "REGIONS_DIFFER"
        return "REPAIRED" if self.faults else "CONSISTENT"

    @property
    def is_complete(self) -> bool:
        return not (self.spans or self.repairs)

    def widened_to(self, table: Table, lanes: int) -> Check:
        """Once all else is read, add the indexes that have become ACTIVE since the start."""
        new = [it for it in checked_indexes(table) if self.indexes.get(it.name) != it.identifier]
        if self.spans or not new:
            return self
        spans = spans_of(table, new, (), lanes)
        indexes = self.indexes | {each.name: each.identifier for each in new}
        return replace(self, indexes=indexes, spans=spans, passes=self.passes + passes_in(spans))

    def covers(self, table: Table) -> bool:
        return all(self.indexes.get(it.name) == it.identifier for it in checked_indexes(table))

    def with_faults(self, table: Table, found: Sequence[Observation]) -> Check:
        """Count confirmed faults, and add them to the repairs that are owed."""
        names = {identifier: name for name, identifier in self.indexes.items()}
        faults = {name: dict(counts) for name, counts in self.faults.items()}
        for each in found:
            counts = faults.setdefault(names[entries.index_identifier(table, each.key)], {})
            counts[each.fault] = counts.get(each.fault, 0) + 1
        return replace(self, faults=faults, repairs=(*self.repairs, *found))

    def narrowed_to(self, table: Table) -> Check:
        """Leave out the indexes and Regions that the table has lost since the start."""
        kept = {table.identifier, *(each.identifier for each in checked_indexes(table))}
        indexes = {name: it for name, it in self.indexes.items() if it in kept}
        regions = {it: self.regions[it] for it in compared_regions(table) if it in self.regions}

        def is_left(span: Span) -> bool:
            if span.region:
                return span.region in regions
            return bool(indexes) and identifier_of(span.start) in kept

        repairs = (it for it in self.repairs if entries.index_identifier(table, it.key) in kept)
        return replace(
            self,
            indexes=indexes,
            regions=regions,
            spans=tuple(filter(is_left, self.spans)),
            repairs=tuple(repairs),
            faults={name: it for name, it in self.faults.items() if name in indexes},
        )

    def described(self) -> Members:
        """Return what the API shows. It has no keys, because its reader may not read items."""
        none = dict.fromkeys(FAULTS, 0)
        shown: Members = {
            "StartDateTime": self.started_at,
            "Compared": self.compared,
            "Indexes": [{"IndexName": it} | none | self.faults.get(it, {}) for it in self.indexes],
            "Regions": [{"RegionName": it, "DifferentItems": n} for it, n in self.regions.items()],
        }
        if self.ended_at:
            return shown | {"EndDateTime": self.ended_at, "Result": self.result}
        done = 1 - passes_in(self.spans) / (self.passes or 1)
        return shown | {"PercentProgress": min(99, int(100 * done))}


@dataclass(frozen=True, slots=True)
class Record(records.Record):
    current: Check | None = None
    last: Check | None = None

    @property
    def interval_seconds(self) -> float:
        compared = max((each.compared for each in (self.current, self.last) if each), default=0)
        return min(max(DAY_SECONDS, compared / COMPARISONS_A_SECOND), INTERVAL_SECONDS_MAX)

    def due_at(self, table: Table, now: float) -> float:
        """Return when the next check should begin, which may be never."""
        current, last = self.current, self.last
        if current is not None:
            # A Region that cannot be compared must not keep the indexes from their next check.
            is_stuck = current.undecided and current.spans and current.spans[0].region
            return current.started_at + self.interval_seconds if is_stuck else math.inf
        if not (table.indexes and table.is_served and checked_indexes(table)):
            return math.inf
        if last is None:
            is_new = abs(now - table.created) < FIRST_CHECK_SECONDS
            return table.created + FIRST_CHECK_SECONDS if is_new else now
        is_in_future = last.ended_at > now + DAY_SECONDS  # The clock has been corrected since.
        if is_in_future or not last.covers(table):
            return now
        return last.ended_at + self.interval_seconds

    def is_overdue(self, now: float) -> bool:
        return self.current is not None and now > self.current.due_at + self.interval_seconds

    def begun(
        self, table: Table, now: float, lanes: int, regions: Sequence[str], *, is_requested: bool
    ) -> Record:
        """Begin a check. It takes over the faults and repairs of an unfinished one."""
        indexes, due_at = checked_indexes(table), self.due_at(table, now)
        spans = spans_of(table, indexes, regions, lanes)
        subjects = {each.name: each.identifier for each in indexes}, dict.fromkeys(regions, 0)
        check = Check(min(now, due_at), now, is_requested, *subjects, spans, passes_in(spans))
        if self.current is not None:
            before = self.current.narrowed_to(table)
            check = replace(check, repairs=before.repairs, faults=before.faults)
            if is_requested:  # Asking again and again must not hide that no check ends.
                check = replace(check, due_at=before.due_at)
        return replace(self, current=check)

    def advanced(self, check: Check, now: float) -> Record:
        """Return the record after the current check has made progress."""
        if not check.is_complete:
            return replace(self, current=replace(check, undecided=""))
        return replace(self, current=None, last=replace(check, undecided="", ended_at=now))


def to_json(record: Record) -> Members:
    stored = records.to_json(record)
    for name, check in (("current", record.current), ("last", record.last)):
        if check is None:
            del stored[name]
        else:
            stored[name]["spans"] = [span.to_row() for span in check.spans]
            stored[name]["repairs"] = entries.to_rows(check.repairs)
    return stored


def from_json(stored: Members) -> Record:
    members = dict(stored)
    for name in stored.keys() & {"current", "last"}:
        spans = map(Span.from_row, stored[name]["spans"])
        repairs = entries.from_rows(stored[name]["repairs"])
        members[name] = stored[name] | {"spans": spans, "repairs": repairs}
    return records.from_json(Record, members)
