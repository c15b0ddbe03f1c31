"""Calls to another Region: answers, errors, and answers that are slow or rubbish."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest
import zstandard

from stator_core.errors import (
    ConditionalCheckFailedException,
    InternalServerError,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.format_level import NEWEST, OLDEST
from stator_core.model.tables.replication import Peer
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import FrameServer
from stator_node.features.global_tables.links.calls import (
    ANSWER_SECONDS,
)
from stator_node.features.global_tables.links.protocol import hello_of
from stator_node.features.global_tables.replication.progress import as_sent
from support.engine.packed_links import item
from support.global_tables.region_link import HOST, LinkFixture, LoopClock, open_link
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


@pytest.mark.parametrize("kind", [InternalServerError, ServiceUnavailable])
def test_a_controller_that_fails_is_named_by_its_region(kind):
    async def story():
        async with open_link() as link:
            link.refusal = kind("It is away.")
            with pytest.raises(kind, match=r"^Region us answers: It is away\.$"):
                await link.calls.ask("us", link.endpoint, {})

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


@pytest.mark.parametrize("difference", [-1, 1])
def test_a_region_of_another_level_gets_no_call_and_both_name_the_remedy(difference, caplog):
    async def story():
        async with open_link() as link:
            link.calls._hello = replace(hello_of("eu"), format_level=NEWEST + difference)
            error = await link.failure()
            assert (error.reason, error.was_sent, link.taken) == ("OtherLevel", False, [])
            return error.message

    said = f"us is at level {NEWEST}, eu is at level {NEWEST + difference}. Upgrade all Regions"
    assert said in run(story())
    assert caplog.text.count(said) == 2


def test_the_greeting_names_the_level_of_the_data():
    """A release with two levels must greet with that of its deployment, and not its newest."""
    assert hello_of("eu").format_level == OLDEST == NEWEST


@pytest.mark.parametrize("accepts", [True, False])
def test_batches_use_their_tables_stream_or_else_are_compressed_singly(accepts):
    async def take(sender, body):
        return b"{}"

    async def story():
        link, batches = LinkFixture(None), [item(number) for number in range(20)]
        link.calls.compression = sent = LinkCompression()
        link.port.compression, link.handle = LinkCompression() if accepts else None, take
        link.number = await link.port.start(HOST, 0)
        for number, batch in enumerate(batches):
            await link.calls.carry(Peer("us", link.endpoint, f"id-{number % 2}"), batch)
        streams = sent.sending
        link.calls.close()
        await link.port.stop()
        await asyncio.sleep(0.02)
        if accepts:
            assert (link.taken, streams) == (batches, 2)
            assert sent.bytes_after < 0.7 * sum(len(zstandard.compress(it)) for it in batches)
        else:
            assert list(map(zstandard.decompress, link.taken)) == batches

    run(story())


def test_a_batch_that_its_link_leaves_uncompressed_still_has_a_checksum():
    async def story():
        link = LinkFixture(None)
        link.calls.compression, link.port.compression = LinkCompression(), LinkCompression()
        receive = link.port.request_received

        def damaging(sender, request):
            request.body = request.body.replace(b"key 1", b"key 3")
            receive(sender, request)

        link.port.request_received = damaging
        link.number = await link.port.start(HOST, 0)
        with pytest.raises(ValidationException, match="damaged on its way"):
            await link.calls.carry(Peer("us", link.endpoint, "id"), b'{"delete": "key 1"}')
        link.calls.close()
        await link.port.stop()
        await asyncio.sleep(0.02)
        assert link.taken == []

    run(story())


def test_the_batches_of_a_guarded_table_are_not_compressed():
    async def take(sender, body):
        return b"{}"

    async def story():
        link, batches = LinkFixture(None), [item(1), item(2), item(3) * 50]
        link.calls.compression = sent = LinkCompression()
        link.port.compression, link.handle = LinkCompression(), take
        link.number = await link.port.start(HOST, 0)
        for batch in batches:
            body = as_sent(SimpleNamespace(is_guarded=True), batch)
            await link.calls.carry(Peer("us", link.endpoint, "id"), body)
        link.calls.close()
        await link.port.stop()
        await asyncio.sleep(0.02)
        assert link.taken == batches
        assert sent.bytes_after == sent.bytes_before > sum(map(len, batches))

    run(story())
