"""The bucket against a plain model that pours units in tick by tick."""

from math import inf

from hypothesis import given
from hypothesis import strategies as st

from stator_core.engine.throttling.allowance import Allowance, Limit
from stator_core.engine.throttling.bucket import Bucket

TICK = 0.25  # exact in binary
STEPS = st.tuples(
    st.integers(0, 1_400), st.sampled_from(("ask", "ask", "change")), st.integers(1, 900)
)


def provisioned(units):
    return Allowance(units, 300 * units, Limit.PROVISIONED)


@given(st.integers(1, 5), st.lists(STEPS, max_size=30))
def test_it_admits_what_the_model_does(units, steps) -> None:
    bucket, level, now = Bucket(provisioned(units), 1.0, inf, 0.0), 300.0 * units, 0.0
    for ticks, what, number in steps:
        for _ in range(ticks % 7 if number % 3 else ticks):
            now, level = now + TICK, min(level + units * TICK, 300 * units)
        if what == "change":
            before, units = units, 1 + number % 5
            bucket.allow(provisioned(units), now)
            level = max(level, units) if units > before else min(level, 300 * units)
        elif level > 0:
            bucket.spend(number, now)
            level -= number

        assert bucket.level_at(now) == level
