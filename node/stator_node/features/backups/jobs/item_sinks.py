"""Writes the items of a restore or import to the new table: locally, or at a cluster's leaders.

    FILL         a JSON list of items
    IS_INDEXED   a hash, in hexadecimal. Answer: where its partition ends, if the global indexes
                 have all of it; else nothing

`jobs/fill_requests.py` answers both. Invariant: a batch that is written twice does no harm.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import Protocol

import orjson

from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.backups.archive.objects import Entry
from stator_core.model.keys.key_format import HASH_SPACE, IDENTIFIER_BYTES
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item, item_size
from stator_core.requests.items.put_item import PutItem
from stator_node.engine.cluster.operation_codes import OperationCode
from stator_node.engine.cluster.partition_call import TOTAL_SECONDS_MAX, PartitionCalls
from stator_node.engine.commit.replica import Replica
from stator_node.engine.transactions.fan_out import send_parts
from stator_node.pending import Pending, wait

SPARED_MEBIBYTES = 256  # of a disk, for the tables that serve


class ItemSink(Protocol):
    """Both raise DynamoDBError."""

    async def write(self, table: Table, entries: Sequence[Entry]) -> None:
        """Durable on return."""

    async def is_indexed(self, table: Table) -> bool:
        """Whether the global indexes have all that was written."""


class LocalSink:
    def __init__(self, replica: Replica, free_bytes: Callable[[], int]) -> None:
        self._free_bytes = free_bytes
        self._replica = replica

    async def write(self, table: Table, entries: Sequence[Entry]) -> None:
        check_disk_space(self._free_bytes())
        await wait(put_all(self._replica, table, orjson.loads(_listed(entries))))

    async def is_indexed(self, table: Table) -> bool:
        return True  # One process writes the entries with their item.


class ClusterSink:
    def __init__(self, partition_calls: PartitionCalls) -> None:
        self._partition_calls = partition_calls

    async def write(self, table: Table, entries: Sequence[Entry]) -> None:
        identifier = table.identifier.to_bytes(IDENTIFIER_BYTES, "big")
        own = [(identifier + key[IDENTIFIER_BYTES:], item) for key, item in entries]
        for _, answer in await send_parts(
            self._partition_calls,
            OperationCode.FILL,
            own,
            itemgetter(0),
            _listed,
            TOTAL_SECONDS_MAX,
        ):
            if isinstance(answer, DynamoDBError):
                raise answer

    async def is_indexed(self, table: Table) -> bool:
        # From the left: the changes from before a split stay in the feed of its left half.
        place, code = 0, OperationCode.IS_INDEXED
        while place < HASH_SPACE:
            end = await wait(
                self._partition_calls.send(table.identifier, (place,), code, b"%x" % place)
            )
            if not end:
                return False
            place = int(end, 16)
        return True


def check_disk_space(free_bytes: int) -> None:
    if free_bytes < SPARED_MEBIBYTES << 20:
        raise ServiceUnavailable(f"A disk has less than {SPARED_MEBIBYTES} MiB left: make room.")


def put_all(replica: Replica, table: Table, items: list[Item]) -> Pending[list[bytes]]:
    """Unchecked: an item that is older than an index may have a key of the wrong type for it."""
    puts = [(table, PutItem(table.name, each, item_size(each))) for each in items]
    return replica.write_all(puts, is_free=True)


def _listed(entries: Sequence[Entry]) -> bytes:
    return b"[%b]" % b",".join([item for _, item in entries])
