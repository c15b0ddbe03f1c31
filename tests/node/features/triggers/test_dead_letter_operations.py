"""Listing dead letters, sending them again and deleting them, in virtual time."""

import asyncio

import orjson
import pytest

from stator_core.errors import ValidationException
from stator_core.features.triggers import dead_letters
from stator_core.features.triggers.attempts import GivenUp
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from support.triggers.triggering import in_a_cluster, in_one_process, number_of, poisoned

LIST, REDRIVE, DELETE = (f"Stator{verb}DeadLetters" for verb in ("List", "Redrive", "Delete"))
LETTERS = dead_letters.table_name("Music")


async def give_up(music, *numbers, **members):
    music.function.handler = poisoned(*numbers)
    named = {"UUID": (await music.map(MaximumRetryAttempts=0, **members))["UUID"]}
    await music.put(*numbers)
    await music.until(lambda: music.status.counts["DeadLetters"] == len(numbers))
    music.function.events.clear()
    return named


async def left(music, named, **more):
    page = await music.ask(LIST, **named, **more)
    return [number_of(orjson.loads(each["Record"])) for each in page["DeadLetters"]]


async def they_are_sent_again_in_order_until_one_fails(music):
    named = await give_up(music, 1, 2, 3, 4, 5, BatchSize=2)
    first = await music.ask(LIST, **named, MaxItems=2)
    assert await left(music, named, Marker=first["NextMarker"]) == [3, 4, 5]

    music.function.handler = poisoned(4)
    sent = await music.ask(REDRIVE, **named)
    failed = await music.ask(REDRIVE, **named, Marker=sent["NextMarker"])

    assert (sent["Delivered"], failed) == (2, {"Delivered": 0, "Problem": "ValueError: poison"})
    assert (music.function.batches, await left(music, named)) == ([[1, 2], [3, 4]], [3, 4, 5])
    assert (await music.ask(DELETE, **named), await left(music, named)) == ({"Deleted": 3}, [])


test_they_are_sent_again_in_one_process = in_one_process(
    they_are_sent_again_in_order_until_one_fails
)
test_they_are_sent_again_in_a_cluster = in_a_cluster(they_are_sent_again_in_order_until_one_fails)


@in_one_process
async def test_a_partial_answer_deletes_only_what_came_before_the_failure(music):
    named = await give_up(music, 1, 2, 3, FunctionResponseTypes=["ReportBatchItemFailures"])
    music.function.handler = lambda event: {
        "batchItemFailures": [{"itemIdentifier": event["Records"][1]["dynamodb"]["SequenceNumber"]}]
    }

    assert (await music.ask(REDRIVE, **named))["Delivered"] == 1
    assert await left(music, named) == [2, 3]


@in_one_process
async def test_a_slow_call_is_made_once_and_deletes_though_nobody_waits(music):
    named = await give_up(music, 1, 2)
    music.function.handler = lambda _: asyncio.sleep(20)

    answers = await asyncio.gather(music.ask(REDRIVE, **named), music.ask(REDRIVE, **named))
    await asyncio.sleep(30)

    assert answers == [{"Delivered": 0, "Calling": True}] * 2
    assert (music.function.batches, await left(music, named)) == ([[1, 2]], [])
    assert await music.ask(REDRIVE, **named, Continue=True) == {"Delivered": 2}


@in_one_process
async def test_no_batch_is_larger_than_lambdas(music):
    named = await give_up(music, 1)
    await music.ask(DELETE, **named)
    large = [Record(0, "", f"{n:02}", "id", orjson.dumps("x" * 3_100_000)) for n in range(2)]
    await music.kept.dead_letters.put(LETTERS, named["UUID"], GivenUp(large, "Why", 1, None))
    music.function.handler = lambda _: None

    first = await music.ask(REDRIVE, **named)
    second = await music.ask(REDRIVE, **named, Marker=first["NextMarker"])

    assert (first["Delivered"], second) == (1, {"Delivered": 1})


@in_one_process
async def test_nothing_is_sent_from_a_table_that_somebody_else_has_made(music):
    named = {"UUID": (await music.map())["UUID"]}
    await music.call("CreateTable", **dead_letters.definition("Music"))
    await asyncio.sleep(2)
    forged = GivenUp([Record(0, "", "1", "id", b"{}")], "Why", 1, None)
    await music.kept.dead_letters.put(LETTERS, named["UUID"], forged)

    assert (await music.ask(REDRIVE, **named), music.function.events) == ({"Delivered": 0}, [])


@in_one_process
async def test_without_a_target_or_with_windows_it_says_why_not(music):
    named = await give_up(music, 1)
    await music.ask("lambda:UpdateEventSourceMapping", **named, TumblingWindowInSeconds=5)
    with pytest.raises(ValidationException, match="tumbling window"):
        await music.ask(REDRIVE, **named)

    del music.kept.functions.of_flags["f"]
    with pytest.raises(ValidationException, match="No target is bound to f"):
        await music.ask(REDRIVE, **named)


@in_one_process
async def test_a_refused_record_is_a_letter_until_it_is_taken_and_its_neighbours_go_on(music):
    unwanted = {2, 4}

    def refuse(event):
        numbers = [*map(number_of, event["Records"])]
        refused = tuple((at, f"not\n{n}") for at, n in enumerate(numbers) if n in unwanted)
        return Outcome(len(numbers), refused=refused)

    music.function.handler = refuse
    named = {"UUID": (await music.map(MaximumBatchingWindowInSeconds=1))["UUID"]}
    await music.put(1, 2, 3, 4, 5)
    await music.until(lambda: music.status.counts["DeadLetters"] == 2)

    letters = (await music.ask(LIST, **named))["DeadLetters"]
    assert [(it["Condition"], it["Error"]) for it in letters] == [
        ("RecordRefused", "not 2"),
        ("RecordRefused", "not 4"),
    ]
    assert (music.status.counts["Delivered"], music.status.progress.last_error) == (3, "not 4")
    unwanted.remove(4)
    assert await music.ask(REDRIVE, **named) == {"Delivered": 1, "Refused": 1, "Reason": "not 2"}
    assert await left(music, named) == [2]
