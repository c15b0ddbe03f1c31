"""Mappings and destinations move to a table that replaces theirs, and send nothing unasked."""

import asyncio

from stator_core.features.triggers import dead_letters
from stator_node.features.triggers.destinations import RESTORED
from support.deleted_tables.replacing import replace_table
from support.triggers.kinesis_destination import story_of
from support.triggers.triggering import in_a_cluster, poisoned


@in_a_cluster
async def test_a_mapping_is_disabled_and_keeps_its_dead_letters(music):
    uuid = (await music.map(MaximumRetryAttempts=0))["UUID"]
    music.function.handler = poisoned(1, 3)
    await music.put(1)
    await music.until(lambda: music.status.counts["DeadLetters"])
    sent = len(music.function.events)

    new = await replace_table(music.process)
    for _ in range(2):
        await replace_table(music.process, dead_letters.table_name("Music"))
        await asyncio.sleep(2)
    await music.put(2)
    await asyncio.sleep(5)

    shown = await music.ask("lambda:GetEventSourceMapping", UUID=uuid)
    assert shown["State"] == "Disabled" and len(music.function.events) == sent
    assert shown["EventSourceArn"].endswith(new.latest_stream_label)
    await music.ask("lambda:UpdateEventSourceMapping", UUID=uuid, Enabled=True)
    await music.has_taken(2)
    await music.put(3)
    await music.until(lambda: music.status.counts["DeadLetters"] == 2)


async def replace_under_a_destination(music):
    await music.enable()
    await replace_table(music.process)
    await music.put(1)
    await asyncio.sleep(5)

    assert await music.is_("DISABLED") == RESTORED
    assert not music.service.triggers and not music.function.numbers
    await music.enable()
    await music.put(2)
    await music.until(lambda: music.function.numbers == [2])


test_a_destination_is_shown_as_disabled = story_of(replace_under_a_destination, is_cluster=True)
