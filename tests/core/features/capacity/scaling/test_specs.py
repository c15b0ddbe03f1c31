"""A changed spec undoes what a schedule has done only where it says so."""

from dataclasses import replace
from datetime import UTC

import pytest

from stator_core.errors import ValidationException
from stator_core.features.capacity.scaling.specs import applied, scaling_specs_of
from stator_core.features.capacity.scaling.targets import Given, Key
from support.table_bodies import NOW, active, provisioned_body

NIGHT = {"Name": "night", "Schedule": "rate(1 day)", "MinCapacity": 7}
SPEC = {"MinCapacity": 1, "MaxCapacity": 9, "Schedules": [NIGHT]}


def apply(target, spec):
    given = Given(NOW, lambda: "id", lambda _: UTC)
    return applied(target, Key("Music", "", "read"), active(provisioned_body()), spec, given)


@pytest.mark.parametrize(
    "change, minimum",
    [
        ({}, 7),
        ({"TargetValue": 50}, 7),
        ({"Schedules": [NIGHT, NIGHT | {"Name": "more"}]}, 7),
        ({"MaxCapacity": 8}, 1),
        ({"Schedules": []}, 1),
    ],
)
def test_a_schedules_bounds_stay_unless_the_spec_has_other_bounds_or_lost_it(change, minimum):
    fired, spec = replace(apply(None, SPEC), minimum=7), SPEC | change

    after = apply(fired, spec)

    assert (after.minimum, len(after.actions)) == (minimum, len(spec["Schedules"]))


@pytest.mark.parametrize("spec", [{"MinCapacity": 1}, SPEC | {"Schedules": [None]}])
def test_an_incomplete_spec_is_refused(spec):
    with pytest.raises(ValidationException, match="reads of index far lacks a member"):
        scaling_specs_of("Music", "far", {"Read": spec})
