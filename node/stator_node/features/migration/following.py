"""Applies the source's stream to the target: shards side by side, each after its parent."""

from __future__ import annotations

import itertools
import threading
import time
from collections.abc import Callable
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial
from typing import Any, Final, NamedTuple

from stator_core.features.migration import changes, shards
from stator_core.features.migration.changes import Key, Record
from stator_core.features.migration.lineage import Lineage
from stator_core.features.migration.progress import Progress
from stator_node.features.migration import tables
from stator_node.features.migration.endpoint import POLL_SECONDS, Pace, Refused
from stator_node.features.migration.items import Reader, Writer
from stator_node.features.migration.listing import Lister

BACKLOG_RECORDS: Final = 100  # After a page with so many, the next is asked for without a pause.
SHOWN_EMPTY_PAGES: Final = 10
PROBE_TRIES: Final = 4


class _Iterator(NamedTuple):
    text: str
    pace: Pace
    empty_pages: int = 0  # in a row, since the shard is known to be closed


class Follower:
    """Follows the source's stream.

    `on_written` is told the keys that the stream has brought, from any thread.
    """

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
        self._lineage = Lineage(
            progress.shards, progress.ended, progress.passed_over, progress.since
        )
        self._lister = Lister(source.endpoint, source.name, progress.stream, self._lineage, pool)
        self._iterators: dict[str, _Iterator] = {}
        self._not_found: dict[str, float] = {}  # shards, and when the source said so
        self._listing_wanted_at = 0.0
        self._start = progress.since - shards.MARGIN_SECONDS
        self._has_timestamps = False
        self._keep_equal = False
        self._expiry = tables.expiry_attribute(source.endpoint, source.name)
        self._lock = threading.Lock()

    def begin(self, *, is_before_copy: bool) -> None:
        """List the shards, and find out how to leave out the records from before the copy."""
        shards.check_kept(self._progress.read_until, self._endpoint.now())
        listing = self._lister.list_all()
        is_older = listing.created_at < self._start
        self._lineage.take_listing(
            listing.shards, listing.began_at, is_before_copy=is_before_copy and is_older
        )
        names = (each["ShardId"] for each in listing.shards)
        name = next(itertools.filterfalse(self._lineage.is_closed, names), None)
        if is_older and name and listing.began_at - self._start < shards.KEPT_SECONDS:
            self._has_timestamps = self._can_begin_at_a_time(name)

    def has_read(self, moment: float) -> bool:
        """Return whether the shards were listed after `moment`, and all of them read up to it.

        Those that were closed in that listing have then been read to their end.
        """
        self._listing_wanted_at = moment
        return min(self._lineage.listed_at or 0.0, self._progress.read_until) >= moment

    def follow(self, seconds: float, *, keep_equal: bool = False) -> None:
        """Read a page of every shard, and more until all have reached the present or time is up.

        With `keep_equal`, a late record of time to live cannot undo what a comparison has seen.
        """
        goal, deadline = self._endpoint.now(), time.monotonic() + seconds
        shards.check_kept(self._progress.read_until, goal)
        self._keep_equal = keep_equal
        while True:
            self._look_after_shards()
            behind = [each for each in self._lineage.behind(goal) if each not in self._not_found]
            if not behind:
                return
            list(self._pool.map(partial(self._read, goal, deadline), behind))
            self._lineage.go_on_to_children()
            if time.monotonic() >= deadline:
                return

    def _look_after_shards(self) -> None:
        lineage, current, now = self._lineage, self._progress.shards, self._endpoint.now()
        starts = lineage.starts
        self._lister.take_answers()
        if lineage.starts != starts:
            self._iterators.clear()
            self._not_found.clear()
        listed_at = lineage.listed_at or 0.0
        for name in [name for name, at in self._not_found.items() if at < listed_at]:
            del self._not_found[name]
            if lineage.is_listed(name):
                self._endpoint.note_trouble(f"lists {name}, and does not find it", 1)
            else:
                current[name] = shards.after_vanishing(current[name], now)
        is_wanted = listed_at < self._listing_wanted_at <= now
        self._lister.ask(is_urgent=is_wanted or not current or bool(self._not_found))
        if not current:
            self._endpoint.note_trouble("has not listed a shard of the stream yet", 1)
        elif lineage.without_children():
            self._endpoint.note_trouble("has not listed the children of a closed shard yet", 1)

    def _read(self, goal: float, deadline: float, name: str) -> None:
        """Read one page of a shard, or more while it has a backlog."""
        current = self._progress.shards
        while True:
            try:
                iterator = self._iterators.pop(name, None) or self._open(name)
                has_backlog = self._read_page(name, iterator)
            except Refused as error:
                self._after_refusal(name, error)
                return
            if not has_backlog or current[name].read_until >= goal or time.monotonic() >= deadline:
                return

    def _read_page(self, name: str, iterator: _Iterator) -> bool:
        """Read and apply one page, and return whether the shard has a backlog."""
        progress, asked_at = self._progress, self._endpoint.now()
        page = self._endpoint.call(
            "GetRecords", {"ShardIterator": iterator.text}, iterator.pace.wait
        )
        text, is_closed = page.get("NextShardIterator"), self._lineage.is_closed(name)
        shard, records = shards.after_page(
            progress.shards[name],
            page["Records"],
            progress.since,
            asked_at,
            is_closed=is_closed or not text,
        )
        self._apply(records)
        progress.shards[name] = shard if text else replace(shard, has_ended=True)
        if not text:
            return False
        has_backlog = len(page["Records"]) >= BACKLOG_RECORDS
        empty_pages = iterator.empty_pages + 1 if is_closed and not page["Records"] else 0
        if empty_pages > SHOWN_EMPTY_PAGES:
            self._endpoint.note_trouble("gives empty pages before the end of a closed shard", 1)
        pace = self._new_pace() if has_backlog else iterator.pace
        self._iterators[name] = _Iterator(text, pace, empty_pages)
        return has_backlog

    def _after_refusal(self, name: str, error: Refused) -> None:
        current, now = self._progress.shards, self._endpoint.now()
        if error.code == "TrimmedDataAccessException":
            current[name] = shards.after_trimming(current[name], now)
        elif error.code == "ResourceNotFoundException":
            self._not_found[name] = now
        elif error.code != "ExpiredIteratorException":
            raise error
        self._endpoint.stop.sleep(POLL_SECONDS)

    def _open(self, name: str) -> _Iterator:
        shard, text = self._progress.shards[name], None
        if shard.is_skipping and self._has_timestamps:
            try:
                text = self._iterator(name, "AT_TIMESTAMP", Timestamp=self._start)
            except Refused as error:
                if error.code not in ("ValidationException", "TrimmedDataAccessException"):
                    raise
        if text is None and shard.sequence is not None:
            text = self._iterator(name, "AFTER_SEQUENCE_NUMBER", SequenceNumber=shard.sequence)
        text = text or self._iterator(name, "TRIM_HORIZON")
        shards.check_kept(shard.read_until, self._endpoint.now())  # The call may have waited.
        return _Iterator(text, self._new_pace())

    def _new_pace(self) -> Pace:
        return Pace(self._endpoint.stop, POLL_SECONDS)

    def _iterator(self, name: str, kind: str, **members: Any) -> str:
        request = {"StreamArn": self._progress.stream, "ShardId": name, "ShardIteratorType": kind}
        return str(self._endpoint.call("GetShardIterator", request | members)["ShardIterator"])

    def _can_begin_at_a_time(self, name: str) -> bool:
        """Return whether the source supports AT_TIMESTAMP.

        Some sources refuse it. moto accepts it, and then fails every GetRecords.
        """
        tries, pace = itertools.count(1), self._new_pace()

        def give_up_soon() -> None:
            if next(tries) > PROBE_TRIES:
                raise Refused("the source cannot read from a time", "")
            pace.wait()

        try:
            text = self._iterator(name, "AT_TIMESTAMP", Timestamp=self._start)
            self._endpoint.call("GetRecords", {"ShardIterator": text, "Limit": 1}, give_up_soon)
        except Refused as error:
            return error.code in ("ResourceNotFoundException", "ExpiredIteratorException")
        return True

    def _apply(self, records: list[Record]) -> None:
        if not records:
            return
        now = self._endpoint.now()
        is_by_client = any(changes.is_by_client(each, self._expiry, now) for each in records)
        changed, unknown = changes.last_changes(records, self._source.key_names)
        if self._keep_equal and not is_by_client:
            # A client may have put the item again since it expired, in a record yet to come.
            changed, unknown = {}, [*changed, *unknown]
        self._writer.apply(changed)
        self._writer.copy(self._source, unknown)
        self._on_written([*changed, *unknown])
        with self._lock:
            self._progress.changes += len(records)
            if is_by_client:
                self._progress.last_write_at = self._endpoint.now()
