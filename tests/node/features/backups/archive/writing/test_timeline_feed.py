"""A partition vouches only for hashes that it held throughout, and never while it is frozen."""

import asyncio
import itertools
from types import SimpleNamespace

import pytest

from stator_core.clock import HybridClock, stamp_at
from stator_core.engine.partitions.state import FeedCursor
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.features.backups.archive.writing import timeline_feed
from stator_node.features.backups.archive.writing.timeline_feed import TimelineFeed
from support.engine.held_commit import HeldCommit
from support.engine.scripted_links import LoopClock
from support.virtual_hosts import in_virtual_time


class Source:
    def __init__(self):
        self.partition_id, self.commit, self.stamps = 1, HeldCommit(), HybridClock()
        self.store, self.epoch, self.frozen = self.commit.store, 1, False
        self.stored, self.saved = SimpleNamespace(delivered=5), []
        self.held, self.range_epoch = lambda: (0, 10), lambda: self.epoch
        self.is_frozen, self.cursor = lambda: self.frozen, lambda _: self.stored
        self.save_cursor = self.saved.append
        self.feed = TimelineFeed(self, "owner/line", LoopClock())


@in_virtual_time
async def test_a_checkpoint_across_a_change_of_the_range_is_dropped():
    source = Source()
    taking = asyncio.create_task(source.feed.checkpoint(0))
    await asyncio.sleep(0)

    source.epoch += 1
    source.commit.apply()

    with pytest.raises(NotLeading):
        await taking


@in_virtual_time
async def test_a_frozen_partition_gives_no_watermark():
    source = Source()
    source.frozen, source.feed.reader = True, SimpleNamespace(last_stamp=lambda _: 9)

    assert await asyncio.wait_for(source.feed.checkpoint(0), 1) == (9, 0)


@in_virtual_time
async def test_the_cursor_never_goes_back_and_has_moved_only_when_it_is_stored():
    source = Source()
    await source.feed.advance(4)
    advancing = asyncio.create_task(source.feed.advance(9))
    await asyncio.sleep(0.1)
    assert ([each.delivered for each in source.saved], advancing.done()) == ([9], False)

    (source.stored,) = source.saved

    await asyncio.wait_for(advancing, 1)


@pytest.mark.parametrize(
    "leads, cursor", list(itertools.product([True, False], [FeedCursor("a", 1), None]))
)
def test_a_feed_ends_with_its_leadership_or_its_timeline(monkeypatch, leads, cursor):
    monkeypatch.setattr(timeline_feed, "FeedReader", lambda *_: SimpleNamespace())
    source = SimpleNamespace(
        partition_id=1, is_led=lambda: leads, cursor=lambda _: cursor, stamps=HybridClock()
    )
    feed = TimelineFeed(source, "owner/line", SimpleNamespace(now=lambda: 5.0))
    assert (feed.is_led(), feed.now()) == (bool(leads and cursor), stamp_at(5_000))
    if cursor is None:
        with pytest.raises(NotLeading):
            feed.held()
