"""Finds acknowledged writes that a database lacks, because a file was removed, cut or replaced.

RocksDB would open such a database without a word. This looks before it does, so that whoever puts
the file back has lost nothing. MANIFEST shows that a log is gone, and `sync_mark.py` that one is
too short. RocksDB itself checks the logs before the newest (`track_and_verify_wals_in_manifest`).
Invariant: nothing that a crash or a power cut leaves is called a loss.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from stator_node.engine.storage import log_holes
from stator_node.engine.storage.log_holes import LOST
from stator_node.engine.storage.losses import sync_mark
from stator_node.engine.storage.losses.manifest import Manifest
from stator_node.interfaces import StorageDamaged

_TRACKED_LOG: Final = re.compile(r"(?:Missing WAL with|Size mismatch: WAL \() ?log number: (\d+)")


def check(database: Path, behind_hole: Sequence[Path]) -> None:
    """Raise StorageDamaged if writes are missing. Reads only, and may raise OSError.

    `log_files.py` must have found no damage.
    """
    if loss := _loss(database, behind_hole):
        raise StorageDamaged(f"{loss}, so {LOST}")


def named(error: str) -> list[str]:
    """Name the log that RocksDB misses, if that is why it has refused to open."""
    found = _TRACKED_LOG.findall(error)
    return [f"file {each:0>6}.log: it is missing or cut short, so {LOST}" for each in found]


def _loss(database: Path, behind_hole: Sequence[Path]) -> str | None:
    synced = sync_mark.read(database)
    if not (database / "CURRENT").exists():
        # A new data directory has an empty mark before it has its FORMAT.
        has_mark = sync_mark.path_of(database).exists()
        is_lost = synced or (database.with_name("FORMAT").exists() and not has_mark)
        return f"file CURRENT: it is missing from {database}" if is_lost else None
    manifest = Manifest(database)
    if synced and synced.database_id != manifest.database_id:
        return f"file {manifest.name}: it is emptied, or is of another database"
    logs = [each for each in log_holes.live_logs(database, manifest) if each not in behind_hole]
    # RocksDB makes a log before MANIFEST counts on it.
    if max((int(each.stem) for each in logs), default=0) < manifest.flushed_below:
        return f"files *.log: the newest write-ahead log is missing from {database}"
    if logs and int(logs[0].stem) > manifest.kept_from:
        first, _ = next(log_holes.batches(logs[0]), (0, 0))
        if first > manifest.last_sequence + 1:
            return f"file {logs[0].name}: the log before it is missing"
    if synced and (last := _last_sequence(logs, manifest)) < synced.sequence:
        newest = logs[-1].name if logs else manifest.name
        return (
            f"file {newest}: it is cut short or replaced, or a later log is missing: the writes end"
            f" at number {last}, and {synced.sequence} were synced"
        )
    return None


def _last_sequence(logs: Sequence[Path], manifest: Manifest) -> int:
    for log in reversed(logs):
        if end := max((first + count for first, count in log_holes.batches(log)), default=0):
            return max(end - 1, manifest.last_sequence)
    return manifest.last_sequence
