"""Opens the cursor over the stored entries of a Query or Scan."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from stator_core.model.keys.key_format import IDENTIFIER_BYTES, PREFIX_BYTES
from stator_core.requests.ranges.read import RangeRead
from stator_node.engine.commit.sliced_walk import one_by_one
from stator_node.interfaces import Cursor, ItemStore
from stator_node.memory import WalkCursor

RUN_ENTRIES: Final = 8  # After so many in a row of another index, a jump is cheaper than steps.
FIRST_ENTRIES: Final = RUN_ENTRIES + 1  # An item collection begins with its counter.
ENTRIES_MAX: Final = 128
_INDEX: Final = slice(PREFIX_BYTES, PREFIX_BYTES + IDENTIFIER_BYTES)  # in a local entry's key


def page_cursor(store: ItemStore, read: RangeRead) -> Cursor | LocalIndexScan:
    """Return a cursor over the read's entries, in its order. Raises StorageFailed."""
    if read.interleaved:
        return LocalIndexScan(store, read)
    if len(read.ranges) == 1:
        return store.cursor(read.family, *read.ranges[0], reverse=read.reverse)
    return WalkCursor(_in_ranges(store, read))


def _in_ranges(store: ItemStore, read: RangeRead) -> Iterator[tuple[bytes, bytes]]:
    for start, end in read.ranges:
        yield from one_by_one(store.cursor(read.family, start, end, reverse=read.reverse))


class LocalIndexScan:
    """Reads one local index, whose entries lie among those of the table's other local indexes.

    One cursor steps over the others' entries. Only a long run of them is jumped over.
    """

    def __init__(self, store: ItemStore, read: RangeRead) -> None:
        assert read.index is not None
        self._store, self._read = store, read
        self._wanted = read.index.identifier.to_bytes(IDENTIFIER_BYTES, "big")
        self._ranges = list(read.ranges)
        self._cursor: Cursor | None = None
        self._count = FIRST_ENTRIES

    @property
    def is_exhausted(self) -> bool:
        return not self._ranges

    def take(self, count: int, bytes_max: int) -> list[tuple[bytes, bytes]]:
        """Look at about `count` entries, and return those of the index. Raises StorageFailed.

        The result may be empty before the end, so that a sparse index is read in small steps too.
        """
        kept: list[tuple[bytes, bytes]] = []
        ranges, wanted = self._ranges, self._wanted
        while ranges and count > 0:
            if self._cursor is None:
                self._cursor, self._count = self._store.cursor("indexes", *ranges[0]), FIRST_ENTRIES
            asked = min(self._count, max(4 * count, FIRST_ENTRIES))
            found = self._cursor.take(asked, bytes_max)
            kept += [each for each in found if each[0][_INDEX] == wanted]
            count = count - len(found) if len(found) == asked else 0
            self._count = min(self._count + FIRST_ENTRIES, ENTRIES_MAX)
            end = ranges[0][1]
            if (start := end if self._cursor.is_exhausted else self._jump(found)) is not None:
                self._cursor, ranges[:1] = None, [(start, end)] if start < end else []
        return kept

    def _jump(self, found: list[tuple[bytes, bytes]]) -> bytes | None:
        """Return where to go on, if these entries end in a long or large run of another index."""
        last = found[-1][0]
        if len(found) < RUN_ENTRIES or found[-RUN_ENTRIES][0].startswith(last[: _INDEX.stop]):
            return self._read.seek(last)
        return None
