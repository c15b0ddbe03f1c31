"""What many changes have made of each item, sorted by key. It may be larger than memory.

Changes come in any order, and may come twice. Kept in a scratch database of SQLite's, which nothing
needs after a crash. Every method raises OSError where its disk refuses.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from stator_core.formats.change_format import Change

_BEGIN = """
PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -16000;
CREATE TABLE changed (key BLOB PRIMARY KEY, first INT, old BLOB, last INT, new BLOB);
"""
_NOTE = """
INSERT INTO changed VALUES (?, ?, ?, ?, ?) ON CONFLICT (key) DO UPDATE SET
    old = CASE WHEN excluded.first < first THEN excluded.old ELSE old END,
    new = CASE WHEN excluded.last > last THEN excluded.new ELSE new END,
    first = min(first, excluded.first), last = max(last, excluded.last)
"""
_BETWEEN = "SELECT key, old, new, last FROM changed WHERE key >= ? AND key < ? ORDER BY key"


class Changed(NamedTuple):
    """An item's JSON before its first change and after its last, which has `stamp`; b"": none."""

    key: bytes
    old: bytes
    new: bytes
    stamp: int


class ChangedItems:
    def __init__(self, file: Path | None) -> None:
        """`file` None: in memory."""
        with _as_os_error():
            self._database = sqlite3.connect(file or ":memory:")
            self._database.executescript(_BEGIN)

    def note(self, changes: Iterable[Change]) -> None:
        rows = ((c.item_key, c.stamp, c.before, c.stamp, c.after) for c in changes)
        with _as_os_error():
            self._database.executemany(_NOTE, rows)

    def between(self, start: bytes, end: bytes) -> Iterator[Changed]:
        with _as_os_error():
            yield from map(Changed._make, self._database.execute(_BETWEEN, (start, end)))

    def count(self) -> int:
        with _as_os_error():
            return int(self._database.execute("SELECT count(*) FROM changed").fetchone()[0])

    def close(self) -> None:
        self._database.close()


@contextmanager
def _as_os_error() -> Iterator[None]:
    try:
        yield
    except sqlite3.OperationalError as error:
        raise OSError(f"the changes cannot be sorted in the scratch folder: {error}") from None
