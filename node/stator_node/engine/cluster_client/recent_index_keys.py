"""Remembers which keys of global indexes a gateway has just changed, and in which partitions.

A key is a name of the core's `index_keys.py`. Its *sources* are hashes in the table: their
partitions may still have to send a change to the index. `routing/index_waits.py` takes them, and
asks those partitions.

Invariant: at most NOTES_MAX notes are kept, in under 10 MB. The oldest go first, since the index
is most likely to have those.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence
from typing import Final

from stator_core.model.keys.key_format import IDENTIFIER_BYTES
from stator_node.pending import Pending

KEPT_SECONDS: Final = 0.5
NOTES_MAX: Final = 16_384


class ChangedKey:
    """`sources` are those that no Query has asked yet, each with the time of its latest write."""

    __slots__ = ("changed_at", "sources", "wait")

    def __init__(self, changed_at: float) -> None:
        self.changed_at = changed_at
        self.sources: dict[int, float] = {}
        self.wait: Pending[bool] | None = None  # the latest, which covers the other sources


class RecentIndexKeys:
    """One per gateway. Times are monotonic seconds."""

    def __init__(self) -> None:
        self.waiting_queries = 0
        self._keys: dict[bytes, ChangedKey] = {}
        self._notes: deque[tuple[float, bytes, int]] = deque()  # time, key and source

    def note(self, keys: Iterable[bytes], sources: Sequence[int], now: float) -> None:
        for key in keys:
            changed = self._keys.get(key)
            if changed is None:
                changed = self._keys[key] = ChangedKey(now)
            changed.changed_at = now
            for source in sources:
                changed.sources[source] = now
                self._notes.append((now, key, source))
        notes, since = self._notes, now - KEPT_SECONDS
        while notes and (len(notes) > NOTES_MAX or notes[0][0] <= since):
            self._forget(*notes.popleft())

    def changed(self, prefix: bytes, now: float) -> list[ChangedKey]:
        """Return what a Query must mind: the changes of its key, and of any key of its index."""
        found = []
        for key in (prefix, prefix[:IDENTIFIER_BYTES]):
            changed = self._keys.get(key)
            if changed is not None and changed.changed_at > now - KEPT_SECONDS:
                found.append(changed)
        return found

    def count_query_until(self, ended: Pending[None]) -> None:
        self.waiting_queries += 1
        ended.listen(self._count_out)

    def _count_out(self, _: Pending[None]) -> None:
        self.waiting_queries -= 1

    def _forget(self, noted_at: float, key: bytes, source: int) -> None:
        changed = self._keys.get(key)
        if changed is None:
            return
        if changed.changed_at == noted_at:
            del self._keys[key]
        elif changed.sources.get(source) == noted_at:
            del changed.sources[source]
