"""Decides which writes travel together and when, and resends what a batch has left undone.

A key is in at most one batch that is under way, and its writes leave in the order in which they
came. So several batches may be under way, and end in any order.
"""

from __future__ import annotations

import random
import time
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass
from decimal import Decimal, InvalidOperation
from typing import Any, Literal, NamedTuple

from stator_core.limits import BATCH_WRITE_REQUESTS_MAX
from stator_node.client.calls import THROTTLES
from stator_node.client.plans import Call, Plan
from stator_node.client.retries import RetryPolicy
from stator_node.client.wrong_values import NotInContract

# Far below DynamoDB's 16 MB, so that a batch passes a proxy: nginx takes 1 MiB by default.
BATCH_BYTES_MAX = 1_000_000
BATCHES_UNDER_WAY_MAX = 8
HELD_WRITES_MAX = 2 * BATCHES_UNDER_WAY_MAX * BATCH_WRITE_REQUESTS_MAX
HELD_BYTES_MAX = 2 * BATCHES_UNDER_WAY_MAX * BATCH_BYTES_MAX
STALLED_SECONDS_MAX = 300.0
UNPROCESSED = {"BatchGetItem": "UnprocessedKeys", "BatchWriteItem": "UnprocessedItems"}


def until_processed(
    operation: str,
    request_items: dict[str, Any],
    take: Callable[[dict[str, Any]], None],
    timeout_seconds: float | None = None,
    now: Callable[[], float] = time.monotonic,
) -> Plan[None]:
    """Send a batch and then its rest, and pass each answer to `take`.

    A throttled table only slows this down. It ends with an error once nothing was processed for
    `timeout_seconds`, or else for five minutes.
    """
    patience = STALLED_SECONDS_MAX if timeout_seconds is None else timeout_seconds
    failures, progressed_at = 0, now()
    while True:
        throttle, rest = None, request_items
        try:
            answer = yield Call(operation, {"RequestItems": request_items}, timeout_seconds)
        except THROTTLES as error:
            throttle = error
        else:
            take(answer)
            rest = answer[UNPROCESSED[operation]]
        if not rest:
            return
        if rest != request_items:
            failures, progressed_at = 0, now()
        elif now() - progressed_at >= patience:
            raise throttle or TimeoutError(f"{operation} has processed nothing for {patience:g} s")
        failures, request_items = failures + 1, rest
        yield RetryPolicy().pause_seconds(failures, random.random())


def identity_of(item: Mapping[str, Any], key_names: Iterable[str]) -> Hashable:
    """Return what two items have alike exactly if their keys are the same."""
    for name in key_names:
        if name not in item:
            raise NotInContract(f"the key attribute {name!r} is missing")
    return tuple(_identity_of_value(name, item[name]) for name in key_names)


def _identity_of_value(name: str, value: Mapping[str, Any]) -> Hashable:
    [(kind, content)] = value.items()
    if kind in ("S", "B"):
        return kind, content
    if kind == "N":
        try:
            if (number := Decimal(content)).is_finite():
                return number  # "1" and "1.0" are one key.
        except InvalidOperation:
            pass
    raise NotInContract(f"the key attribute {name!r} must be a string, a number or binary")


class Write(NamedTuple):
    action: Literal["put", "delete"]
    item: dict[str, Any]  # the key, for a delete
    identity: Hashable
    json_bytes: int

    def request(self) -> dict[str, Any]:
        if self.action == "put":
            return {"PutRequest": {"Item": self.item}}
        return {"DeleteRequest": {"Key": self.item}}


@dataclass(slots=True)
class Batch:
    writes: list[Write]
    unwritten: list[Write]


def write_batch(table_name: str, key_names: tuple[str, ...], batch: Batch) -> Plan[None]:
    """Write a batch. If that fails, `batch.unwritten` has what is not known to be written."""

    def take(answer: dict[str, Any]) -> None:
        left = set()
        for request in answer["UnprocessedItems"].get(table_name, ()):
            put = request.get("PutRequest")
            left.add(
                identity_of(put["Item"] if put else request["DeleteRequest"]["Key"], key_names)
            )
        batch.unwritten = [write for write in batch.unwritten if write.identity in left]

    requests = [write.request() for write in batch.writes]
    return until_processed("BatchWriteItem", {table_name: requests}, take)


class WriteQueue:
    """The writes that a batch writer has taken, until they are written.

    After a batch has failed, no other begins.
    """

    def __init__(self) -> None:
        self._held_writes = 0
        self.error: BaseException | None = None  # of the first batch that failed
        self._held_bytes = 0
        self._batches_under_way = 0
        # A key is here until its last write has ended. One that is under way is not in its deque.
        self._waiting: dict[Hashable, deque[Write]] = {}
        self._free_keys: deque[Hashable] = deque()  # those with writes, of which none is under way
        self._failed: list[Write] = []

    def add(self, write: Write) -> None:
        if write.identity not in self._waiting:
            self._waiting[write.identity] = deque()
            self._free_keys.append(write.identity)
        self._waiting[write.identity].append(write)
        self._held_writes += 1
        self._held_bytes += write.json_bytes

    def take(self, *, is_flush: bool) -> Batch | None:
        """Return a batch to send now. It has fewer than 25 writes only if waiting cannot help."""
        if self.error is not None or self._batches_under_way == BATCHES_UNDER_WAY_MAX:
            return None
        wanted = 1 if is_flush or self._is_full() else BATCH_WRITE_REQUESTS_MAX
        if len(self._free_keys) < wanted:
            return None
        writes: list[Write] = []
        room = BATCH_BYTES_MAX
        while self._free_keys and len(writes) < BATCH_WRITE_REQUESTS_MAX:
            room -= self._waiting[self._free_keys[0]][0].json_bytes
            if writes and room < 0:
                break
            writes.append(self._waiting[self._free_keys.popleft()].popleft())
        self._batches_under_way += 1
        return Batch(writes, writes)

    def end(self, batch: Batch, error: BaseException | None) -> None:
        self._batches_under_way -= 1
        if error is not None:
            self.error = self.error or error
            self._failed += batch.unwritten
        for write in batch.writes:
            self._held_writes -= 1
            self._held_bytes -= write.json_bytes
            if self._waiting[write.identity]:
                self._free_keys.append(write.identity)
            else:
                del self._waiting[write.identity]

    def must_wait(self, *, is_flush: bool) -> bool:
        """Return whether the application must wait for a batch that is under way."""
        return self._batches_under_way > 0 and (
            is_flush or self._is_full() or self.error is not None
        )

    def unwritten(self) -> list[Write]:
        """Return the writes that failed and that wait, with those of each key in order."""
        return [*self._failed, *(write for writes in self._waiting.values() for write in writes)]

    def _is_full(self) -> bool:
        return self._held_writes >= HELD_WRITES_MAX or self._held_bytes >= HELD_BYTES_MAX
