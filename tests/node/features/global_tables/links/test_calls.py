"""Calls to another Region: answers, errors, and answers that are slow or rubbish."""

from types import SimpleNamespace

import pytest

from stator_core.errors import (
    ConditionalCheckFailedException,
    ServiceUnavailable,
    ValidationException,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import FrameServer
from stator_node.features.global_tables.links.calls import (
    ANSWER_SECONDS,
)
from stator_node.features.global_tables.links.protocol import hello_of
from support.global_tables.region_link import HOST, LoopClock, open_link
from support.virtual_hosts import run

now = LoopClock().monotonic


def test_answers_and_errors_arrive_as_they_were_given():
    async def refuse(sender, body):
        raise ConditionalCheckFailedException("no", Item={"a": {"S": "b"}})

    async def story():
        async with open_link() as link:
            assert await link.calls.ask("us", link.endpoint, {"a": 1}) == {"eu": {"a": 1}}
            link.handle = refuse
            with pytest.raises(ConditionalCheckFailedException, match="no") as raised:
                await link.send()
            assert raised.value.members == {"Item": {"a": {"S": "b"}}}

    run(story())


def test_a_slow_answer_is_given_up_and_not_asked_for_again():
    async def story():
        async with open_link() as link:
            link.handle = link.stall
            error = await link.failure()
            assert (error.reason, error.was_sent) == ("Unreachable", True)
            assert now() == pytest.approx(ANSWER_SECONDS, abs=0.5)
            assert len(link.taken) == 1

    run(story())


@pytest.mark.parametrize(
    "status, body",
    [
        (Status.RESULT, b"\xff"),
        (Status.RESULT, b""),
        (Status.RESULT, b"[]"),
        (Status.REDIRECT, b"{}"),
        (Status.REFUSED, b'{"name":1}'),
        (Status.REFUSED, b'{"name":"ValidationException","message":1,"members":{}}'),
        (99, b"{}"),
    ],
)
def test_rubbish_is_a_bad_answer(status, body):
    class Rubbish:
        def request_received(self, sender, request):
            request.answer(status, body)

    async def story():
        async with open_link() as link:
            await FrameServer(hello_of("us"), Rubbish()).start(HOST, 1)
            link.number = 1
            error = await link.failure()
            assert (error.reason, error.was_sent) == ("BadAnswer", True)

    run(story())


def test_a_region_whose_release_takes_no_large_item_is_named_with_the_remedy():
    async def refuse(sender, body):
        raise ValidationException(f"A batch must be zstd of at most {16 << 20} bytes")

    async def story():
        async with open_link() as link:
            link.handle = refuse
            with pytest.raises(ServiceUnavailable, match=r"Region us runs .* Upgrade that Region"):
                await link.calls.carry(SimpleNamespace(region="us", endpoint=link.endpoint), b"")

    run(story())
