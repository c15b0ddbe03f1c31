"""A supervisor has no volume, so a new pod mends its folder."""

from __future__ import annotations

from dataclasses import replace

import pytest

from samples.sample_pool import a_pool, observed
from stator_core.problems import Cause
from stator_operator.pools.observation import (
    ObservedPod,
    ObservedSupervisors,
)
from stator_operator.pools.planning.actions import (
    Apply,
    RestartPod,
)
from stator_operator.pools.planning.plan import plan

POOL = a_pool()
POD = ObservedPod("default-supervisor-x", "uid", "", is_ready=True, is_updated=False)


def doings(*pods):
    world = observed(POOL, supervisors=ObservedSupervisors(pods))
    return [each for each in plan(POOL, world).actions if not isinstance(each, Apply)]


def test_a_supervisor_is_replaced_only_on_request() -> None:
    assert doings(POD) == []
    assert doings(replace(POD, is_to_be_replaced=True)) == [RestartPod(POD.name, POD.uid)]


def test_supervisors_are_replaced_one_at_a_time() -> None:
    asked = (replace(POD, name=name, is_to_be_replaced=True) for name in "ab")
    assert doings(*asked) == [RestartPod("a", POD.uid)]


@pytest.mark.parametrize(
    "pod, restarts", [({}, 1), ({"is_ending": True}, 0), ({"is_in_maintenance": True}, 0)]
)
def test_a_supervisor_with_a_damaged_folder_gets_a_new_pod(pod, restarts):
    damaged = replace(POD, refusal=f"{Cause.FILE_DAMAGED.value}: a file", **pod)
    assert doings(damaged) == [RestartPod(POD.name, POD.uid)] * restarts
