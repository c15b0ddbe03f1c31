"""Joins the pages of several partitions into one page of a Scan or Query, for `page_calls.py`.

Limit and the 1 MB count over all parts. The parts of a global index report the bytes that they have
read, so its page ends where an unsplit index's would, and costs the same units. A table's bytes are
counted as JSON, so its page may be a little shorter than one from a single partition.
Invariant: a page that ends before its range does has a LastEvaluatedKey.
"""

from __future__ import annotations

from typing import Any

import orjson

from stator_core.capacity import merge_consumed
from stator_core.limits import PAGE_BYTES_MAX
from stator_core.model.expressions.translated import (
    BYTES_BEFORE,
    END_PLACE,
    PAGE_BYTES,
    START_PLACE,
    Translated,
)
from stator_core.model.keys.bounds import Bound, bound_text
from stator_core.requests.ranges.page import BYTES_READ, taken_apart
from stator_node.engine.operations.items import IS_OWN, IS_STATEMENT, OwnScan


class JoinedPage:
    """One client's page, while it is being collected."""

    def __init__(self, body: dict[str, Any], limit: int | None, is_of_index: bool = False) -> None:
        self._body = body
        self._is_of_index = is_of_index
        # A statement may have filled a part of its page with other reads.
        left = body.get(PAGE_BYTES) if type(body) is Translated else None
        self._bytes_max: int = left or PAGE_BYTES_MAX
        self._limit = limit
        self._items: list[bytes | memoryview] | None = None  # pieces of their JSON
        self._count = 0
        self._scanned_count = 0
        self._bytes = 0
        self._consumed: list[dict[str, Any]] = []
        self._last: Any = None
        self.full = False

    def next_body(self, low: Bound, high: Bound, is_scan: bool = True) -> bytes:
        """Return the request for the keys [low, high), with the remaining limits.

        ExclusiveStartKey is always sent along, and has no effect if it lies before those keys.
        """
        rest: dict[str, Any] = {
            PAGE_BYTES: max(1, self._bytes_max - self._bytes),
            START_PLACE: bound_text(low),
            END_PLACE: bound_text(high),
            BYTES_BEFORE: self._bytes if self._is_of_index else None,
        }
        if is_scan:
            rest[IS_OWN] = type(self._body) is OwnScan
            rest[IS_STATEMENT] = type(self._body) is Translated
        if self._limit is not None:
            rest["Limit"] = self._limit - self._scanned_count
        return orjson.dumps({**self._body, **rest})

    def take(self, answer: bytes) -> None:
        """Append the next partition's page."""
        page, items = taken_apart(answer)
        self._count += page["Count"]
        self._scanned_count += page["ScannedCount"]
        self._bytes += page.get(BYTES_READ, len(answer))
        if items is not None:
            self._items = self._items or []
            if items:
                self._items += (b",", items) if self._items else (items,)
        if "ConsumedCapacity" in page:
            self._consumed.append(page["ConsumedCapacity"])
        self._last = page.get("LastEvaluatedKey")
        self.full = self._last is not None

    def response(self) -> bytes:
        """Return the joined page as JSON."""
        parts: list[bytes | memoryview] = [
            b'{"Count":%d,"ScannedCount":%d' % (self._count, self._scanned_count)
        ]
        if self._items is not None:
            parts += (b',"Items":[', *self._items, b"]")
        if self._last is not None:
            parts += (b',"LastEvaluatedKey":', orjson.dumps(self._last))
        if self._consumed:
            parts += (b',"ConsumedCapacity":', orjson.dumps(merge_consumed(self._consumed)))
        return b"".join((*parts, b"}"))
