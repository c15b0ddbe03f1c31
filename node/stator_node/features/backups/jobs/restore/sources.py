"""Finds the source of a restore: a backup or point in time, of this cluster or in the store.

Invariants: where several tables may be meant, none is guessed; a source from the store has been
read with this process' keys before anything is made, and one of this cluster as far as the store
gives it in time.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from stator_core.clock import last_stamp_at
from stator_core.errors import (
    BackupNotFoundException,
    InvalidRestoreTimeException,
    PointInTimeRecoveryUnavailableException,
    ServiceUnavailable,
    TableNotFoundException,
    ValidationException,
)
from stator_core.features.backups.archive.latest_state import later_backups
from stator_core.features.backups.archive.timelines import Moment, Window, beside
from stator_core.features.backups.requests import backup, recovery, wholeness
from stator_core.features.backups.requests.backup import Backup
from stator_core.features.backups.requests.members import in_milliseconds, shown_time, source_table
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.replicas.lacking import lack_at, lack_of
from stator_core.model.tables.replication import Lack
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import KeyMissing, StoreFailed
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.restore.pool_sources import PoolSources

KEYS_SECONDS = 2.0  # for trying the keys on a source of this cluster
KEYS_SECONDS_MIN = 0.4  # if the request has already waited for the window


@dataclass(frozen=True, slots=True)
class Source:
    """What a restore copies. `seconds` is its RestoreDateTime.

    `remote_arn` is set if the source is in another Region, and is the ARN that names it there.
    """

    table: Table
    moment: Moment
    seconds: float
    backup_arn: str | None = None
    remote_arn: str | None = None

    @property
    def lack(self) -> Lack | None:
        """Why the table lacked items then. A backup has the descriptor of its own time."""
        return lack_of(self.table) if self.backup_arn else lack_at(self.table, self.seconds)


def of_backup(found: Backup) -> Source:
    return Source(found.pin.table, found.pin.moment, found["BackupCreationDateTime"], found.arn)


def in_window(table: Table, window: Window | None, seconds: float | None) -> Source:
    moment = recovery.moment_in(window, seconds, table.name)
    return Source(table, moment, seconds or recovery.seconds_of(window, moment))


class Sources:
    """Finds the sources of restores.

    Methods raise DynamoDBError where a restore is not feasible, and StoreFailed. With a `team`, the
    search for a name passes over the tables of other owners, so no refusal tells of them.
    """

    def __init__(self, context: BackupContext, team: str | None = None) -> None:
        self._context = context
        self._team = team
        self._reader = context.reader

    async def own(self, find: Callable[[], Source], waited: float = 0.0) -> Source:
        """Return what `find` finds in this cluster, unless a key to read it is missing.

        No other failure refuses the source, because a job can wait for the store or for a base.
        """
        try:
            async with asyncio.timeout(max(KEYS_SECONDS_MIN, KEYS_SECONDS - waited)):
                await self._reader.check(find().moment)
        except (NotRestorable, StoreFailed, TimeoutError) as error:
            if isinstance(error.__cause__, KeyMissing):
                _refuse_unreadable([str(error)])
        return find()  # It may have been deleted, or taken, meanwhile.

    async def of_table(self, name: str, seconds: float | None, *, by_rules: bool = False) -> Source:
        """Find a moment of a table of this cluster.

        `by_rules` applies the lag of `--strict`, and refuses a time at which items were on their
        way: DynamoDB's operations do, and Stator's do not.
        """
        began = self._context.clock.monotonic()
        await self._refresh(source_table(self._context.catalog.tables, name), seconds)
        waited = self._context.clock.monotonic() - began
        return await self.own(lambda: self._in_own_window(name, seconds, by_rules), waited)

    async def _refresh(self, table: Table, seconds: float | None) -> None:
        """Bring the end of a table's window up to date, if the answer depends on it."""
        manager = self._context.archive_manager
        if _needs_end(manager.window(table), seconds):
            await manager.refresh_windows([table], may_reuse=False)
        if (window := manager.window(table)) and _needs_end(window, seconds):
            manager.check_latest_known(table, window)

    def renewed(self, source: Source) -> Source:
        """Return the present latest state, if `source` was that of a table of this cluster."""
        window = self._context.archive_manager.window(source.table)
        if source.backup_arn or window is None or window.timeline != source.moment.timeline:
            return source
        return in_window(source.table, window, None)

    def _in_own_window(self, name: str, seconds: float | None, by_rules: bool) -> Source:
        table = source_table(self._context.catalog.tables, name)
        window = (
            self._context.window(table) if by_rules else self._context.archive_manager.window(table)
        )
        source = in_window(table, window, seconds)
        if seconds is None:
            wholeness.check_now(table, PointInTimeRecoveryUnavailableException)
        if by_rules:
            wholeness.check_time(table, source.seconds, InvalidRestoreTimeException)
        return source

    def _own_backup(self, arn: str) -> Source:
        if point := self._context.archive_manager.retained_points.get(backup.pin_name(arn)):
            return of_backup(Backup(point))
        raise BackupNotFoundException(f"Backup not found: {arn}")

    async def of_own_backup(self, arn: str) -> Source:
        self._context.archive_manager.check_found()
        return await self.own(lambda: self._own_backup(arn))

    async def backup_anywhere(self, arn: str) -> Source:
        if backup.pin_name(arn) in self._context.archive_manager.retained_points:
            return await self.own(lambda: self._own_backup(arn))
        points, unreadable = await self._reader.retained_points()
        for each in backup.among(points):
            if each.arn == arn:
                return await self._checked(of_backup(each))
        _refuse_unreadable([why for why in unreadable if backup.pin_name(arn) in why])
        raise BackupNotFoundException(f"Backup not found: {arn}")

    async def table_anywhere(
        self, name: str, table_id: str | None, seconds: float | None
    ) -> Source:
        own, began = self._living(name), self._context.clock.monotonic()
        if own is not None and table_id in (None, own.table_id):
            await self._refresh(own, seconds)
        find_own = partial(self._in_own_window, name, seconds, by_rules=False)
        live = None if own is None else self._context.archive_manager.window(own)
        if own is not None and own.table_id == table_id:
            # An earlier time may be in a timeline from before a gap.
            if live is None or seconds is None or recovery.holds(live, seconds):
                return await self.own(find_own, self._context.clock.monotonic() - began)
        is_live = own is not None and live is not None and table_id is None
        if seconds is None and not is_live:
            self._check_last_backups(name, table_id)
        found, unreadable = await self.windows(name, table_id, seconds)
        if seconds is None:  # A kept table's latest state is its SYSTEM backup.
            is_of_kept = self._context.archive_manager.shared.is_of_kept
            found = [each for each in found if not is_of_kept(each[1].timeline)]
        fitting = [each for each in found if seconds is None or recovery.holds(each[1], seconds)]
        if found and seconds is None and not is_live:
            return await self._checked(await self._latest(name, table_id, found, unreadable))
        _refuse_several(name, {t.table_id: recovery.times_of(w)[1] for t, w in fitting})
        if fitting:
            table, window = max(fitting, key=lambda each: each[1].latest)
            if own is None or window.timeline != own.archive_timeline:
                return await self._checked(in_window(table, window, seconds))
            if seconds is None:  # It may be the empty successor of a table whose key is missing.
                _refuse_unreadable(unreadable, f" This cluster's has SourceTableId {own.table_id}.")
            return await self.own(find_own)
        _refuse_unreadable(unreadable)
        if found:
            # This refuses the time.
            return in_window(*max(found, key=lambda each: each[1].latest), seconds)
        if own is not None and table_id is None:
            return await self.own(find_own)
        return await self._deleted(name, table_id, seconds)

    def _check_last_backups(self, name: str, table_id: str | None) -> None:
        """Refuse the latest state of a kept table while the archive has only earlier ones."""
        catalog, points = self._context.catalog, self._context.archive_manager.retained_points
        backups = backup.among(points.values())
        whole = {it.pin.moment.timeline for it in backups if it.is_system and it.pin.whole_at}
        for kept in catalog.kept():
            lacks_backup = kept.recovery_days and kept.archive_timeline not in whole
            if lacks_backup and self._is_meant(kept, name, table_id):
                refusal = ValidationException if catalog.lacks_key(kept) else ServiceUnavailable
                raise refusal(
                    f"The archive does not have the last state of the deleted table {name} "
                    f"({kept.table_id}) yet: `stator undelete` says why. Try again, undelete it, "
                    "or give RestoreDateTime"
                )

    async def windows(
        self, name: str | None, table_id: str | None = None, seconds: float | None = None
    ) -> tuple[list[tuple[Table, Window]], list[str]]:
        """Return the tables with recovery, here and in the store, and why others cannot be read.

        A timeline whose end cannot be read may still be whole at `seconds`: `_checked` finds out.
        """
        timelines, unreadable = await self._reader.timelines()
        found = [
            (table, window)
            for table in self._context.catalog.tables.values()
            if self._is_meant(table, name, table_id)
            and (window := self._context.archive_manager.window(table))
        ]
        fed, now = {window.timeline for _, window in found}, self._context.clock.now()
        for timeline in timelines:
            if (
                timeline.days
                and timeline.name not in fed
                and self._is_meant(timeline.table, name, table_id)
            ):
                try:
                    if window := await self._reader.dated_window(timeline, now):
                        found.append((timeline.table, window))
                except NotRestorable as error:
                    unreadable.append(str(error))
                    end = last_stamp_at(in_milliseconds(seconds or 0))
                    if end >= timeline.earliest:
                        found.append((timeline.table, timeline.window_until(end)))
        return await self._without_abandoned(found, seconds), unreadable

    async def _without_abandoned(
        self, found: list[tuple[Table, Window]], seconds: float | None
    ) -> list[tuple[Table, Window]]:
        """Leave out what a timeline got while its table was feeding another.

        The catalog says which one a table feeds, or else its pool's record of that time.
        """
        fed = {it.table_id: it.archive_timeline for it in self._context.catalog.tables.values()}
        counts = Counter(table.table_id for table, _ in found if table.table_id not in fed)
        owners = {w.timeline.partition("/")[0] for t, w in found if counts[t.table_id] > 1}
        asked = None if seconds is None else last_stamp_at(in_milliseconds(seconds))
        for owner in sorted(owners):
            with suppress(NotRestorable):  # Single tables are the way past a damaged record.
                recorded = await PoolSources(self._context).tables_of(owner, asked)
                fed = {each.table_id: each.archive_timeline for each in recorded} | fed
        present = {t.table_id: w for t, w in found if w.timeline == fed.get(t.table_id)}
        return [(t, part) for t, w in found if (part := beside(w, present.get(t.table_id)))]

    async def _latest(
        self,
        name: str,
        table_id: str | None,
        windows: list[tuple[Table, Window]],
        unreadable: list[str],
    ) -> Source:
        """Return the end of the newest of these ended windows, unless a later state is known."""
        later = later_backups(windows, (await self._backups(name, table_id))[0])
        windows = sorted(windows, key=lambda each: each[1].latest)
        states = {table.table_id: in_window(table, window, None) for table, window in windows}
        states |= {key: of_backup(each) for key, each in later.items()}
        _refuse_several(name, {key: each.seconds for key, each in states.items()})
        ((key, source),) = states.items()
        choice = f"For the state of {shown_time(recovery.times_of(windows[-1][1])[1])}, give"
        if key in later and not later[key].is_system:
            raise ValidationException(
                f"The latest state of {name} is the backup {source.backup_arn}: give that as "
                f"BackupArn. {choice} RestoreDateTime"
            )
        own = self._living(name)
        if table_id is None and own is not None and not own.is_being_filled:
            member = "RestoreDateTime" if own.table_id == key else f"SourceTableId {key}"
            raise ValidationException(
                f"This cluster's table {name} has no point-in-time recovery, so the archive has "
                f"only earlier states. {choice} {member}"
            )
        for timeline in (await self._reader.timelines())[0] if unreadable else ():
            is_later = timeline.days and timeline.earliest > source.moment.stamp
            if is_later and self._is_meant(timeline.table, name, table_id):
                _refuse_unreadable(unreadable[::-1], f" {choice} RestoreDateTime.")
        return source

    async def _backups(self, name: str, table_id: str | None) -> tuple[list[Backup], list[str]]:
        """Return a name's backups, the oldest first, and why others cannot be read.

        This cluster knows its own even if the store's copies cannot be read.
        """
        points, unreadable = await self._reader.retained_points()
        points += (
            it for it in self._context.archive_manager.retained_points.values() if it.whole_at
        )
        points.sort(key=lambda each: each.moment.stamp)
        meant = (point for point in points if self._is_meant(point.table, name, table_id))
        return backup.among(meant), unreadable

    async def _deleted(self, name: str, table_id: str | None, seconds: float | None) -> Source:
        """Return the latest state of a deleted table, which is its SYSTEM backup."""
        backups, unreadable = await self._backups(name, table_id)
        last = [of_backup(each) for each in backups if each.is_system and seconds is None]
        _refuse_several(name, {each.table.table_id: each.seconds for each in last})
        if last and last[-1].moment.stamp == backups[-1].pin.moment.stamp:
            return await self._checked(last[-1])
        if backups:
            raise TableNotFoundException(
                f"Table not found: {name}. The archive has only backups of it, such as "
                f"{backups[-1].arn}"
            )
        _refuse_unreadable(unreadable)
        timelines, _ = await self._reader.timelines()
        if any(each.days and self._is_meant(each.table, name, table_id) for each in timelines):
            raise TableNotFoundException(
                f"Table not found: {name}. Its recovery is on, but the archive has no full copy of "
                "it yet. If its cluster still runs, wait until that shows a restorable time"
            )
        raise TableNotFoundException(f"Table not found: {name}")

    def _living(self, name: str) -> Table | None:
        table = self._context.catalog.tables.get(name)
        return table if table is not None and self._is_meant(table, name, None) else None

    def _is_meant(self, table: Table, name: str | None, table_id: str | None) -> bool:
        is_named = name in (None, table.name) and table_id in (None, table.table_id)
        return is_named and self._team in (None, table.owner)

    async def _checked(self, source: Source) -> Source:
        try:
            await self._reader.check(source.moment)
        except NotRestorable as error:
            _refuse_unreadable([str(error)])
        return source


def _needs_end(window: Window | None, seconds: float | None) -> bool:
    return window is not None and (seconds is None or seconds > recovery.times_of(window)[1])


def _refuse_unreadable(reasons: list[str], hint: str = "") -> None:
    if reasons:
        raise ValidationException(f"The archive cannot be read: {reasons[0]}.{hint}")


def _refuse_several(name: str, latest: dict[str, float]) -> None:
    if len(latest) > 1:
        listed = ", ".join(f"{each} (up to {shown_time(at)})" for each, at in latest.items())
        raise ValidationException(
            f"The archive has {len(latest)} tables named {name}. Choose one by SourceTableId: "
            f"{listed}"
        )
