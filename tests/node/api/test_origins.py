"""The origin of a request, as each server learns it."""

from __future__ import annotations

import pytest

from stator_node.api.origins import Peer, grpc_origin
from stator_node.interfaces import Caller, Origin


def test_a_connection_remembers_its_caller_until_the_key_or_the_agent_changes() -> None:
    peer, ann, bob = Peer("10.0.0.1", True), Caller("ann", "1", "r"), Caller("bob", "1", "r")

    first = peer.calling(ann, b"cli")

    assert first.origin == Origin("10.0.0.1", True, "cli")
    assert peer.calling(ann, b"cli") is first
    assert peer.calling(ann, b"sdk").origin.user_agent == "sdk"
    assert peer.calling(bob, b"sdk").access_key == "bob"


@pytest.mark.parametrize(
    "peer, address",
    [("ipv4:10.0.0.1:4711", "10.0.0.1"), ("ipv6:%5B::1%5D:4711", "::1"), ("", "")],
)
def test_grpc_tells_the_address_with_its_family_and_port(peer: str, address: str) -> None:
    assert grpc_origin(peer, False, "go") == Origin(address, False, "go")
