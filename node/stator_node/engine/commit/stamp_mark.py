"""Stores an upper bound of all timestamps of `stator local`, so that they grow across restarts.

`group_commit.py` writes this *mark* in the same batch as the first timestamps above the old one, so
neither is durable without the other. Invariant: a timestamp given after a restart is greater than
every stored one, even if the wall clock was set back.
"""

from __future__ import annotations

from typing import Final

from stator_core.clock import HybridClock, stamp_at
from stator_node.interfaces import ItemStore, Operation

MARK_KEY: Final = b"stamps"  # in the family "meta": the mark, 8 bytes
# How far the mark is set ahead. It must be shorter than a restart takes, or later writes would be
# timestamped in the future, and a restore to their real time would miss them.
AHEAD_MILLISECONDS: Final = 50


class StampMark:
    """A store's clock, which starts at the stored mark."""

    __slots__ = ("_mark", "stamps")

    def __init__(self, store: ItemStore) -> None:
        """Raises StorageFailed."""
        stored = store.get_from("meta", MARK_KEY)
        self._mark = 0 if stored is None else int.from_bytes(stored, "big")
        self.stamps = HybridClock(self._mark)

    def raised(self) -> Operation | None:
        """Return the operation that raises the mark, or None if it covers all timestamps given."""
        last = self.stamps.last
        if last <= self._mark:
            return None
        self._mark = last + stamp_at(AHEAD_MILLISECONDS)
        return "meta", MARK_KEY, self._mark.to_bytes(8, "big")

    def doubt(self) -> None:
        """Have the next batch write the mark again, because the last write may have been lost."""
        self._mark = 0
