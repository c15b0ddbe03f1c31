"""What the archive holds after 35 days, and its requests: measured sizes by each version's rule."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from bill.sizing import TABLES, WINDOW_DAYS, Pool, days_between_bases
from harness.realistic import BILLED_BYTES
from pages.performance_page import Figures
from stator_core.features.backups.archive import schedule
from stator_core.features.backups.archive.schedule import DAY_SECONDS, INTERVAL_SECONDS_MAX


class Archive(NamedTuple):
    gigabytes: float
    requests_per_day: float


Rule = Callable[[Figures, Pool], Archive]


def of_this_version(
    measured: Figures, pool: Pool, interval_seconds: int = INTERVAL_SECONDS_MAX
) -> Archive:
    item, change, load = measured["archived item"], measured["archived change"], pool.load
    table = schedule.ArchivedLoad(
        load.partitions // TABLES,
        load.writes / TABLES,
        change["raw"],
        load.gigabytes * 1e9 / TABLES,
        WINDOW_DAYS,
    )
    bases, changes = schedule.kept_bytes(table)
    stored = bases * item["stored"] / BILLED_BYTES + changes * change["stored"] / change["raw"]
    requests = schedule.requests_per_day(TABLES * [table], pool.storage.pods, interval_seconds)
    return Archive(TABLES * stored / 1e9, requests)


def of_release(measured: Figures, pool: Pool) -> Archive:
    """A partition with over 256 KiB of changes in two seconds would write more segments.

    None of the page's loads has that many.
    """
    item, change, load = measured["archived item"], measured["archived change"], pool.load
    items, daily_changes = load.items, load.writes * DAY_SECONDS
    days_apart = days_between_bases(measured, load)
    bases = (WINDOW_DAYS / days_apart + 1) * items * item["stored"]
    changes = (WINDOW_DAYS + days_apart / 2) * daily_changes * change["stored"]

    bundles = min(pool.storage.pods, load.partitions) * DAY_SECONDS / 2
    full_objects = (daily_changes * change["raw"] + items * item["raw"] / days_apart) / (4 << 20)
    upkeep = 2_768 + 146 * load.partitions  # by that release's docs/backups/cost.md
    return Archive((bases + changes) / 1e9, bundles + full_objects + upkeep)
