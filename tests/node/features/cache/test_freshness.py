"""Which hashes an entry needs leases for, and how one process keeps its cache fresh."""

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.errors import InternalServerError
from stator_core.features.cache.contents import Contents, Fill
from stator_core.features.cache.item_answers import ABSENT
from stator_core.features.cache.rules import CacheRules
from stator_node.engine.commit.group_commit import REOPEN_SECONDS, GroupCommit
from stator_node.features.cache.freshness import OneProcess, hashes_of
from stator_node.interfaces import StorageFailed
from stator_node.memory import ManualClock, MemoryItemStore
from support.virtual_time import run

KEY = (3).to_bytes(4) + (7).to_bytes(8) + b"key"


def test_an_item_needs_the_lease_of_exactly_its_hash():
    assert hashes_of(KEY) == (3, 7, 8)


def test_in_one_process_a_write_outdates_both_an_entry_and_a_read_under_way():
    contents, commit = Contents(CacheRules()), SimpleNamespace(on_written=[], on_reopened=[])
    OneProcess(commit, contents)
    (written,), group = commit.on_written, SimpleNamespace(operations=[("items", KEY, bytes(99))])

    contents.begin(fill := Fill(KEY, None, None, (), 0.0))
    written(group)
    assert contents.end(fill, ABSENT, 0.0) is None

    contents.begin(fill)
    assert contents.end(fill, ABSENT, 0.0)
    written(group)
    assert contents.hit(KEY, 0.0) is None


class StoreWithFailingSync(MemoryItemStore):
    """Like RocksDB's log, it shows a write whose sync has failed once it is reopened."""

    def offer(self, operations, *, sync):
        self._logged = operations
        raise StorageFailed("Input/output error")

    def reopen(self):
        self.write(self._logged, sync=True)


def test_in_one_process_no_entry_hides_a_refused_write_that_has_survived():
    async def story():
        contents, store = Contents(CacheRules()), StoreWithFailingSync()
        commit = GroupCommit(store, asyncio.get_running_loop(), ManualClock(), sync=True)
        OneProcess(commit, contents)
        with pytest.raises(InternalServerError):
            await commit.answer_after(commit.stage(KEY, bytes(99), ()), b"")
        contents.begin(fill := Fill(KEY, None, None, (), 0.0))
        assert contents.end(fill, ABSENT, 0.0)

        await asyncio.sleep(2 * REOPEN_SECONDS)

        commit.close()
        assert (store.get(KEY), contents.hit(KEY, 0.0)) == (bytes(99), None)

    run(story())
