"""One process's link to one other Region, and the reason if it is down."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Callable
from typing import Literal

from stator_core.errors import ServiceUnavailable
from stator_node.engine.transport.compression import WINDOW_BYTES, LinkCompression
from stator_node.engine.transport.frame_format import NO_HISTORY, Hello, Status
from stator_node.engine.transport.links import Answer, Links
from stator_node.engine.transport.peer_warnings import PeerWarnings
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.engine.transport.tls_renewal import renewing
from stator_node.features.global_tables.links.protocol import (
    OTHER_LEVEL,
    UPGRADE,
    WRONG_REGION,
    Call,
    address_of,
    packed,
    with_checksum,
)
from stator_node.interfaces import Clock

Reason = Literal["Unreachable", "CertificateRefused", "WrongRegion", "OtherLevel", "BadAnswer"]

PATIENCE = 3  # times that between pods: six seconds to connect, four of silence
SHOWN_CHARACTERS_MAX = 300
# A process of another protocol refuses with one of these, before it reads our level.
_OTHER_PROTOCOL = ("pod: protocol version", "a process of protocol")
# By the transport's messages for the end of a connection. The first that is found counts.
_REASONS: dict[str, Reason] = {
    OTHER_LEVEL: "OtherLevel",
    WRONG_REGION: "WrongRegion",
    "refused: a certificate for": "WrongRegion",
    "this is cluster": "WrongRegion",
    "expected node": "WrongRegion",
    "certificate": "CertificateRefused",
    "[SSL": "CertificateRefused",
    "refused: ": "BadAnswer",
    "it refuses": "BadAnswer",
}


class RegionUnreachable(ServiceUnavailable):
    """The link has failed. If `was_sent`, the other Region may have done what was asked."""

    def __init__(
        self, message: str, reason: Reason = "Unreachable", *, was_sent: bool = False
    ) -> None:
        super().__init__(message)
        self.reason = reason
        self.was_sent = was_sent

    @classmethod
    def name(cls) -> str:
        return "ServiceUnavailable"


class _Attempts(PeerWarnings):
    """Keeps what came of the last attempt to connect. `settled` is clear until there is one."""

    def __init__(self, peer: str, host: str) -> None:
        super().__init__()
        self.trouble = ""
        self.settled = asyncio.Event()
        self._peer = peer
        self._host = host
        self._handshake = ""

    def say(self, peer: str, reason: str) -> None:
        if peer == self._host:  # The handshake failed. The attempt will end with a vaguer message.
            self._handshake = reason
        else:
            super().say(self._peer, self.failed(reason))

    def absent(self, peer: str, reason: str, now: float) -> None:
        if self._handshake:
            self.say(peer, reason)
        else:
            super().absent(self._peer, self.failed(reason), now)

    def well(self, peer: str) -> None:
        super().well(self._peer)
        self.trouble = ""
        self.settled.set()

    def failed(self, reason: str) -> str:
        if any(words in reason for words in _OTHER_PROTOCOL):
            reason = f"it speaks another protocol. {OTHER_LEVEL}. {UPGRADE}"
        self.trouble, self._handshake = (self._handshake or reason)[:SHOWN_CHARACTERS_MAX], ""
        self.settled.set()
        return self.trouble


class RegionLink:
    def __init__(
        self,
        hello: Hello,
        region: str,
        endpoint: str,
        files: TlsFiles | None,
        clock: Clock,
        chance: Callable[[], float],
        compression: LinkCompression | None = None,
    ) -> None:
        """Begin to connect. Raises TlsRefused."""
        tls = files.context(ssl.Purpose.SERVER_AUTH) if files else None
        address = address_of(endpoint)
        self.was_used = True
        self._region = region
        self._name = f"Region {region} at {endpoint}"
        self._links = links = Links(hello, clock, chance, patience=PATIENCE)
        links.complaints = self._attempts = _Attempts(self._name, address.host)
        links.compression = compression
        links.on_down = self._went_down
        if tls is not None:
            links.renew(tls)
        self._renewals = renewing(files, links)
        links.connect(region, address)

    async def ask(self, call: Call, body: bytes, seconds: float, history: int) -> Answer:
        """Make a call. Raises RegionUnreachable, at once while the link is known to be down.

        A body with a history is a batch. It is compressed by the link, or else by itself.
        """
        self.was_used = True
        await self._attempts.settled.wait()
        route = self._links.route(self._region)
        fits_stream = route is not None and route.is_compressed and len(body) < WINDOW_BYTES
        if history != NO_HISTORY and fits_stream:
            body = with_checksum(body)
        elif history != NO_HISTORY:
            body, history = packed(body), NO_HISTORY
        answer = await self._links.request(self._region, 0, call, 0, body, seconds, history)
        if answer.status not in (Status.UNKNOWN, Status.UNAVAILABLE):
            return answer
        was_sent = answer.status is Status.UNKNOWN
        problem = self._attempts.trouble or ("no answer in time" if was_sent else "it is busy")
        message = f"{self._name} cannot be reached: {problem}"
        raise RegionUnreachable(message, _reason_of(problem), was_sent=was_sent)

    def close(self) -> None:
        for task in self._renewals:
            task.cancel()
        self._links.abort()
        self._attempts.failed("closed")

    def _went_down(self, _region: str, reason: str) -> None:
        self._attempts.failed(reason)
        self._attempts.settled.clear()  # Behind a load balancer the next attempt may well succeed.


def _reason_of(problem: str) -> Reason:
    for messages, reason in _REASONS.items():
        if messages in problem:
            return reason
    return "Unreachable"
