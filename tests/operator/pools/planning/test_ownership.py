"""Whose an object is: ours may be changed, a child left behind is taken over, others' are left."""

from __future__ import annotations

import copy
from typing import Any

import pytest

from samples.sample_pool import a_pool
from stator_operator.objects.services import gateway_service
from stator_operator.pools.planning.actions import Apply, GrowClaim, Plan
from stator_operator.pools.planning.ownership import is_foreign, separate

WANTED = gateway_service(a_pool())


def present(**metadata: Any) -> dict[str, Any]:
    made = copy.deepcopy(WANTED)
    made["metadata"] |= metadata
    return made


def owner(kind: str, name: str) -> dict[str, Any]:
    return {"kind": kind, "name": name, "uid": "another", "controller": True}


@pytest.mark.parametrize(
    "metadata,foreign",
    [
        ({}, False),
        ({"ownerReferences": []}, False),  # its pool was deleted without it
        ({"ownerReferences": [owner("StoragePool", "another")]}, True),
        ({"ownerReferences": [owner("Table", "default")]}, True),
        # A pool of this name that was there before, with another uid.
        ({"ownerReferences": [owner("StoragePool", "default")]}, False),
        ({"ownerReferences": [owner("Other", "other") | {"controller": False}]}, False),
        ({"ownerReferences": [], "labels": {}}, True),
        ({"labels": {}}, False),  # ours, and somebody has taken its labels away
        ({"ownerReferences": [], "labels": {"stator.dev/pool": "other"}}, True),
    ],
)
def test_whose_an_object_is(metadata: dict[str, Any], foreign: bool) -> None:
    assert is_foreign(WANTED, present(**metadata)) is foreign


def test_what_is_not_ours_is_not_applied_and_said() -> None:
    theirs = present(ownerReferences=[], labels={})
    actions = [Apply(WANTED), GrowClaim("data-default-zone-1-0", "20Gi")]

    plan = separate(actions, {("Service", "default-gateway"): theirs})
    allowed, waiting = list(plan.actions), plan.waiting

    assert allowed == actions[1:]
    assert [each.reason for each in waiting] == ["NameTaken"]
    assert separate(actions, {}) == Plan(tuple(actions))


def test_what_is_ours_is_applied_again() -> None:
    actions = [Apply(WANTED)]

    assert separate(actions, {("Service", "default-gateway"): present()}) == Plan(tuple(actions))


def test_an_owned_object_is_foreign_where_ours_would_have_no_owner():
    assert is_foreign(present(ownerReferences=[]), WANTED)
