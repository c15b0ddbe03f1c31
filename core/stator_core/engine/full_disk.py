"""Decides when a disk counts as full, and which writes are refused then.

A reserve of each disk is kept from writes that add data. Elections, deletes, the control store and
RocksDB's own flushes and compactions need it, and without them nobody could make room again.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import IntEnum

from stator_core.errors import ServiceUnavailable
from stator_core.model.tables.table import Table
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.transactions.actions import ConditionCheck

RESERVE_BYTES_MIN = 256 << 20  # unless the volume is small
RESERVE_BYTES_MAX = 1 << 30
SPARED_MEBIBYTES = 256  # of a disk, for the tables that serve
FULL = (
    "The disk is full, so writes that add data are refused. Nothing was written. "
    "Delete items or a table, or enlarge the volume."
)
EXHAUSTED = (
    "The disk is so full that it has no room for index entries or records of changes. "
    "Nothing was written. Delete a table, or enlarge the volume."
)


class Space(IntEnum):
    """How much a disk has left. The numbers travel between nodes."""

    AMPLE = 0
    FULL = 1  # less than its reserve
    EXHAUSTED = 2  # less than half of its reserve


def reserve_bytes(volume_bytes: int, stored_bytes: int) -> int:
    """Return how much of a volume is kept free.

    Compaction needs no more room than the database stores. The reserve does not grow with a large
    volume, because a pool with gigabytes left must not refuse writes.
    """
    return min(volume_bytes // 4, RESERVE_BYTES_MAX, max(RESERVE_BYTES_MIN, stored_bytes))


def space_of(free_bytes: int, reserve: int, before: Space) -> Space:
    """Classify a disk. To leave FULL it must gain an eighth of its reserve, so it does not flap."""
    if free_bytes < reserve // 2:
        return Space.EXHAUSTED
    limit = reserve if before is Space.AMPLE else reserve + reserve // 8
    return Space.FULL if free_bytes < limit else Space.AMPLE


def space_of_majority(reachable: Sequence[Space], voters: int) -> Space:
    """Return a partition's space: the worst among the majority of voters that has the most room."""
    return max(sorted(reachable)[: voters // 2 + 1], default=Space.AMPLE)


def check_writes(space: Space, writes: Iterable[tuple[Table, object]]) -> None:
    """Raise ServiceUnavailable unless all of a client's writes have room."""
    for table, request in writes:
        if space is Space.AMPLE or isinstance(request, ConditionCheck):
            continue
        if not isinstance(request, DeleteItem):
            raise ServiceUnavailable(FULL)
        unmarked = table.changed(has_quota_mark=False) if table.is_over_quota else table
        if not unmarked.is_plain:  # Its deletes may leave records, as large as the items were.
            check_following_write(space)


def check_following_write(space: Space) -> None:
    """Raise ServiceUnavailable unless there is room for a write that follows from another.

    Index entries and the writes of other Regions carry deletes too, so they may use the reserve.
    """
    if space is Space.EXHAUSTED:
        raise ServiceUnavailable(EXHAUSTED)


def check_disk_space(free_bytes: int) -> None:
    """Raise ServiceUnavailable unless a job may go on filling a table."""
    if free_bytes < SPARED_MEBIBYTES << 20:
        raise ServiceUnavailable(f"A disk has less than {SPARED_MEBIBYTES} MiB left: make room.")
