"""A gateway's `StreamSource`: shards come from the pods' reports, and records from the pods.

Any replica of a shard's partition can serve its records, because every replica has applied a
prefix of the same log. Only LATEST asks the leader.

`operations/streams.py` explains the order that readers rely on. This gateway's view may lag behind
a split, so it lists shards, and says that one has ended, only while the partitions that it knows
cover every hash. Then it also knows each shard's parents and children.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from contextlib import suppress

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.descriptor import gaps_between
from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_core.model.feeds import stream, stream_shards
from stator_core.model.feeds.stream import Stream
from stator_core.model.feeds.stream_shards import Shard
from stator_core.model.formats.change_format import ChangeDamaged
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.description import stream_label
from stator_core.model.tables.former import has_had_arn
from stator_core.model.tables.revisions import newest
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_core.requests.streams.get_records import FeedPage
from stator_node.engine.cluster_client.catalog_copy import KnownTables
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.reports import FeedView, cover_all_hashes
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.commit.storage_errors import DAMAGED
from stator_node.engine.feeds.feed_reading import ChangesPage, read_answer, read_changes_body
from stator_node.pending import Pending, then

logger = logging.getLogger(__name__)

SHARDS_UNKNOWN = "Some partitions of the table have not been heard of yet: try again."
# A leader that was replaced may claim the lead for a moment, and lack its successor's shards.
NEW_SHARD_MILLISECONDS = 10_000


class ClusterStreams:
    """The `StreamSource` of a gateway."""

    def __init__(
        self, view: ClusterView, partition_calls: PartitionCalls, catalog: KnownTables
    ) -> None:
        """`catalog` gives the tables' current descriptions, which the streams show."""
        self._view = view
        self._calls = partition_calls
        self._catalog = catalog

    def streams(self, horizon: int, table_arn: str | None = None) -> Iterator[Stream]:
        """Yield the known streams. Raises ServiceUnavailable for all, without a catalog."""
        if table_arn is None:
            self._view.check_catalog()
        feeds: dict[int, list[FeedView]] = {}
        for feed in self._view.feeds.values():
            if feed.shards and (table_arn is None or has_had_arn(feed.table, table_arn)):
                feeds.setdefault(feed.table.identifier, []).append(feed)
        for table in list(self._catalog.tables.values()):  # The caller may pause in between.
            if table_arn not in (None, table.arn):
                continue
            if table.identifier not in feeds and table.stream_view is not None:
                yield from stream.streams_of(table, (), horizon, deleted=table.status == "DELETING")
        for identifier, of_table in feeds.items():
            last = newest(feed.table for feed in of_table)
            present = self._present(last)
            shards = [shard for feed in of_table for shard in feed.shards]
            all_feeds = self._view.feeds_of(identifier)  # also those without shards
            # Partitions end their shards before the catalog drops the table.
            deleted = present is None or all(feed.table.status == DELETED for feed in of_table)
            described = _as_fed(present, all_feeds) if present and not deleted else present or last
            yield from stream.streams_of(described, shards, horizon, deleted=deleted)

    def _present(self, table: Table) -> Table | None:
        """Return the table's current description, or None if it was deleted or replaced."""
        found = self._catalog.tables.get(table.name)
        if found is None or found.identifier != table.identifier:  # It may have another name now.
            living = () if self._is_deleted(table) else self._catalog.tables.values()
            found = next((each for each in living if each.identifier == table.identifier), None)
        return found if found and found.undeletions >= table.undeletions else None

    def _is_deleted(self, table: Table) -> bool:
        deleted = self._catalog.deleted.get(table.identifier)
        return deleted is not None and deleted.undeletions >= table.undeletions

    def _check_known(self, table: Table) -> None:
        """Refuse a stream whose policy is unknown: its replica has missed the table's deletion."""
        if self._present(table) is None and not self._is_deleted(table):
            raise ServiceUnavailable(SHARDS_UNKNOWN)

    def check_whole(self, stream: Stream) -> None:
        """Raise ServiceUnavailable unless the reported feeds cover the whole table.

        A reader that misses a parent shard assumes that it was trimmed, and reads its children too
        early. The feeds' own ranges are checked, since a redirect updates the map but no shards.
        """
        self._check_known(stream.table)
        feeds = self._view.feeds_of(stream.table.identifier)
        heard = sorted(feed.descriptor.range for feed in feeds)
        has_partitions = stream.shards or (not heard and stream.table.is_served)
        if has_partitions and not cover_all_hashes(heard):
            raise ServiceUnavailable(SHARDS_UNKNOWN)

    def check_no_stream(self, arn: str, horizon: int) -> None:
        """Raise ServiceUnavailable if the catalog has a table that may have this stream.

        A record names only its latest stream. Partitions that have had a stream's label know more.
        """
        self._view.check_catalog()
        table_arn, _, label = arn.rpartition("/stream/")
        for table in (*self._catalog.tables.values(), *self._catalog.deleted.values()):
            if has_had_arn(table, table_arn) and _may_have_stream(table, label, horizon):
                feeds = self._view.feeds_of(table.identifier)
                told = (it for it in feeds if (it.table.latest_stream_label or "") >= label)
                if any(gaps_between(sorted(feed.descriptor.range for feed in told))):
                    raise ServiceUnavailable(SHARDS_UNKNOWN)

    def check_no_shard(self, stream: Stream, shard_id: str, now_milliseconds: int) -> None:
        """Raise ServiceUnavailable unless all leaders have just reported, and had time for it."""
        leaders, nodes = self._view.leaders_of(stream.table.identifier), self._view.nodes
        polled = (it.descriptor.range for it in leaders if not nodes[it.node_id].has_missed_poll)
        if any(gaps_between(sorted(polled))):
            raise ServiceUnavailable(SHARDS_UNKNOWN)
        with suppress(ValueError):  # No gateway has shown an id of another form.
            age = now_milliseconds - stream_shards.created_milliseconds(shard_id)
            if abs(age) < NEW_SHARD_MILLISECONDS:
                raise ServiceUnavailable(SHARDS_UNKNOWN)

    def read(
        self, shard: Shard, position: int, limit: int, answer: Callable[[FeedPage], bytes]
    ) -> Pending[bytes]:
        def page(found: ChangesPage) -> bytes:
            ended = found.end is not None and self._knows_children(shard)
            return answer(FeedPage(position, found.changes, found.more, ended))

        return self._ask(shard, position, limit, page, eventual=True)

    def last_stamp(self, shard: Shard, answer: Callable[[int], bytes]) -> Pending[bytes]:
        return self._ask(shard, 0, 0, lambda found: answer(found.last), eventual=False)

    def _ask(
        self,
        shard: Shard,
        position: int,
        limit: int,
        answer: Callable[[ChangesPage], bytes],
        *,
        eventual: bool,
    ) -> Pending[bytes]:
        partition_id = stream_shards.partition_of(shard.shard_id)
        self._check_known(self._view.feeds[partition_id].table)
        descriptor = self._view.feeds[partition_id].descriptor

        def decoded(body: bytes) -> bytes:
            try:
                return answer(read_answer(partition_id, body))
            except ChangeDamaged as error:
                logger.error("a stream record is damaged: %s", error)
                raise InternalServerError(DAMAGED) from None

        asked = self._calls.send(
            descriptor.table_identifier,
            (descriptor.range.start,),
            OperationCode.READ_CHANGES,
            read_changes_body(shard.shard_id, position, limit),
            eventual=eventual,
        )
        return then(asked, decoded)

    def _knows_children(self, shard: Shard) -> bool:
        """Return whether this gateway knows that the shard is closed, and all that follow it."""
        partition_id = stream_shards.partition_of(shard.shard_id)
        feed = self._view.feeds.get(partition_id)
        if feed is None:
            return False
        if all(each.shard_id != shard.shard_id or each.is_open for each in feed.shards):
            return False
        partitions = self._view.partitions_of(feed.descriptor.table_identifier, 0, HASH_SPACE)
        heard = all(each.partition_id in self._view.feeds for each in partitions)
        return heard and cover_all_hashes(each.range for each in partitions)


def _may_have_stream(table: Table, label: str, horizon: int) -> bool:
    """Labels are times. An earlier one than the table's creation was of another of its name."""
    is_trimmed = table.deletion is not None and table.deletion.time * 1000 < milliseconds_of(
        horizon
    )
    latest = table.latest_stream_label or ""
    return not is_trimmed and (label == latest or stream_label(table.created) <= label < latest)


def _as_fed(table: Table, feeds: list[FeedView]) -> Table:
    """Show a change of the stream as under way exactly while some hashes have another stream.

    An outdated replica of a merged partition does not count, since others hold its hashes.
    """
    wanted = table.stream_view, table.latest_stream_label
    agreeing = [
        feed.descriptor.range
        for feed in feeds
        if (feed.table.stream_view, feed.table.latest_stream_label) == wanted
    ]
    is_partial = len(agreeing) < len(feeds) and any(gaps_between(sorted(agreeing)))
    change = "STREAM" if is_partial else None
    return table if table.change_under_way == change else table.changed(change_under_way=change)
