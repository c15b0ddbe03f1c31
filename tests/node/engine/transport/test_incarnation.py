"""Who takes an incarnation from whom at the HELLO, and who is refused."""

import pytest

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
