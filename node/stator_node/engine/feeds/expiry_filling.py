"""Backfills the index by expiry with the items from before time to live was enabled.

Clients' writes maintain the index meanwhile (`partition.py`). The backfill reads an item's newest
version, even one in flight, and stages its entry in the same iteration of the event loop, so no
write comes between. `local/expiries.py` and `cluster_expiries.py` remember how far it has come.
"""

from __future__ import annotations

from collections.abc import Callable

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.model.feeds import expiry
from stator_core.model.formats import item_format
from stator_core.model.formats.item_format import Damaged
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import Commit, Group
from stator_node.engine.commit.sliced_walk import Entries, SlicedWalk
from stator_node.interfaces import Operation

SLICE_ENTRIES = 200  # from one wait for the disk to the next


async def fill_slice(
    commit: Commit,
    table: Table,
    partition_id: int,
    start: bytes,
    end: bytes,
    damaged: Callable[[Damaged], None],
    may_write: Callable[[], bool] = lambda: True,
) -> bytes | None:
    """Write the entries of the next items. Return the key to go on from, or None at the end.

    `may_write` is asked at the start of each of the scheduler's slices, because the table or the
    partition may have changed meanwhile. Raises what the commit fails with, or StorageFailed.
    """
    assert table.expires_by is not None
    attribute = table.expires_by

    def stage(items: Entries) -> Group | None:
        operations: list[Operation] = []
        for key, stored in items:
            try:
                newest = commit.item(key) if commit.is_in_flight("items", key) else stored
                second = _second_of(key, newest, attribute)
            except Damaged as error:
                damaged(error)
                continue
            if second is not None:
                operations.append(expiry.entry(partition_id, second, key))
        return commit.stage_beside(operations) if operations else None

    def bounds() -> tuple[bytes, bytes] | None:
        return (start, end) if may_write() else None

    walk = SlicedWalk(commit.store, "items", start)
    await walk.write_batch(commit, WorkClass.EXPIRY, SLICE_ENTRIES, bounds, stage)
    return None if walk.is_over else walk.position


def _second_of(key: bytes, stored: bytes | None, attribute: str) -> int | None:
    """Return the second at which an item expires, if it does. Raises Damaged."""
    if stored is None:
        return None
    return expiry.second_of(orjson.loads(item_format.payload_of(key, stored)), attribute)
