"""One page of a SELECT, put together from the answers of its reads.

A page ends at Limit, which counts rows read; at 1 MB; or after ten reads. Items pass through as the
bytes that they came in, unless the select list reaches into them. Called by `single.py`.
Invariant: a page that ends before the statement's rows do has a NextToken.
"""

from __future__ import annotations

from typing import Any, Final

import orjson

from stator_core.capacity import merge_consumed
from stator_core.errors import ValidationException
from stator_core.limits import PAGE_BYTES_MAX, READ_UNIT_BYTES, STATEMENT_PAGE_BRANCHES_MAX
from stator_core.model.expressions.translated import PAGE_BYTES
from stator_core.model.keys import keys
from stator_core.model.values.item import Item, item_size
from stator_core.requests.members.return_values import NONE
from stator_core.requests.partiql import next_token
from stator_core.requests.partiql.forms import Step
from stator_core.requests.partiql.members import StatementRequest
from stator_core.requests.partiql.operands import Values
from stator_core.requests.partiql.select import Read, Select
from stator_core.requests.ranges import start_key
from stator_core.requests.ranges.page import taken_apart

NO_ITEMS: Final = b'{"Items":[]}'
PAUSE: Final = ""  # as the operation of a `Step`: make no request, but let others be served
STEP_COLUMNS: Final = 2_000  # how many values are picked from items between two pauses
_ITEM: Final = len(b'{"Item":')


def first_step(select: Select, values: Values, asked: StatementRequest) -> Step:
    """Return the first step of a SELECT's page. Raises ValidationException."""
    if asked.consistent and select.index is not None and select.index.is_global:
        raise ValidationException(
            "Strongly consistent read is not supported on Global Secondary Indexes"
        )
    reads = select.reads(values)
    if len(reads) > 1 or asked.limit or asked.token or asked.capacity != NONE:
        return _Page(select, reads, values, asked).step()
    # Most statements: one request, whose answer needs other brackets and little else.
    read = reads[0]
    body = read.body(values)
    if asked.consistent:
        body["ConsistentRead"] = True

    def answer(found: bytes) -> bytes | Step:
        if read.is_key_alone:
            item = found[_ITEM:-1]
            return b'{"Items":[%b]}' % select.row_json(item) if item else NO_ITEMS
        if found.endswith(b"]}") and not select.renames:
            return b"{" + found[found.index(b'"Items":') :]
        return _Page(select, reads, values, asked).take(found)

    return read.operation, body, answer


class _Page:
    def __init__(
        self, select: Select, reads: list[Read], values: Values, asked: StatementRequest
    ) -> None:
        self._select = select
        self._reads = reads
        self._values = values
        self._asked = asked
        self._rows: list[bytes | memoryview] = []
        self._unselected: list[Item] = []  # items that are not rows yet
        self._consumed: list[dict[str, Any]] = []
        self._scanned = self._bytes = 0
        self._last: Item | None = None  # the key of the last row read, where it is known
        self._next = 0
        self._start: Item | None = None
        if asked.token is not None:
            self._next, self._start = next_token.decode(asked.token, asked, select.table)
            if not self._is_position():
                raise ValidationException(next_token.INVALID)
        self._end = min(len(reads), self._next + STATEMENT_PAGE_BRANCHES_MAX)

    def _is_position(self) -> bool:
        if not 0 <= self._next < len(self._reads):
            return False
        if self._start is None:
            return True
        try:
            start_key.check_schema(self._start, self._select.table, self._select.index, "Query")
        except ValidationException:
            return False
        return self._goes_on_behind(self._start)

    def _goes_on_behind(self, key: Item) -> bool:
        """Return whether the key lies in the current read, and is not the last that can."""
        select, read = self._select, self._reads[self._next]
        if read.operation != "Query":
            return read.operation == "Scan"
        first, end = read.bounds(self._values)
        at = keys.position_after(select.table, select.index, key)
        return first < at < end if select.backwards else first <= at and at + b"\0" < end

    def step(self) -> Step:
        asked, read = self._asked, self._reads[self._next]
        body = read.body(self._values)
        if asked.consistent:
            body["ConsistentRead"] = True
        if asked.capacity != NONE:
            body["ReturnConsumedCapacity"] = asked.capacity
        if read.operation != "GetItem":
            if asked.limit:
                body["Limit"] = asked.limit - self._scanned
            if self._start is not None:
                body["ExclusiveStartKey"] = self._start
            if self._bytes:
                body[PAGE_BYTES] = PAGE_BYTES_MAX - self._bytes
            if self._next + 1 < self._end:  # Only its units tell how much a Query has read.
                body.setdefault("ReturnConsumedCapacity", "TOTAL")
        return read.operation, body, self.take

    def take(self, answer: bytes) -> bytes | Step:
        read = self._reads[self._next]
        cut = self._item(read, answer) if read.operation == "GetItem" else self._range(answer)
        return self._go_on(cut)

    def _go_on(self, cut: bool) -> bytes | Step:
        if items := self._unselected:
            count = 1 + STEP_COLUMNS // len(self._select.statement.selected)
            self._rows.append(orjson.dumps([*map(self._select.row, items[:count])])[1:-1])
            del items[:count]
            if items:
                return PAUSE, {}, lambda _: self._go_on(cut)
        full = cut or self._scanned == self._asked.limit or self._bytes >= PAGE_BYTES_MAX
        return self._answer(full) if full or self._next == self._end else self.step()

    def _item(self, read: Read, answer: bytes) -> bool:
        """Take the answer of a GetItem. True: its item is left for the next page."""
        found = orjson.loads(answer)
        if item := found.get("Item"):
            self._bytes += item_size(item) if len(self._reads) > 1 else 0
            if self._bytes > PAGE_BYTES_MAX:
                return True
            self._scanned += 1
            self._last = keys.key_of(self._select.table, item)
            if read.keeps(item, self._values):
                self._rows.append(orjson.dumps(self._select.row(item)))
        if consumed := found.get("ConsumedCapacity"):
            self._consumed.append(consumed)
        self._next += 1
        return False

    def _range(self, answer: bytes) -> bool:
        """Take the answer of a Query or Scan. True: it has filled the page."""
        page, items = taken_apart(answer)
        assert items is not None  # No statement asks for a count.
        if self._select.renames:
            self._unselected = orjson.loads(b"[%b]" % bytes(items))
        elif items:
            self._rows.append(items)
        self._scanned += page["ScannedCount"]
        if consumed := page.get("ConsumedCapacity"):
            self._consumed.append(consumed)
            blocks = consumed["CapacityUnits"] * (1 if self._asked.consistent else 2)
            self._bytes += int(blocks) * READ_UNIT_BYTES
        self._start = self._last = page.get("LastEvaluatedKey")
        is_bounded = len(self._reads[self._next].key_values) > 1
        if self._last is None or (is_bounded and not self._goes_on_behind(self._last)):
            self._next, self._start = self._next + 1, None
        return self._last is not None

    def _answer(self, full: bool) -> bytes:
        parts = [b'{"Items":[', b",".join(self._rows), b"]"]
        if self._next < len(self._reads):
            position = next_token.Position(self._next, self._start)
            token = next_token.encode(self._asked, self._select.table, position)
            parts.append(b',"NextToken":"%b"' % token)
        if full and self._last is not None:
            parts += (b',"LastEvaluatedKey":', orjson.dumps(self._last))
        if self._asked.capacity != NONE:
            parts += (b',"ConsumedCapacity":', orjson.dumps(merge_consumed(self._consumed)))
        return b"".join((*parts, b"}"))
