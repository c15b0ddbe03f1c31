"""The requests of a check to the partitions of a table and of its indexes. All may be repeated."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from typing import Any, Final, Literal, NamedTuple

from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import ServiceUnavailable
from stator_core.features.checks import entries
from stator_core.features.checks.entries import Observation, from_rows, to_rows
from stator_core.features.checks.spans import Reached, Span
from stator_core.json_types import Members
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Index, Table
from stator_node.pending import side_by_side
from stator_node.scheduler import running_scheduler

# Each is a method of `Steps`.
Verb = Literal["scan", "read_entries", "read_items", "verify", "delivered", "reset", "rewrite"]
REPAIRS: Final = frozenset(("reset", "rewrite"))
# For each hash that a partition was asked by: its id, and the timestamp up to which it must
# deliver.
Marks = dict[str, Any]


class Regroup(Exception):
    """The keys of a request lie in several partitions by now."""


class Scanned(NamedTuple):
    """One step through a span. `found` are suspect entries, or for a Region's span all items."""

    found: list[Observation]
    compared: int
    reached: Reached

    def to_json(self) -> Members:
        reached = [each.hex() for each in self.reached]
        return {"rows": to_rows(self.found), "compared": self.compared, "reached": reached}

    @classmethod
    def from_json(cls, members: Members) -> Scanned:
        reached = Reached(*map(bytes.fromhex, members["reached"]))
        return cls(from_rows(members["rows"]), members["compared"], reached)


class Calls(ABC):
    """All requests raise DynamoDBError, whose message says what stands in the way."""

    feeds_indexes: bool  # whether global indexes follow the feed, and so may lag

    @abstractmethod
    def partition_of(self, key: bytes) -> object:
        """Return what is equal for keys that are believed to lie in one partition."""

    @abstractmethod
    async def send(self, table: Table, keys: Sequence[bytes], verb: Verb, body: Members) -> Members:
        """Ask the leader of the partition that holds these keys. Raises Regroup."""

    async def scan(self, table: Table, span: Span, indexes: Collection[int], limit: int) -> Scanned:
        """Make about `limit` comparisons from the span's start, within one partition."""
        body = {"span": span.to_row(), "indexes": [*indexes], "limit": limit}
        return Scanned.from_json(await self.send(table, [span.start], "scan", body))

    async def at_keys(
        self, table: Table, verb: Verb, rows: Sequence[Observation]
    ) -> list[Observation]:
        """Send each row to the partition of its own key. The answers come in any order."""
        return await self._scatter(table, verb, rows, lambda key: key)

    async def at_items(
        self, table: Table, verb: Verb, rows: Sequence[Observation]
    ) -> list[Observation]:
        """Send each entry to the partition of its item."""

        def route(key: bytes) -> bytes:
            index = index_of(table, entries.index_identifier(table, key))
            return entries.item_key_of(table, index, key) if index.is_global else key

        return await self._scatter(table, verb, rows, route)

    async def _scatter(
        self, table: Table, verb: Verb, rows: Sequence[Observation], route: Callable[[bytes], bytes]
    ) -> list[Observation]:
        groups: dict[object, dict[Observation, bytes]] = {}
        give_way = running_scheduler().give_way
        for row in rows:
            await give_way(WorkClass.HOUSEKEEPING)
            key = route(row.key)
            groups.setdefault(self.partition_of(key), {})[row] = key

        async def ask(group: dict[Observation, bytes]) -> list[Observation]:
            await give_way(WorkClass.HOUSEKEEPING)
            try:
                answer = await self.send(table, [*group.values()], verb, {"rows": to_rows(group)})
            except Regroup:
                return await self._scatter(table, verb, [*group], route)
            await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)
            return from_rows(answer.get("rows", ()))

        return [row for part in await side_by_side(map(ask, groups.values())) for row in part]

    async def is_delivered(self, table: Table, consumers: Collection[str], marks: Marks) -> bool:
        """Return whether the consumers have all changes from before the first call with `marks`.

        It goes from the highest hash down, because a split leaves the feed in the lower half.
        """
        end, is_all = HASH_SPACE, True
        while end:
            key = place_key(table.identifier, end - 1)
            body = {"key": key.hex(), "consumers": [*consumers], "mark": marks.get(str(end))}
            answer = await self.send(table, [key], "delivered", body)
            marks[str(end)] = answer["mark"]
            end, is_all = answer["start"], is_all and answer["is_delivered"]
        return is_all


def index_of(table: Table, identifier: int) -> Index:
    """Return the index with this identifier.

    Raises ServiceUnavailable if it is gone, or if this description lacks it so far.
    """
    for index in table.indexes:
        if index.identifier == identifier and index.status != "DELETING":
            return index
    raise ServiceUnavailable(f"The indexes of table {table.name} are being changed")
