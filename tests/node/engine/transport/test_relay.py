"""A node passes frames on to the members that it reaches, and ends with either side."""

import orjson

from stator_node.engine.transport.frame_format import Kind, Status
from stator_node.engine.transport.links import Address
from support.engine.frame_peers import CLUSTER, Pod, RawPeer, frame, run
from support.engine.linked_pods import PORT, LinkedPods


def test_the_receiver_is_told_the_askers_host():
    with LinkedPods() as pods:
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


def test_a_process_of_another_protocol_gets_no_detour():
    hello = {"cluster_id": CLUSTER, "sender_id": "a", "role": "node", "zone": "z", "protocol": 1}
    hello |= {"receiver_id": "b", "via": "c", "instance": "one", "format_level": 3}

    async def story():
        receiver, relay = await Pod("b").start(), await Pod("c", relays=True).start()
        await relay.reach(receiver)
        asker = await RawPeer.open(relay.server.port)
        asker.send(frame(Kind.HELLO, orjson.dumps(hello)))
        assert "stop all processes of the cluster" in await asker.reason()
        assert receiver.server.senders() == {"c"}
        await asker.close()

    run(story())
