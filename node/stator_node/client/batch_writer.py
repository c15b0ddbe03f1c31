"""Puts and deletes any number of items in batches. `batches.py` decides what is sent when.

Each write that a writer has taken is either written, or listed in one BatchWriteFailed.

A writer holds a bounded number of writes, and then `put` waits. The end of its block flushes, also
after an exception of the application. Only an interruption does not wait for the rest: it gets a
note that says how many writes may be missing.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextvars
import threading
from collections.abc import Callable, Mapping, Sequence
from types import TracebackType
from typing import Any, Literal, NamedTuple, Self

from stator_node.client import plans
from stator_node.client.batches import Batch, Write, WriteQueue, identity_of, write_batch
from stator_node.client.checks import checked_item, checked_list
from stator_node.client.codec import json_of
from stator_node.client.plain import from_item, to_item
from stator_node.client.plans import AsyncCall, BlockingCall, Call, Plan
from stator_node.client.wrong_values import NotInContract

INTERRUPTIONS = (asyncio.CancelledError, KeyboardInterrupt)


class Unwritten(NamedTuple):
    """A write as it was given: the writer's method, and its item or key."""

    action: Literal["put", "delete"]
    item: dict[str, Any]


class BatchWriteFailed(Exception):
    """A batch has failed with the error that is this one's `__cause__`.

    `unwritten` has every write that is not known to be written, with those of each key in order.
    The writer has forgotten them.
    """

    def __init__(self, message: str, unwritten: Sequence[Unwritten] = ()) -> None:
        super().__init__(message)
        self.unwritten = list(unwritten)


class _Writer:
    """All of a writer but how it starts a batch, and how it waits for one."""

    def __init__(self, table_name: str, key_names: Sequence[str] | None, *, is_plain: bool) -> None:
        self._table_name = table_name
        self._key_names = tuple(checked_list(str, key_names or (), "a list of key names"))
        self._is_plain = is_plain
        self._is_open = False
        self._queue = WriteQueue()
        self._under_way: dict[Any, Batch] = {}  # by its task or future

    def _open(self) -> Plan[None]:
        if not self._key_names:
            answer = yield Call("DescribeTable", {"TableName": self._table_name})
            self._key_names = tuple(key["AttributeName"] for key in answer["Table"]["KeySchema"])
        self._is_open = True

    def _add(self, action: Literal["put", "delete"], given: Mapping[str, Any]) -> None:
        if not self._is_open:
            raise RuntimeError("use the batch writer in a `with` block, whose end sends the rest")
        try:
            item = checked_item(to_item(given) if self._is_plain else given)
            write = Write(action, item, identity_of(item, self._key_names), len(json_of(item)))
        except NotInContract as error:
            raise error.under("item" if action == "put" else "key") from None
        self._queue.add(write)

    def _must_wait(self, start: Callable[[Batch, Plan[None]], None], *, is_flush: bool) -> bool:
        """Note the batches that have ended, and start those that are due."""
        for future in [future for future in self._under_way if future.done()]:
            error = asyncio.CancelledError() if future.cancelled() else future.exception()
            self._queue.end(self._under_way.pop(future), error)
        while (batch := self._queue.take(is_flush=is_flush)) is not None:
            start(batch, write_batch(self._table_name, self._key_names, batch))
        if self._queue.must_wait(is_flush=is_flush):
            return True
        if self._queue.error is None:
            return False
        failed, self._queue = self._queue, WriteQueue()
        unwritten = [
            Unwritten(write.action, from_item(write.item) if self._is_plain else write.item)
            for write in failed.unwritten()
        ]
        raise BatchWriteFailed(
            f"{len(unwritten)} writes to {self._table_name} may not have happened, which this "
            f"error's `unwritten` lists: {failed.error!r}",
            unwritten,
        ) from failed.error

    def _abandon(self, interruption: BaseException) -> None:
        """Drop what is held, since a cancelled task or an interrupted program must not wait."""
        count = len(self._queue.unwritten())
        for future, batch in self._under_way.items():
            future.cancel()
            count += len(batch.unwritten)
        self._under_way, self._queue = {}, WriteQueue()
        if count:
            interruption.add_note(f"{count} writes to {self._table_name} may not have happened")


class BatchWriter[Item: Mapping[str, Any]](_Writer):
    """Writes to one table in batches, within `async with`. Tasks may share it.

    `put` and `delete` return before the write is done, and wait only while the writer is full.
    They, `flush` and the end of the block raise BatchWriteFailed once a batch has failed.
    """

    def __init__(
        self, call: AsyncCall, table_name: str, key_names: Sequence[str] | None, *, is_plain: bool
    ) -> None:
        super().__init__(table_name, key_names, is_plain=is_plain)
        self._call = call
        self._lock = asyncio.Lock()

    async def put(self, item: Item) -> None:
        """Create an item, or replace the one that has its key."""
        async with self._lock:
            self._add("put", item)
            await self._send(is_flush=False)

    async def delete(self, key: Item) -> None:
        """Delete an item by its key."""
        async with self._lock:
            self._add("delete", key)
            await self._send(is_flush=False)

    async def flush(self) -> None:
        """Wait until every write so far is done."""
        async with self._lock:
            await self._send(is_flush=True)

    async def __aenter__(self) -> Self:
        await plans.run(self._call, self._open())
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._is_open = False
        if isinstance(error, INTERRUPTIONS):
            self._abandon(error)
            return
        try:
            await self.flush()
        except INTERRUPTIONS as interruption:
            self._abandon(interruption)
            raise

    async def _send(self, *, is_flush: bool) -> None:
        while self._must_wait(self._start, is_flush=is_flush):
            await asyncio.wait(self._under_way, return_when=asyncio.FIRST_COMPLETED)

    def _start(self, batch: Batch, plan: Plan[None]) -> None:
        self._under_way[asyncio.create_task(plans.run(self._call, plan))] = batch


class BlockingBatchWriter[Item: Mapping[str, Any]](_Writer):
    """Writes to one table in batches, within `with`. Threads may share it.

    `put` and `delete` return before the write is done, and wait only while the writer is full.
    They, `flush` and the end of the block raise BatchWriteFailed once a batch has failed.
    """

    def __init__(
        self,
        call: BlockingCall,
        table_name: str,
        key_names: Sequence[str] | None,
        *,
        is_plain: bool,
    ) -> None:
        super().__init__(table_name, key_names, is_plain=is_plain)
        self._call = call
        self._lock = threading.Lock()

    def put(self, item: Item) -> None:
        """Create an item, or replace the one that has its key."""
        with self._lock:
            self._add("put", item)
            self._send(is_flush=False)

    def delete(self, key: Item) -> None:
        """Delete an item by its key."""
        with self._lock:
            self._add("delete", key)
            self._send(is_flush=False)

    def flush(self) -> None:
        """Wait until every write so far is done."""
        with self._lock:
            self._send(is_flush=True)

    def __enter__(self) -> Self:
        plans.run_blocking(self._call, self._open())
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._is_open = False
        if isinstance(error, INTERRUPTIONS):
            self._abandon(error)
            return
        try:
            self.flush()
        except INTERRUPTIONS as interruption:
            self._abandon(interruption)
            raise

    def _send(self, *, is_flush: bool) -> None:
        while self._must_wait(self._start, is_flush=is_flush):
            concurrent.futures.wait(self._under_way, return_when=concurrent.futures.FIRST_COMPLETED)

    def _start(self, batch: Batch, plan: Plan[None]) -> None:
        """Give the batch a thread. A pool would refuse it once the main thread has ended."""
        future: concurrent.futures.Future[None] = concurrent.futures.Future()
        future.set_running_or_notify_cancel()
        self._under_way[future] = batch
        context = contextvars.copy_context()  # It has the caller's span.

        def run() -> None:
            try:
                context.run(plans.run_blocking, self._call, plan)
            except BaseException as error:  # noqa: BLE001  # BatchWriteFailed has it.
                future.set_exception(error)
            else:
                future.set_result(None)

        try:
            threading.Thread(target=run, name="stator-batch", daemon=True).start()
        except RuntimeError as error:
            future.set_exception(error)
