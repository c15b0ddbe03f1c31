"""A pod that cannot call a node calls it through another, and only for as long as it must."""

from collections import Counter
from types import SimpleNamespace

import pytest

from stator_node.engine.transport import detours
from stator_node.engine.transport.frame_format import Hello, Status
from support.engine.linked_pods import LinkedPods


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


def test_a_dead_node_costs_the_others_no_connection():
    with LinkedPods() as pods:
        opened = []
        pods["c"].server.opened = opened.append
        pods.world.nodes["b"].kill()
        pods.run(5.0)

        assert opened == []


def link(node_id, *, is_up):
    peer = Hello("c", node_id, "node", node_id[0])
    return SimpleNamespace(node_id=node_id, is_up=is_up, has_failed=not is_up, peer=peer)


def tries_while_zone_c_is_dead(own, per_zone, seconds, sweep_seconds=0.1):
    """The time, the target and the relay of every try of one pod."""
    names = [f"{zone}{number}" for zone in "abc" for number in range(per_zone)]
    direct = {name: link(name, is_up=name[0] != "c") for name in names if name != own}
    tries = []
    for name, each in direct.items():
        each.ask_to_relay = lambda node_id, now, relay=name: tries.append((now, node_id, relay))

    of_pod = detours.Detours(Hello("c", own, "node", own[0]), direct, None)
    for sweep in range(round(seconds / sweep_seconds)):
        of_pod.sweep(sweep * sweep_seconds)
    return tries


def test_the_first_tries_for_a_zone_are_spread_over_a_third_zone_and_half_a_second():
    pods = [tries_while_zone_c_is_dead(f"a{number}", 33, 0.5) for number in range(33)]
    first = [{target: relay for _, target, relay in reversed(tries)} for tries in pods]
    carried = Counter(relay for each in first for relay in each.values())

    assert {len(each) for each in first} == {33}
    assert {relay[0] for relay in carried} == {"b"} and max(carried.values()) < 2 * 33
    assert max(Counter(at for at, _, _ in pods[0]).values()) == 8


def test_a_large_pool_soon_tries_dead_nodes_rarely_and_not_all_at_once():
    late = [at for at, _, _ in tries_while_zone_c_is_dead("a0", 33, 60.0) if at > 12]

    assert 33 <= len(late) <= 3 * 33
    assert max(Counter(map(int, late)).values()) <= 8


def test_three_nodes_try_every_two_seconds_and_hardly_at_all_after_ten_minutes():
    times = [at for at, _, _ in tries_while_zone_c_is_dead("a0", 1, 1800.0, 0.25)]

    assert times[:9] == [0, 0.25, 0.75, 1.75, 3.75, 5.75, 7.75, 9.75, 11.75]
    assert sum(at > 600 for at in times) <= 4


@pytest.mark.parametrize("caller", ["a", "gateway"])
def test_a_node_that_returns_with_a_cut_link_is_not_kept_waiting(monkeypatch, caller):
    monkeypatch.setattr(detours, "TRIES_UNTIL_GONE", 2)
    with LinkedPods() as pods:
        pods.world.nodes["b"].kill()
        pods.run(4.0)
        pods.network.block_calls(caller, "b")
        pods.world.nodes["b"].start()
        if caller == "gateway":  # No node calls it.
            pods.run(0.5)
            pods[caller].cuts.said_to_run(["b"])
        pods.run(1.5)

        assert pods[caller].links.is_up("b") and not pods[caller].links.is_direct("b")
