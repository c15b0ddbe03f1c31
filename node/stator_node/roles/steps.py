"""What `stator local` does as its own client, after it listens and before it says that it is ready.

`LocalSettings.steps` run in their order, in one process as with three zones. Their requests pass
every stage of the gateway as an administrator's do, so they are checked, counted and audited. They
are not signed, because with `--access` this process need not know any administrator's key.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from typing import Any, Final

import orjson

from stator_core.engine.throttling.refusals import THROTTLED
from stator_core.errors import DynamoDBError, InternalServerError, ServiceUnavailable
from stator_core.limits import BATCH_WRITE_REQUESTS_MAX
from stator_core.model.values.item import Item
from stator_core.requests.items.batch_write_item import SKIP_VIOLATIONS
from stator_node.batch_writes import FIRST_PAUSE_SECONDS, PAUSE_SECONDS_MAX, write_batch
from stator_node.interfaces import Caller, Executor, ItemStore, StorageFailed
from stator_node.pending import as_pending, doubling_pauses, side_by_side
from stator_node.roles.role import CannotStart

logger = logging.getLogger(__name__)

BATCHES_AT_ONCE: Final = 8
FAILURES_MAX: Final = 10  # of one batch, while a cluster answers with errors of its own


class OwnClient:
    """Asks the gateway of this process. `unsynced` is the store, if writes do not wait for it."""

    def __init__(self, front: Executor, caller: Caller, unsynced: ItemStore | None = None) -> None:
        self._front, self._caller, self._unsynced = front, caller, unsynced

    def sync(self) -> None:
        """Make every write durable that has been answered. Raises CannotStart."""
        try:
            if self._unsynced is not None:
                self._unsynced.sync()
        except StorageFailed as error:
            raise CannotStart(f"cannot sync the data directory: {error}") from error

    async def call(self, operation: str, members: Mapping[str, Any]) -> dict[str, Any]:
        """Execute one request, and return its answer. Raises DynamoDBError."""
        await asyncio.sleep(0)  # An answer may come at once, and signals need the event loop.
        body = orjson.loads(orjson.dumps(members))  # Parsers change a body in place.
        answer = self._front.execute(operation, body, self._caller)
        text: bytes = await as_pending(answer)
        parsed: dict[str, Any] = orjson.loads(text)
        return parsed

    async def _send_batch(self, body: dict[str, Any]) -> Any:
        """Retry a server's error a few times. A throttled batch is returned as unprocessed."""
        pauses = doubling_pauses(FIRST_PAUSE_SECONDS, PAUSE_SECONDS_MAX)
        failures = 0
        while True:
            try:
                return await self.call("BatchWriteItem", body | {SKIP_VIOLATIONS: True})
            except THROTTLED:
                return {"UnprocessedItems": body["RequestItems"]}
            except InternalServerError, ServiceUnavailable:
                if (failures := failures + 1) == FAILURES_MAX:
                    raise
            await asyncio.sleep(next(pauses))

    async def put_items(self, table: str, items: Iterable[Item]) -> int:
        """Write items, which have different keys, into an ACTIVE table. Return their number.

        One that does not fit an index stays out of it. This goes on for as long as the table is
        throttled, and says so once. Raises CannotStart.
        """
        batches, is_throttled = _batches(items), False

        async def pause(seconds: float) -> None:
            nonlocal is_throttled
            if not is_throttled:
                is_throttled = True
                logger.info("%s is throttled: it is filled as fast as its units allow", table)
            await asyncio.sleep(seconds)

        async def write(writes: list[Any]) -> None:
            await write_batch(self._send_batch, table, writes, pause)

        async def write_some() -> int:
            count = 0
            for batch in batches:
                await write(batch)
                count += len(batch)
            return count

        try:
            return sum(await side_by_side(write_some() for _ in range(BATCHES_AT_ONCE)))
        except DynamoDBError as error:
            raise CannotStart(f"cannot put items into {table}: {told(error)}") from error


# It raises CannotStart, which ends the process with that text and the exit code 1.
Step = Callable[[OwnClient], Awaitable[object]]


async def run_steps(steps: Iterable[Step], client: OwnClient) -> None:
    """Run the steps. Raises CannotStart, also for a refusal that a step has not explained."""
    try:
        for step in steps:
            await step(client)
    except DynamoDBError as error:
        raise CannotStart(f"a request of the start was refused: {told(error)}") from error


def told(error: DynamoDBError) -> str:
    return f"{error.name()}: {error.message}" if error.message else error.name()


def _batches(items: Iterable[Item]) -> Iterator[list[Any]]:
    writes = ({"PutRequest": {"Item": item}} for item in items)
    while batch := list(itertools.islice(writes, BATCH_WRITE_REQUESTS_MAX)):
        yield batch
