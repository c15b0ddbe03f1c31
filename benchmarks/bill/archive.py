"""What the archive holds after 35 days, and its requests: measured sizes by its schedule."""

from __future__ import annotations

from typing import NamedTuple

from bill.sizing import TABLES, WINDOW_DAYS, Pool
from harness.realistic import BILLED_BYTES
from pages.performance_page import Figures
from stator_core.features.backups.archive import schedule


class Archive(NamedTuple):
    gigabytes: float
    requests_per_day: float


def of_pool(measured: Figures, pool: Pool, interval_seconds: int) -> Archive:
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
