"""Which zones a pool gets whose spec names none."""

from __future__ import annotations

from stator_operator.pools.planning.zones import chosen_zones

SPEC = {"zoneKey": "rack"}
NODES = [
    {"metadata": {}},
    *({"metadata": {"labels": {"rack": each, "disk": "ssd"}}} for each in "dcbb"),
    {"metadata": {"labels": {"rack": "a"}}},
]


def test_the_first_three_in_which_its_pods_may_run():
    assert chosen_zones(SPEC, NODES, set()) == ["a", "b", "c"]
    assert chosen_zones(SPEC | {"nodeSelector": {"disk": "ssd"}}, NODES, set()) == ["b", "c", "d"]


def test_zones_in_which_its_volumes_lie_come_first():
    assert chosen_zones(SPEC, NODES, {"d"}) == ["a", "b", "d"]
    assert chosen_zones(SPEC, NODES, set("wxyz")) == list("wxyz")


def test_two_are_too_few():
    assert "label rack names 2: label nodes" in chosen_zones(SPEC, NODES[:3], set()).message
