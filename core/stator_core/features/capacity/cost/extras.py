"""Estimates what AWS bills for a table beside its units, storage and recovery.

Backups and jobs are counted. The bytes of transfer are not counted anywhere, because
every request would pay for that: they are estimated from units and the mean size of an item.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Final

from stator_core.features.capacity.cost.estimate import GB, MONTH_HOURS, Loads
from stator_core.features.capacity.cost.load import HOUR
from stator_core.features.capacity.cost.prices import ExtraPrices
from stator_core.limits import READ_UNIT_BYTES, WRITE_UNIT_BYTES
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Table

MONTH_SECONDS: Final = MONTH_HOURS * HOUR
EVENTUAL_READ_UNITS: Final = 0.5


def extra_dollars(
    table: Table,
    size: TableStatistics,
    loads: Loads,
    page_items: float,
    billed: Mapping[str, int],
    prices: ExtraPrices,
) -> dict[str, float]:
    """Return ExtraDollarsPerMonth. `page_items` is how many items Query and Scan return a second.

    `billed` has the bytes of every `backup` that is kept and of the month's `export` and `import`
    jobs, and the items of its `restore` jobs.
    """
    item_bytes = size.size_bytes / size.item_count if size.item_count else 0.0
    replicated = _replicated_bytes(table, loads[None][1].mean, item_bytes)
    read = _read_bytes(sum(reads.mean for reads, _ in loads.values()), page_items, item_bytes)
    amounts = {
        "Backups": billed.get("backup", 0) * prices.backup_gb_month,
        "Restores": billed.get("restore", 0) * item_bytes * prices.restore_gb,
        "Exports": billed.get("export", 0) * prices.export_gb,
        "Imports": billed.get("import", 0) * prices.import_gb,
        "TransferToRegions": replicated * MONTH_SECONDS * prices.transfer_to_region_gb,
        "TransferOut": read * MONTH_SECONDS * prices.transfer_out_gb,
    }
    return {name: round(amount / GB, 6) for name, amount in amounts.items()}


def _replicated_bytes(table: Table, units: float, item_bytes: float) -> float:
    """Estimate the bytes a second that this Region sends to the others.

    Every replica's units count the writes of all Regions, so each is given an equal share.
    """
    peers = len(table.replication.peers) if table.replication else 0
    writes = units / max(1, math.ceil(item_bytes / WRITE_UNIT_BYTES))
    return writes * item_bytes * peers / (peers + 1)


def _read_bytes(units: float, page_items: float, item_bytes: float) -> float:
    """Estimate the bytes read a second.

    Units that the pages' items do not explain are taken as eventual reads of one item.
    """
    of_pages = page_items * item_bytes / READ_UNIT_BYTES * EVENTUAL_READ_UNITS
    of_one_item = max(1, math.ceil(item_bytes / READ_UNIT_BYTES)) * EVENTUAL_READ_UNITS
    return (page_items + max(0.0, units - of_pages) / of_one_item) * item_bytes
