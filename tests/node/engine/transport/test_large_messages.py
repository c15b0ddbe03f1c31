"""A message above a plain frame arrives whole, or its sender learns why it cannot."""

import asyncio
import struct

import pytest

from stator_core.model.sizes import MESSAGE_BYTES_MAX, STEP_BYTES_MAX
from stator_node.engine.cluster_client.partition_call import refused_error
from stator_node.engine.transport.frame_format import FRAME_BYTES_MAX, FrameRefused, Kind, Status
from stator_node.engine.transport.large_messages import PROBLEM_SECONDS, compress, decompress
from support.engine.frame_peers import Pod, until
from support.engine.linked_pods import LinkedPods
from support.virtual_hosts import in_virtual_time


def large():
    return b"0" * FRAME_BYTES_MAX


def problems_of(pod):
    return [f"{each.cause.value} {each.detail}" for each in pod.links.too_large.problems]


@in_virtual_time
async def test_requests_answers_and_raft_messages_arrive_whole_and_in_order():
    a, b = await Pod("a").start(), await Pod("b").start()
    await a.reach(b)

    assert a.links.send_raft("b", 1, large()) and a.links.send_raft("b", 2, b"next")
    is_echoed = await a.answer_of("b", large()) == (Status.RESULT, large())

    assert is_echoed
    assert [len(message) for *_, message in b.raft] == [FRAME_BYTES_MAX, 4]
    await asyncio.gather(a.stop(), b.stop())


@in_virtual_time
async def test_what_no_process_takes_is_refused_at_once_and_is_a_problem():
    a, b = await Pod("a", relays=True).start(), await Pod("b").start()
    await asyncio.gather(a.reach(b), b.reach(a))
    too_large = bytes(MESSAGE_BYTES_MAX + 1)

    error = refused_error((await a.answer_of("b", too_large)).body)
    assert error.http_status == 503 and "Send fewer or smaller values" in error.message
    assert problems_of(a) == [f"MessageTooLarge Partition 7: {error.message}"]
    assert not a.links.send_raft("b", 1, too_large)
    await asyncio.sleep(PROBLEM_SECONDS + 1)
    assert problems_of(a) == []

    a.answering, asked = False, b.ask("a")
    await until(lambda: a.requests)
    a.requests[0].answer(Status.RESULT, too_large)
    assert refused_error((await asked).body).http_status == 500
    assert "cannot be sent to node b" in problems_of(a)[0]
    assert a.news == [("up", "b")]
    await asyncio.gather(a.stop(), b.stop())


@in_virtual_time
async def test_a_peer_may_be_silent_for_longer_after_a_large_message_but_not_for_ever():
    a, b = await Pod("a").start(), await Pod("b").start()
    await a.reach(b)
    a.links.link("b").connection._transport.pause_reading()

    a.links.send_raft("b", 1, bytes(STEP_BYTES_MAX))
    await asyncio.sleep(1.8)
    assert a.news == [("up", "b")]
    a.links.send_raft("b", 1, bytes(STEP_BYTES_MAX))
    await asyncio.sleep(0.5)
    assert a.news[1][:2] == ("down", "b")
    await asyncio.gather(a.stop(), b.stop())


def test_a_detour_carries_it():
    with LinkedPods() as pods:
        pods.network.cut("a", "b")
        pods.run(2.0)
        answer = pods["a"].ask("b", large().decode())
        pods.run(0.5)

        assert answer == [Status.RESULT, b"a"]


def test_a_frame_that_is_damaged_nested_or_claims_too_much_is_refused():
    good = compress(Kind.RAFT, b"head", b"body")
    too_much = good[:5] + struct.pack("<BQ", 0xE0, MESSAGE_BYTES_MAX + 1)
    assert decompress(good) == (Kind.RAFT, b"headbody")
    for payload in (b"", good[:-1], too_much, compress(Kind.COMPRESSED, b"", good)):
        with pytest.raises(FrameRefused):
            decompress(payload)
