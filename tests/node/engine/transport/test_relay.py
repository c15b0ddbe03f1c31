"""A node passes frames on to the members that it reaches, and ends with either side."""

from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Address
from support.engine.linked_pods import PORT, LinkedPods


def test_the_receiver_may_be_of_a_release_and_is_told_the_askers_host():
    with LinkedPods(old="b") as pods:
        pods.network.cut("a", "b")
        pods.run(2.0)
        answer = pods["a"].ask("b")
        pods.run(0.1)

        assert answer == [Status.RESULT, b"a"]


def test_a_request_ends_at_once_when_the_receiver_dies():
    with LinkedPods() as pods:
        pods.network.cut("a", "b")
        pods.run(2.0)
        answer = pods["a"].ask("b", seconds=5.0)
        pods.run(0.1)
        pods.world.nodes["b"].kill()
        pods.run(0.1)

        assert answer[0] is Status.UNKNOWN
        assert not pods["a"].links.is_up("b")


def test_nothing_is_passed_on_to_a_pod_that_is_no_member(caplog):
    with LinkedPods() as pods:
        pods.network.cut("a", "gateway")
        pods["a"].loop.call_soon(pods["a"].links.connect, "gateway", Address("gateway", PORT))
        pods.run(3.0)

        assert not pods["a"].links.is_up("gateway")
        assert "refuse" not in caplog.text
