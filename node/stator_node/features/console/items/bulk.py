"""Reads and writes many items, a few requests at a time. What is throttled is tried again."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import orjson

from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.json_types import Json
from stator_core.limits import BATCH_GET_KEYS_MAX, BATCH_WRITE_REQUESTS_MAX
from stator_core.model.values.item import Item
from stator_node.batch_writes import unprocessed, write_batch
from stator_node.features.console.client.api import Api, Problem, Refused
from stator_node.features.console.items import saving
from stator_node.features.console.items.paging import units_of
from stator_node.item_files.schemas import Schema, texts_of
from stator_node.pending import side_by_side

REQUESTS_AT_ONCE: Final = 8
BATCH_BYTES_MAX: Final = 1 << 20
PAGE_ITEMS_MAX: Final = 1000  # A megabyte of small items would take a hundred in memory.
PAUSES: Final = (0.05, 0.1, 0.2, 0.5, *[1.0] * 5, *[5.0] * 60)  # seconds; five minutes in all
_THROTTLED: Final = frozenset(each.name() for each in THROTTLED)


@dataclass(slots=True)
class Bulk:
    """One job on a table. It counts the items that are `done`, and those `skipped` as existing.

    A delete counts those that were `gone` already, and lists the labels of those that stay because
    they have `changed`.
    """

    api: Api
    schema: Schema
    done: int = 0
    skipped: int = 0
    gone: int = 0
    changed: list[str] = field(default_factory=list)
    read_units: float = 0
    write_units: float = 0
    is_throttled: bool = False

    async def pages(self, operation: str, request: Json) -> AsyncIterator[list[Item]]:
        request = request | {"Limit": PAGE_ITEMS_MAX}
        while True:
            answer = await self._ask(operation, request)
            self.read_units += units_of(answer)
            yield answer["Items"]
            if "LastEvaluatedKey" not in answer:
                return
            request = request | {"ExclusiveStartKey": answer["LastEvaluatedKey"]}

    async def with_stored(
        self, items: Iterable[Item]
    ) -> AsyncIterator[list[tuple[Item, Item | None]]]:
        """Yield the items in batches, each with the item that the table has under its key."""
        table, keys, waiting = self.schema.table, self.schema.keys, iter(items)
        while batch := list(itertools.islice(waiting, BATCH_GET_KEYS_MAX)):
            found: dict[tuple[str, ...], Item] = {}
            wanted = {"Keys": [self.schema.key_of(each) for each in batch], "ConsistentRead": True}
            for tries in itertools.count():  # An answer has at least one item, so this ends.
                answer = await self._ask("BatchGetItem", {"RequestItems": {table: wanted}})
                self.read_units += units_of(answer)
                for each in answer["Responses"].get(table, ()):
                    found[tuple(texts_of(keys, each))] = each
                if not (wanted := answer.get("UnprocessedKeys", {}).get(table)):
                    break
                await asyncio.sleep(PAUSES[min(tries, 4)])
            yield [(each, found.get(tuple(texts_of(keys, each)))) for each in batch]

    async def empty(self) -> None:
        names = {f"#{at}": key.name for at, key in enumerate(self.schema.keys)}
        request = {
            "TableName": self.schema.table,
            "ProjectionExpression": ", ".join(names),
            "ExpressionAttributeNames": names,
            "ConsistentRead": True,
        }
        async for keys in self.pages("Scan", request):
            await _each(self._write, _batches({"DeleteRequest": {"Key": key}} for key in keys))

    async def delete(
        self, keys: Iterable[Item], digests: Collection[str], names: Collection[str]
    ) -> None:
        """Delete each item that is still as the page showed it.

        `digests` are of the page's items. `names` are the attributes that the page could show, or
        empty if it could show all.
        """

        async def delete_one(key: Item) -> None:
            found, units = await saving.fetch(self._patiently, self.schema, key)
            self.read_units += units
            try:
                if found is None or saving.digest_of(found, names) not in digests:
                    raise saving.Conflict(found)
                units = await saving.delete(self._patiently, self.schema, found)
            except saving.Conflict as conflict:
                if conflict.found is None:
                    self.gone += 1
                else:
                    self.changed.append(self.schema.label_of(key))
            else:
                self.write_units += units
                self.done += 1

        await _each(delete_one, keys)

    async def put(self, items: Iterable[Item]) -> None:
        await _each(self._write, _batches({"PutRequest": {"Item": item}} for item in items))

    async def put_new(self, items: Iterable[Item]) -> None:
        await _each(self._put_new, items)

    async def _put_new(self, item: Item) -> None:
        try:
            self._count(await self._ask("PutItem", saving.put_if_new(self.schema, item)), 1)
        except Refused as refused:
            if refused.code != "ConditionalCheckFailedException":
                raise
            self.skipped += 1

    async def _write(self, writes: list[Json]) -> None:
        table = self.schema.table

        async def send(body: Json) -> Json:
            answer = await self._ask("BatchWriteItem", body)
            self._count(answer, len(body["RequestItems"][table]) - len(unprocessed(answer, table)))
            return answer

        await write_batch(send, table, writes, self._pause)

    def _count(self, answer: Json, items: int) -> None:
        self.write_units += units_of(answer)
        self.done += items

    async def _ask(self, operation: str, request: Json) -> Json:
        return await self._patiently(operation, **request, ReturnConsumedCapacity="TOTAL")

    async def _patiently(self, operation: str, /, **members: Any) -> Json:
        pauses = iter(PAUSES)
        while True:
            try:
                return await self.api(operation, **members)
            except Refused as refused:
                if refused.code not in _THROTTLED or (pause := next(pauses, None)) is None:
                    raise
            await self._pause(pause)

    async def _pause(self, seconds: float) -> None:
        self.is_throttled = True
        await asyncio.sleep(seconds)


async def _each[Work](do: Callable[[Work], Awaitable[None]], work: Iterable[Work]) -> None:
    """Call `do` for all the work, a few at a time.

    After a problem nothing more is begun, but what is under way is finished, so that the counts are
    right.
    """
    waiting = iter(work)
    problems: list[Problem] = []

    async def go_on() -> None:
        try:
            for each in waiting:
                await do(each)
                if problems:
                    return
        except Problem as problem:
            problems.append(problem)

    await side_by_side(go_on() for _ in range(REQUESTS_AT_ONCE))
    if problems:
        raise problems[0]


def _batches(writes: Iterable[Json]) -> Iterator[list[Json]]:
    batch: list[Json] = []
    size = 0
    for write in writes:
        batch.append(write)
        size += len(orjson.dumps(write))
        if len(batch) == BATCH_WRITE_REQUESTS_MAX or size > BATCH_BYTES_MAX:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
