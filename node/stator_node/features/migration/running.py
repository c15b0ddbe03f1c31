"""Runs the migrations of a command side by side, saves and reports them, and ends them together."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import FIRST_EXCEPTION, Future, ThreadPoolExecutor, wait
from contextlib import suppress
from functools import partial
from typing import Final

from stator_core.features.migration.failure import MigrationFailed
from stator_node.features.migration import preparing, progress_table
from stator_node.features.migration.endpoint import Endpoint, Stopped
from stator_node.features.migration.settings import MigrateSettings
from stator_node.features.migration.table_migration import TableMigration

SAVES_PER_LEASE: Final = 10


def run(
    source: Endpoint, target: Endpoint, settings: MigrateSettings, say: Callable[[str, str], None]
) -> list[TableMigration]:
    """Run all migrations until they are finished. `say` gets a table's name and a line.

    Raises Stopped, or the first MigrationFailed, with the table's name in front.
    """
    for names in settings.tables:
        table = source.table(names.source)
        if (present := target.describe(names.target)) is not None:
            preparing.check_pair(table, present)
            preparing.check_spares_source(source, table, present)
    progress_table.create(target)
    migrations: list[TableMigration] = []
    are_all_safe = lambda: all(each.is_safe for each in migrations)
    migrations += (
        TableMigration(source, target, names, settings, partial(say, names.target), are_all_safe)
        for names in settings.tables
    )
    failures: dict[TableMigration, BaseException] = {}
    with ThreadPoolExecutor(2 * len(migrations)) as pool:
        runs = {pool.submit(each.run): each for each in migrations}
        saves = {pool.submit(_keep_saving, each, target, settings): each for each in migrations}
        try:
            _report_until_done(runs, saves, settings.report_seconds)
        finally:
            source.stop.set()
    for future, migration in (runs | saves).items():
        if (error := future.exception()) and not isinstance(error, Stopped):
            failures.setdefault(migration, error)
    for each in migrations:
        with suppress(MigrationFailed, Stopped):  # An older save is safe to go on from.
            each.release(f"failed: {failures[each]}" if each in failures else None)
    for migration, error in failures.items():
        if isinstance(error, MigrationFailed):
            error.args = (f"{migration.names.target}: {error}",)
        raise error
    if any(future.exception() for future in runs):
        raise Stopped
    return migrations


def _keep_saving(migration: TableMigration, target: Endpoint, settings: MigrateSettings) -> None:
    while True:
        target.stop.sleep(settings.lease_seconds / SAVES_PER_LEASE)
        migration.save()


def _report_until_done(
    runs: dict[Future[None], TableMigration],
    saves: dict[Future[None], TableMigration],
    seconds: float,
) -> None:
    reported_at = time.monotonic()
    while not all(each.done() for each in runs):
        ended = wait([*runs, *saves], 0.1, FIRST_EXCEPTION).done
        if any(each.exception() for each in ended):
            return
        if time.monotonic() - reported_at >= seconds:
            reported_at = time.monotonic()
            for each in runs.values():
                each.say(each.report())
