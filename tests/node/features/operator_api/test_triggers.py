"""What a supervisor makes of the operator's requests about one `Trigger` object."""

import asyncio
import uuid

import pytest

from stator_core.features.deleted_tables import undeletion
from stator_core.features.triggers.trigger import CONCURRENCY_MAX
from stator_core.model.tables.table import Fill
from stator_node.features.operator_api.http_messages import Refused
from stator_node.features.triggers.leaders import LocalLeaders
from support.one_node import item
from support.triggers.trigger_object import (
    OFF,
    SPEC,
    TARGET,
    WITH_ITEMS,
    new_stream,
    new_table,
    put,
    switch_stream,
    url,
)
from support.triggers.triggering import AWAY, DAY, STREAM, in_a_cluster, in_one_process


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
async def test_one_trigger_sends_all_streams_and_what_changes_between_them(music):
    await music.put(1)
    first, old_label = await put(music, mapping=WITH_ITEMS), music.table.latest_stream_label
    await music.map(FunctionName="f", FilterCriteria={"Filters": [{"Pattern": '{"no": [1]}'}]})
    await music.has_taken(1)
    await switch_stream(music, OFF)
    assert (await put(music, mapping=WITH_ITEMS))["uuid"] == first["uuid"]
    await music.call("DeleteItem", TableName="Music", Key=item("a"))
    await music.restart(is_clean=True)
    await switch_stream(music, STREAM)
    await music.put(2)
    await asyncio.sleep(2)

    labels = old_label, old_label, music.table.latest_stream_label
    taken = [(it["eventName"], it["eventSourceARN"].split("/")[-1]) for it in music.function.taken]
    assert taken == [*zip(("INSERT", "REMOVE", "INSERT"), labels, strict=True)]
    assert music.status.counts["Filtered"] == 0, "Lambda's mapping has ended with its stream"
    assert (await put(music, mapping=WITH_ITEMS))["uuid"] == first["uuid"]
    source = f"{music.table.arn}/stream/{labels[-1]}"
    listed = await music.ask("lambda:ListEventSourceMappings", EventSourceArn=source)
    assert [each["UUID"] for each in listed["EventSourceMappings"]] == [first["uuid"]]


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
        await reconcile(music, 1)

    music.function.handler = lambda _: None
    await reconcile(music, 5)

    await music.has_taken(*range(len(changes) + 1))
    assert [it.ended for it in music.service.triggers.values()] == [None]


@in_one_process
async def test_a_deleted_tables_records_are_sent_before_those_of_the_next_table(music):
    await sends_in_order_what_waited_through(music, new_table)


@in_one_process
async def test_a_table_that_came_and_went_while_the_first_one_waited_is_sent_too(music):
    await sends_in_order_what_waited_through(music, new_table, new_table)


@in_one_process
async def test_a_stream_that_began_and_ended_while_the_first_one_waited_is_sent_too(music):
    await sends_in_order_what_waited_through(music, new_stream, new_stream)


@pytest.mark.long
@in_a_cluster
async def test_a_cluster_sends_a_deleted_tables_stream_and_both_of_the_next_table(music):
    await sends_in_order_what_waited_through(music, new_table, new_stream)


@in_one_process
async def test_a_trigger_stays_until_the_last_call_of_its_tumbling_window_has_succeeded(music):
    music.function.handler = lambda event: {"state": {}} if event["Records"] else AWAY
    old = await reconcile(music, 1, TumblingWindowInSeconds=900)
    await music.put(1)
    await new_table(music)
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
        await asyncio.sleep(2)
        assert (await put(music))["uuid"] != old["uuid"]


@in_one_process
async def test_the_next_table_is_sent_from_its_first_stream_though_it_has_none_by_now(music):
    await reconcile(music, 1)
    await new_table(music)
    await music.put(1)
    await new_stream(music)
    await music.put(2)
    await switch_stream(music, OFF)

    await reconcile(music, 1)
    await music.put(3)

    await music.has_taken(1, 2, 3)


@in_one_process
async def test_an_undeleted_table_is_another_table_though_it_has_the_same_feed(music):
    life, catalog = music.process.life, music.process.catalog
    life.kept_seconds = lambda _: DAY
    old = await reconcile(music, 1)
    await music.put(1)
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: "Music" not in catalog.tables)
    (kept,) = catalog.deleted.values()
    life.save(undeletion.undeleted(kept, "Music", "another", music.process.clock.now()))
    await music.until(lambda: music.table.status == "ACTIVE")
    await music.put(2)
    await asyncio.sleep(3)
    await music.has_taken(1)

    new = await reconcile(music, 2)

    await music.has_taken(1, 2)
    assert [feed.uuid for feed in music.table.triggers] == [new["uuid"]] != [old["uuid"]]


async def give_table(music, owner):
    music.process.life.save(music.table.changed(owner=owner))
    await asyncio.sleep(2)


@in_one_process
async def test_a_team_gets_no_trigger_for_anothers_table_neither_first_nor_next(music):
    for owner in (None, "blue"):
        await give_table(music, owner)
        with pytest.raises(Refused, match="has no table"):
            await put(music, team="shop")
    await give_table(music, "shop")
    old = await put(music, team="shop")

    await new_table(music)
    await give_table(music, "blue")
    await music.put(1)
    with pytest.raises(Refused, match="has no table"):
        await put(music, team="shop")

    await music.has_taken()
    assert [*music.service.triggers] == [old["uuid"]]


@in_one_process
async def test_a_team_gets_nothing_of_a_table_that_it_gave_away_even_when_the_name_is_back(music):
    await give_table(music, "shop")
    await put(music, team="shop")
    await music.put(1)
    await give_table(music, "blue")
    await music.put(2)

    await new_table(music)
    await give_table(music, "shop")
    await music.put(3)
    await put(music, team="shop")

    await music.has_taken(1, 3)


@in_one_process
async def test_a_next_table_without_a_stream_is_waited_for(music):
    await reconcile(music, 1)
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: "Music" not in music.process.catalog.tables)
    await music.make_music(StreamSpecification=OFF)

    with pytest.raises(Refused, match="has no stream"):
        await reconcile(music, 1)
    await switch_stream(music, STREAM)
    await music.put(1)
    await reconcile(music, 1)

    await music.has_taken(1)


@in_one_process
async def test_a_deleted_tables_trigger_to_a_bucket_ends(music):
    bucket = url("s3://lake/music?seconds=1")
    old = await put(music, target=bucket)
    await music.put(1)
    await new_table(music)

    await put(music, target=bucket)
    await asyncio.sleep(5)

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
