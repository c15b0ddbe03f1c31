"""The four operations of DynamoDB Streams, in DynamoDB's order of checks.

A shard is an interval of the timestamps in one partition's feed. The promise: a reader that reads
parents before children gets each item's changes once and in order. It holds because:

- A feed is ordered by timestamps, which only grow, and an iterator is a timestamp. Only durable
  records are shown, so none that was read can be lost, and none appears behind an iterator.
- A roll or a split closes a shard at a timestamp, and its children begin there.
- A reader is told that a shard has ended only when no record can follow. Told earlier, it would go
  on to the children and never see a write that was still waiting for its sync.

The `StreamSource` keeps these rules: `local/streams.py` in one process, and `routing/streams.py`
with `feeds/feed_reading.py` in a cluster. See docs/design/change-feed.md.

DescribeStream answers 503 until the gateway knows all partitions, so that no reader begins a child
before its parent. A shard's readers are counted only with `--strict`, because that sends all reads
to the leader.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from itertools import islice
from typing import Any, Protocol

import orjson

from stator_core.clock import HybridClock, milliseconds_of
from stator_core.errors import ResourceNotFoundException, TrimmedDataAccessException
from stator_core.limits import GET_RECORDS_BYTES_MAX
from stator_core.model.feeds import stream
from stator_core.model.feeds.stream import ShardIterator, Stream
from stator_core.model.feeds.stream_readers import ShardReaders
from stator_core.model.feeds.stream_shards import Shard, partition_of
from stator_core.model.formats.change_format import feed_bounds
from stator_core.requests.streams import (
    describe_stream,
    get_records,
    get_shard_iterator,
    list_streams,
)
from stator_core.requests.streams.get_records import FeedPage, RecordsAnswer
from stator_core.requests.streams.get_shard_iterator import Position, latest_position
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.request_steps import RequestSteps, in_steps, portions
from stator_node.engine.disk_reads.misses import Walk
from stator_node.engine.operations.items import USUAL_ITEM_BYTES, Answer
from stator_node.interfaces import ApiOperation, Caller, Clock
from stator_node.pending import Pending, Tasks

STREAMS_IN_A_STEP = 100


class StreamSource(Protocol):
    """Gives the streams and their records, in one process or in a cluster."""

    def streams(self, horizon: int, table_arn: str | None = None) -> Iterable[Stream]:
        """Return all streams, or those of the tables that had or have this ARN.

        Shards that ended before the timestamp `horizon` count as trimmed.
        """

    def check_whole(self, stream: Stream) -> None:
        """Raise ServiceUnavailable if some of the stream's shards may not be known here."""

    def check_no_stream(self, arn: str, horizon: int) -> None:
        """Raise ServiceUnavailable if a stream that is not known here may exist."""

    def check_no_shard(self, stream: Stream, shard_id: str, now_milliseconds: int) -> None:
        """Raise ServiceUnavailable if a shard that is not known here may exist."""

    def read(
        self, shard: Shard, position: int, limit: int, answer: Callable[[FeedPage], bytes]
    ) -> Answer:
        """Read the shard's records from the timestamp `position` on, and pass them to `answer`."""

    def last_stamp(self, shard: Shard, answer: Callable[[int], bytes]) -> Answer:
        """Pass to `answer` a timestamp at or above all past writes, and below future ones."""


def records_walk(shard: Shard, position: int, limit: int) -> Walk:
    """Return the range that a GetRecords is likely to read. A record may have two images."""
    bounds = feed_bounds(partition_of(shard.shard_id), position - 1, shard.until)
    return Walk("changes", *bounds, False, min(GET_RECORDS_BYTES_MAX, 2 * USUAL_ITEM_BYTES * limit))


class StreamOperations:
    """The stream operations over one source. `executor` is given if the feeds are local.

    A reader's position is in its iterator, so nothing is kept for it. Only `is_strict` counts
    readers, to limit them as DynamoDB does.
    """

    def __init__(
        self,
        source: StreamSource,
        clock: Clock,
        executor: ItemExecutor | None = None,
        *,
        is_strict: bool = False,
    ) -> None:
        self._executor = executor
        self._source = source
        self._clock = clock
        self._tasks = Tasks()
        self._readers = ShardReaders() if is_strict else None
        self._numbers = HybridClock()  # numbers each reader by the time at which it began

    def operations(self) -> dict[str, ApiOperation]:
        """Return the operations by DynamoDB's names."""
        return {
            "ListStreams": self._list_streams,
            "DescribeStream": self._describe_stream,
            "GetShardIterator": self._get_shard_iterator,
            "GetRecords": self._get_records,
        }

    def _list_streams(self, body: dict[str, Any], _caller: Caller) -> Answer:
        return in_steps(self._listed(list_streams.parse(body)))

    def _listed(self, request: list_streams.ListStreams) -> RequestSteps[bytes]:
        streams, kept = iter(self._source.streams(self._horizon())), list[Stream]()
        while len(some := list(islice(streams, STREAMS_IN_A_STEP))) == STREAMS_IN_A_STEP:
            kept = request.candidates(kept + some)
            yield None
        return orjson.dumps(request.answer(kept + some))

    def _describe_stream(self, body: dict[str, Any], _caller: Caller) -> bytes:
        request = describe_stream.parse(body)
        found = self._stream(request.stream_arn)
        self._source.check_whole(found)
        return orjson.dumps(request.answer(found))

    def _get_shard_iterator(self, body: dict[str, Any], _caller: Caller) -> Answer:
        request = get_shard_iterator.parse(body)
        try:
            found = self._stream(request.stream_arn)
        except ResourceNotFoundException:
            raise ResourceNotFoundException(stream.NO_STREAM) from None
        request.check_members(self._clock.now())
        shard = self._shard(found, request.shard_id)

        def answer(position: Position) -> bytes:
            now = self._milliseconds()
            iterator = ShardIterator(
                found.arn,
                shard.shard_id,
                position.stamp,
                now,
                self._numbers.next(now),
                position.skips,
            )
            return orjson.dumps({"ShardIterator": iterator.encode()})

        if request.type == "LATEST":
            return self._source.last_stamp(shard, lambda last: answer(latest_position(shard, last)))
        return answer(request.position(found, shard, self._horizon()))

    def _get_records(self, body: dict[str, Any], _caller: Caller) -> Answer:
        request = get_records.parse(body)
        iterator = request.iterator
        now = self._milliseconds()
        iterator.check_age(now)
        found = self._stream(iterator.stream_arn)
        try:
            shard = self._shard(found, iterator.shard_id)
        except ResourceNotFoundException:  # It was there when the iterator was given.
            raise TrimmedDataAccessException(stream.TRIMMED) from None
        position = iterator.from_horizon(self._horizon())
        if self._executor is not None and (disk := self._executor.disk_reads).is_checking:
            disk.need(walks=[records_walk(shard, position, request.limit)])
        if (readers := self._readers) is not None:
            readers.note(shard.shard_id, iterator.reader, milliseconds_of(iterator.reader), now)

        return in_steps(self._records(RecordsAnswer(request, found, shard, position), shard, now))

    def _records(self, growing: RecordsAnswer, shard: Shard, now: int) -> RequestSteps[bytes]:
        """Read pages of the feed until the answer is complete, and make their records in steps."""
        pages: list[FeedPage] = []

        def keep(page: FeedPage) -> bytes:
            pages.append(page)
            return b""

        while True:
            reading = self._source.read(shard, growing.position, growing.wanted, keep)
            if isinstance(reading, Pending):
                yield reading
                reading.result()
            page = pages.pop()
            for part in portions([len(each.before) + len(each.after) for each in page.changes]):
                more = page.more or part.stop is not None
                growing.take(FeedPage(growing.position, page.changes[part], more, page.ended))
                if growing.complete:
                    return orjson.dumps(growing.answer(now))
                # A reader that waited for the scheduler's slices could fall behind the writers.
                yield self._tasks.start(asyncio.sleep(0))

    def _stream(self, arn: str) -> Stream:
        for each in self._source.streams(self._horizon(), arn.rpartition("/stream/")[0]):
            if each.arn == arn:
                return each
        self._source.check_no_stream(arn, self._horizon())
        raise stream.not_found(arn)

    def _shard(self, found: Stream, shard_id: str) -> Shard:
        """A denial needs evidence, because a reader takes it as final and skips the records."""
        try:
            return found.shard(shard_id)
        except ResourceNotFoundException:
            self._source.check_whole(found)
            self._source.check_no_shard(found, shard_id, self._milliseconds())
            raise

    def _horizon(self) -> int:
        return stream.horizon_at(self._milliseconds())

    def _milliseconds(self) -> int:
        return int(self._clock.now() * 1000)
