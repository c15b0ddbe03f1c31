"""Who takes an incarnation from whom at the HELLO, and who is refused."""

import pytest

from stator_core.engine.system_partition import birth
from stator_node.engine.transport.excluded_nodes import ExcludedNodes
from stator_node.engine.transport.frame_format import (
    FrameRefused,
    Hello,
    decode_hello,
    encode_hello,
)
from stator_node.engine.transport.incarnation import Incarnation


def hello(name, incarnation="", role="node", excluded=(), **more):
    shared = {"incarnation": Incarnation(incarnation), "excluded": ExcludedNodes(excluded)}
    return decode_hello(encode_hello(Hello("cluster", name, role, "zone", **shared, **more)))


def test_a_name_is_taken_once_and_told_once():
    incarnation, told = Incarnation(), []
    incarnation.when_known(lambda: told.append(incarnation.name))
    for name in ("", "x", "y"):
        incarnation.take(name)
    incarnation.when_known(lambda: told.append(incarnation.name))
    assert told == ["x", "x"]


@pytest.mark.parametrize(
    "peer, taken",
    [
        (hello("member", "x", excluded=["lost"], receiver_id="empty"), "x"),
        (hello("member", "x", excluded=["lost"], receiver_id="its former owner"), ""),
        (hello("gateway", "x", "gateway", ["lost"], receiver_id="empty"), ""),
    ],
)
def test_an_empty_node_joins_only_the_pool_of_a_node_that_looks_for_it(peer, taken):
    (own := hello("empty")).admit(peer)
    assert (own.incarnation.name, "lost" in own.excluded) == (taken, bool(taken))


def test_a_peer_of_another_incarnation_is_refused_and_not_believed():
    own = hello("survivor", "x")
    with pytest.raises(FrameRefused, match="new is of incarnation y, and this process of x"):
        own.admit(hello("new", "y", excluded=["survivor"]))
    assert (own.incarnation.name, list(own.excluded)) == ("x", [])


def successor(now, *, has_served):
    lost = birth.incarnation_of_migrated("cluster")
    return Incarnation(birth.successor_of(lost, now, "0" * 16), has_served=has_served)


@pytest.mark.parametrize(
    "earlier_serves, later_serves, yielding",
    [(False, False, "earlier"), (False, True, "earlier"), (True, False, "later"), (True, True, "")],
)
def test_of_two_successors_none_takes_the_place_of_one_that_serves(
    earlier_serves, later_serves, yielding
):
    earlier = successor(1e9, has_served=earlier_serves)
    later = successor(2e9, has_served=later_serves)

    assert earlier.yields_to(later) == (yielding == "earlier")
    assert later.yields_to(earlier) == (yielding == "later")


def test_a_successor_is_provisional_until_any_of_its_processes_says_that_it_serves():
    own = successor(1e9, has_served=False)

    own.learn(successor(2e9, has_served=True))
    assert own.is_provisional
    own.learn(successor(1e9, has_served=True))
    assert not own.is_provisional
