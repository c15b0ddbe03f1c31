"""The streams and triggers that a table had before it was undeleted, in virtual time."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.errors import ResourceNotFoundException
from stator_node.features.deleted_tables.operations import KeptTableOperations
from stator_node.pending import answer_to
from support.one_node import item
from support.triggers.triggering import (
    AWAY,
    DAY,
    backlog,
    in_a_cluster,
    in_one_process,
    number_of,
    poisoned,
    trigger_on,
)


async def delete(music, name="Music"):
    music.role.life.kept_seconds = lambda _: DAY
    await music.call("DeleteTable", TableName=name)
    await music.until(lambda: name not in music.role.catalog.tables)


async def ask(music, operation, **body):
    KeptTableOperations(music.role)
    return await answer_to(music.role.operations[operation](body, music.role.caller))


async def bring_back(music, name="Music", target="Back"):
    await delete(music, name)
    await ask(music, "StatorUndeleteTable", TableName=name, TargetTableName=target)
    await music.until(lambda: music.role.catalog.tables[target].status == "ACTIVE")


async def streams(music):
    """The table's name, the status and the numbers of each stream, in the order of the ARNs."""
    found = []
    for each in (await music.call("ListStreams"))["Streams"]:
        arn = {"StreamArn": each["StreamArn"]}
        shown = (await music.call("DescribeStream", **arn))["StreamDescription"]
        shard = {"ShardId": shown["Shards"][0]["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        iterator = await music.call("GetShardIterator", **arn, **shard)
        records = (await music.call("GetRecords", **iterator))["Records"]
        found.append((shown["TableName"], shown["StreamStatus"], [*map(number_of, records)]))
    return found


async def old_streams_keep_only_their_old_arns(music):
    label = music.table.latest_stream_label
    await music.put(1)
    await bring_back(music)
    await music.make_music()
    await music.call("PutItem", TableName="Back", Item=item("b", n=2))
    await music.restart(is_clean=True)
    await asyncio.sleep(1)

    of_music = [("Music", "DISABLED", [1]), ("Music", "ENABLED", [])]
    assert await streams(music) == [("Back", "ENABLED", [2]), *of_music]
    back = music.role.catalog.tables["Back"]
    for arn in (
        f"{back.arn}/stream/{label}",
        f"{music.table.arn}/stream/{back.latest_stream_label}",
    ):
        with pytest.raises(ResourceNotFoundException):
            await music.call("DescribeStream", StreamArn=arn)
    await delete(music, "Back")
    await ask(music, "StatorPurgeTable", TableName="Back")
    await asyncio.sleep(3)
    assert await streams(music) == [("Back", "DISABLED", [2]), *of_music]


async def a_trigger_drains_its_old_stream_and_gets_nothing_new(music):
    music.function.handler, table = lambda _: AWAY, music.table
    await backlog(music, 1, 2, 3, batch_size=1, retries=0)
    await bring_back(music)
    await music.call("PutItem", TableName="Back", Item=item("b", n=4))
    await asyncio.sleep(3)
    music.function.handler = poisoned(2)

    await music.has_taken(1, 3)
    sources = {each["eventSourceARN"] for each in music.function.taken}
    assert sources == {f"{table.arn}/stream/{table.latest_stream_label}"}
    assert len((await music.letters())[0]) == 1
    assert music.service.last_table_of(music.trigger).table_id == table.table_id


test_old_streams_in_one_process = in_one_process(old_streams_keep_only_their_old_arns)
test_old_streams_in_a_cluster = pytest.mark.long(in_a_cluster(old_streams_keep_only_their_old_arns))
test_a_trigger_in_one_process = in_one_process(a_trigger_drains_its_old_stream_and_gets_nothing_new)
test_a_trigger_in_a_cluster = pytest.mark.long(
    in_a_cluster(a_trigger_drains_its_old_stream_and_gets_nothing_new)
)


@in_one_process
async def test_a_trigger_that_was_sending_items_gets_none_of_the_new_table_and_ends(music):
    await music.add(has_items=True)
    paused = replace(
        music.trigger, feed=replace(music.trigger.feed, uuid="paused"), is_enabled=False
    )
    await music.service.save(paused)
    await bring_back(music, target="Music")
    await music.put(1)
    await music.service.save(replace(music.service.triggers["paused"], is_enabled=True))

    await music.has_taken()
    assert len(music.table.triggers) == 2
    music.process.clock.ahead += 2 * DAY
    await music.until(lambda: not music.table.triggers)
    assert len((await music.call("ListStreams"))["Streams"]) == 1


@in_one_process
async def test_undeleted_dead_letters_are_read_and_written_again(music):
    music.function.handler = poisoned(1, 3)
    await backlog(music, 1, 2, batch_size=1, retries=0)
    await music.has_taken(2)
    await bring_back(music, "Music.dead-letters", "Music.dead-letters")
    await asyncio.sleep(2)
    await music.put(3, 4)

    await music.has_taken(2, 4)
    assert len((await music.letters())[0]) == 2


@in_one_process
async def test_a_kinesis_destination_stays_off_and_the_answer_says_so(music):
    trigger = trigger_on(music.table, "k", music.process.clock.now())
    await music.service.save(replace(trigger, feed=replace(trigger.feed, stream_label=None)))
    await delete(music)

    assert b"Kinesis" in await ask(music, "StatorUndeleteTable", TableName="Music")
    await asyncio.sleep(2)
    await music.put(1)
    await music.has_taken()
