"""A restore's task goes on from its last step, and copies items as they were stored."""

from __future__ import annotations

import asyncio

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_SPACE
from support.backups.restoring import ITEMS, LATEST, in_small_steps, with_music
from support.one_node import item


def test_after_a_crash_only_what_was_not_done_is_copied(monkeypatch):
    async def story(music):
        music.hold_slices(after=11)  # The first is read to try the keys.
        await music.restore(**LATEST)
        await asyncio.sleep(5)
        shown = await music.progress()
        assert shown["Items"] == 10 and 0 < shown["Percent"] < 100

        await music.restart()
        music.hold_slices(after=len(ITEMS) - 10)
        await music.check_copy()

    in_small_steps(monkeypatch)
    with_music(story)()


@with_music
async def test_without_indexes_items_keep_their_sizes_whether_from_base_or_change(music):
    later = item("later", c="x" * 2000)
    await music.call("PutItem", TableName="Music", Item=later)
    await asyncio.sleep(10)
    none = {"LocalSecondaryIndexOverride": [], "GlobalSecondaryIndexOverride": []}
    await music.restore(**LATEST, **none)
    await music.ended()

    def stored(name):
        bounds = (place_key(music.tables[name].identifier, at) for at in (0, HASH_SPACE))
        found = music.process.store.cursor("items", *bounds)
        return [(key[4:], *item_format.payload_and_size(key, value)) for key, value in found]

    assert music.tables["Copy"].is_plain and len(stored("Copy")) == len(ITEMS) + 1
    assert stored("Copy") == stored("Music")
