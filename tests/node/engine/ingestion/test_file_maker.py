"""What a table file is said to hold, and when a process makes none."""

from __future__ import annotations

import pytest

from stator_core.engine.ingestion import item_batches, sorted_runs
from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import Clients
from stator_node.engine.ingestion import file_maker
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.memory import MemoryItemStore
from support.backups.ingesting import filling
from support.virtual_time import run


@filling(0)
async def test_a_folder_that_is_being_encrypted_takes_no_file(fill):
    fill.process.store.plain = {"items": b""}
    await fill.restored()
    assert not fill.count["make"]


@pytest.mark.parametrize("count", [0, 1, file_maker.STEP_ITEMS + 1])
def test_it_counts_the_items_within_the_runs_bounds_and_only_their_json(count):
    batch = item_batches.encode((place_key(1, at), b'{"a":{"N":"1"}}', 3) for at in range(100))
    segments = sorted_runs.encode(
        [sorted_runs.Piece(place_key(1, 0), place_key(1, count), (batch,))]
    )

    async def story():
        walker = Walker(MemoryItemStore())
        maker, place = (
            file_maker.FileMaker(walker, Clients(float)),
            await walker.staging.new_place(1),
        )
        return await maker.make(place, "file", segments, 7, is_at_full_speed=True)

    made = run(story())
    assert (made.items, made.size, made.file is None) == (count, 15 * count, count == 0)
