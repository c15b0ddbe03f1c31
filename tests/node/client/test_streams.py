"""The client's decisions about streams, event by event."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_node.client.calls import Call, Failure
from stator_node.client.effects import Effect
from stator_node.client.streams import (
    GREETING_TICKS,
    IDLE_TICKS,
    SILENCE_TICKS,
    WINDOW_BYTES,
    WINDOW_CALLS,
    Streams,
)


class World:
    """The shell of a `Streams`. As the real writer does, it takes calls only when it is woken."""

    def __init__(self):
        self.streams = Streams(self, "gateway:1")
        self.opened, self.cancelled, self.delivered = [], [], []
        self.woken = set()

    def open(self, stream):
        self.opened.append(stream)

    def wake(self, stream):
        self.woken.add(stream)

    def cancel(self, stream):
        self.cancelled.append(stream)

    def deliver(self, calls):
        self.delivered += calls

    def submit(self, size=2, **fields):
        call = Call("PutItem", bytes(size), Effect.DEDUPLICATED, deadline=30.0, **fields)
        self.streams.submit(call)
        return call

    def greet(self, index=-1, is_ending=False):
        stream = self.opened[index]
        self.streams.receive(stream, [], is_ending=is_ending)
        return stream

    def take(self, stream, now=0.0):
        if stream not in self.woken:
            return []
        self.woken.remove(stream)
        batch = self.streams.take(stream, now, 0.0)
        return None if batch is None else [call for _, call in batch]

    def answer(self, stream, count=None):
        answers = [(call_id, b"{}") for call_id in stream.unanswered][:count]
        self.streams.receive(stream, answers, is_ending=False)

    def tick(self, count=1):
        for _ in range(count):
            self.streams.tick()

    def sent(self, **fields):
        call = self.submit(**fields)
        stream = self.greet()
        assert self.take(stream) == [call]
        return call, stream


@pytest.fixture
def world():
    return World()


def test_nothing_is_sent_before_the_greeting_and_then_all_at_once(world):
    calls = [world.submit() for _ in range(3)]
    (stream,) = world.opened
    assert world.take(stream) == []

    assert world.take(world.greet()) == calls


def test_what_exceeds_the_window_waits_and_is_never_in_doubt(world):
    calls = [world.submit() for _ in range(WINDOW_CALLS + 3)]
    stream = world.greet()
    assert world.take(stream) == calls[:WINDOW_CALLS]
    world.answer(stream, 1)
    assert world.take(stream) == [calls[WINDOW_CALLS]]

    world.streams.end(stream, "broken")
    world.tick()

    assert all(call.outcome.may_have_run for call in calls[1:-2])
    assert world.take(world.greet()) == calls[-2:]


def test_the_window_counts_the_bytes_of_all_streams(world):
    calls = [world.submit(WINDOW_BYTES // 2) for _ in range(3)]
    assert [world.take(world.greet()) for _ in range(2)] == [calls[:1], calls[1:2]]
    world.greet()
    assert not world.take(world.opened[-1])

    world.answer(world.opened[0])

    assert world.take(world.opened[1]) is None
    assert world.take(world.greet()) == calls[2:]


def test_a_stream_ends_before_a_megabyte_and_its_connection_stays(world):
    calls = [world.submit(400_000) for _ in range(3)]
    first = world.greet()

    assert world.take(first) == calls[:2]
    assert world.take(first) is None
    second = world.greet()
    assert world.take(second) == calls[2:]
    assert second.connection == first.connection


def test_a_stream_that_is_asked_to_end_drains(world):
    call, first = world.sent()
    world.greet(is_ending=True)
    assert world.take(first) is None
    world.answer(first)
    world.streams.end(first, "ended")
    assert call.outcome == b"{}"
    assert not world.streams.needs_ticks

    _, second = world.sent()
    assert second.connection == first.connection


def test_a_retry_goes_first(world):
    new, retry = world.submit(), world.submit(failures=1)
    assert world.take(world.greet()) == [retry, new]


def test_a_call_that_is_withdrawn_or_out_of_time_is_not_sent(world):
    withdrawn, late = world.submit(), world.submit()
    world.streams.withdraw(withdrawn)

    assert world.take(world.greet(), now=30.0) == []
    assert isinstance(late.outcome.error, TimeoutError)
    assert world.delivered == [late]


@pytest.mark.parametrize("silences", range(3))
def test_silence_ends_a_stream_and_its_connection_with_growing_patience(world, silences):
    call, stream = world.sent(silences=silences)
    world.tick(SILENCE_TICKS - 1)
    world.greet()
    world.tick(SILENCE_TICKS * 2**silences - 1)
    assert call.outcome is None

    world.tick()

    assert world.cancelled == [stream]
    assert call.outcome.may_have_run and call.outcome.is_silence
    assert not world.streams.uses(stream.connection)


def test_without_a_greeting_more_connections_are_tried_and_the_first_to_greet_wins(world):
    call = world.submit()
    world.tick(2 * GREETING_TICKS)
    first, second, third = world.opened
    assert len({stream.connection for stream in world.opened}) == 3

    world.greet(1)

    assert world.cancelled == [first, third]
    assert world.take(second) == [call]


def test_only_a_new_connection_that_fails_is_an_attempt(world):
    _, stream = world.sent()
    world.greet(is_ending=True)
    world.tick()
    call = world.submit()

    world.streams.end(world.opened[1], "the connection is gone")
    assert call.outcome is None
    assert world.opened[2].connection != stream.connection

    world.greet(2, is_ending=True)
    assert "is stopping" in str(call.outcome.error)
    assert not call.outcome.may_have_run and not call.outcome.is_first_connection


def test_connections_are_made_once_in_a_tick(world):
    first = world.submit()
    world.streams.end(world.opened[0], "refused")
    assert first.outcome.is_first_connection

    world.submit()
    assert len(world.opened) == 1
    world.tick()
    assert len(world.opened) == 2


def test_an_idle_stream_is_retired(world):
    _, stream = world.sent()
    world.answer(stream)
    for _ in range(IDLE_TICKS):
        assert world.take(stream) == []
        world.greet()
        world.tick()
    assert world.take(stream) is None


def test_a_broken_stream_with_a_huge_request_names_the_limit_of_a_proxy(world):
    call, stream = world.sent(size=2_000_000)
    world.streams.end(stream, "broken")
    assert "client_max_body_size" in str(call.outcome.error)


def test_a_suspended_client_drains_and_opens_nothing(world):
    _, stream = world.sent()
    world.streams.suspend()
    call = world.submit()
    world.tick()
    assert world.take(stream) is None and world.opened == [stream]

    world.streams.disconnect()
    world.streams.resume()

    assert world.take(world.greet()) == [call]


EVENTS = (
    "submit",
    "large",
    "greet",
    "ending",
    "take",
    "answer",
    "end",
    "abort",
    "tick",
    "withdraw",
)


@given(st.lists(st.tuples(st.sampled_from(EVENTS), st.integers(0, 3)), max_size=120))
def test_after_any_events_each_call_has_one_outcome_and_only_sent_ones_are_in_doubt(events):
    world, calls, sent, withdrawn = World(), [], [], set()
    for event, number in [("submit", 0), *events]:
        if event in ("submit", "large"):
            calls.append(world.submit(2 if event == "submit" else WINDOW_BYTES // 3))
        index = -1 - number % len(world.opened)
        stream, call = world.opened[index], calls[-1 - number % len(calls)]
        if event in ("greet", "ending"):
            world.greet(index, is_ending=event == "ending")
        elif event == "take":
            sent += world.take(stream) or []
        elif event == "answer":
            world.answer(stream, 1)
        elif event == "end":
            world.streams.end(stream, "broken")
        elif event == "abort":
            world.streams.abort(stream, ValueError())
        elif event == "tick":
            world.tick(1 + 10 * number)
        elif event == "withdraw" and call.outcome is None:
            world.streams.withdraw(call)
            withdrawn.add(call)

    for _ in range(len(calls) + 2):  # The gateway is well again.
        world.tick()
        for stream in list(world.opened):
            world.answer(stream)
            sent += world.take(stream) or []

    assert len(set(sent)) == len(sent)
    assert sorted(map(id, world.delivered)) == sorted(map(id, set(calls) - withdrawn))
    for call in world.delivered:
        may_have_run = not isinstance(call.outcome, Failure) or call.outcome.may_have_run
        assert may_have_run == (call in sent)
