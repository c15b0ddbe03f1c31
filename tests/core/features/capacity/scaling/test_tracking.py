"""Target tracking against a slow, plain model: a minute at a time, in whole numbers."""

from dataclasses import dataclass, field, replace

from hypothesis import example, given
from hypothesis import strategies as st

from stator_core.features.capacity.scaling import tracking
from stator_core.features.capacity.scaling.targets import Policy, Target, Tracking
from stator_core.features.capacity.scaling.tracking import Watch
from stator_core.model.tables.table import Throughput
from stator_core.requests.tables.throughput import Units, changed_throughput
from support.capacity.scaling import WRITES

START = 1_800_000_000 + 13 * 3_600  # three hours before midnight
COOLDOWNS = st.sampled_from([None, 60, 200, 1_800])
RARELY = st.sampled_from([False] * 5 + [True])


def target_of(minimum, maximum, aim, **more):
    policy = Policy(aim, "id", START)
    return Target(WRITES, "id", "west", "1", START, minimum, maximum, policy=policy, **more)


TARGETS = st.builds(
    target_of,
    st.integers(1, 20),
    st.integers(20, 2_000),
    st.builds(Tracking, st.just("p"), st.integers(10, 90), COOLDOWNS, COOLDOWNS, RARELY),
    in_suspended=RARELY,
    out_suspended=RARELY,
)
# So many units a second are asked for, so many minutes long.
PHASES = st.lists(st.tuples(st.integers(0, 600), st.integers(1, 40)), min_size=2, max_size=10)
FALLING = [(each, 17) for each in (500, 250, 120, 60, 30, 15, 7, 3, 1, 0, 0, 0, 0)]


@dataclass
class Model:
    target: Target
    units: int
    used: list = field(default_factory=list)
    decreases: list = field(default_factory=list)
    calm: int = 0
    wait_in: int = 0
    wait_out: int = 0

    def minute(self, demand, now):
        target, aim = self.target, self.target.policy.tracking
        self.used.append(min(demand, self.units))
        self.calm += 1
        self.wait_in, self.wait_out = self.wait_in - 60, self.wait_out - 60
        high = [100 * each > aim.percent * self.units for each in self.used[-2:]]
        low = [100 * each < max(aim.percent - 20, 5) * self.units for each in self.used[-15:]]
        today = [each for each in self.decreases if each // 86_400 == now // 86_400]
        if high == [True, True] and self.wait_out <= 0 and not target.out_suspended:
            if self.enough(self.used[-1]) > self.units:
                self.units, self.calm = self.enough(self.used[-1]), 0
                self.wait_out, self.wait_in = aim.out_cooldown or 0, 0
        elif all(low) and self.calm >= 15 and self.wait_in <= 0:
            may = len(today) < 4 or now - today[-1] >= 3_600
            if may and not target.in_suspended and not aim.never_in:
                if self.enough(max(self.used[-15:])) < self.units:
                    self.units = self.enough(max(self.used[-15:]))
                    self.wait_in = aim.in_cooldown or 0
                    self.decreases.append(now)
        return self.units

    def enough(self, used):
        units, percent = self.target.minimum, self.target.policy.tracking.percent
        while units < self.target.maximum and percent * units < 100 * used:
            units += 1
        return units


def units_by_minute(target, units, demands):
    throughput, watch, consumed = Throughput(1, units), Watch(units, START), {}
    for number, demand in enumerate(demands):
        now = START + 60 * (number + 1)
        if demand:
            consumed[now - 60] = 60 * min(demand, units)
        for _ in range(2):  # A second look in the same minute finds nothing more to do.
            target, watch = tracking.settled(target, units, now), watch.seeing(units, now)
            change = tracking.wanted(
                target, units, tracking.read(target, watch, consumed, now), now
            )
            if change and not tracking.refusal(change, throughput, now):
                throughput = changed_throughput(throughput, Units(1, change.units), now)
                target, units = tracking.done(target, change), change.units
        yield units


@given(TARGETS, st.integers(1, 2_000), PHASES)
@example(target_of(1, 2_000, Tracking("p", 70)), 1_000, FALLING)
@example(target_of(1, 2_000, Tracking("p", 70, 1_800, 200)), 500, [*FALLING[:4], (90, 9), *FALLING])
@example(target_of(1, 2_000, Tracking("p", 70, 1_800)), 900, [(100, 16), (500, 3), (0, 20)])
def test_the_units_are_those_of_the_model_in_every_minute(target, units, phases):
    demands = [demand for demand, length in phases for _ in range(length)]
    model = Model(target, target.within(units))
    expected = [model.minute(it, START + 60 * number) for number, it in enumerate(demands, 1)]

    assert list(units_by_minute(target, target.within(units), demands)) == expected


@given(st.integers(10, 90), st.integers(1, 300))
def test_a_throttled_table_grows_until_its_demand_is_the_percentage(percent, demand):
    *_, units = units_by_minute(target_of(1, 10**6, Tracking("p", percent)), 1, [demand] * 120)

    assert units == -(-100 * demand // percent)


def test_units_set_by_hand_outside_the_bounds_stay_until_the_bounds_are_set_again():
    target = target_of(5, 10, Tracking("p", 50), is_owed=False)

    assert list(units_by_minute(target, 40, [40] * 3)) == [40, 40, 40]
    assert list(units_by_minute(replace(target, is_owed=True), 40, [40])) == [10]


def test_a_cooldown_that_began_in_the_future_ends_in_its_own_time():
    target = target_of(1, 100, Tracking("p", 50, out_cooldown=120), scaled_out=START + 10**6)

    assert list(units_by_minute(target, 4, [50] * 3)) == [4, 4, 8]
