"""What a new setting keeps of a target."""

from dataclasses import replace

import pytest

from stator_core.errors import LimitExceededException
from stator_core.features.capacity.scaling.settings import (
    Setting,
    with_plan,
    with_setting,
    with_tracking,
)
from stator_core.features.capacity.scaling.targets import Action, Plan, Tracking
from stator_core.limits import SCALING_ACTIONS_MAX
from support.capacity.scalable import GIVEN, KEY, TABLE, TARGET


@pytest.mark.parametrize("bounds, is_owed", [((1, 9), False), ((9, 9), True), ((1, 1), True)])
def test_only_other_bounds_are_enforced_anew(bounds, is_owed):
    assert with_setting(TARGET, KEY, TABLE, Setting(*bounds), GIVEN).is_owed is is_owed


@pytest.mark.parametrize(
    "tracking, identifier, scaled",
    [(Tracking("track", 20), "old", 5), (Tracking("other", 70), "new", 5), (None, None, None)],
)
def test_a_policy_lasts_as_long_as_its_name_and_cooldowns_while_there_is_one(
    tracking, identifier, scaled
):
    target = with_tracking(replace(TARGET, scaled_in=5, scaled_out=5), tracking, GIVEN)

    assert (target.tracking, target.policy and target.policy.identifier) == (tracking, identifier)
    assert target.scaled_in == target.scaled_out == scaled


def test_a_target_with_all_its_actions_can_still_have_one_changed():
    plans = [Plan(str(number), "rate(1 day)", minimum=1) for number in range(SCALING_ACTIONS_MAX)]
    full = replace(TARGET, actions=tuple(Action(plan, 0, 0, None, 0) for plan in plans))

    assert with_plan(full, replace(plans[0], minimum=2), GIVEN).action("0").plan.minimum == 2
    with pytest.raises(LimitExceededException):
        with_plan(full, replace(plans[0], name="more"), GIVEN)
