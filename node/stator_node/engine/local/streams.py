"""The streams of a single process: stores their shards, rolls them and trims their feeds.

    stream/IDENTIFIER    in the family "meta", in the item format (so with checksum), JSON:
                         the table as it was last, its shards, and up to where it is trimmed

Each table has one feed, and its identifier stands for the partition. When the catalog stores a
descriptor, the shards that follow from it go into the same batch (`Catalog.feeds`). `run` rolls
open shards after four hours, and deletes records after a day unless a feed consumer lacks them.
`LocalStreams` is the `StreamSource` of `operations/streams.py`, which explains the readers' order,
and the `LedPartitions` of `feeds/sources.py`.

Invariants: a shard is on disk before anybody is shown it; a record lies in exactly one shard of its
stream, because the timestamps at which shards begin and end come from the clock of the writes; a
feed whose table is gone stays until its last record is trimmed.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import orjson

from stator_core.engine.partitions import feed_retention
from stator_core.engine.partitions.archive_spans import Span, Spans
from stator_core.engine.partitions.state import (
    FeedCursor,
    archive_consumer,
    cursor_of,
    cursors_to_json,
    place_key,
    region_cursors,
    trigger_cursors,
)
from stator_core.errors import InternalServerError
from stator_core.limits import GET_RECORDS_BYTES_MAX
from stator_core.model.feeds import stream, stream_shards
from stator_core.model.feeds.stream import Stream
from stator_core.model.feeds.stream_shards import Shard, Shards
from stator_core.model.formats import change_format, item_format
from stator_core.model.formats.change_format import ChangeDamaged
from stator_core.model.keys.key_format import HASH_SPACE, IDENTIFIER_BYTES, identifier_of
from stator_core.model.tables import table
from stator_core.model.tables.former import has_had_arn
from stator_core.model.tables.table import Table
from stator_core.requests.streams.get_records import FeedPage
from stator_node import maintenance
from stator_node.engine.commit.group_commit import STORAGE_FAILED, Commit, Group, GroupCommit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.storage_errors import (
    DAMAGED,
    STORAGE_ERRORS,
    for_client,
    inaccessible,
)
from stator_node.engine.feeds.feed_reading import first_stamp, read_feed
from stator_node.engine.feeds.sources import Source, TableFilter
from stator_node.engine.operations.items import Answer
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import Clock, ItemStore, Operation, StorageFailed

logger = logging.getLogger(__name__)

STREAM_PREFIX = b"stream/"
STREAM_END = b"stream0"  # the byte after "/"
FEED_VERSION = 1
KEEP_SECONDS = 1.0  # between checks for shards to roll and feeds to trim
FEEDS_PER_STEP = 50  # checked in one iteration of the event loop


@dataclass(frozen=True, slots=True)
class Feed:
    """The changes of one table. Records with timestamps below `trimmed` are gone."""

    table: Table
    shards: Shards = ()
    trimmed: int = 0
    archived: int = 0  # the archive's cursor in the table's latest timeline; 0: it had none
    cursors: tuple[FeedCursor, ...] = ()  # the other Regions, and triggers

    def cursor(self, name: str) -> FeedCursor | None:
        if self._is_archive(name):
            return FeedCursor(name, self.archived)
        return next((each for each in self.cursors if each.name == name), None)

    def all_cursors(self) -> Iterator[FeedCursor]:
        yield from self.cursors
        if (timeline := self.table.archive_timeline) is not None:
            yield FeedCursor(archive_consumer(timeline), self.archived)

    def with_cursor(self, cursor: FeedCursor) -> Feed:
        """Return a copy with this consumer's new cursor."""
        if self._is_archive(cursor.name):
            return replace(self, archived=cursor.delivered)
        cursors = (cursor if each.name == cursor.name else each for each in self.cursors)
        return replace(self, cursors=tuple(cursors))

    def _is_archive(self, name: str) -> bool:
        timeline = self.table.archive_timeline
        return timeline is not None and name == archive_consumer(timeline)


def read_feeds(store: ItemStore) -> Iterator[Feed]:
    """Every stored feed. Raises ValueError or item_format.Damaged."""
    for key, stored in store.cursor("meta", STREAM_PREFIX, STREAM_END):
        members: Any = orjson.loads(item_format.payload_of(key, stored))
        if not isinstance(members, dict) or members.get("version") != FEED_VERSION:
            raise ValueError(f"{key.decode()}: no feed of version {FEED_VERSION}")
        try:
            yield Feed(
                table.from_json(members["table"]),
                stream_shards.from_json(members["shards"]),
                int(members["trimmed"]),
                int(members.get("archived", 0)),
                tuple(map(cursor_of, members.get("followers", ()))),
            )
        except (AttributeError, KeyError, TypeError) as error:
            raise ValueError(f"{key.decode()}: no feed: {error!r}") from None


class LocalStreams:
    """All feeds by the identifiers of their tables. One per process."""

    def __init__(
        self, catalog: Catalog, commit: GroupCommit, clock: Clock, trim_clock: Clock | None = None
    ) -> None:
        """Raises ValueError or item_format.Damaged where the feeds on disk cannot be trusted."""
        self._catalog = catalog
        self._commit = commit
        self._store = commit.store
        self._clock = clock
        self._trim_clock = trim_clock or clock
        self._deleted_below: dict[int, int] = {}  # by table: where this process's last trim ended
        self.feeds = {feed.table.identifier: feed for feed in read_feeds(self._store)}
        self._watchers: list[Callable[[int], None]] = []
        catalog.feeds = self

    # What feed consumers ask: `feeds.sources.LedPartitions`.

    def source(self, identifier: int) -> Source:
        return LocalSource(self, self._commit, identifier)

    def sources(self) -> Iterator[Source]:
        return map(self.source, tuple(self.feeds))

    def watch(
        self, is_wanted: TableFilter, wake: Callable[[Source], None], *, outlasts_table: bool
    ) -> Callable[[], None]:
        """Every feed here outlasts its table, but loses its Regions with it."""

        def watcher(identifier: int) -> None:
            if is_wanted(self.feeds[identifier].table):
                wake(self.source(identifier))

        if not self._watchers:  # Writes pay for this only while somebody watches.
            self._commit.on_written.append(self._written)
        self._watchers.append(watcher)
        for identifier in tuple(self.feeds):
            watcher(identifier)
        return partial(self._unwatch, watcher)

    def _unwatch(self, watcher: Callable[[int], None]) -> None:
        self._watchers.remove(watcher)
        if not self._watchers:
            self._commit.on_written.remove(self._written)

    def _written(self, group: Group) -> None:
        for prefix in {key[:IDENTIFIER_BYTES] for key in group.values}:
            self._wake(identifier_of(prefix))

    def _wake(self, identifier: int) -> None:
        for wake in self._watchers if identifier in self.feeds else ():
            wake(identifier)

    # What follows from a descriptor: `catalog.Feeds`.

    def described(self, descriptor: Table) -> tuple[list[Operation], Callable[[], None]]:
        """Return what to store with a descriptor, and what to call afterwards."""
        before = self.feeds.get(descriptor.identifier, Feed(descriptor))
        stamp = self._next_stamp()
        shards = stream_shards.described(before.shards, descriptor.identifier, descriptor, stamp)
        timeline = descriptor.archive_timeline
        is_fed = shards or descriptor.records_all or descriptor.strong
        if not is_fed and descriptor.identifier not in self.feeds:
            return [], lambda: None
        archived = before.archived
        if timeline is not None and not (archived and timeline == before.table.archive_timeline):
            archived = stamp
        known = descriptor, before.cursors, stamp, place_key(descriptor.identifier, 0).hex()
        cursors = region_cursors(*known) + trigger_cursors(*known)
        after = Feed(descriptor, shards, before.trimmed, archived, cursors)

        def stored() -> None:
            self._keep(after)
            self._wake(descriptor.identifier)

        return self._stored(after), stored

    def has_feed(self, descriptor: Table) -> bool:
        return descriptor.identifier in self.feeds

    def _keep(self, feed: Feed) -> None:
        self.feeds[feed.table.identifier] = feed

    def _stored(self, feed: Feed) -> list[Operation]:
        """Return the writes that store a feed, with the mark that covers its timestamps."""
        mark = self._commit.stamp_mark()
        return [feed_operation(feed), *([] if mark is None else [mark])]

    def save_cursor(self, identifier: int, cursor: FeedCursor) -> None:
        """Store a cursor without a sync; a trim syncs before it deletes. Raises StorageFailed."""
        feed = self.feeds[identifier].with_cursor(cursor)
        self._store.write([feed_operation(feed)], sync=False)
        self._keep(feed)

    # What readers ask: `operations.streams.StreamSource`.

    def streams(self, horizon: int, table_arn: str | None = None) -> Iterator[Stream]:
        for feed in list(self.feeds.values()):
            if table_arn is not None and not has_had_arn(feed.table, table_arn):
                continue
            present = self._catalog.tables.get(feed.table.name)
            gone = present is None or present.identifier != feed.table.identifier
            described = feed.table if gone or present is None else present
            yield from stream.streams_of(described, feed.shards, horizon, deleted=gone)

    def check_whole(self, stream: Stream) -> None:
        """Do nothing, since all shards of a table are in this process."""

    def check_no_stream(self, arn: str, horizon: int) -> None:
        """Do nothing, for the same reason."""

    def check_no_shard(self, stream: Stream, shard_id: str, now_milliseconds: int) -> None:
        """Do nothing, for the same reason."""

    def read(
        self, shard: Shard, position: int, limit: int, answer: Callable[[FeedPage], bytes]
    ) -> Answer:
        """Read at once, or after the sync under way if that has records of the shard."""
        commit = self._commit
        if commit.reads_failed:
            raise InternalServerError(STORAGE_FAILED)
        described = self.feeds[stream_shards.partition_of(shard.shard_id)].table
        self._catalog.check_key(described)
        if self._catalog.missing_keys.is_keyless(described):
            raise inaccessible(described)
        syncing = commit.syncing

        def read() -> bytes:
            return answer(self._page(shard, position, limit))

        if syncing is not None and _holds(syncing, shard):
            return commit.read_after(syncing, read)
        return read()

    def last_stamp(self, shard: Shard, answer: Callable[[int], bytes]) -> bytes:
        return answer(self._commit.stamps.last)

    def _page(self, shard: Shard, position: int, limit: int) -> FeedPage:
        partition_id = stream_shards.partition_of(shard.shard_id)
        try:
            entries, more = read_feed(
                self._store, partition_id, position, shard.until, limit, GET_RECORDS_BYTES_MAX
            )
            changes = [change_format.decode(key, value) for key, value in entries]
        except ChangeDamaged as error:
            logger.error("a stream record is damaged: %s; see `stator verify`", error)
            raise InternalServerError(DAMAGED) from None
        except STORAGE_ERRORS as error:
            raise for_client(error, ()) from None
        # A closed shard has not ended while writes from before its end wait to be committed.
        ended = shard.end is not None and not _holds(self._commit.collecting, shard)
        return FeedPage(position, changes, more, ended)

    # Rolling and trimming.

    async def run(self) -> None:
        """Roll and trim on time, until cancelled."""
        begun = False
        while True:
            try:
                if not begun:
                    self.begin()
                    begun = True
                for _ in self._keep_in_steps():
                    await asyncio.sleep(0)
            except StorageFailed as error:
                logger.error("streams wait for storage: %s", error)
                self._commit.storage_failed(error)
            await maintenance.sleep(KEEP_SECONDS)

    def begin(self) -> None:
        """Finish trims after a crash. Raises StorageFailed."""
        for feed in list(self.feeds.values()):
            self._delete_trimmed(feed)

    def keep(self) -> None:
        """Roll, trim and forget what is due by now. Raises StorageFailed."""
        for _ in self._keep_in_steps():
            pass

    def _keep_in_steps(self) -> Iterator[None]:
        """Yield after each feed that was rolled or trimmed, because that has waited for syncs."""
        for count, identifier in enumerate(tuple(self.feeds), 1):
            if self._commit.failed is not None:
                return
            if (feed := self.feeds.get(identifier)) is not None:
                self._keep_one(feed, self._milliseconds())
            if self.feeds.get(identifier) is not feed or count % FEEDS_PER_STEP == 0:
                yield

    def _keep_one(self, feed: Feed, now: int) -> None:
        if feed_retention.is_roll_due(feed.shards, now):
            feed = self._roll(feed)
        trims_at = int(self._trim_clock.now() * 1000)
        horizon = feed_retention.first_needed(feed.shards, feed.all_cursors(), trims_at)
        oldest = partial(first_stamp, self._store, feed.table.identifier, feed.trimmed - 1)
        if not (feed.shards or feed.table.records_all):  # Nothing feeds it any more.
            if not feed.table.strong:  # A strong table's cross-Region log needs the feed.
                self._trim(feed, horizon)
            return
        if feed_retention.is_trim_due(feed.shards, feed.trimmed, horizon, oldest):
            self._trim(feed, horizon)

    def _roll(self, feed: Feed) -> Feed:
        stamp = self._next_stamp()
        rolled = replace(
            feed, shards=stream_shards.rolled(feed.shards, feed.table.identifier, stamp)
        )
        self._store.write(self._stored(rolled), sync=True)
        self._keep(rolled)
        maintenance.count("shard_roll")
        return rolled

    def _trim(self, feed: Feed, horizon: int) -> None:
        """Store the new horizon, then delete the records below it, and a finished feed itself."""
        trimmed = replace(feed, trimmed=horizon, shards=stream_shards.trimmed(feed.shards, horizon))
        is_over = not trimmed.shards and not feed.table.records_all
        if is_over:
            trimmed = replace(trimmed, trimmed=self._next_stamp())
        self._store.write(self._stored(trimmed), sync=True)
        self._keep(trimmed)
        self._delete_trimmed(trimmed)
        maintenance.count("feed_trim")
        if is_over:
            self._store.write([("meta", _key(trimmed), None)], sync=True)
            del self.feeds[trimmed.table.identifier], self._deleted_below[trimmed.table.identifier]
            deleted = self._catalog.deleted.get(feed.table.identifier)
            if deleted is not None and not deleted.is_kept:
                self._catalog.remove_deleted(deleted)

    def _delete_trimmed(self, feed: Feed) -> None:
        """Delete from where the last deletion ended, because nested ranges slow RocksDB down."""
        identifier = feed.table.identifier
        after = self._deleted_below.get(identifier, 0) - 1
        if first_stamp(self._store, identifier, after, feed.trimmed) is not None:
            bounds = change_format.feed_bounds(identifier, after, feed.trimmed)
            self._store.delete_range("changes", *bounds)
        self._deleted_below[identifier] = feed.trimmed

    def _next_stamp(self) -> int:
        return self._commit.stamps.next(self._milliseconds())

    def _milliseconds(self) -> int:
        return int(self._clock.now() * 1000)


class LocalSource:
    """The `Source` of a table. It is led for as long as the table has a feed."""

    def __init__(self, streams: LocalStreams, commit: GroupCommit, identifier: int) -> None:
        self.partition_id = identifier
        self.commit: Commit = commit
        self.stamps = commit.stamps
        self._streams = streams

    def is_led(self) -> bool:
        return self.partition_id in self._streams.feeds

    def table(self) -> Table:
        return self._feed().table

    def shards(self) -> Shards:
        return self._feed().shards

    def held(self) -> tuple[int, int]:
        return 0, HASH_SPACE

    def range_epoch(self) -> int:
        return 0

    def is_frozen(self) -> bool:
        return False

    def awaited_stamp(self) -> int:
        return 0

    def owed_spans(self) -> Spans:
        return (Span(0, HASH_SPACE),)

    async def confirm(self) -> None:
        """Do nothing, since there is no other leader."""

    def cursor(self, name: str) -> FeedCursor | None:
        return self._feed().cursor(name)

    def save_cursor(self, cursor: FeedCursor) -> None:
        self._streams.save_cursor(self.partition_id, cursor)

    def repair(self, damage: Exception) -> bool:
        return False

    def _feed(self) -> Feed:
        if not self.is_led():
            raise NotLeading
        return self._streams.feeds[self.partition_id]


def feed_operation(feed: Feed) -> Operation:
    """Return the write that stores a feed; `read_feeds` reads it back."""
    key = _key(feed)
    payload = orjson.dumps(
        {
            "version": FEED_VERSION,
            "table": table.to_json(feed.table),
            "shards": stream_shards.to_json(feed.shards),
            "trimmed": feed.trimmed,
            **({"archived": feed.archived} if feed.archived else {}),
            **({"followers": cursors_to_json(feed.cursors)} if feed.cursors else {}),
        }
    )
    return "meta", key, item_format.encode_record(key, payload)


def _key(feed: Feed) -> bytes:
    return STREAM_PREFIX + str(feed.table.identifier).encode()


def _holds(group: Group, shard: Shard) -> bool:
    """Return whether a group writes records of a shard."""
    partition_id = stream_shards.partition_of(shard.shard_id)
    start, end = change_format.feed_bounds(partition_id, shard.start - 1, shard.until)
    return any(family == "changes" and start <= key < end for family, key, _ in group.operations)
