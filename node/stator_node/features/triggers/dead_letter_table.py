"""Writes, reads and deletes dead letters by ordinary requests. Everything raises DynamoDBError.

These begin behind the authorizer: no policy stops them, and they are not audited.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any

import orjson

from stator_core.errors import ResourceNotFoundException, ThrottlingException
from stator_core.features.triggers import dead_letters
from stator_core.features.triggers.attempts import GivenUp
from stator_core.features.triggers.dead_letters import Letter
from stator_core.json_types import Json
from stator_core.limits import BATCH_WRITE_REQUESTS_MAX
from stator_core.model.values.item import Item
from stator_node.batch_writes import write_batch
from stator_node.interfaces import Clock
from stator_node.pending import Pending, answer_to

READ_BYTES_MAX = 4 << 20
TRIES_MAX = 20
RETRY_SECONDS = 0.1

Execute = Callable[[str, Json], bytes | Pending[bytes]]


class DeadLetterTables:
    """Accesses the tables of dead letters by their names."""

    def __init__(self, execute: Execute, clock: Clock) -> None:
        self._execute = execute
        self._clock = clock

    async def put(self, name: str, uuid: str, given_up: GivenUp) -> None:
        items = dead_letters.items_of(uuid, given_up, self._clock.now())
        await self._write(name, [{"PutRequest": {"Item": each}} for each in items])

    async def delete(self, names: Sequence[str], letters: Iterable[Letter]) -> None:
        writes = [{"DeleteRequest": {"Key": key}} for each in letters for key in each.keys]
        for name in names:
            await self._write(name, writes)

    async def read(
        self, names: Sequence[str], uuid: str, after: str, limit: int
    ) -> tuple[list[Letter], str]:
        """Return the oldest letters after a marker, and the next marker, which is "" at the end."""
        pages = [await self._page(name, uuid, after, limit) for name in names]
        letters = {letter.marker: letter for page, _ in pages for letter in page}
        markers, ends = sorted(letters), [end for _, end in pages if end]
        end = min(ends + markers[limit - 1 : -1], default="")
        return [letters[marker] for marker in markers if not end or marker <= end], end

    async def _page(self, name: str, uuid: str, after: str, limit: int) -> tuple[list[Letter], str]:
        items: list[Item] = []
        letters: list[Letter] = []
        last = after
        while True:
            try:
                page = await self._ask("Query", _query(name, uuid, last, limit + 1))
            except ResourceNotFoundException:
                return [], ""
            items += page["Items"]
            letters = [*dead_letters.letters_in(items)]
            size = sum(len(each.record.json) for each in letters)
            if "LastEvaluatedKey" not in page and len(letters) <= limit:
                return letters, ""
            if len(letters) >= limit or size >= READ_BYTES_MAX:
                return letters[:limit], letters[:limit][-1].marker
            last = page["LastEvaluatedKey"]["letter"]["S"]

    async def item_of(self, source: str, letter: Letter) -> Item | None:
        """Return the item of the source table that a letter is about, as it is now."""
        key = orjson.loads(letter.record.json)["dynamodb"]["Keys"]
        found = await self._ask(
            "GetItem", {"TableName": source, "Key": key, "ConsistentRead": True}
        )
        item: Item | None = found.get("Item")
        return item

    async def _write(self, name: str, writes: list[Json]) -> None:
        tries = itertools.count(1)

        async def pause(_: float) -> None:
            if next(tries) == TRIES_MAX:  # The deliverer must not wait for long.
                raise ThrottlingException(f"{name} is throttled")
            await asyncio.sleep(RETRY_SECONDS)

        for at in range(0, len(writes), BATCH_WRITE_REQUESTS_MAX):
            batch = writes[at : at + BATCH_WRITE_REQUESTS_MAX]
            await write_batch(partial(self._ask, "BatchWriteItem"), name, batch, pause)

    async def _ask(self, operation: str, body: Json) -> Any:
        return orjson.loads(await answer_to(self._execute(operation, body)))


def _query(name: str, uuid: str, after: str, limit: int) -> Json:
    return {
        "TableName": name,
        "KeyConditionExpression": "#t = :t AND letter > :after",
        "ExpressionAttributeNames": {"#t": "trigger"},
        "ExpressionAttributeValues": {":t": {"S": uuid}, ":after": {"S": after or " "}},
        "ConsistentRead": True,
        "Limit": limit,
    }
