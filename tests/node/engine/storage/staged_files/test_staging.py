"""The twin in memory keeps the promises of the product's staging."""

import asyncio
from functools import partial

import pytest

from stator_core.engine.scheduling import Clients, WorkClass
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from support.storage.table_files import write_table_file


async def written(walker, place, *keys):
    portion = partial(write_table_file, place, "1", "indexes", [(key, b"v") for key in keys])
    return await walker.compute(portion, 0, WorkClass.JOBS, Clients(float))


def test_a_file_is_moved_into_the_store_durably_unless_it_is_not_wanted():
    async def story():
        walker = Walker(store := MemoryItemStore())
        place = await walker.staging.new_place(1)
        file = await written(walker, place, b"a", b"b")
        assert not await walker.staging.ingest(place, file, lambda: False)
        assert store.get_from("indexes", b"a") is None
        assert await walker.staging.ingest(place, file)
        store.lose_power()
        assert (store.get_from("indexes", b"b"), place.files) == (b"v", {})

    asyncio.run(story())


def test_keys_out_of_order_and_a_cleared_place_are_refused():
    async def story():
        walker = Walker(MemoryItemStore())
        place = await walker.staging.new_place(1)
        assert await written(walker, place) is None
        with pytest.raises(StorageFailed, match="ascending"):
            await written(walker, place, b"b", b"a")
        walker.staging.clear(place)
        with pytest.raises(StorageFailed, match="No such file"):
            await written(walker, place, b"a")

    asyncio.run(story())
