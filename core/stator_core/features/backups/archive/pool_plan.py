"""Decides the instant of a whole pool's restore, and where each table's items come from.

All changes of a transaction carry its commit time, in whichever table they are, and a window ends
below every lock that was open. So one timestamp within all windows tears no transaction.
Invariants: a table that is not restored as of that timestamp has a `message` that says so; the
instant is no later than the settings are known.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from stator_core.clock import last_stamp_at, milliseconds_of, stamp_at
from stator_core.errors import InvalidRestoreTimeException
from stator_core.features.backups.archive.pool_objects import PoolRecord
from stator_core.features.backups.archive.timelines import Timeline, Window, beside
from stator_core.features.backups.requests.backup import Backup
from stator_core.features.backups.requests.members import in_milliseconds, shown_time
from stator_core.features.backups.requests.recovery import why_unsure
from stator_core.model.replicas.lacking import cause, lack_at
from stator_core.model.tables.replication import Lack
from stator_core.model.tables.status import is_of_rehearsal
from stator_core.model.tables.table import Table

# An archive without records has no watermark either. There a window that ends this much before the
# others belongs to an idle table.
IDLE: Final = stamp_at(10_000)
LATE: Final = stamp_at(60_000)
NAMED_MAX: Final = 10
EMPTY: Final = "it has neither point-in-time recovery nor a backup: it is made empty"
MISDATED: Final = (
    "a clock was wrong, so it comes back in its latest state: transactions with other tables may "
    "be torn"
)
UNARCHIVED: Final = (
    "its recovery had no first copy yet, or was switched off since, and it has no backup: it is "
    "made empty"
)
NO_RECORD: Final = (
    "The archive has no control records of that time: the account, alarms and scaling are not "
    "restored, nor are tables without recovery or a backup."
)

Windows = Mapping[str, Sequence[Window]]  # by TableId


class TablePlan(NamedTuple):
    """The plan for one table: restore it from `timeline` as of `stamp`, or else make it empty."""

    name: str
    timeline: str = ""
    stamp: int = 0
    backup_arn: str | None = None
    message: str | None = None


class PoolPlan(NamedTuple):
    """How to restore a pool. `record` is the timestamp of the `PoolRecord` with its settings."""

    owner: str
    record: int
    instant: int
    tables: list[TablePlan]
    warnings: list[str]


def stamp_of(seconds: float) -> int:
    """Return the last timestamp of the millisecond that contains this time."""
    return last_stamp_at(in_milliseconds(seconds))


def seconds_of(stamp: int) -> float:
    return milliseconds_of(stamp) / 1000


def is_lasting(table: Table) -> bool:
    """Return whether the table belongs in the pool's record, and so in a restored pool."""
    is_passing = table.status == "DELETING" or table.is_being_filled
    return not (is_passing or table.is_witness or is_of_rehearsal(table))


def record_at(stamps: Sequence[int], asked: int | None) -> int:
    """Return the timestamp of the record in force at `asked` (None: the newest), or else 0."""
    return max((each for each in stamps if asked is None or each <= asked), default=0)


def is_in_force(later: PoolRecord, asked: int) -> bool:
    """Return whether a record that was stored after `asked` has only changes from before."""
    return later.changed is not None and later.changed.last <= asked


def without_record(
    owner: str, timelines: Iterable[Timeline], backups: Iterable[Backup], asked: int | None
) -> PoolRecord:
    """Build a record from timelines and backups. If tables share a name, the newest wins."""
    ordered = sorted(backups, key=lambda each: each.pin.moment.stamp)
    at_deletion = (each.pin for each in ordered if each.is_system)
    gone = {pin.table.table_id for pin in at_deletion if asked is None or pin.moment.stamp <= asked}
    tables = [each.pin.table for each in ordered if not each.is_system]
    tables += (
        each.table.changed(archive_timeline=each.name, recovery_days=each.days)
        for each in sorted(timelines, key=lambda each: each.earliest)
        if each.days
    )
    by_name = {
        each.name: each
        for each in sorted(tables, key=lambda each: each.created)
        if asked is None or each.created <= seconds_of(asked)
    }
    lasting = (it for it in by_name.values() if is_lasting(it) and it.table_id not in gone)
    return PoolRecord(owner, 0, tuple(lasting))


def instant_of(
    record: PoolRecord,
    windows: Windows,
    backups: Sequence[Backup],
    limit: int | None,
    holds_until: int | None = None,
) -> int:
    """Return the last instant up to `limit` that the archive has of all tables of a record.

    The record is known to have every change of tables and of the account up to `holds_until`, if
    the archive says so. If the result lies before the record, ask that of then.
    """
    if not (ends := _ends(record, windows)):
        return limit or max([record.stamp, *(each.pin.moment.stamp for each in backups)])
    known = None if holds_until is None else max(holds_until, record.stamp)
    return min(each for each in (ends[0][0], limit, known) if each is not None)


def plan(
    record: PoolRecord, windows: Windows, backups: Sequence[Backup], asked: int | None, instant: int
) -> PoolPlan:
    """Plan a restore to an instant, with the record of then. Raises InvalidRestoreTimeException."""
    warnings = [] if record.stamp else [NO_RECORD]
    if ends := _ends(record, windows):
        warnings += _of_instant(ends, asked, instant)
    tables = []
    for table in sorted(record.tables, key=lambda each: each.name):
        own_windows = windows.get(table.table_id, ())
        tables.append(_of_table(table, own_windows, backups, instant, asked is None))
        if lack := lack_in(table, tables[-1], backups):
            warnings.append(f"Table {table.name} comes back incomplete: it was {cause(lack)}.")
    warnings += _of_replicas(record.tables)
    return PoolPlan(record.owner, record.stamp, instant, tables, warnings)


def lack_in(table: Table, planned: TablePlan, backups: Iterable[Backup]) -> Lack | None:
    """Return why the state that a table is restored to lacks items, or None."""
    if planned.backup_arn:
        return next((each.lack for each in backups if each.arn == planned.backup_arn), None)
    return lack_at(table, seconds_of(planned.stamp)) if planned.timeline else None


def of_later_tables(record: PoolRecord, newest: Iterable[PoolRecord]) -> Iterator[str]:
    """Name every table that the pool had last, and that a restore of `record` leaves out."""
    ids = {each.lineage_id for each in record.tables}
    names = {it.lineage_id: it.name for each in newest for it in each.tables}
    if later := sorted({name for key, name in names.items() if key not in ids}):
        yield (
            f"Not restored, because the pool did not have them at that time: {', '.join(later)}. "
            "`stator archive list` shows what the archive has of them."
        )


def some(names: Sequence[str]) -> str:
    more = f" and {len(names) - NAMED_MAX} more" if len(names) > NAMED_MAX else ""
    return ", ".join(sorted(names)[:NAMED_MAX]) + more


def _ends(record: PoolRecord, windows: Windows) -> list[tuple[int, str]]:
    """Return where the windows that the tables feed end, with their names, the earliest first."""
    ends = sorted(
        (window.latest, table.name)
        for table in record.tables
        for window in windows.get(table.table_id, ())
        if window.timeline == table.archive_timeline
    )
    return [each for each in ends if record.stamp or each[0] >= ends[-1][0] - IDLE]


def _of_instant(ends: list[tuple[int, str]], asked: int | None, instant: int) -> Iterator[str]:
    """Say why the instant is earlier than was asked, or much earlier than some table allows."""
    (first, name), (last, latest_name) = ends[0], ends[-1]
    if asked is not None and milliseconds_of(asked) > milliseconds_of(first):
        raise InvalidRestoreTimeException(
            f"The pool can be restored up to {_time(first)}, where the archive of table {name} "
            f"ends, and not as of {_time(asked)}"
        )
    if last - instant > LATE if asked is None else instant < min(asked, first):
        cause = f"table {name}" if instant == first else "the settings, policies and users"
        yield (
            f"The archive of {cause} ends at {_time(instant)}, so all are restored as of then. "
            f"Table {latest_name} alone could be restored up to {_time(last)}."
        )


def _of_replicas(tables: Sequence[Table]) -> Iterator[str]:
    if shared := sorted(each.name for each in tables if each.replication and not each.strong):
        yield (
            f"These come back without their replicas: {', '.join(shared)}. Where another "
            "Region still has a full replica, that is the newer copy: add this Region to it with a "
            "new table, and do not merge the restored one."
        )
    if strong := sorted(each.name for each in tables if each.strong):
        yield (
            f"These were strongly consistent, and come back as plain tables: {', '.join(strong)}. "
            "They may lack writes that other Regions had acknowledged, and cannot join again. "
            "Where another replica remains, send clients there and delete the restored table."
        )


def _of_table(
    table: Table,
    windows: Sequence[Window],
    backups: Sequence[Backup],
    instant: int,
    is_latest: bool,
) -> TablePlan:
    """Choose the table's state at the instant, else its last before, else its first after."""
    name = table.name
    present = next((each for each in windows if each.timeline == table.archive_timeline), None)
    windows = [part for each in windows if (part := beside(each, present))]
    for window in windows:
        if instant <= window.latest and (why := why_unsure(window, instant, name)):
            if not is_latest:
                raise InvalidRestoreTimeException(why)
            if window.timeline == table.archive_timeline and instant < window.latest:
                return TablePlan(name, window.timeline, window.latest, message=MISDATED)
    found = [TablePlan(name, w.timeline, min(max(instant, w.earliest), w.latest)) for w in windows]
    if exact := next((each for each in found if each.stamp == instant), None):
        return exact
    found += (
        TablePlan(name, *each.pin.moment, each.arn)
        for each in backups
        if each.pin.table.lineage_id == table.lineage_id
    )
    if not found:
        return TablePlan(name, message=UNARCHIVED if table.recovery_days else EMPTY)
    earlier = [each for each in found if each.stamp <= instant or (is_latest and not windows)]
    chosen = max(earlier, key=_stamp) if earlier else min(found, key=_stamp)
    edge = "its recovery ends at" if earlier else "its recovery begins at"
    source = "it comes from its backup of" if chosen.backup_arn else edge
    return chosen._replace(
        message=f"{source} {_time(chosen.stamp)}: transactions with other tables may be torn"
    )


def _stamp(plan: TablePlan) -> int:
    return plan.stamp


def _time(stamp: int) -> str:
    return shown_time(seconds_of(stamp))
