"""Stores a member's log as records of its table's first partition, so a Region has three copies.

    "journal/" anchor group             the `Mark`, in JSON
    "journal/" anchor group index u64   an entry's data; the record's timestamp is its term

There are no snapshots: an entry is kept until all three Regions have applied it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

import orjson

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.transaction_format import (
    REGION_LOG,
    read_region_log,
    region_log_write,
    removal,
)
from stator_core.model.tables.table import Table
from stator_core.raft.log import BOOTSTRAP_INDEX, BOOTSTRAP_TERM, size_of
from stator_core.raft.messages import NO_REPLICA, Entry, EntryKind, HardState
from stator_core.raft.refusals import Compacted

DROPPED_MAX = 2_000  # entries in one write


class Applied(NamedTuple):
    """The last entry that this Region's items have. `stamp` is the last write's version."""

    entry: int = BOOTSTRAP_INDEX
    term: int = BOOTSTRAP_TERM
    stamp: int = 0
    sealed_by: int = NO_REPLICA


class Mark(NamedTuple):
    """The durable state of a member's log, which has the entries after `dropped`, up to `last`.

    `life` counts the member's starts.
    """

    life: int = 0
    term: int = BOOTSTRAP_TERM
    vote: int = NO_REPLICA
    commit: int = BOOTSTRAP_INDEX
    dropped: int = BOOTSTRAP_INDEX
    dropped_term: int = BOOTSTRAP_TERM
    last: int = BOOTSTRAP_INDEX
    is_lost: bool = False
    applied: Applied = Applied()


def prefix_of(table: Table) -> bytes:
    assert table.strong is not None
    return REGION_LOG + place_key(table.identifier, 0) + bytes.fromhex(table.strong.group)


class StoredLog:
    """A member's log, as Raft's `Storage`. `mark` is the durable one. Reading raises Damaged."""

    def __init__(self, prefix: bytes, record: Callable[[bytes], bytes | None]) -> None:
        self._prefix = prefix
        self._record = record
        self.mark = Mark()
        if (stored := record(prefix)) is not None:
            *members, applied = orjson.loads(read_region_log(prefix, stored)[1])
            self.mark = Mark._make((*members, Applied(*applied)))

    def writes(self, mark: Mark, entries: Sequence[Entry] = ()) -> list[StoredWrite]:
        """Return the writes that store this mark and these entries, and delete those outside it."""
        gone = (
            *range(self.mark.dropped + 1, mark.dropped + 1),
            *range(mark.last + 1, self.mark.last + 1),
        )
        return [
            region_log_write(self._prefix, 0, orjson.dumps(mark, default=list)),
            *(region_log_write(self._key(each.index), each.term, each.data) for each in entries),
            *(removal(self._key(index)) for index in gone),
        ]

    def hard_state(self) -> HardState:
        return HardState(self.mark.term, self.mark.vote, self.mark.commit)

    def first_index(self) -> int:
        return self.mark.dropped + 1

    def last_index(self) -> int:
        return self.mark.last

    def term(self, index: int) -> int:
        return self.mark.dropped_term if index == self.mark.dropped else self._entry(index).term

    def entries(self, low: int, high: int, bytes_max: int) -> Sequence[Entry]:
        found: list[Entry] = []
        for entry in map(self._entry, range(low, high)):
            bytes_max -= size_of(entry)
            if found and bytes_max < 0:
                break
            found.append(entry)
        return found

    def is_at_hand(self, low: int, high: int, bytes_max: int) -> bool:
        return True

    def snapshot(self) -> None:
        """Return None, because this log has no snapshots."""

    def _entry(self, index: int) -> Entry:
        if index <= self.mark.dropped:
            raise Compacted
        key = self._key(index)
        if (stored := self._record(key)) is None:
            raise Damaged(key, "an entry of a strong table's log is missing")
        term, data = read_region_log(key, stored)
        return Entry(index, term, EntryKind.NORMAL, data)

    def _key(self, index: int) -> bytes:
        return self._prefix + index.to_bytes(8, "big")
