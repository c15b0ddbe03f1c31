"""The pauses between attempts. test_calls.py shows which calls are retried."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from stator_node.client import RetryPolicy


@given(st.integers(1, 1_000), st.floats(0, 1, exclude_max=True))
def test_a_pause_is_a_part_of_a_bounded_time(failures: int, chance: float) -> None:
    policy = RetryPolicy()
    assert 0 <= policy.pause_seconds(failures, chance) <= policy.seconds_max
    assert policy.pause_seconds(failures, 0.0) == 0
