"""Excluded nodes spread by HELLOs, and are refused by them."""

from dataclasses import replace

import pytest

from stator_node.engine.transport.excluded_nodes import ExcludedNodes
from stator_node.engine.transport.frame_format import (
    FrameRefused,
    Hello,
    decode_hello,
    encode_hello,
)


def hello(name, excluded=""):
    return decode_hello(
        encode_hello(Hello("c", name, "node", "z", excluded=ExcludedNodes(excluded)))
    )


def test_all_hellos_of_a_process_learn_from_one_peer():
    own, told = hello("d"), []
    own.excluded.listen(told.append)

    for _ in range(2):
        replace(own, packs=True).admit(hello("a", "bc"))

    assert told == ["b", "c"]
    with pytest.raises(FrameRefused, match="node b is excluded"):
        own.admit(hello("b"))
    assert list(own.excluded) == ["b", "c"]


def test_an_excluded_node_admits_nobody_once_it_knows():
    own = hello("b")

    for peer in (hello("a", "bc"), hello("gateway")):
        with pytest.raises(FrameRefused, match="node b is excluded"):
            own.admit(peer)


@pytest.mark.parametrize("name", ["a", "a node that joined a's part later"])
def test_two_parts_that_have_excluded_each_other_do_not_stop_each_other(name):
    own = hello(name, "bc")

    with pytest.raises(FrameRefused, match="excluded each other"):
        own.admit(hello("gateway", "ac"))
    assert "a" not in own.excluded
