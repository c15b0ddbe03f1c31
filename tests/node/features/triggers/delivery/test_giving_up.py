"""What a mapping's OnFailure destination is told, and what its faults hold up. In virtual time."""

import asyncio

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.outcomes import Outcome
from stator_node.features.triggers.targets import queues
from support.triggers.queueing import KEYS
from support.triggers.triggering import in_a_cluster, in_one_process, poisoned

ARN = "arn:aws:sqs:us-east-1:111122223333:q"
QUEUE = queues.target_of("sqs+http://queue/111122223333/q", KEYS)


async def mapped(music, arn=ARN):
    """Its function fails for odd numbers. Returns the size of each batch that the queue is told."""
    told, function = [], music.function

    def handler(event):
        if "Records" in event:
            return poisoned(1, 3, 5, 7)(event)
        if function.is_throttled:
            return outcomes.failed("SQS answers RequestThrottled", is_away=True)
        told.append(event["DDBStreamBatchInfo"]["batchSize"])
        return Outcome(1)

    function.handler, function.is_throttled = handler, False
    music.kept.functions.of_flags["failures"] = QUEUE
    config = {"OnFailure": {"Destination": arn}}
    await music.map(BatchSize=1, MaximumRetryAttempts=0, DestinationConfig=config)
    return told


async def state_of(music):
    return (await music.ask("StatorListTriggers"))["Triggers"][0]


@in_a_cluster
async def test_the_destination_is_told_and_the_dead_letter_is_kept(music):
    told = await mapped(music)
    await music.put(1, 2)

    await music.has_taken(2)
    assert told == [1] and len((await music.letters())[0]) == 1
    assert "UnboundDestination" not in await state_of(music)


@in_one_process
async def test_an_arn_of_another_account_selects_nothing_and_the_state_says_so(music):
    other = ARN.replace("1111", "9999")
    told = await mapped(music, other)
    await music.put(1, 2)

    await music.has_taken(2)
    assert told == [] and len((await music.letters())[0]) == 1
    assert (await state_of(music))["UnboundDestination"] == other


@in_one_process
async def test_throttling_is_waited_out_and_shown_also_through_a_crash(music):
    told = await mapped(music)
    music.function.is_throttled = True
    await music.put(1, 2)
    await asyncio.sleep(30)

    waits_for = (await state_of(music))["WaitsFor"]
    assert "OnFailure" in waits_for and "RequestThrottled" in waits_for
    assert not music.function.taken
    music.process.store.sync()
    await music.restart()
    music.kept.functions.of_flags["failures"] = QUEUE
    music.function.is_throttled = False
    await music.has_taken(2)
    assert told == [1] and not music.status.counts["Unreported"]


@in_one_process
async def test_a_destination_that_stays_away_holds_changes_for_a_minute_and_is_counted(music):
    told = await mapped(music)
    music.function.is_throttled = True
    await music.put(1, 3, 4)
    await asyncio.sleep(70)

    state = await state_of(music)
    assert music.function.numbers == [4] and "RequestThrottled" in state["LastError"]
    assert (state["Counts"]["Unreported"], state["Counts"]["DeadLetters"]) == (2, 2)

    music.function.is_throttled = False
    await music.put(5)
    await music.until(lambda: told)
    music.function.is_throttled = True  # After a success it is waited for again.
    await music.put(7, 8)
    await asyncio.sleep(10)
    assert music.function.numbers == [4]
