"""One page of a Query or Scan: counts, filters, projects, and writes the answer.

The shell (a partition's replica, or the router over several) walks the entries of a `RangeRead` in
order and feeds them here, in slices as small as it likes; it stops when told that the page is full.
What leaves is the JSON answer. Nothing here waits or reads storage.

The rules of a page (AWS: "Query", "Scan", "Paginating table query results"):
- Every entry read counts, before the filter: toward ScannedCount, toward Limit, toward the 1 MB.
- The page ends with the entry that reaches Limit or 1 MB; that entry is part of the page.
- LastEvaluatedKey names the last entry evaluated, and is there exactly if the page ended early,
  even if nothing follows.
- A projection, a filter or Select COUNT never lowers what is read and paid for.

Invariants: `count <= scanned_count`; once `full`, no entry is taken any more.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import orjson

from stator_core import capacity
from stator_core.limits import PAGE_BYTES_MAX
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.values.item import Item
from stator_core.model.values.partial_item import PARTIAL_FROM_BYTES, parse_for
from stator_core.requests.ranges.read import RangeRead

# Each result of orjson keeps a buffer of 4 KB. A page of tiny items would hold 160 MB in them, and
# take long to free it, so further results are copied.
UNCOPIED_ITEMS: Final = 100
# A part of a global index's page that has room left begins so, and tells the gateway its bytes.
BYTES_READ: Final = "StatorBytesRead"
# A gateway passes pages on unparsed, so it looks for this member at their very beginning.
UNFINISHED: Final = b'{"StatorBytesRead":'
_ITEMS: Final = b'"Items":['


def whole_page(stored: Sequence[tuple[bytes, bytes]], bytes_max: int) -> bytes | None:
    """Return the answer of a `whole` read that found only these entries, or None if too many.

    What a `PageReader` would answer, without one: most pages are of this kind. The JSON of an item
    is longer than its size as DynamoDB counts it, so a short answer is surely within 1 MB. Raises
    `item_format.Damaged`.
    """
    payloads = item_format.payloads_of(stored)
    items = b",".join(payloads)
    if len(items) >= bytes_max:
        return None
    count = len(payloads)
    return b'{"Count":%d,"ScannedCount":%d,"Items":[%b]}' % (count, count, items)


def taken_apart(answer: bytes) -> tuple[dict[str, Any], memoryview | None]:
    """Return a page's members, and the JSON between the brackets of its Items if it has any.

    The items stay unparsed, because parsing 1 MB takes several milliseconds. Within items, a `]`
    that is in no string is followed by `}`. And a quote that ends a string is followed by no
    letter. So only the `]` that ends Items is followed by the name of a member, or by the last `}`.
    """
    start = answer.find(_ITEMS)
    if start < 0:
        return orjson.loads(answer), None
    start += len(_ITEMS)
    end = len(answer) - 2
    if not answer.endswith(b"]}"):
        end = answer.rindex(b'],"')
        while not answer[end + 3 : end + 4].isalpha():
            end = answer.rindex(b'],"', 0, end)
    return orjson.loads(answer[:start] + answer[end:]), memoryview(answer)[start:end]


class PageReader:
    """Collects one page. Feed it in key order (descending for a reverse read)."""

    __slots__ = (
        "_bytes_max",
        "_count_only",
        "_fetched_bytes",
        "_fetched_units",
        "_filter",
        "_plain",
        "_projection",
        "_range_read",
        "_scanned_count_max",
        "bytes_read",
        "count",
        "full",
        "items",
        "last_key",
        "scanned_count",
    )

    def __init__(self, range_read: RangeRead) -> None:
        self._range_read = range_read
        self._filter = range_read.filter
        self._count_only = range_read.count_only
        # A count needs no attributes, so it is never worth a projection.
        self._projection = None if self._count_only else range_read.projection
        self._plain = self._filter is None and self._projection is None
        # A page without Limit ends by its bytes alone: an item has at least one byte.
        self._scanned_count_max = range_read.limit or PAGE_BYTES_MAX + 1
        self._bytes_max = range_read.page_bytes_max
        self.last_key = b""  # the stored key of the last entry evaluated
        self._fetched_bytes = 0
        self._fetched_units = 0.0
        self.items: list[bytes] = []  # the JSON of each item of the answer
        self.count = 0
        self.scanned_count = 0
        self.bytes_read = 0
        self.full = False

    def feed(self, key: bytes, payload: bytes, size: int) -> bool:
        """Evaluate one entry of `size` bytes.

        Return True if the page is full: then feed no more.
        """
        assert not self.full
        self.last_key = key
        self.bytes_read += size
        self.scanned_count += 1
        if self._plain:
            self.count += 1
            if not self._count_only:
                self.items.append(payload)
        else:
            self._evaluate(payload)
        self.full = (
            self.scanned_count >= self._scanned_count_max
            or self.bytes_read + self._fetched_bytes >= self._bytes_max
        )
        return self.full

    def feed_stored(self, stored: Sequence[tuple[bytes, bytes]]) -> bool:
        """Evaluate stored entries until they or the page end, and return whether it is full.

        This is cheaper than `feed` for each. Raises `item_format.Damaged`.
        """
        if len(stored) > self._room():
            stored = stored[: self._room()]
        payloads, sizes = item_format.contents_of(stored)
        if self._take(payloads, sizes):
            self.last_key = stored[-1][0]
            return self.full
        fed = zip(stored, payloads, sizes, strict=True)
        return any(self.feed(key, payload, size) for (key, _), payload, size in fed)

    @property
    def bytes_left(self) -> int:
        """How many more bytes fill the page."""
        return self._bytes_max - self.bytes_read - self._fetched_bytes

    def _room(self) -> int:
        """Return how many entries Limit still allows on the page."""
        assert not self.full
        return self._scanned_count_max - self.scanned_count

    def _take(self, payloads: list[bytes], sizes: list[int]) -> bool:
        """Take a whole slice at once, if its entries need no look and 1 MB holds them all."""
        if not self._plain or not sizes:
            return False
        bytes_read = self.bytes_read + sum(sizes)
        if bytes_read + self._fetched_bytes >= self._bytes_max:
            return False
        if not self._count_only:
            self.items += payloads
        self.count += len(sizes)
        self.scanned_count += len(sizes)
        self.bytes_read = bytes_read
        self.full = self.scanned_count == self._scanned_count_max
        return True

    def feed_fetched(
        self, key: bytes, entry_size: int, base_payload: bytes, base_size: int
    ) -> bool:
        """Evaluate one local index entry whose item was fetched from the table (`fetch_base`).

        Each such item is a read of its own, rounded by itself and charged to the table (AWS:
        "Local secondary indexes", read capacity units; rounding captured 2026-10). Its bytes count
        toward the 1 MB too, or a page of small entries could be an answer of gigabytes.
        """
        self._fetched_bytes += base_size
        self._fetched_units += capacity.read_units(base_size, self._range_read.consistent_read)
        return self.feed(key, base_payload, entry_size)

    def last_evaluated_key(self) -> Item | None:
        """Return where the next page starts, or None at the true end of the range."""
        if not self.full:
            return None
        read = self._range_read
        return keys.stored_key_attributes(read.table, read.index, self.last_key)

    def consumed_capacity(self) -> dict[str, Any] | None:
        """Return the answer's ConsumedCapacity; None if the caller did not ask for it.

        Counted are the entries read, whatever the filter left of them.
        """
        return self._range_read.consumed_capacity(self.bytes_read, self._fetched_units)

    def units(self) -> float:
        """Return what the page costs its table or global index."""
        return self._range_read.units(self.bytes_read) + self._fetched_units

    def response(self, consumed: dict[str, Any] | None = None) -> bytes:
        """Return the JSON answer."""
        parts = [b'{"Count":%d,"ScannedCount":%d' % (self.count, self.scanned_count)]
        if self._range_read.bytes_before is not None and not self.full:
            parts[0] = b"%b%d,%b" % (UNFINISHED, self.bytes_read, parts[0][1:])
        if not self._count_only:
            parts += (b',"Items":[', b",".join(self.items), b"]")
        if self.full:
            parts += (b',"LastEvaluatedKey":', orjson.dumps(self.last_evaluated_key()))
        if consumed is not None:
            parts += (b',"ConsumedCapacity":', orjson.dumps(consumed))
        parts.append(b"}")
        return b"".join(parts)

    def _evaluate(self, payload: bytes) -> None:
        """Filter and project one entry."""
        item: Item
        if len(payload) < PARTIAL_FROM_BYTES:
            item = orjson.loads(payload)
        else:
            used = [each for each in (self._filter, self._projection) if each is not None]
            item = parse_for(payload, {name for each in used for name in each.top_level_names})
        if self._filter is not None and not self._filter.matches(item):
            return
        self.count += 1
        if self._count_only:
            return
        if self._projection is not None:
            payload = orjson.dumps(self._projection.project(item))
            if self.count > UNCOPIED_ITEMS:
                payload = bytes(memoryview(payload))
        self.items.append(payload)
