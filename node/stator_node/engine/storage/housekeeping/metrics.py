"""The metrics of the database. They are read from RocksDB's memory, and only when asked for."""

from __future__ import annotations

import re

from stator_core.exposition import Family, by, one
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.log_files import log_sizes
from stator_node.engine.storage.rocksdb import COLUMNS
from stator_node.interfaces import StorageFailed


def families(housekeeper: Housekeeper) -> list[Family]:
    """Return no metrics while the database is closed after a failed write."""
    try:
        return [*_gauges(housekeeper), *_counters(housekeeper)]
    except StorageFailed:
        return []


def _gauges(housekeeper: Housekeeper) -> list[Family]:
    database = housekeeper.database

    def total(name: str) -> int:
        return sum(database.figure(each, name) for each in COLUMNS)

    in_files = max(0, total("live-sst-files-size") - housekeeper.garbage_bytes)
    stored = {"sst": total("total-sst-files-size"), "wal": sum(log_sizes(database.path).values())}
    is_stalled = total("is-write-stopped") or total("actual-delayed-write-rate")
    return [
        Family(
            "stator_store_live_bytes",
            "gauge",
            "estimated bytes of the table files that are not deleted, and of the write buffers",
            one(in_files + min(total("cur-size-all-mem-tables"), stored["wal"])),
        ),
        Family(
            "stator_store_stored_bytes",
            "gauge",
            "bytes of RocksDB's table files and write-ahead logs",
            by("kind", stored),
        ),
        Family(
            "stator_store_pending_compaction_bytes",
            "gauge",
            "bytes that RocksDB must rewrite to bring its levels within their sizes",
            one(total("estimate-pending-compaction-bytes")),
        ),
        Family(
            "stator_store_write_stalled",
            "gauge",
            "1 while RocksDB slows or stops writes",
            one(int(bool(is_stalled))),
        ),
        Family(
            "stator_store_housekeeping_running",
            "gauge",
            "1 while housekeeping flushes or compacts",
            one(int(database.pace.is_running)),
        ),
    ]


def _counters(housekeeper: Housekeeper) -> list[Family]:
    database = housekeeper.database
    counts = dict(re.findall(r"rocksdb\.(\S+) COUNT : (\d+)", database.statistics()))
    compacted = {each: int(counts[f"compact.{each}.bytes"]) for each in ("read", "write")}
    return [
        Family(
            "stator_store_skipped_tombstones_total",
            "counter",
            "tombstones and replaced values that range reads have stepped over",
            one(int(counts["number.iter.skip"])),
        ),
        Family(
            "stator_store_write_stalls_total",
            "counter",
            "times that RocksDB began to hold writes back",
            one(database.throttle.stalls),
        ),
        Family(
            "stator_store_compaction_bytes_total",
            "counter",
            "bytes that all compactions have read and written",
            by("direction", compacted),
        ),
        Family(
            "stator_store_housekeeping_seconds_total",
            "counter",
            "time of the flushes and compactions that Stator has asked for",
            one(database.pace.seconds),
        ),
    ]
