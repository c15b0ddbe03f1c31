"""A node notices when a peer's calls stop, though its own calls are answered."""

from support.engine.linked_pods import LinkedPods


def age(pods, name, peer):
    return pods.world.nodes[name].clock.monotonic() - pods[name].contacts.confirmed_at(peer)


def test_a_peer_that_cannot_call_is_lost_and_found_again():
    with LinkedPods("a b") as pods:
        pods.run(1.0)
        assert age(pods, "b", "a") < 2.0
        pods.network.block_calls("a", "b")
        pods.run(3.0)

        assert pods["b"].links.is_up("a")
        assert pods["b"].lost == ["a"]
        assert age(pods, "b", "a") > 2.9

        pods.network.heal()
        pods.run(4.0)
        assert age(pods, "b", "a") < 2.0


def test_a_process_that_was_frozen_trusts_nothing_that_waited_for_it():
    with LinkedPods("a b") as pods:
        pods.world.nodes["b"].freeze()
        pods.run(6.0)
        pods.world.nodes["b"].thaw()
        pods.run(0.2)

        assert pods["b"].lost == ["a"]
        assert age(pods, "b", "a") > 6.0


def test_a_peer_whose_calls_arrive_late_is_as_old_as_they_are():
    with LinkedPods("a b") as pods:
        for name in "ab":
            pods[name].links.on_time = lambda *_: None
            pods[name].server.tell_time = lambda: bytes(16)
        pods.run(1.0)
        assert age(pods, "b", "a") < 2.0

        link, loop = pods["a"].links.link("b"), pods["a"].loop
        send, began = link.send, loop.time()
        link.send = lambda *frame: loop.call_later(loop.time() - began, send, *frame)
        pods.run(10.0)

        assert pods["b"].lost == []
        assert age(pods, "b", "a") > 5.0
