"""One process archives nothing of its only copy where that is damaged."""

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats.object_format import NotRestorable
from support.backups.archived_node import music
from support.virtual_time import run


def test_a_damaged_item_gives_no_slice_and_names_its_table():
    async def story():
        it = await music()
        await it.backup("sound")
        store, before = it.process.store, it.names("/slices/")
        ((key, value),) = store.cursor("items", b"", b"\xff").take(1)
        store.write([("items", key, value[:-1] + b"?")], sync=True)

        first = place_key(it.table.identifier, 0)
        with pytest.raises(NotRestorable, match="Music is damaged, see `stator verify`"):
            await it.archive_manager._partitions.write_slice(it.table, it.now(), first)
        assert it.names("/slices/") == before

    run(story())
