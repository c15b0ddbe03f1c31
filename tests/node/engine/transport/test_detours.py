"""A pod that cannot call a node calls it through another, and only for as long as it must."""

import pytest

from stator_node.engine.transport.frame_format import Status
from support.linked_pods import LinkedPods


@pytest.mark.parametrize("caller", ["a", "gateway"])
def test_a_cut_link_is_replaced_within_two_seconds(caller):
    with LinkedPods() as pods:
        pods.network.cut(caller, "b")
        pods.run(2.0)
        answer = pods[caller].ask("b")
        pods.run(0.1)

        assert answer[0] is Status.RESULT
        assert not pods[caller].links.is_direct("b")


def test_the_direct_link_takes_over_again_and_no_request_is_lost():
    with LinkedPods() as pods:
        pods.network.block_calls("a", "b")
        pods.run(2.0)
        pods["a"].lost.clear()
        answer = pods["a"].ask("b", seconds=4.0)
        pods.network.heal()
        pods.run(3.5)
        assert pods["a"].links.is_direct("b") and not answer
        pods.run(1.0)

        assert answer[0] is Status.RESULT
        assert pods["a"].lost == []
        assert pods["a"].links._detours.links == {}


def test_a_third_zone_is_tried_first():
    with LinkedPods("a1 a2 b1 b2 c1") as pods:
        pods.network.partition(["a1", "a2"], ["b1", "b2"])
        pods.run(1.7)

        assert [pods["a1"].via(each) for each in ("b1", "b2")] == ["c1", "c1"]


def test_a_node_of_a_release_is_not_asked_to_relay(caplog):
    with LinkedPods(old="c") as pods:
        pods.network.cut("a", "b")
        pods.run(3.0)

        assert not pods["a"].links.is_up("b")
        assert "you look for" not in caplog.text
