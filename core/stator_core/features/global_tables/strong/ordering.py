"""The leader's conflict check of each request. It needs no items, so a witness can lead.

Invariant: between the index that a write is based on and its own, no entry writes its item. So a
write that is sent twice is taken once, and one that was turned back is never taken in that term.
"""

from __future__ import annotations

from collections import OrderedDict

from xxhash import xxh3_64_intdigest

from stator_core.features.global_tables.strong.messages import Kind, LogRequest, request_bytes
from stator_core.raft.raft import Raft

REMEMBERED_KEYS_MAX = 20_000


class Ordering:
    """The conflict check for one term. Keys not in `_written` count as written at `_floor`."""

    def __init__(self, raft: Raft) -> None:
        self.term = raft.term
        self._raft = raft
        self._floor = raft.last_index
        # By hash, because a key may have 3 KB. A collision only makes a write be evaluated again.
        self._written: OrderedDict[int, int] = OrderedDict()

    def take(self, now: int, ask: LogRequest) -> int | None:
        """Propose a request, or start its read. Raises Refusal.

        If a write conflicts, return the index that it must be based on instead.
        """
        if ask.kind is Kind.READ:
            self._raft.read_index(now, ask)
            return None
        key = xxh3_64_intdigest(ask.key)
        last = self._written.get(key, self._floor)
        if ask.kind is Kind.WRITE and ask.based_on < last:
            return last
        self._written[key] = self._raft.propose(now, request_bytes(ask))
        self._written.move_to_end(key)
        if len(self._written) > REMEMBERED_KEYS_MAX:
            _, self._floor = self._written.popitem(last=False)
        return None
