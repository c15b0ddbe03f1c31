"""Fills a new global index from one large partition by table files, a round at a time.

A round reads some of the items, spreads their entries over a scratch file by hash, and gives them
to the index's partitions as sorted runs. `ingestion/index_files.py` in the core says why that is
safe. The caller sends no changes meanwhile, so a round is short, however large the table is.

A run that cannot become a file goes through the log. If that is so with the first run, the round
is given up, and for a while the caller sends items through the log as it does for a small table.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import closing
from functools import partial
from typing import Final, NamedTuple

from stator_core.engine.full_disk import SPARED_MEBIBYTES, Space
from stator_core.engine.ingestion import index_files, sorted_runs
from stator_core.engine.ingestion.index_files import Origin
from stator_core.engine.ingestion.sorted_runs import Run
from stator_core.engine.partitions.state import index_consumer
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError
from stator_core.model.feeds.index_entries import IndexEntry
from stator_core.model.keys.key_format import hash_of
from stator_core.model.tables.table import Index, Table, to_json
from stator_node import machine
from stator_node.engine.cluster_client.partition_call import Scattered
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.consumer import NotTaken
from stator_node.engine.feeds.index_reading import read_entries
from stator_node.engine.feeds.portions import FeedReader
from stator_node.engine.ingestion import file_sinks
from stator_node.engine.ingestion.file_maker import FileMaker
from stator_node.engine.ingestion.file_sinks import ClusterFileSink, Confirm
from stator_node.engine.ingestion.spilled_items import SpilledItems
from stator_node.engine.replicas.snapshot_resources import SnapshotResources
from stator_node.engine.storage.worker.range_walks import ALWAYS_WORTH_A_WORKER
from stator_node.scheduler import Batches

logger = logging.getLogger(__name__)

PORTION_BYTES = 4 << 20  # of items, for one call of the worker
# A round's entries. Rounds are large, because RocksDB has to merge their overlapping files.
ROUND_BYTES = 512 << 20
READ_SECONDS_MAX: Final = 30.0
ROUND_SECONDS_MAX = 300.0
PAUSE_SECONDS_MIN = 10.0  # after a round that was given up
PAUSE_FACTOR: Final = 4  # The pause is at least this many times as long as that round took.
BATCH_ENTRIES: Final = 64
RETRY_SECONDS: Final = 0.1


class GivenUp(Exception):
    """A round cannot be done by files; the text says why."""


class Filled(NamedTuple):
    following: bytes | None  # The index has the items below this key. None: it has all.


class IndexRounds:
    """The rounds of one partition and index, in one term. `deliver` sends through the log."""

    def __init__(
        self,
        reader: FeedReader,
        resources: SnapshotResources,
        sink: ClusterFileSink,
        deliver: Callable[[list[IndexEntry]], Awaitable[None]],
    ) -> None:
        self._reader, self._source = reader, reader.source
        self._resources = resources
        self._sink = sink
        self._deliver = deliver
        self._now = asyncio.get_running_loop().time
        self._first_hash: int | None = None  # the hash at which counting began
        self._items = self._size = 0
        self._paused_until = 0.0

    def count(self, start: bytes, items: int, size: int) -> None:
        """Count items that were read from `start` on, to estimate how many are left."""
        if self._first_hash is None:
            self._first_hash = hash_of(start)
        self._items, self._size = self._items + items, self._size + size

    def is_due(self, index: Index, start: bytes) -> bool:
        """Return whether the items from this key on should go by a round now."""
        if self._first_hash is None or index.vector is not None or self._now() < self._paused_until:
            return False
        passed, left = hash_of(start) - self._first_hash, self._source.held()[1] - hash_of(start)
        return (
            machine.part(index_files.is_worth_files)(self._items, self._size, passed, left)
            and self._source.table().is_filling(index)
            and self._sink.seems_ready(index.identifier)
            and self._resources.host.space is Space.AMPLE
            and FileMaker(self._resources.walker, self._resources.clients).obstacle() is None
        )

    async def run(self, table: Table, index: Index, start: bytes, delivered: int) -> Filled | None:
        """Run a round, or return None if it was given up.

        Raises NotLeading, StorageFailed, item_format.Damaged.
        """
        began = self._now()
        try:
            async with asyncio.timeout(ROUND_SECONDS_MAX):
                return await self._round(table, index, start, delivered)
        except (GivenUp, OSError) as error:  # A TimeoutError is one too.
            pause = max(PAUSE_SECONDS_MIN, PAUSE_FACTOR * (self._now() - began))
            said = index.name, table.name, pause, str(error) or "its files take too long"
            logger.info("index %s of table %s is filled through the log for %d s: %s", *said)
            self._paused_until = self._now() + pause
            return None

    async def _round(self, table: Table, index: Index, start: bytes, delivered: int) -> Filled:
        source, walker = self._source, self._resources.walker
        # The timestamp is taken before any item is read, so the items show every change up to it.
        origin = Origin(*source.held(), self._reader.last_stamp(delivered))
        confirm = partial(self._confirm, index, source.range_epoch())
        read = partial(read_entries, to_json(table), index.name)
        since, end = walker.mark(), self._reader.items_end()
        place = await walker.staging.new_place(index.identifier)
        cipher = getattr(walker.store, "scratch_cipher", None)
        spilled = SpilledItems(index.identifier, partial(place.open, "entries", "w+b"), cipher)
        following: bytes | None = start
        try:
            with closing(spilled):
                until = self._now() + READ_SECONDS_MAX
                while following and spilled.size < ROUND_BYTES and self._now() < until:
                    if self._resources.room_bytes() < SPARED_MEBIBYTES << 20:
                        raise GivenUp("this node's disk has too little room for a scratch file")
                    portion = partial(read, (following, end), PORTION_BYTES)
                    how = since, ALWAYS_WORTH_A_WORKER, WorkClass.FEEDS, self._resources.clients
                    found = await walker.read(portion, *how)
                    self.count(start, found.items, found.size)
                    spilled.add_encoded(found.buckets)
                    following = found.following
                    await spilled.spill_if_due()
                    await confirm()  # The store of a replica that has gone may lack items.
                await self._send(spilled, f"{table.name}/{index.name}", origin, confirm)
        finally:
            walker.staging.clear(place)
        return Filled(following)

    async def _confirm(self, index: Index, range_epoch: int) -> None:
        """Raise NotLeading unless the same hashes are still led here, and the index is wanted."""
        await self._source.confirm()
        is_wanted = self._source.cursor(index_consumer(index.identifier)) is not None
        if self._source.range_epoch() != range_epoch or not is_wanted:
            raise NotLeading

    async def _send(
        self,
        spilled: SpilledItems,
        name: str,
        origin: Origin,
        confirm: Confirm,
    ) -> None:
        batches, has_sent = Batches(WorkClass.FEEDS, self._resources.clients), False
        while run := await spilled.take_run(file_sinks.RUN_BYTES):
            while run:
                try:
                    written = await self._sink.write_entries(name, run, batches, origin, confirm)
                except (DynamoDBError, Scattered) as error:
                    logger.info("index %s does not take a file: %r", name, error)
                    written = None
                if written is not None:
                    run, has_sent = sorted_runs.within(run, written.end, run[-1].end), True
                elif has_sent:
                    await self._through_log(run, origin.stamp, batches, confirm)
                    break
                else:
                    raise GivenUp("the index takes no file")

    async def _through_log(self, run: Run, stamp: int, batches: Batches, confirm: Confirm) -> None:
        for piece in run:
            for some in sorted_runs.entries_of(piece, stamp, BATCH_ENTRIES):
                while True:
                    await confirm()
                    try:
                        await self._deliver([IndexEntry(stamp, *each) for each in some])
                        break
                    except NotTaken:
                        await asyncio.sleep(RETRY_SECONDS)
                await batches.give_way()
