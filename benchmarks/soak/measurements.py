"""Reads a soak's figures from /proc, the metrics and the data directory, for all processes."""

from __future__ import annotations

import contextlib
import os
import re
from collections import Counter
from collections.abc import Container, Iterable, Iterator
from pathlib import Path

from soak.deployment import Deployment
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.interfaces import FAMILIES

Figures = dict[str, float]
MEGABYTE = 1e6
NOT_THE_DATABASE = ("archive", "buckets")
POOL_RECORDS = "records"  # of the archive; they are counted apart because they are kept longer
# CloudWatch's minutes are thousands of records, among which a leak of the others would not show.
MINUTES_PREFIX = ENCRYPTED + b"past/"


def of_processes(servers: Deployment) -> Figures:
    processes = [Path(f"/proc/{each}") for each in servers.process_ids]
    statuses = "".join((each / "status").read_text() for each in processes)
    kilobytes = sum(map(int, re.findall(r"RssAnon:\s+(\d+)", statuses)))
    sizes = list(_file_sizes(servers.data, without=NOT_THE_DATABASE))
    return {
        "memory, MB": kilobytes * 1024 / MEGABYTE,
        "file descriptors": sum(len(list((each / "fd").iterdir())) for each in processes),
        "disk, MB": sum(sizes) / MEGABYTE,
        "files": len(sizes),
    }


def of_metrics_and_archive(servers: Deployment) -> Figures:
    """These are too expensive for every hour."""
    series, archive = servers.metrics(), servers.data / "archive"
    objects = list(_file_sizes(archive, without=[POOL_RECORDS]))
    return {
        "metric series": len(series),
        "tasks": totals(series, "stator_loop_tasks").total(),
        "Python's memory blocks": totals(series, "stator_python_allocated_blocks").total(),
        "archive objects": len(objects),
        "archive, MB": sum(objects) / MEGABYTE,
        "archived pool records": len(list(_file_sizes(archive / POOL_RECORDS))),
    }


def of_copy(data: Path) -> Figures:
    """Count what the databases of a stopped server hold. This changes their files."""
    live_bytes = records = minutes = 0
    for current in data.glob("**/rocksdb/CURRENT"):
        with contextlib.closing(RocksItemStore(current.parent)) as store:
            for family in FAMILIES:
                for key, value in store.cursor(family, b"", b"\xff" * 16):
                    live_bytes += len(key) + len(value)
                    records += family == "meta"
                    minutes += family == "meta" and key.startswith(MINUTES_PREFIX)
    return {"live, MB": live_bytes / MEGABYTE, "control records": records - minutes}


def totals(series: Iterable[str], metric: str, label: str = "") -> Counter[str]:
    """Sum a metric's series by the values of one label."""
    found: Counter[str] = Counter()
    for line in series:
        if line.startswith((f"{metric}{{", f"{metric} ")):
            value = re.search(rf'[{{,]{label}="([^"]*)"', line)
            found[value[1] if value else ""] += round(float(line.rpartition(" ")[2]))
    return found


def _file_sizes(folder: Path | str, without: Container[str] = ()) -> Iterator[int]:
    """The server runs meanwhile, so any file or directory may disappear."""
    with contextlib.suppress(FileNotFoundError), os.scandir(folder) as entries:
        for entry in entries:
            if not entry.is_dir():
                with contextlib.suppress(FileNotFoundError):
                    yield entry.stat().st_size
            elif entry.name not in without:
                yield from _file_sizes(entry.path)
