"""Reads a table's items within a rate of units, and writes them in batches."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor
from typing import Any, Final

from stator_core.engine.throttling.allowance import Allowance, Limit
from stator_core.engine.throttling.bucket import Bucket
from stator_core.features.migration import changes, comparison, definition
from stator_core.features.migration.changes import Changes, Key
from stator_core.features.migration.definition import Description
from stator_core.features.migration.failure import NeedsDecision
from stator_core.features.migration.progress import Part
from stator_core.limits import BATCH_GET_KEYS_MAX, BATCH_WRITE_REQUESTS_MAX
from stator_core.model.values.item import Item
from stator_core.requests.items.batch_write_item import SKIP_VIOLATIONS
from stator_node.features.migration.endpoint import Endpoint, Refused, pauses

PAGE_ITEMS_MAX: Final = 1000
SHOWN_WAIT_SECONDS: Final = 2.0  # for units. A shorter wait is the usual pace.


def slices[T](whole: Sequence[T], length: int) -> Iterator[Sequence[T]]:
    return (whole[start : start + length] for start in range(0, len(whole), length))


class Reader:
    """Reads a table with strong consistency.

    With `units`, its `threads` share so many read units each second.
    """

    def __init__(
        self, endpoint: Endpoint, table: Description, units: float | None = None, threads: int = 1
    ) -> None:
        self.endpoint = endpoint
        self.name: str = table["TableName"]
        self.key_names = definition.key_names(table)
        self._lock = threading.Lock()
        self._bucket: Bucket | None = None
        self._request_units = float(PAGE_ITEMS_MAX)
        self._page_items = PAGE_ITEMS_MAX
        if units is not None:
            allowance = Allowance(units, units, Limit.PROVISIONED)
            self._bucket = Bucket(allowance, 1.0, 0.0, time.monotonic())
            self._request_units = max(units / threads, 1.0)
            self._page_items = 1  # until their size is known

    def page(
        self, part: Part, segment: int, segments: int, *, keys_only: bool = False
    ) -> tuple[list[Item], Part]:
        """Return the next page of a segment, and the part after it."""
        request: dict[str, Any] = {"TableName": self.name, "ConsistentRead": True}
        request |= {"Segment": segment, "TotalSegments": segments, "Limit": self._page_items}
        if part.position is not None:
            request["ExclusiveStartKey"] = part.position
        if keys_only:
            names = {f"#k{number}": name for number, name in enumerate(self.key_names)}
            request |= {"ProjectionExpression": ",".join(names), "ExpressionAttributeNames": names}
        answer, units = self._read("Scan", request, self._request_units)
        items, position = answer["Items"], answer.get("LastEvaluatedKey")
        if self._bucket and items:
            fitting = int(len(items) * self._request_units / units)
            self._page_items = max(1, min(fitting, PAGE_ITEMS_MAX))
        return items, Part(part.items + len(items), position, is_done=position is None)

    def get(self, keys: Sequence[Key]) -> Changes:
        """Read the items with these keys. An item that is not there is None."""
        found: Changes = dict.fromkeys(keys)
        for some in slices(keys, min(BATCH_GET_KEYS_MAX, int(self._request_units))):
            left, waits = [changes.attributes_of(key) for key in some], pauses()
            while left:
                request = {"RequestItems": {self.name: {"Keys": left, "ConsistentRead": True}}}
                answer, _ = self._read("BatchGetItem", request, len(left))
                items = answer["Responses"].get(self.name, ())
                found.update((changes.key_of(item, self.key_names), item) for item in items)
                left = answer.get("UnprocessedKeys", {}).get(self.name, {}).get("Keys")
                if left:
                    self.endpoint.stop.sleep(next(pauses() if items else waits))
        return found

    def _read(
        self, operation: str, request: dict[str, Any], expected: float
    ) -> tuple[dict[str, Any], float]:
        """Read within the rate, and return the answer and its units.

        The expected units are paid first, so that threads do not all begin on the same ones.
        """
        if self._bucket is None:
            return self.endpoint.call(operation, request), expected
        while (wait := self._take(self._bucket, expected)) > 0:
            if wait > SHOWN_WAIT_SECONDS:
                self.endpoint.note_trouble("is read slowly, for --share or --read-units", 1)
            self.endpoint.stop.sleep(min(wait, 0.1))  # Other threads may give units back.
        answer = self.endpoint.call(operation, request | {"ReturnConsumedCapacity": "TOTAL"})
        consumed = answer.get("ConsumedCapacity") or []
        listed = consumed if isinstance(consumed, list) else [consumed]
        units = sum(each.get("CapacityUnits", 0) for each in listed) or expected
        with self._lock:
            self._bucket.spend(units - expected, time.monotonic())
        return answer, units

    def _take(self, bucket: Bucket, units: float) -> float:
        """Take the units and return 0, or return the seconds to wait for them."""
        with self._lock:
            now = time.monotonic()
            if (level := bucket.level_at(now)) < 0:
                return -level / bucket.rate
            bucket.spend(units, now)
            return 0.0


class Writer:
    """Writes to the target.

    `check` runs before each request, and raises if this run may no longer write. With
    `skips_violations`, an item that does not fit an index is written, and stays out of it.
    """

    def __init__(
        self,
        endpoint: Endpoint,
        table: Description,
        pool: Executor,
        check: Callable[[], None],
        *,
        skips_violations: bool = False,
    ) -> None:
        self._endpoint = endpoint
        self._present = Reader(endpoint, table)
        self._options = {SKIP_VIOLATIONS: True} if skips_violations else {}
        self._name: str = table["TableName"]
        self._key_names = definition.key_names(table)
        self._pool = pool
        self._check = check

    def put(self, items: Sequence[Item]) -> None:
        """Put items, which must have different keys."""
        self._write([{"PutRequest": {"Item": item}} for item in items])

    def apply(self, changed: Changes) -> None:
        self._write([changes.write_request(key, item) for key, item in changed.items()])

    def copy(self, source: Reader, keys: Sequence[Key]) -> None:
        """Make these items what they are at the source now."""
        for some in slices(keys, BATCH_GET_KEYS_MAX):
            self.apply(source.get(some))

    def _write(self, requests: Sequence[dict[str, Any]]) -> None:
        list(self._pool.map(self._batch, slices(requests, BATCH_WRITE_REQUESTS_MAX)))

    def _batch(self, requests: Sequence[dict[str, Any]]) -> None:
        waits = pauses()
        while requests:
            body = {"RequestItems": {self._name: requests}, **self._options}
            try:
                answer = self._endpoint.call("BatchWriteItem", body, self._check)
            except Refused as error:
                if error.code not in ("ValidationException", "413"):
                    raise
                self._one_by_one(requests, error)
                return
            left = answer.get("UnprocessedItems", {}).get(self._name, ())
            if left:
                self._endpoint.note_trouble("throttles BatchWriteItem")
                self._endpoint.stop.sleep(next(pauses() if len(left) < len(requests) else waits))
            requests = left

    def _one_by_one(self, requests: Sequence[dict[str, Any]], error: Refused) -> None:
        """Write a refused batch item by item, which succeeds if the batch was only too large.

        Otherwise raise NeedsDecision with the key of the refused item.
        """
        if len(requests) > 1:
            for each in requests:
                self._batch([each])
            return
        (request,) = requests[0].values()
        key = changes.key_of(request.get("Item") or request["Key"], self._key_names)
        if "Item" not in request or not self._update(key, request["Item"]):
            raise NeedsDecision(
                f"the item {changes.shown(key)} cannot be written: {error}. If it does not fit an "
                "index, delete that index at the target, run again, and add it after the switch"
            )

    def _update(self, key: Key, item: Item) -> bool:
        """Change only what differs in the target's item, and return whether that was accepted.

        DynamoDB passes over `SKIP_VIOLATIONS`, but lets an item keep a violation that it has.
        """
        if (present := self._present.get([key])[key]) is None:
            return False
        request: dict[str, Any] = {"TableName": self._name, "Key": changes.attributes_of(key)}
        if updates := comparison.attribute_updates(present, item):
            request["AttributeUpdates"] = updates
        try:
            self._endpoint.call("UpdateItem", request, self._check)
        except Refused as error:
            if error.code not in ("ValidationException", "413"):
                raise
            return False
        return True
