"""Listeners serve IPv4 and IPv6 on one port."""

import asyncio
import errno
import socket
from functools import partial

import pytest

from stator_node.listening import Listener, hosts_of

BOTH = {"127.0.0.1", "::1"}
needs_ipv6 = pytest.mark.skipif(len(hosts_of("localhost")) < 2, reason="this machine has no IPv6")


def saying(word):
    def say(_, writer):
        writer.write(word)
        writer.close()

    return partial(asyncio.start_server, say)


async def heard(port):
    """By loopback address, what is said there."""
    found = {}
    for host in BOTH:
        try:
            reader, writer = await asyncio.open_connection(host, port)
        except OSError:
            continue
        found[host] = await reader.read()
        writer.close()
    return found


@needs_ipv6
@pytest.mark.parametrize("host", ["0.0.0.0", "::", "127.0.0.1", "::1", "localhost"])
def test_both_families_are_served_handed_over_and_closed(host):
    async def run():
        listener = await Listener.open(saying(b"old"), host, 0)
        assert await heard(listener.port) == dict.fromkeys(BOTH, b"old")
        await listener.hand_over(saying(b"new"))
        assert await heard(listener.port) == dict.fromkeys(BOTH, b"new")
        listener.close()
        assert await heard(listener.port) == {}

    asyncio.run(run())


def test_another_address_stands_for_itself():
    assert hosts_of("10.0.0.7") == ("10.0.0.7",)


@pytest.mark.parametrize("code", [errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL])
def test_a_machine_without_ipv6_serves_ipv4(monkeypatch, code):
    def refuse(*_):
        raise OSError(code, "no IPv6")

    monkeypatch.setattr(socket, "socket", refuse)

    assert (hosts_of("::"), hosts_of("127.0.0.1")) == (("0.0.0.0",), ("127.0.0.1",))


@needs_ipv6
def test_a_port_that_is_taken_in_the_other_family_is_warned_about(caplog):
    async def run(port):
        (await Listener.open(saying(b""), "127.0.0.1", port)).close()

    with socket.create_server(("::1", 0), family=socket.AF_INET6) as taken:
        port = taken.getsockname()[1]
        asyncio.run(run(port))

    assert f"clients are not served at [::1]:{port}" in caplog.text
