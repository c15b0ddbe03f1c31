"""Finds a gap between two of RocksDB's write-ahead logs, and sets the later logs aside.

RocksDB begins a new log without syncing the old one, and at opening forgives a torn end in every
log. So a power cut could leave later writes without earlier ones. Each batch begins with its
sequence number (u64) and the count of its operations (u32): where they do not follow each other,
there is a hole. A sync covers the older logs first, so nothing behind a hole was acknowledged, and
the logs behind it are set aside. Called by `rocksdb.py` once `log_files.py` has found no damage.

An ingested table file may use a sequence number too, which is in no log but in MANIFEST. That is no
hole. `rocksdb.py` writes a batch before each ingestion, so such a gap is only one number wide.

Invariant: the opened database has all writes up to some moment, and none after it.
"""

from __future__ import annotations

import itertools
import logging
from collections.abc import Iterator, Sequence
from pathlib import Path
from struct import Struct

from stator_node.engine.object_store.atomic_files import sync_path
from stator_node.engine.storage.log_files import record_heads
from stator_node.interfaces import StorageDamaged

logger = logging.getLogger(__name__)

BATCH = Struct("<QI")
SET_ASIDE = ".behind-hole"
# A record of MANIFEST is pairs of tag and value, and those whose value is one number stand first
# (RocksDB: db/version_edit.h). A record that names a comparator, for a new family, is passed over.
FLUSHED_BELOW, LAST_SEQUENCE, KEPT_FROM = 2, 4, 10
NUMBER_TAGS = (FLUSHED_BELOW, 3, LAST_SEQUENCE, 9, KEPT_FROM, 203)
NUMBERS_BYTES_MAX = 12 * len(NUMBER_TAGS)


def behind_hole(database: Path) -> list[Path]:
    """Return the logs that must not be replayed, oldest first. Reads only.

    Raises StorageDamaged where the hole is in a log that is known to have been synced; OSError.
    """
    logs = {int(path.stem): path for path in database.glob("*.log") if path.stem.isdecimal()}
    if len(logs) < 2 or not (database / "CURRENT").exists():
        return []
    numbers = _numbers(database)
    known = {tag: max(each, default=0) for tag, each in numbers.items()}
    # Logs before these are in table files, and were being deleted, in any order.
    live = sorted(number for number in logs if number >= known[KEPT_FROM])
    expected = known[LAST_SEQUENCE] + 1  # in case the first log has lost all its batches
    for older, newer in itertools.pairwise(live):
        for sequence, count in _batches(logs[older]):
            expected = sequence + count
        first, _ = next(_batches(logs[newer]), (expected, 0))
        if first <= expected or (first == expected + 1 and _is_in_table(expected, numbers)):
            continue
        if known[FLUSHED_BELOW] >= newer:  # A flush syncs the logs before it.
            raise StorageDamaged(
                f"file {logs[older].name}: writes {expected} to {first - 1} are missing at its end"
            )
        return [logs[number] for number in live if number >= newer]
    return []


def set_aside(logs: Sequence[Path]) -> None:
    """Rename logs so that RocksDB ignores them. Raises OSError.

    The newest goes first, so that after an interruption the hole is still found.
    """
    for path in reversed(logs):
        aside = path.rename(path.with_suffix(SET_ASIDE))
        sync_path(path.parent)
        logger.warning("a log has lost its end, as in a power cut: %s is not replayed", aside)


def _batches(log: Path) -> Iterator[tuple[int, int]]:
    """First sequence number and count of each whole batch."""
    return (BATCH.unpack(head) for head in record_heads(log, BATCH.size) if len(head) == BATCH.size)


def _is_in_table(sequence: int, numbers: dict[int, set[int]]) -> bool:
    """Return whether an ingestion used this number. Assume so if MANIFEST begins after it."""
    named = numbers[LAST_SEQUENCE]
    return sequence in named or sequence < min(named, default=0)


def _numbers(database: Path) -> dict[int, set[int]]:
    """Return the numbers in all records of MANIFEST, by tag."""
    manifest = database / (database / "CURRENT").read_text(encoding="ascii").strip()
    found: dict[int, set[int]] = {tag: set() for tag in NUMBER_TAGS}
    for head in record_heads(manifest, NUMBERS_BYTES_MAX):
        numbers = _varints(head)
        while (tag := next(numbers, 0)) in found:
            found[tag].add(next(numbers, 0))
    return found


def _varints(content: bytes) -> Iterator[int]:
    number = shift = 0
    for byte in content:
        number |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            yield number
            number = shift = 0
