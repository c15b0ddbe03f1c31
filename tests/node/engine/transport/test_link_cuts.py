"""A link that stays cut is a problem that names the peer and the direction; a dead peer is none."""

import pytest

from support.engine.linked_pods import LinkedPods


def test_a_detour_is_reported_by_the_pod_that_takes_it_until_the_link_is_back():
    with LinkedPods() as pods:
        pods.network.block_calls("a", "b")
        pods.run(6.5)
        said = "It cannot call node b in zone b at b, port 7000, and sends through node c."
        assert [pods[name].said for name in "abc"] == [said, "", ""]

        pods.network.heal()
        pods.run(5.5)
        assert pods["a"].said == ""


def test_both_ends_of_half_a_link_name_the_direction():
    with LinkedPods("a b") as pods:
        pods.network.block_calls("a", "b")
        pods.run(8.0)

        assert pods["a"].said.endswith("though it gets calls from that node.")
        assert pods["b"].said == "It can call node a in zone a, but gets no calls from that node."


def test_a_silent_peer_is_cut_off_only_if_another_process_goes_on_reaching_it():
    with LinkedPods("a b") as pods:
        pods.network.cut("a", "b")
        for _ in range(14):
            pods.run(0.5)
            pods["a"].cuts.said_to_run(pods["a"].cuts.unreached())

        assert pods["a"].said.endswith("which others reach.")
        assert pods["b"].said == ""


@pytest.mark.parametrize("end", ["kill", "cut_power", "freeze"])
def test_a_peer_that_ends_and_returns_is_no_cut(end, caplog):
    with LinkedPods() as pods:
        node = pods.world.nodes["b"]
        getattr(node, end)()
        pods.run(5.0)
        node.thaw()
        node.start()
        pods.run(5.0)

        assert "LinkCut" not in caplog.text
