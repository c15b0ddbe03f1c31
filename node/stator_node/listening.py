"""Listens on one port at every address that a host name stands for.

Used by every listener. `0.0.0.0` and `::` both mean every address, and `127.0.0.1`, `::1` and
`localhost` all mean loopback, in IPv4 and IPv6. Invariant: a family that the machine lacks stops
nothing.
"""

from __future__ import annotations

import asyncio
import errno
import logging
import os
import socket
from collections.abc import Awaitable, Callable, Sequence
from typing import Final

from stator_node.printing import host_and_port

logger = logging.getLogger(__name__)

EVERY_ADDRESS: Final = "0.0.0.0"
_EVERY: Final = (EVERY_ADDRESS, "::")
_LOOPBACK: Final = ("127.0.0.1", "::1")
_HOSTS: Final = {
    **dict.fromkeys(_EVERY, _EVERY),
    **dict.fromkeys(("127.0.0.1", "localhost"), _LOOPBACK),
    "::1": _LOOPBACK[::-1],
}
_NO_SUCH_FAMILY: Final = (errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL, errno.EPROTONOSUPPORT)

# `loop.create_server` or `asyncio.start_server`, with all but `host` and `port`, or `sock`.
Serve = Callable[..., Awaitable[asyncio.Server]]


def hosts_of(host: str) -> tuple[str, ...]:
    """Return the addresses to listen on. The second is optional: its family may be missing."""
    first, *others = _HOSTS.get(host, (host,))
    return first, *filter(_is_here, others)


def reachable(host: str) -> str:
    """Return where a program on this machine finds what listens on `host`."""
    return _LOOPBACK[0] if host in ("", *_EVERY) else host


def warn_unserved(host: str, port: int, error: OSError) -> None:
    """The other family's port is taken. That is no reason not to start."""
    logger.warning("clients are not served at %s: %s", host_and_port(host, port), error)


class Listener:
    """Make one with `open`."""

    def __init__(self, servers: list[asyncio.Server]) -> None:
        self._servers = servers
        self.port: int = servers[0].sockets[0].getsockname()[1]

    @classmethod
    async def open(
        cls, serve: Serve, host: str, port: int, *, with_loopback: bool = False
    ) -> Listener:
        """Port 0 takes a free one. Raises OSError."""
        first, *others = hosts_of(host)
        if with_loopback and host and host not in _HOSTS:
            others += hosts_of("localhost")
        listener = cls([await serve(host=first, port=port)])
        for other in others:
            try:
                listener._servers.append(await serve(host=other, port=listener.port))
            except OSError as error:
                warn_unserved(other, listener.port, error)
        return listener

    @classmethod
    async def on(cls, serve: Serve, sockets: Sequence[socket.socket]) -> Listener:
        """Take over sockets that listen already. Raises OSError."""
        return cls([await serve(sock=each) for each in sockets])

    def duplicates(self) -> list[socket.socket]:
        """Return sockets that go on listening when this is closed. Raises OSError."""
        own = (each for server in self._servers for each in server.sockets)
        return [socket.socket(fileno=os.dup(each.fileno())) for each in own]

    async def hand_over(self, serve: Serve) -> None:
        """Have other servers take the listening sockets; for a moment both take connections.

        A server keeps its TLS context, and a context the authorities that it once trusted.
        Raises OSError.
        """
        old_servers = tuple(self._servers)
        for each in self.duplicates():
            self._servers.append(await serve(sock=each))
        for old in old_servers:
            self._servers.remove(old)
            old.close()

    def close(self) -> None:
        for server in self._servers:
            server.close()

    async def wait_closed(self) -> None:
        for server in self._servers:
            await server.wait_closed()


def _is_here(host: str) -> bool:
    try:
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            probe.bind((host, 0))
    except OSError as error:
        return error.errno not in _NO_SUCH_FAMILY
    return True
