"""Logs each problem with a peer once, and not at every attempt.

Peers try again every second or two, so a pod of another cluster would otherwise fill the disk.
At most REMEMBERED_MAX reasons are remembered, and further ones are not logged.
"""

from __future__ import annotations

import logging
import ssl

from stator_core.tls_verification import explained

logger = logging.getLogger(__name__)

REMEMBERED_MAX = 1_000
ABSENT_SECONDS = 10.0


class PeerWarnings:
    """Logs each reason once for each peer, and again only after the peer has recovered."""

    def __init__(self) -> None:
        self._said: dict[str, set[str]] = {}
        self._absent: dict[str, float] = {}  # by peer: since when, in monotonic seconds
        self._count = 0

    def say(self, peer: str, reason: str) -> None:
        """Log that something is wrong with a peer."""
        reasons = self._said.setdefault(peer, set())
        if reason in reasons or self._count >= REMEMBERED_MAX:
            return
        reasons.add(reason)
        self._count += 1
        logger.error("%s: %s", peer, explained(reason))

    def absent(self, peer: str, reason: str, now: float) -> None:
        """Log that nothing listens at a peer's address, once that lasts longer than a restart.

        `now` is monotonic, in seconds.
        """
        if len(self._absent) >= REMEMBERED_MAX and peer not in self._absent:
            return
        if now - self._absent.setdefault(peer, now) >= ABSENT_SECONDS:
            self.say(peer, reason)

    def well(self, peer: str) -> None:
        """Forget a peer's problems, so that they are logged again if they return."""
        self._count -= len(self._said.pop(peer, ()))
        self._absent.pop(peer, None)


def log_failed_handshakes(context: ssl.SSLContext, complaints: PeerWarnings) -> None:
    """Log every TLS handshake that fails under `context`, and let its alert reach the peer.

    Event loops drop such connections without logging, and without sending the alert that tells the
    other side why. So the failed handshake pretends to need more data, which lets the alert leave.
    The connection ends when the other side hangs up, or by the handshake's timeout.
    """

    class Handshake(ssl.SSLObject):
        def do_handshake(self) -> None:
            try:
                super().do_handshake()
            except ssl.SSLWantReadError, ssl.SSLWantWriteError:
                raise
            except ssl.SSLError as error:
                peer = self.server_hostname or "somebody"
                complaints.say(peer, f"the TLS handshake failed: {error}")
                if "ALERT" in (error.reason or ""):
                    raise  # The alert came from the other side, so it knows.
                raise ssl.SSLWantReadError from error

    context.sslobject_class = Handshake
