"""A Query or Scan bound to its table: which stored keys to walk, and what to make of them.

Made by `Query.bind` and `Scan.bind`, walked by the shell, evaluated by `page.PageReader`. All that
a client can be refused for has been checked before one of these exists.

How the shell walks it: iterate the column family `family` over each of `ranges` in order, from
start to end (exclusive), or from end down to start if `reverse`, and feed each entry until the page
is full. Two reads need one thing more:
- `interleaved`: the scan of a local index. The entries of all local indexes of one partition key
  lie together, so feed only those of the index. `seek(key)` says how to jump over the others.
- `fetch_base`: the read of a local index that asks for attributes the index does not hold. For each
  entry read the item at `base_key(payload)` and hand both to `PageReader.feed_fetched`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final, Literal

import orjson

from stator_core import capacity
from stator_core.errors import ValidationException
from stator_core.limits import PAGE_BYTES_MAX
from stator_core.model.expressions.evaluate import Condition
from stator_core.model.expressions.projection import Projection
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import (
    HASH_SPACE,
    IDENTIFIER_BYTES,
    PREFIX_BYTES,
    hash_of,
    local_index_of,
)
from stator_core.model.tables.table import Index, Table

type Family = Literal["items", "indexes"]

NO_INDEX: Final = "The table does not have the specified index: "


@dataclass(slots=True)
class RangeRead:
    """What to walk and how to answer. `table_name` is as ConsumedCapacity shows it.

    `select` is DynamoDB's Select or None; `limit` counts items evaluated, None for no limit.
    """

    table: Table
    table_name: str
    index: Index | None
    ranges: list[keys.Range]
    reverse: bool
    limit: int | None
    filter: Condition | None
    projection: Projection | None
    select: str | None
    consistent_read: bool
    fetch_base: bool
    interleaved: bool
    return_consumed_capacity: str
    # Whether entries are answered as they are stored, and nothing beside: see `is_whole`.
    whole: bool
    # Where the page ends: less than 1 MB where other partitions have filled a part of it.
    page_bytes_max: int
    hash_values: tuple[dict[str, Any], ...]  # of a Query
    # Whether the page has begun in another partition, which has admitted it.
    goes_on: bool
    # Of a part of a global index's page: the bytes that the parts before it have read.
    bytes_before: int | None

    def __init__(
        self,
        table: Table,
        table_name: str,
        index: Index | None,
        ranges: list[keys.Range],
        reverse: bool = False,
        limit: int | None = None,
        filter: Condition | None = None,  # noqa: A002
        projection: Projection | None = None,
        select: str | None = None,
        consistent_read: bool = False,
        fetch_base: bool = False,
        interleaved: bool = False,
        return_consumed_capacity: str = "NONE",
        whole: bool = False,
        page_bytes_max: int = PAGE_BYTES_MAX,
        hash_values: tuple[dict[str, Any], ...] = (),
        goes_on: bool = False,
        bytes_before: int | None = None,
    ) -> None:
        self.table = table
        self.table_name = table_name
        self.index = index
        self.ranges = ranges
        self.reverse = reverse
        self.limit = limit
        self.filter = filter
        self.projection = projection
        self.select = select
        self.consistent_read = consistent_read
        self.fetch_base = fetch_base
        self.interleaved = interleaved
        self.return_consumed_capacity = return_consumed_capacity
        self.whole = whole
        self.page_bytes_max = page_bytes_max
        self.hash_values = hash_values
        self.goes_on = goes_on
        self.bytes_before = bytes_before

    @property
    def family(self) -> Family:
        """The column family of the entries: local indexes have their own."""
        return "items" if self.index is None or self.index.is_global else "indexes"

    @property
    def count_only(self) -> bool:
        """Whether the answer carries no items."""
        return self.select == "COUNT"

    def partition_key(self) -> bytes:
        """Return the prefix of a Query's stored keys, or for a local index that of its items."""
        index = self.index if self.family == "items" else None
        return keys.layout(self.table, index).collection(self.hash_values)

    def is_whole(self) -> bool:
        """Return whether entries are answered as they are stored, and nothing beside."""
        return (
            self.filter is None
            and self.projection is None
            and self.limit is None
            and self.select != "COUNT"
            and self.return_consumed_capacity == "NONE"
            and not self.fetch_base
            and not self.interleaved
        )

    def seek(self, key: bytes) -> bytes | None:
        """Return None if this entry belongs to the scanned local index, or else the key to seek.

        Only for an `interleaved` read. The answer always lies past `key`, so the walk moves on; it
        may lie past the end of the range. There is at most one seek per place in the hash space
        beside the entries of the index itself.
        """
        assert self.interleaved and self.index is not None
        found = local_index_of(key)
        wanted = self.index.identifier
        if found == wanted:
            return None
        prefix = key[:PREFIX_BYTES]
        if found > wanted:
            place = hash_of(key) + 1
            if place == HASH_SPACE:
                return self.ranges[-1][1]
            prefix = key[:IDENTIFIER_BYTES] + place.to_bytes(PREFIX_BYTES - IDENTIFIER_BYTES, "big")
        return prefix + wanted.to_bytes(IDENTIFIER_BYTES, "big")

    def base_key(self, payload: bytes) -> bytes:
        """Return the stored key of the item that an index entry, given by its JSON, stands for."""
        return keys.item_key(self.table, orjson.loads(payload))

    def units(self, bytes_read: int) -> float:
        """Return the read units of these bytes. A global index's page is rounded only once."""
        is_strong, before = self.consistent_read, self.bytes_before
        if before is None or not self.goes_on:
            return capacity.read_units(bytes_read, is_strong)
        paid = capacity.read_units(before, is_strong)
        return capacity.read_units(before + bytes_read, is_strong) - paid

    def consumed_capacity(
        self, bytes_read: int, fetched_units: float = 0.0
    ) -> dict[str, Any] | None:
        """Return the ConsumedCapacity of a page of `bytes_read`, or None if not asked for.

        The bytes of a page are summed, then rounded once. An index pays for its own entries; the
        table pays `fetched_units` for the items fetched (AWS: "Query", "Local secondary indexes").
        """
        mode = self.return_consumed_capacity
        if mode == "NONE":
            return None
        units = self.units(bytes_read)
        if self.index is None:
            return capacity.consumed(self.table_name, mode, units)
        by_index = {self.index.name: units}
        if self.index.is_global:
            return capacity.consumed(self.table_name, mode, 0.0, global_units=by_index)
        return capacity.consumed(self.table_name, mode, fetched_units, local_units=by_index)


def find_index(
    table: Table, name: str | None, consistent_read: bool, operation: str
) -> Index | None:
    """Return the index that a Query or Scan names, or None for the table itself.

    Raises ValidationException for an index that is not there, does not hold all its entries yet, or
    cannot be read consistently.
    """
    if name is None:
        return None
    index = table.index(name)
    if index is None or index.status == "DELETING" or index.backfilling is False:
        raise ValidationException(NO_INDEX + name)
    if index.vector is not None:
        raise ValidationException(f"{operation} operation not supported on this index type.")
    if index.status == "CREATING":
        raise ValidationException(f"Cannot read from backfilling global secondary index: {name}")
    if consistent_read and index.is_global:
        raise ValidationException("Consistent reads are not supported on global secondary indexes")
    return index


def after(ranges: list[keys.Range], position: bytes, reverse: bool) -> list[keys.Range] | None:
    """Return what is left of `ranges`, given in walking order, behind the stored key `position`.

    The position itself is excluded and need not exist. None if it lies in none of the ranges.
    """
    for number, (start, end) in enumerate(ranges):
        if start <= position < end:
            rest = (start, position) if reverse else (position + b"\x00", end)
            return [rest, *ranges[number + 1 :]]
    return None
