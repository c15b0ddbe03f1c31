"""Which requests are traced."""

from __future__ import annotations

import random

import pytest

from stator_node.memory import ManualClock
from stator_node.telemetry.sampling import NEW_TRACE, OVERDRAFT, SPANS_PER_SECOND, Sampler

TRACE, SPAN = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
GOOD = f"00-{TRACE}-{SPAN}-01"


def sampler(ratio, clock=None):
    return Sampler(ratio, clock or ManualClock(), random.Random(1).random)


@pytest.mark.parametrize(
    "header",
    [GOOD, f"{GOOD} \t", f"00-{TRACE}-{SPAN}-03", f"01-{TRACE}-{SPAN}-ff", f"cc{GOOD[2:]}-more"],
)
def test_what_the_client_traces_is_traced_whatever_the_ratio(header):
    assert sampler(0).sample(header.encode()) == (int(TRACE, 16), int(SPAN, 16))


@pytest.mark.parametrize("flags", ["00", "02", "1e"])
def test_what_the_client_does_not_trace_is_not_traced_whatever_the_ratio(flags):
    assert sampler(1).sample(f"00-{TRACE}-{SPAN}-{flags}".encode()) is None


@pytest.mark.parametrize(
    "header",
    [
        *("", "nonsense", GOOD.upper(), GOOD[:-1], f"{GOOD}0", f"{GOOD}-more", f"{GOOD}\n"),
        *(f"{GOOD},{GOOD}", f"ff{GOOD[2:]}", GOOD.replace("4b", "ü"), GOOD.replace("-4b", "-+b")),
        *(GOOD.replace(TRACE, "0" * 32), GOOD.replace(SPAN, "0" * 16)),
        pytest.param(f"01{GOOD[2:]}-{'x' * 8_000}", id="long"),
    ],
)
def test_a_malformed_header_counts_as_none(header):
    assert sampler(1).sample(header.encode()) == NEW_TRACE
    assert sampler(0).sample(header.encode()) is None


def test_of_requests_without_a_header_the_ratio_is_traced():
    one_in_a_hundred = sampler(0.01)
    assert 70 < sum(one_in_a_hundred.sample(None) is not None for _ in range(10_000)) < 130


@pytest.mark.parametrize("header", [GOOD.encode(), None])
def test_only_so_many_are_traced_in_a_second_and_a_rest_saves_up_one_second(header):
    clock = ManualClock()
    flooded = sampler(1, clock)

    def traced():
        return sum(flooded.sample(header) is not None for _ in range(1_000))

    assert traced() == SPANS_PER_SECOND
    clock.advance(0.5)
    assert traced() == SPANS_PER_SECOND / 2
    clock.advance(3_600)
    assert traced() == SPANS_PER_SECOND


def test_tries_overdraw_within_a_bound_and_new_requests_wait_until_that_is_paid():
    clock = ManualClock()
    flooded = sampler(1, clock)
    assert sum(flooded.may_follow() for _ in range(5_000)) == SPANS_PER_SECOND + OVERDRAFT
    clock.advance(OVERDRAFT / SPANS_PER_SECOND)
    assert flooded.sample(None) is None
    clock.advance(0.01)
    assert flooded.sample(None) == NEW_TRACE
