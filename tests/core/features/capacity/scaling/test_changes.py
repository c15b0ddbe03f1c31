"""A request about a target that exists changes only what it names."""

from dataclasses import replace

import pytest

from stator_core.features.capacity.scaling import changes
from stator_core.services import ServiceError
from support.capacity.scalable import GIVEN, KEY, TABLE, TARGET


def after(change, target=TARGET, **body):
    return change(changes.Asked(body, KEY, target, TABLE, GIVEN))[0]


def test_registering_again_ends_one_suspension_and_has_the_bounds_enforced_anew():
    before = replace(TARGET, in_suspended=True, out_suspended=True, tags=(("a", "b"),))

    target = after(changes.register, before, SuspendedState={"DynamicScalingInSuspended": False})

    assert target == replace(before, in_suspended=False, is_owed=True)


def test_a_policy_stays_when_it_is_put_without_settings_or_another_is_deleted():
    assert after(changes.put_policy, PolicyName="track") == TARGET
    with pytest.raises(ServiceError, match="policy name: other"):
        after(changes.delete_policy, PolicyName="other")


def test_the_bounds_of_an_action_are_replaced_together():
    action = {"ScheduledActionName": "a", "Schedule": "rate(1 day)"}
    first = after(changes.put_action, **action, ScalableTargetAction={"MinCapacity": 8})

    second = after(changes.put_action, first, **action, ScalableTargetAction={"MaxCapacity": 2})

    assert [(it.plan.minimum, it.plan.maximum) for it in second.actions] == [(None, 2)]
