"""Corrects a catalog that has gone back in time, from the descriptions that partitions hold.

The supervisor sends the catalog's descriptions to all partitions, which would undo every change
that the surviving system replica has missed. So each table gets the greatest revision that anybody
holds, whole. A partition that has kept its majority *confirms* that no later one took effect. A
table that nothing confirms has its time to live switched off.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from stator_core.engine.quorum_recovery.evidence import (
    DeletionEvent,
    NameTaken,
    deletion_reported,
    events_of,
    name_taken,
)
from stator_core.engine.quorum_recovery.record import OF_DELETED
from stator_core.engine.quorum_recovery.rewind import Notes
from stator_core.model.tables.deleted import deletion_record, table_deleted
from stator_core.model.tables.status import DELETED, table_active
from stator_core.model.tables.table import Table

# The members of `Table` by what people call them.
SETTINGS: Final = {
    "resource policies": ("policies",),
    "tags": ("tags", "stream_tags"),
    "time to live": ("time_to_live",),
    "deletion protection": ("deletion_protection",),
    "point-in-time recovery": ("recovery_days",),
    "encryption key": ("sse", "key_name"),
    "indexes": ("global_indexes",),
    "stream": ("stream", "latest_stream_label"),
    "triggers": ("triggers",),
    "replicas": ("replication",),
    "capacity": ("billing_mode", "throughput", "on_demand_throughput", "warm_throughput"),
    "table class": ("table_class",),
    "contributor insights": ("insights",),
}
UNCONFIRMED: Final = "changes of its resource policies, tags and other settings may be lost"
NO_EXPIRY: Final = "time to live by {} is switched off, so enable it again if it is still wanted"
KEPT_ANEW: Final = "it may have been undeleted or changed near the loss, so its period begins again"
UNKNOWN_PERIOD_SECONDS: Final = 86_400


class Description(NamedTuple):
    """A table as a replica describes it.

    It `confirms` if it is the leader's, in a partition of the table that has kept its majority.
    """

    table: Table
    confirms: bool = False


@dataclass
class Corrections:
    """The whole corrected catalog. `deleted` are kept, or have only their streams left."""

    tables: dict[str, Table]
    deleted: dict[int, Table] = field(default_factory=dict)
    unconfirmed: set[str] = field(default_factory=set)
    notes: Notes = field(default_factory=Notes)
    events: list[DeletionEvent] = field(default_factory=list)


def corrections(
    recorded: Collection[Table],
    next_identifier: int,
    described: Iterable[Description],
    copied: Iterable[Table] = (),
    *,
    deleted: Iterable[Table] = (),
    kept_from: float,
) -> Corrections:
    """Compare the catalog's tables with the descriptions that their replicas report.

    `copied` is the supervisor's own copy of the catalog, which may be of any age. `deleted` are the
    catalog's deleted tables. `kept_from` is the present time.
    """
    known, copies = {it.identifier: it for it in recorded}, {it.table_id: it for it in copied}
    found = Corrections({}, {each.identifier: each for each in deleted})
    for table in [each for each in found.deleted.values() if each.is_kept]:  # A purge is final.
        known[table.identifier] = found.deleted.pop(table.identifier)
    reported: dict[int, list[Description]] = defaultdict(list)
    for each in described:
        # The catalog knows of the deletion of any other.
        if each.table.identifier in known or each.table.identifier >= next_identifier:
            reported[each.table.identifier].append(each)
    latest = [_newest(known.get(key), reported[key], copies) for key in {*known, *reported}]
    for last in sorted(latest, key=lambda it: (it.revision, it.identifier), reverse=True):
        before = known.get(last.identifier)
        others = [
            it for it in reported[last.identifier] if it.table.undeletions == last.undeletions
        ]
        if before is not None and before.undeletions < last.undeletions:
            before = None
        if evidence := deletion_reported(last):
            found.events += events_of(evidence, before, is_kept=last.is_kept)
        table = _kept_anew(last, others, kept_from, found.notes)
        if table.status == DELETED:
            found.deleted[table.identifier] = table
        elif taken := name_taken(table, found.tables.get(table.name)):
            if others:
                _keep_without_name(found, taken, kept_from)
            found.events += events_of(taken, table, is_kept=table.identifier in found.deleted)
        else:
            _keep(found, table, before, others)
    return found


def _kept_anew(table: Table, others: Sequence[Description], now: float, notes: Notes) -> Table:
    """Give a kept table that nothing confirms its whole period again."""
    deletion = table.deletion
    if deletion is None or deletion.kept_until is None or _confirming(others):
        return table
    notes.add(table.name + OF_DELETED, KEPT_ANEW)
    until = deletion.kept_until + max(0, now - deletion.time)
    return table.changed(deletion=replace(deletion, kept_until=until))


def _keep_without_name(found: Corrections, taken: NameTaken, now: float) -> None:
    """Keep a table whose name another has taken.

    Its name was free, so it was deleted. But it may have been kept, and even undeleted.
    """
    table, until = taken.table, now + UNKNOWN_PERIOD_SECONDS
    unknown = deletion_record(table, now, "REQUESTED", taken.reason, until)
    deleting = table.changed(status="DELETING", deletion=table.deletion or unknown)
    if deleting.is_kept and not table.is_witness:
        found.deleted[table.identifier] = table_deleted(deleting)
        found.notes.add(table.name + OF_DELETED, KEPT_ANEW)


def _keep(
    found: Corrections, table: Table, before: Table | None, others: Sequence[Description]
) -> None:
    name, is_confirmed = table.name, any(each.confirms for each in others)
    found.tables[name] = table
    if table.status == "DELETING":
        return
    if before is None:
        found.notes.add(name, "the control store lacked it")
    elif differing := ", ".join(_differences(before, table)):
        found.notes.add(name, f"these were changed near the loss, so check them: {differing}")
    if is_confirmed:
        return
    found.unconfirmed.add(name)
    found.notes.add(name, UNCONFIRMED)
    if expires_by := table.expires_by:
        assert table.time_to_live is not None
        # Its time stays, so that the setting may be changed at once.
        off = replace(table.time_to_live, status="DISABLED")
        found.tables[name] = table.changed(time_to_live=off)
        found.notes.add(name, NO_EXPIRY.format(expires_by))


def _confirming(others: Sequence[Description]) -> list[Table]:
    return [each.table for each in others if each.confirms]


def _newest(
    recorded: Table | None, reported: Sequence[Description], copies: Mapping[str, Table]
) -> Table:
    """Return a table's greatest revision. Among equals, the record is best, then what confirms."""
    own = [Description(recorded, confirms=True)] if recorded else []
    table, is_whole = max([*own, *reported], key=lambda it: (it.table.revision, it.confirms))
    copy = copies.get(table.table_id, table)
    # The supervisor's copy may have a write that was never committed, so it deletes no table.
    if copy.revision > table.revision and copy.status != "DELETING" and not table.deletion:
        is_of_job = table.fill is not None and not (table.undeletions or table.replication)
        return _with_settings_of(copy, table) if is_of_job else copy
    if recorded and recorded.recovery_days and not (is_whole or table.deletion):
        # A recovered replica forgets that it is archived (`states.py`).
        table = table.changed(
            archive_timeline=table.archive_timeline or recorded.archive_timeline,
            recovery_days=table.recovery_days or recorded.recovery_days,
        )
    return table.changed(is_provisional=False)


def _with_settings_of(copy: Table, unfinished: Table) -> Table:
    """No survivor has seen the job end, so it begins again. What guards its table stays."""
    return unfinished.changed(
        policies=copy.policies,
        policy_deletions=copy.policy_deletions,
        tags=copy.tags,
        owner=copy.owner,
        time_to_live=copy.time_to_live,
        deletion_protection=copy.deletion_protection,
        revision=copy.revision,
    )


def _differences(recorded: Table, corrected: Table) -> Iterator[str]:
    before, after = table_active(recorded), table_active(corrected)
    for setting, members in SETTINGS.items():
        if any(getattr(before, name) != getattr(after, name) for name in members):
            yield setting
