"""Records are sent as CloudEvents, in order, until one fails."""

from __future__ import annotations

import asyncio

import orjson
import pytest
import uvloop

from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Settings, Target
from stator_node.features.triggers.targets import cloudevents
from stator_node.features.triggers.targets.posts import Answer
from support.triggers.scripted_targets import (
    EVENT,
    SHOWN,
    STREAM,
    Reply,
    answer,
    cut_off,
    outcomes,
)


def test_cloudevents_go_one_by_one() -> None:
    found, server = outcomes(answer(202, b"thanks"), protocol="cloudevents")

    headers, body = server.requests[0]
    assert found == [Outcome(3)]
    assert [each["ce-id"] for each, _ in server.requests] == ["id1", "id2", "id3"]
    assert orjson.loads(body) == SHOWN
    assert {name: value for name, value in headers.items() if name.startswith("ce-")} == {
        "ce-specversion": "1.0",
        "ce-id": "id1",
        "ce-source": STREAM,
        "ce-type": "dynamodb.stream.insert",
        "ce-time": "1970-01-02T00:00:00Z",
    }


@pytest.mark.parametrize(
    "reply,is_away", [(answer(400), False), (answer(503), True), (cut_off, False)]
)
def test_cloudevents_stop_at_the_first_failure(reply: Reply, is_away: bool) -> None:
    (found,), server = outcomes(answer(200), reply, protocol="cloudevents")

    assert found.problem is not None
    assert (found.done, found.is_away, len(server.requests)) == (1, is_away, 2)


def test_no_cloudevent_is_begun_after_the_timeout() -> None:
    async def slow(*_: object) -> Answer:
        await asyncio.sleep(0.02)
        return Answer(200, {}, b"")

    sending = cloudevents.send(slow, Target("", timeout_seconds=0.01), Settings(), EVENT)

    assert uvloop.run(sending) == Outcome(1, cloudevents.TOO_SLOW, is_away=True)


@pytest.mark.parametrize(
    "reply",
    [
        answer(200, b'{"errorMessage":"no"}'),
        answer(200, b"Task timed out after 3.00 seconds"),
        answer(200, b"", "X-Amz-Function-Error: Unhandled"),
    ],
)
def test_a_cloudevent_that_a_function_has_failed_on_is_not_delivered(reply: Reply) -> None:
    (found,), _ = outcomes(answer(200), reply, protocol="cloudevents")

    assert (found.done, found.is_away) == (1, False)
