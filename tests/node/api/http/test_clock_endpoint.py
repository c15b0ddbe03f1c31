"""The endpoint of the test clock: it tells the time, moves it forward, and refuses the rest."""

from __future__ import annotations

import orjson
import pytest

from stator_node.api.http.clock_endpoint import PATH, ClockEndpoint, extra_endpoints
from stator_node.memory import ManualClock
from stator_node.movable_clock import MovableClock


@pytest.fixture
def endpoint() -> ClockEndpoint:
    return ClockEndpoint(MovableClock(ManualClock(1000.0)))


def test_there_is_no_endpoint_for_a_clock_that_is_not_moved() -> None:
    assert extra_endpoints(ManualClock()) == {}
    assert list(extra_endpoints(MovableClock(ManualClock()))) == [PATH]


def test_it_tells_the_time_and_moves_it(endpoint: ClockEndpoint) -> None:
    assert orjson.loads(endpoint.answer(b"GET", b"").body) == {"now": 1000.0, "ahead_seconds": 0.0}
    moved = endpoint.answer(b"POST", b'{"advance_seconds": 2.5}')
    assert moved.status == 200
    assert orjson.loads(moved.body) == {"now": 1002.5, "ahead_seconds": 2.5}
    assert endpoint.answer(b"GET", b"").body == moved.body
    assert not endpoint.answer(b"HEAD", b"").send_body


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"{}",
        b"[1]",
        b"no JSON",
        b'{"advance_seconds": "5"}',
        b'{"advance_seconds": true}',
        b'{"advance_seconds": -5}',
        b'{"advance_seconds": 1e300}',
        b'{"advance_seconds": 1, "to": 5}',
    ],
)
def test_what_it_does_not_understand_moves_nothing(endpoint: ClockEndpoint, body: bytes) -> None:
    refused = endpoint.answer(b"POST", body)

    assert refused.status == 400
    assert orjson.loads(refused.body)["message"]
    assert b'"ahead_seconds":0.0' in endpoint.answer(b"GET", b"").body


def test_other_methods_are_refused(endpoint: ClockEndpoint) -> None:
    assert endpoint.answer(b"DELETE", b"").status == 405
