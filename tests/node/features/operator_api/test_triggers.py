"""What a supervisor makes of the operator's requests about one `Trigger` object."""

import asyncio
import uuid

import pytest

from stator_core.features.triggers.trigger import CONCURRENCY_MAX
from stator_core.model.tables.table import Fill
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.features.operator_api.triggers import OperatorTriggers
from stator_node.features.triggers.leaders import LocalLeaders
from support.one_node import item
from support.triggers.triggering import AWAY, DAY, STREAM, in_a_cluster, in_one_process

TARGET = {"url": "http://f", "protocol": "invoke", "timeout_seconds": 3, "headers": {}}
SPEC = {"uid": "1", "table": "Music", "mapping": {"StartingPosition": "LATEST"}, "target": TARGET}
WITH_ITEMS = {"StartingPosition": "EXISTING_ITEMS"}


async def put(music, **members):
    triggers = OperatorTriggers(music.kept, music.process.catalog, music.process.clock)
    return await triggers.put(OperatorRequest("PUT", ("triggers", "shop", "a"), {}, SPEC | members))


@in_one_process
async def test_a_malformed_request_binds_and_maps_nothing(music):
    for members, said in (
        ({"limit": 0}, "limit is from 1"),
        ({"limit": CONCURRENCY_MAX + 1}, "limit is from 1"),
        ({"target": TARGET | {"protocol": "kinesis"}}, "invoke or cloudevents"),
        ({"target": {"url": "http://f"}}, "protocol is missing"),
    ):
        with pytest.raises(Refused, match=said):
            await put(music, **members)

    assert (music.service.triggers, [*music.kept.functions]) == ({}, ["f"])


@in_one_process
async def test_a_wrong_destination_for_failures_is_the_specs_fault_and_not_an_old_pools(music):
    bucket = {"url": "s3://failures/shop/", "secrets": {}, "timeout_seconds": 5}

    with pytest.raises(Refused, match="name a queue or a topic") as refused:
        await put(music, on_failure=bucket)

    assert refused.value.reason == "InvalidSpec"


@in_one_process
async def test_the_uuid_is_fixed_so_that_a_stored_mapping_stays_its_objects(music):
    name = f"1/{music.table.table_id}/{music.table.latest_stream_label}"

    assert (await put(music))["uuid"] == str(uuid.uuid5(uuid.NAMESPACE_URL, name))


@in_one_process
async def test_a_new_object_of_the_same_name_gets_no_record_that_waited_for_the_old_one(music):
    music.function.handler = lambda _: AWAY
    await put(music)
    await music.put(1)
    await asyncio.sleep(2)

    new = await put(music, uid="2")
    music.function.handler = lambda _: None
    await music.put(2)

    await music.has_taken(2)
    assert [*music.service.triggers] == [new["uuid"]]


@in_one_process
async def test_an_object_with_existing_items_waits_until_its_table_is_filled(music):
    music.process.life.save(music.table.changed(fill=Fill()))

    with pytest.raises(Refused, match="being filled") as refused:
        await put(music, mapping=WITH_ITEMS)

    assert (refused.value.reason, music.service.triggers) == ("TableUnknown", {})


@in_one_process
async def test_a_delete_in_a_new_stream_arrives_though_the_old_stream_was_sent_first(music):
    await music.put(1)
    old = await put(music, mapping=WITH_ITEMS)
    await music.has_taken(1)
    await new_stream(music)
    await music.call("DeleteItem", TableName="Music", Key=item("a"))
    await asyncio.sleep(60)

    new = await put(music, mapping=WITH_ITEMS)
    await asyncio.sleep(2)

    assert [each["eventName"] for each in music.function.taken] == ["INSERT", "REMOVE"]
    await music.restart()
    assert [*music.service.triggers] == [new["uuid"]] != [old["uuid"]]


async def new_stream(music):
    for stream in ({"StreamEnabled": False}, STREAM):
        await music.call("UpdateTable", TableName="Music", StreamSpecification=stream)
        await music.until(lambda: music.table.status == "ACTIVE")
        await asyncio.sleep(1)


async def new_table(music):
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: "Music" not in music.process.catalog.tables)
    await music.make_music()


async def reconcile(music, times, **mapping):
    for _ in range(times):
        await asyncio.sleep(3)
        said = await put(music, mapping={"StartingPosition": "TRIM_HORIZON", **mapping})
    return said


async def sends_in_order_what_waited_through(music, *changes):
    music.function.handler = lambda _: AWAY
    await reconcile(music, 1)
    await music.put(0)
    for number, change in enumerate(changes, 1):
        await change(music)
        await music.put(number)
    await reconcile(music, 3)

    music.function.handler = lambda _: None
    await reconcile(music, 5)

    await music.has_taken(*range(len(changes) + 1))
    assert [it.ended for it in music.service.triggers.values()] == [None]


@in_one_process
async def test_a_deleted_tables_records_are_sent_before_those_of_the_next_table(music):
    await sends_in_order_what_waited_through(music, new_table)


@in_one_process
async def test_a_stream_that_began_and_ended_while_the_first_one_waited_is_sent_too(music):
    await sends_in_order_what_waited_through(music, new_stream, new_stream)


@pytest.mark.long
@in_a_cluster
async def test_a_cluster_sends_a_deleted_tables_stream_and_both_of_the_next_table(music):
    await sends_in_order_what_waited_through(music, new_table, new_stream)


@in_one_process
async def test_a_mapping_stays_until_the_last_call_of_its_tumbling_window_has_succeeded(music):
    music.function.handler = lambda event: {"state": {}} if event["Records"] else AWAY
    old = await reconcile(music, 1, TumblingWindowInSeconds=900)
    await music.put(1)
    await new_stream(music)
    await reconcile(music, 4, TumblingWindowInSeconds=900)

    music.function.handler = lambda _: None
    new = await reconcile(music, 4, TumblingWindowInSeconds=900)

    assert (music.function.batches, new["uuid"] != old["uuid"]) == ([[1], []], True)


@in_one_process
async def test_partitions_that_do_not_report_hold_the_next_table_back_for_a_day_at_most(music):
    old = await reconcile(music, 1)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LocalLeaders, "have_reported", lambda *_: False)
        await new_table(music)
        assert (await reconcile(music, 4))["uuid"] == old["uuid"]

        music.process.clock.ahead += DAY
        assert (await put(music))["uuid"] != old["uuid"]


@in_one_process
async def test_a_later_stream_is_sent_though_it_was_switched_off_and_none_follows(music):
    music.function.handler = lambda _: AWAY
    await reconcile(music, 1)
    await music.put(0)
    await new_stream(music)
    await music.put(1)
    await music.call("UpdateTable", TableName="Music", StreamSpecification={"StreamEnabled": False})

    music.function.handler = lambda _: None
    for _ in range(6):
        with pytest.raises(Refused, match="has no stream"):
            await reconcile(music, 1)

    await music.has_taken(0, 1)


@in_one_process
async def test_no_stream_is_skipped_while_the_next_tables_shards_are_not_reported(music):
    await reconcile(music, 1)
    await new_table(music)
    await music.put(1)
    await new_stream(music)
    await music.put(2)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LocalLeaders, "shards_of", lambda *_: [])
        await reconcile(music, 4)

    await reconcile(music, 5)

    await music.has_taken(1, 2)


def url(text):
    return {"url": text, "secrets": {}, "timeout_seconds": 5}


@in_one_process
async def test_writes_to_the_next_stream_do_not_keep_the_mapping_of_the_last_one(music):
    bucket = url("s3://lake/music?seconds=1")
    old = await put(music, target=bucket)
    await new_stream(music)

    for number in range(160):  # More often than a bucket's changes are measured.
        await music.put(number)
        await asyncio.sleep(0.043)

    assert (await put(music, target=bucket))["uuid"] != old["uuid"]


@in_one_process
async def test_a_streams_last_window_ends_though_the_next_stream_has_records_already(music):
    async def slowly(_):
        await asyncio.sleep(10)
        return {"state": {}}

    music.function.handler = slowly
    await asyncio.sleep(900 - music.process.clock.now() % 900)
    await reconcile(music, 1, TumblingWindowInSeconds=900)
    await music.put(1)
    await asyncio.sleep(1)
    await music.put(2)
    await new_stream(music)
    await music.put(3)

    await reconcile(music, 16, TumblingWindowInSeconds=900)

    assert music.function.batches == [[1], [2], [], [3]]


@in_one_process
async def test_an_item_that_changed_between_two_streams_gets_a_later_version_in_an_index(music):
    asked = {"target": url("opensearch+http://search/music"), "mapping": WITH_ITEMS}
    await music.put(1)
    await put(music, **asked)
    await music.has_taken(1)
    await music.call("UpdateTable", TableName="Music", StreamSpecification={"StreamEnabled": False})
    await music.until(lambda: music.table.status == "ACTIVE")
    await music.put(2)
    await music.call("UpdateTable", TableName="Music", StreamSpecification=STREAM)
    await asyncio.sleep(10)

    await put(music, **asked)

    await music.has_taken(1, 2)
    first, second = (int(each["dynamodb"]["SequenceNumber"]) for each in music.function.taken)
    assert first < second


def filtered(pattern):
    return SPEC["mapping"] | {"FilterCriteria": {"Filters": [{"Pattern": pattern}]}}


@in_one_process
async def test_a_new_target_gets_nothing_until_the_filter_that_came_with_it_is_valid(music):
    other = TARGET | {"url": "http://other"}
    await put(music)
    with pytest.raises(Refused, match="Invalid filter"):
        await put(music, target=other, mapping=filtered("{"))
    await music.put(1, 2)
    await asyncio.sleep(3)
    assert not music.function.taken

    await put(music, target=other, mapping=filtered('{"dynamodb.NewImage.n.N": ["2"]}'))

    await music.has_taken(2)


@in_one_process
async def test_an_invalid_filter_leaves_the_target_going_but_keeps_none_that_is_withdrawn(music):
    renewed = TARGET | {"headers": {"Authorization": "new"}}
    await put(music)
    with pytest.raises(Refused, match="Invalid filter"):
        await put(music, target=renewed, mapping=filtered("{"))
    await music.put(1)
    await music.has_taken(1)
    assert music.kept.functions["shop/a"].headers == renewed["headers"]

    with pytest.raises(Refused, match="Invalid filter"):
        await put(music, target=url("wrong://"), mapping=filtered("{"))

    assert "shop/a" not in music.kept.functions
