"""A walk on the event loop: in slices, and of one moment where that is asked for."""

import asyncio

from stator_core.model.formats import log_format
from stator_node.engine.storage.worker.range_walks import RangeJob, Walked, Walker
from stator_node.memory import MemoryItemStore
from support.virtual_time import run

ENTRIES = [(b"%04d" % number, b"old") for number in range(1_050)]
APPLIED = log_format.record_key(1, b"A")


class Listing(list):
    add = list.extend
    result = list.copy


JOB = RangeJob(Listing, [("items", b"0010", b"9"), ("indexes", b"", b"9")], 0)


def write(store, entries, applied):
    mark = "log", APPLIED, log_format.encode_applied(APPLIED, applied, 0)
    store.write([mark, *(("items", *each) for each in entries)], sync=False)


def test_a_walk_gives_its_ranges_in_order_and_lets_the_loop_turn():
    async def story():
        store, turns = MemoryItemStore(), 0
        write(store, ENTRIES, 1)
        store.write([("indexes", b"0", b"x")], sync=False)

        walk = asyncio.ensure_future(Walker(store).recent(JOB))
        while not walk.done():
            turns += 1
            await asyncio.sleep(0)

        assert walk.result() == [*ENTRIES[10:], (b"0", b"x")]
        assert turns > 10

    run(story())


def test_a_still_walk_sees_no_later_write():
    async def story():
        store = MemoryItemStore()
        write(store, ENTRIES, 7)

        walk = Walker(store).still(JOB, 1)
        write(store, [(b"0010", None), (b"1000", b"new")], 8)

        assert await walk == Walked(ENTRIES[10:], 7)

    run(story())
