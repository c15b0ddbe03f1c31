"""The mapping that a release made for a `Trigger` object goes on, and skips nothing."""

import asyncio
from dataclasses import replace

import orjson

from stator_core.features.triggers.trigger import trigger_of
from stator_core.model.tables import table
from stator_node.memory import MemoryItemStore
from stator_node.migrations import control_records, object_triggers
from stator_node.migrations.feature_records import read, written
from support.table_bodies import active, create_body
from support.triggers.trigger_object import (
    OFF,
    WITH_ITEMS,
    new_stream,
    new_table,
    put,
    switch_stream,
    url,
)
from support.triggers.triggering import AWAY, STREAM, in_one_process

LABEL = "2026-12-06T04:37:42.364"
WRITTEN = (
    '{"feed":{"uuid":"u","stream_label":"2026-12-06T04:37:42.364","start":117737512162492415,'
    '"groups":1,"has_items":false},"table_name":"Mapped","table_id":"i","function":"shop/a",'
    '"modified":1796531862.8302352,"settings":{"batch_size":7},"is_enabled":true,'
    '"shown":{},"owner":"shop/a","ended":null}'
)


def test_only_an_objects_mapping_of_an_open_stream_follows_the_feed_also_if_it_is_kept():
    mapped = active(create_body(StreamSpecification=STREAM))
    mapped = mapped.changed(name="Mapped", table_id="i", latest_stream_label=LABEL)
    stored, store = orjson.loads(WRITTEN), MemoryItemStore()
    triggers = {
        b"trigger/open": stored,
        b"kept-trigger/open": stored,
        b"trigger/of-lambda": stored | {"owner": ""},
        b"trigger/of-deleted": stored | {"table_id": "deleted"},
    }
    store.write([written(b"table/Mapped", table.to_json(mapped))], sync=True)
    for key, trigger in triggers.items():
        store.write([written(key, {"version": 1, "record": {"trigger": trigger}})], sync=True)

    control_records.migrate(store)

    found = (*read(store, b"trigger/"), *read(store, b"kept-trigger/"))
    follows = {key: trigger_of(it["record"]["trigger"]).feed.follows_feed for key, it in found}
    assert follows == {key: key.endswith(b"/open") for key in triggers}


async def as_a_release_made_it(music, **members):
    """Up to 0.5.0 an object's mapping had one stream."""
    trigger = music.service.triggers[(await put(music, **members))["uuid"]]
    await music.service.save(replace(trigger, feed=replace(trigger.feed, last_label=None)))
    return trigger.uuid


async def upgrade(music):
    for operations in list(object_triggers.changes(music.process.store)):
        music.process.store.write(operations, sync=True)
    await music.restart(is_clean=True)
    await asyncio.sleep(1)


@in_one_process
async def test_a_releases_mapping_goes_on_where_it_stood_and_follows_the_feed(music):
    await music.put(1)
    old = await as_a_release_made_it(music, mapping=WITH_ITEMS)
    await music.has_taken(1)

    await upgrade(music)
    await switch_stream(music, OFF)
    await music.put(2)

    await music.has_taken(1, 2)
    assert (await put(music, mapping=WITH_ITEMS))["uuid"] == old


async def goes_on_amid_a_handover(music, change, *, is_stalled):
    await as_a_release_made_it(music)
    music.function.handler = lambda _: AWAY if is_stalled else None
    await music.put(1)
    await change(music)
    await music.put(2)
    await new_stream(music)
    await music.put(3)
    await asyncio.sleep(5)  # Unless it is stalled, its cursor passes the later streams' records.

    await upgrade(music)
    await put(music)
    await music.put(4)
    await asyncio.sleep(5)
    music.function.handler = lambda _: None

    await music.has_taken(1, 2, 3, 4)
    assert [trigger.feed.follows_feed for trigger in music.service.triggers.values()] == [True]


@in_one_process
async def test_a_releases_mapping_that_has_sent_its_ended_stream_is_followed_by_the_rest(music):
    await goes_on_amid_a_handover(music, new_stream, is_stalled=False)


@in_one_process
async def test_a_releases_mapping_sends_its_ended_stream_before_the_rest(music):
    await goes_on_amid_a_handover(music, new_stream, is_stalled=True)


@in_one_process
async def test_a_releases_mapping_sends_its_deleted_table_before_the_next(music):
    await goes_on_amid_a_handover(music, new_table, is_stalled=True)


@in_one_process
async def test_an_item_that_changed_between_a_releases_streams_gets_a_later_version(music):
    asked = {"target": url("opensearch+http://search/music"), "mapping": WITH_ITEMS}
    await as_a_release_made_it(music, **asked)
    await new_stream(music)
    await music.put(1)
    await switch_stream(music, OFF)
    await music.put(2)
    await switch_stream(music, STREAM)

    await upgrade(music)
    await put(music, **asked)

    await music.has_taken(1, 2)
    first, second = (int(each["dynamodb"]["SequenceNumber"]) for each in music.function.taken)
    assert first < second
