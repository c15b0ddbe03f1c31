"""Which pods are enough to deny a table. A pod's letter is its zone."""

import pytest

from stator_node.engine.cluster_client.heard_zones import have_reported, know_every_table
from stator_node.engine.cluster_client.reports import NodeView
from stator_node.engine.transport.links import Address

MEMBERS = {it: {"zone": it[0]} for it in ("a1", "a2", "b1", "b2", "c1")}


def pods(names, members):
    return {it: NodeView(it, it[0], Address("127.0.0.1", 1), members=members) for it in names}


NODES = pods(MEMBERS, MEMBERS)


@pytest.mark.parametrize(
    "heard, gone, is_enough",
    [
        ("a1 a2 b1 b2", "", True),
        ("a1 b1 c1", "", False),
        ("a1 b1 c1", "a2", True),
        ("a1 a2", "c1", False),
        ("", "a1 a2 b1 b2 c1", False),
    ],
)
def test_only_one_zone_may_have_silent_pods(heard, gone, is_enough):
    assert know_every_table(NODES, set(heard.split()), set(gone.split())) is is_enough


@pytest.mark.parametrize("silent", [[], ["c1"]])
def test_pods_with_new_volumes_deny_no_table_however_long_they_are_alone(silent):
    first_at = {"a3": 0.0, "b3": 0.0}
    nodes = pods([*first_at, *silent], {})

    assert not have_reported(nodes, first_at, late_before=100.0)
    assert not know_every_table(nodes, first_at.keys(), set())


def test_a_pod_with_a_new_volume_is_no_second_zone():
    nodes = pods(["a3"], {}) | pods(["b1", "c1"], MEMBERS)

    assert not know_every_table(nodes, {"a3", "c1"}, set())


def test_listed_pods_that_were_never_met_are_silent():
    met = {"a2", "b2", "c1"}
    nodes = pods(met, MEMBERS)

    assert not know_every_table(nodes, met, set())
    assert know_every_table(nodes, met, {"a1"})
    assert know_every_table(nodes | pods(["c1"], {it: MEMBERS[it] for it in met}), met, set())


def test_the_only_zone_that_was_met_is_enough_only_if_it_lists_no_other():
    assert not know_every_table(pods(["c1"], MEMBERS), {"c1"}, set())
    assert know_every_table(pods(["c1"], {"c1": MEMBERS["c1"]}), {"c1"}, set())


def test_the_list_of_a_silent_pod_counts_only_while_no_other_pod_has_one():
    present = {it: {"zone": it[0]} for it in ("a3", "b3", "c3")}
    for members, is_enough in ((present, True), ({}, False)):
        nodes = pods(["a1"], MEMBERS) | pods(present, members)
        nodes["a1"].has_missed_poll = True

        assert have_reported(nodes, dict.fromkeys(nodes, 0.0), late_before=100.0) is is_enough
