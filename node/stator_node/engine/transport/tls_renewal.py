"""Reloads certificates when their files change; new connections use the new ones.

The files are checked every second, and open connections stay as they are. Invariant: files that do
not fit each other, as when one has been replaced and the next one not yet, change nothing.
New files get a new TLS context, because a context cannot forget an authority.
"""

from __future__ import annotations

import asyncio
import ssl
from typing import Protocol

from stator_node import periodic
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.peer_warnings import PeerWarnings
from stator_node.engine.transport.tls_files import TlsFiles, TlsRefused

LOOK_SECONDS = 1.0


class Listener(Protocol):
    """A server that other pods connect to: `transport.server.FrameServer`, `OperatorServer`."""

    async def renew(self, tls: ssl.SSLContext) -> None:
        """Take connections under this context from now on. Raises OSError."""


class Renewal:
    """Gives a process's links and servers new contexts when its TLS files change."""

    def __init__(self, files: TlsFiles, links: Links | None, *listeners: Listener) -> None:
        self._files = files
        self._links = links
        self._listeners = listeners
        self._complaints = PeerWarnings()
        self._seen = files.signature()

    async def run(self) -> None:
        """Check the files every LOOK_SECONDS, until cancelled."""
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            await self.look()

    async def look(self) -> None:
        """Switch to new contexts if a file has changed and all fit each other."""
        signature = self._files.signature()
        if signature == self._seen:
            return
        try:
            client = self._files.context(ssl.Purpose.SERVER_AUTH)
            for listener in self._listeners:
                # Each needs its own, because a context reports its failures to one server.
                await listener.renew(self._files.context(ssl.Purpose.CLIENT_AUTH))
        except (TlsRefused, OSError) as error:
            self._complaints.say("TLS files", f"they have changed, and the old ones stay: {error}")
            return
        if self._links is not None:
            self._links.renew(client)
        self._seen = signature
        self._complaints.well("TLS files")


def renewing(
    files: TlsFiles | None, links: Links, *listeners: Listener
) -> list[asyncio.Task[None]]:
    """Start a task that watches the TLS files, if there are any."""
    if files is None:
        return []
    return [periodic.start(Renewal(files, links, *listeners).run)]
