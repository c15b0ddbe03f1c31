"""A HELLO shows the newest marks that its process remembers, which count once it is accepted."""

import pytest

from stator_node.engine.transport.frame_format import (
    FrameRefused,
    Hello,
    decode_hello,
    encode_hello,
)
from support.engine.frame_peers import Pod, RawPeer, hello_frame, hello_of, run


def test_the_newest_marks_are_shown_and_those_of_peers_replace_none_of_them():
    own, peer = hello_of("own"), hello_of("peer")
    for node_id, mark in (("a", 7), ("a", 5), ("gone", 1), ("unmarked", 0)):
        own.marks.note(node_id, mark)
        peer.marks.note(node_id, 2 * mark)
    own.marks.meet(peer.marks)
    own.marks.forget("gone")

    shown = decode_hello(encode_hello(own)).marks

    assert (shown.by_node, shown.passed_on) == ({"a": 7}, {"a": 14})


@pytest.mark.parametrize(
    "refused",
    [
        pytest.param(hello_frame(hello_of("c", cluster_id="other")), id="another cluster"),
        pytest.param(hello_frame(hello_of("a")), id="a clone of a peer"),
        pytest.param(hello_frame(hello_of("b")), id="a clone of the node"),
    ],
)
def test_the_marks_of_a_refused_process_stop_no_node(refused):
    async def story():
        a, b, shown = await Pod("a").start(), await Pod("b").start(), []
        b.server.hello.marks.on_met = shown.append
        await a.reach(b)
        peer = await RawPeer.open(b.server.port)
        peer.send(refused)
        await peer.reason()
        await peer.close()
        assert len(shown) == 1

    run(story())


@pytest.mark.parametrize("marks", [b"7", b'"a"', b'{"a":null}', b'{"a":"b"}'])
def test_malformed_marks_are_refused(marks):
    with pytest.raises(FrameRefused):
        decode_hello(encode_hello(Hello("c", "b", "node", "z"))[:-1] + b',"marks":%s}' % marks)
