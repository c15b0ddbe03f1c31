"""Reads one page of a Scan, or of a global index's Query, from the partitions that have its keys.

It asks one partition after the other, and only until the page is full. Each request names the keys
that it is for, and a partition that no longer has them all refuses it. The next request begins
exactly where the last one ended. So splits, merges and new leaders during a page lose no key and
repeat none.
"""

from __future__ import annotations

from functools import partial
from typing import Any, Final

import orjson

from stator_core.errors import ServiceUnavailable
from stator_core.model.expressions.translated import START_PLACE
from stator_core.model.keys.bounds import Bound, bounds_of
from stator_core.model.keys.key_format import hash_of
from stator_core.requests.ranges.page import UNFINISHED
from stator_core.requests.ranges.read import RangeRead
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import (
    NO_LEADER,
    KeySpan,
    PartitionCalls,
    Scattered,
)
from stator_node.engine.routing.pages import JoinedPage
from stator_node.pending import Pending, pass_on

PARTITION_TRIES_MAX: Final = 40
PARTITION_RETRY_SECONDS: Final = 0.2
_SCAN: Final = OperationCode.SCAN
_QUERY: Final = OperationCode.QUERY


def holder_of(read: RangeRead) -> int:
    """Return the identifier of the partitions to read: the table's, or a global index's."""
    index = read.index
    return index.identifier if index is not None and index.is_global else read.table.identifier


class PageCalls(Pending[bytes]):
    """One page under way, and its answer."""

    def __init__(
        self, calls: PartitionCalls, operation: OperationCode, body: dict[str, Any], read: RangeRead
    ) -> None:
        Pending.__init__(self)
        self._calls = calls
        self._operation = operation
        self._body = body
        self._read = read
        self._holder = holder_of(read)
        self._is_of_index = self._holder != read.table.identifier
        self._low, self._high = bounds_of(read.ranges[0][0], read.ranges[-1][1])  # what is left
        self._part = KeySpan(self._low, self._high)  # what was asked last
        self._joined: JoinedPage | None = None
        self._is_first = True
        self._waits = 0

    def ask(self) -> None:
        """Ask the partition that has the next keys."""
        known, is_reverse = self._calls.view.map_of(self._holder), self._read.reverse
        partition = KeySpan(self._low, self._high, is_reverse).first_partition(known)
        if partition is None:
            self._wait_for_view()
            return
        low, high = max(self._low, partition.range.low), min(self._high, partition.range.high)
        self._part = KeySpan(low, high, is_reverse)
        self._calls.send(
            self._holder,
            (low[0],),
            self._operation,
            self._next_body(low, high),
            eventual=not self._read.consistent_read,
            span=self._part,
        ).listen(self._answered)

    def _is_last(self) -> bool:
        part = self._part
        return part.low == self._low if part.is_reverse else part.high == self._high

    def _next_body(self, low: Bound, high: Bound) -> bytes:
        is_scan, is_whole = self._operation is _SCAN, self._is_first and self._is_last()
        if is_whole and not is_scan:
            return orjson.dumps(self._body)
        if self._is_first:
            is_of_index = self._is_of_index and not is_whole
            self._joined = JoinedPage(self._body, self._read.limit, is_of_index)
        assert self._joined is not None
        return self._joined.next_body(low, high, is_scan)

    def _wait_for_view(self) -> None:
        self._waits += 1
        if self._waits < PARTITION_TRIES_MAX:
            self._calls.look()
            self._calls.loop.call_later(PARTITION_RETRY_SECONDS, self.ask)
        else:
            self.fail(ServiceUnavailable(NO_LEADER))

    def _answered(self, call: Pending[bytes]) -> None:
        if isinstance(call.error, Scattered):
            self.ask()  # The partition has split, and the view knows that by now.
            return
        try:
            page = self._take(call.result())
        except Exception as error:  # noqa: BLE001  # The server that waits answers it.
            self.fail(error)
            return
        if page is not None:
            self.resolve(page)
        else:
            self.ask()

    def _take(self, answer: bytes) -> bytes | None:
        """Add a partition's part. Return the page if that was its last."""
        is_last, is_full = self._is_last(), self._is_of_index and not answer.startswith(UNFINISHED)
        if self._is_first and (is_last or is_full):
            return answer
        joined, self._is_first, self._waits = self._joined, False, 0
        assert joined is not None
        joined.take(answer)
        if self._part.is_reverse:
            self._high = self._part.low
        else:
            self._low = self._part.high
        return joined.response() if is_last or joined.full else None


def index_query(calls: PartitionCalls, body: dict[str, Any], read: RangeRead) -> Pending[bytes]:
    """Answer a Query of a global index, whose item collection may lie in several partitions."""
    body.pop(START_PLACE, None)  # A node would take it for a gateway's.
    holder = holder_of(read)
    if calls.view.map_of(holder).is_cut_at_keys:
        return read_page(calls, _QUERY, body, read)
    # Nearly all indexes have each collection in one partition, whose hash is cheaper to route by.
    page: Pending[bytes] = Pending()

    def answered(call: Pending[bytes]) -> None:
        if isinstance(call.error, Scattered):
            read_page(calls, _QUERY, body, read).listen(partial(pass_on, page))
        else:
            pass_on(page, call)

    places = (hash_of(read.ranges[0][0]),)
    calls.send(holder, places, _QUERY, orjson.dumps(body), eventual=True).listen(answered)
    return page


def read_page(
    calls: PartitionCalls, operation: OperationCode, body: dict[str, Any], read: RangeRead
) -> Pending[bytes]:
    page = PageCalls(calls, operation, body, read)
    page.ask()
    return page
