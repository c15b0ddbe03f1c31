"""Applies the source's stream to the target: shards side by side, each after its parent."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from typing import Any, Final, NamedTuple

from stator_core.features.migration import changes, definition, shards
from stator_core.features.migration.changes import Key, Record
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.features.migration.progress import Progress
from stator_core.features.migration.shards import Shard
from stator_node.features.migration import tables
from stator_node.features.migration.endpoint import Refused
from stator_node.features.migration.items import Reader, Writer

LISTING_SECONDS: Final = 10.0
LISTING_SECONDS_MIN: Final = 0.25  # while children are awaited


class _Iterator(NamedTuple):
    text: str
    at: float = 0.0  # the source's time that it is known to have passed
    empty_pages: int = 0


class Follower:
    """`on_written` is told the keys that the stream has brought, from any thread."""

    def __init__(
        self,
        progress: Progress,
        source: Reader,
        writer: Writer,
        pool: Executor,
        on_written: Callable[[list[Key]], None],
    ) -> None:
        self._progress = progress
        self._source = source
        self._endpoint = source.endpoint
        self._writer = writer
        self._pool = pool
        self._on_written = on_written
        self._iterators: dict[str, _Iterator] = {}
        self._listed_at = -LISTING_SECONDS
        self._closed: set[str] = set()
        self._begun_after: dict[str, float] = {}  # of each listed shard, by the source's clock
        self._unlisted_after = 0.0  # likewise, of those that are not listed yet
        self._expiry = tables.expiry_attribute(source.endpoint, source.name)
        self._lock = threading.Lock()

    @property
    def has_closed_shard_to_read(self) -> bool:
        known = self._progress.shards
        return any(not known[name].has_ended for name in self._closed if name in known)

    def follow(self, seconds: float) -> None:
        """Until the changes that the stream has now are at the target, or the time is up."""
        progress, goal, deadline = self._progress, self._endpoint.now(), time.monotonic() + seconds
        shards.check_kept(progress.read_until, goal)
        while time.monotonic() < deadline:
            is_awaiting = not progress.shards or shards.without_children(progress.shards)
            pause = LISTING_SECONDS_MIN if is_awaiting else LISTING_SECONDS
            if time.monotonic() - self._listed_at >= pause:
                self.list_shards()
            behind = {
                name: shard
                for name, shard in shards.readable(progress.shards).items()
                if shard.read_until < goal
            }
            if not behind:
                return
            progress.shards.update(behind)
            list(self._pool.map(partial(self._read, goal, deadline), behind))

    def list_shards(self) -> None:
        """Raises NeedsDecision unless it is still the same stream, and on."""
        progress = self._progress
        if definition.stream_of(self._endpoint.table(self._source.name)) != progress.stream:
            raise NeedsDecision(
                f"the source's stream was switched off, so changes are unknown. {BEGIN_AGAIN}"
            )
        now, listing = self._endpoint.now(), self._listing()
        progress.shards = shards.with_listing(progress.shards, listing, progress.since, now)
        self._closed = {each["ShardId"] for each in listing if shards.is_closed(each)}
        self._begun_after = {
            name: self._begun_after.get(name, self._unlisted_after) for name in progress.shards
        }
        self._listed_at, self._unlisted_after = time.monotonic(), now
        if not progress.shards:
            self._endpoint.note_trouble("has not listed a shard of the stream yet", 1)
        elif shards.without_children(progress.shards):
            self._endpoint.note_trouble("has not listed the children of a closed shard yet", 1)

    def _listing(self) -> list[dict[str, Any]]:
        listing: list[dict[str, Any]] = []
        request = {"StreamArn": self._progress.stream}
        while True:
            page = self._endpoint.call("DescribeStream", request)["StreamDescription"]
            listing += page["Shards"]
            self._unlisted_after = self._unlisted_after or page["CreationRequestDateTime"]
            if not page.get("LastEvaluatedShardId"):
                return listing
            request["ExclusiveStartShardId"] = page["LastEvaluatedShardId"]

    def _read(self, goal: float, deadline: float, name: str) -> None:
        known = self._progress.shards
        while not known[name].has_ended and known[name].read_until < goal:
            self._endpoint.stop.sleep(0)
            asked_at = self._endpoint.now()
            try:
                iterator = self._iterators.pop(name, None) or self._open(name)
                page = self._endpoint.call("GetRecords", {"ShardIterator": iterator.text})
            except Refused as error:
                known[name] = self._after_refusal(name, error)
            else:
                self._take(name, iterator, page, asked_at)
            if time.monotonic() >= deadline:
                return

    def _after_refusal(self, name: str, error: Refused) -> Shard:
        shard, now = self._progress.shards[name], self._endpoint.now()
        if error.code == "TrimmedDataAccessException":
            return shards.after_trimming(shard, now)
        if error.code == "ResourceNotFoundException":
            if all(each["ShardId"] != name for each in self._listing()):
                return shards.after_vanishing(shard, now)
            self._endpoint.wait_because(f"lists {name}, and does not find it")
        elif error.code != "ExpiredIteratorException":
            raise error
        return shard

    def _take(self, name: str, iterator: _Iterator, page: dict[str, Any], asked_at: float) -> None:
        progress = self._progress
        shard, records = shards.after_page(
            progress.shards[name], page["Records"], progress.since, asked_at
        )
        self._apply(records)
        needed = shards.empty_pages_needed(asked_at - iterator.at)
        if not (text := page.get("NextShardIterator")):
            shard = replace(shard, has_ended=True)
        elif page["Records"]:
            self._iterators[name] = _Iterator(text, shard.sequence_time)
        elif name in self._closed or iterator.empty_pages + 1 < needed:
            self._iterators[name] = _Iterator(text, iterator.at, iterator.empty_pages + 1)
            if iterator.empty_pages > shards.DENSE_SECONDS:
                self._endpoint.note_trouble("gives empty pages for a time without writes", 1)
        else:
            self._iterators[name] = _Iterator(text, asked_at)
            shard = replace(shard, read_until=max(shard.read_until, asked_at))
        progress.shards[name] = shard

    def _open(self, name: str) -> _Iterator:
        shard = self._progress.shards[name]
        request = {"StreamArn": self._progress.stream, "ShardId": name}
        if shard.sequence is None:
            request["ShardIteratorType"] = "TRIM_HORIZON"
        else:
            request["ShardIteratorType"] = "AFTER_SEQUENCE_NUMBER"
            request["SequenceNumber"] = shard.sequence
        text = self._endpoint.call("GetShardIterator", request)["ShardIterator"]
        now = self._endpoint.now()
        shards.check_kept(shard.read_until, now)  # The call may have waited.
        at = max(shard.sequence_time, self._begun_after[name])
        return _Iterator(text, min(at, now - shards.DENSE_SECONDS))  # A shard may be listed late.

    def _apply(self, records: list[Record]) -> None:
        if not records:
            return
        changed, unknown = changes.last_changes(records, self._source.key_names)
        self._writer.apply(changed)
        self._writer.copy(self._source, unknown)
        self._on_written([*changed, *unknown])
        now = self._endpoint.now()
        with self._lock:
            self._progress.changes += len(records)
            if any(changes.is_by_client(each, self._expiry, now) for each in records):
                self._progress.last_write_at = self._endpoint.now()
