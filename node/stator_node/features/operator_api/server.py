"""The supervisor's port for the operator API: JSON over HTTP.

Where pods speak by TLS, both sides show a certificate of the cluster's authority, as with frames.
Invariants: a request's bytes and time are bounded, and so is the number of connections; a request
that waits is given up when its asker hangs up.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Awaitable, Callable
from http import HTTPStatus
from typing import Final

import orjson

from stator_core.features.operator_api.protocol import PROTOCOL_HEADER
from stator_core.json_types import Members
from stator_node.api.http.limits import HttpLimits
from stator_node.api.http.response import PLAIN_JSON_TYPE, TEXT_TYPE, Answer
from stator_node.api.http.side_server import SideRequest, SideServer
from stator_node.engine.transport.peer_warnings import PeerWarnings, log_failed_handshakes
from stator_node.engine.transport.tls_files import name_mismatch
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused, parse_request

LIMITS: Final = HttpLimits(
    connections_max=128,
    handshake_seconds_max=5.0,
    body_bytes_max=4 << 20,  # twice what a pool's objects of access may declare
    header_seconds_max=5.0,
    body_seconds_max=5.0,
)
ANSWER_SECONDS_MAX: Final = 45.0  # longer than any wait that may be asked for
# This is no JSON, so that an operator which speaks another protocol acts on nothing in it.
_UPGRADE_REQUIRED: Final = Answer(
    HTTPStatus.UPGRADE_REQUIRED,
    f"the request lacks the header {PROTOCOL_HEADER}: upgrade the operator\n".encode(),
    TEXT_TYPE,
)
_REASONS: Final = {400: "Malformed", 403: "Forbidden", 413: "TooLarge", 500: "Failed"}

Answering = Callable[[OperatorRequest], Awaitable[Members]]


class OperatorServer(SideServer):
    """Listens for the operator. `answering` answers a request, or raises Refused."""

    answers_after_eof = False

    def __init__(self, answering: Answering, *, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(LIMITS)
        self._answering = answering
        self._complaints = PeerWarnings()
        if tls is not None:
            self._use(tls)

    async def renew(self, tls: ssl.SSLContext) -> None:
        """Take connections under this context from now on."""
        self._use(tls)

    async def answer(self, request: SideRequest) -> Answer:
        if strange := name_mismatch(request.transport.get_extra_info("ssl_object")):
            self._complaints.say("somebody", f"refused: {strange}")
            return self.refusal(HTTPStatus.FORBIDDEN, strange)
        if PROTOCOL_HEADER.encode() not in request.headers:
            return _UPGRADE_REQUIRED
        deadline = asyncio.get_running_loop().call_later(
            ANSWER_SECONDS_MAX, request.transport.abort
        )
        try:
            asked = parse_request(request.method, request.url, request.body)
            return _json(HTTPStatus.OK, await self._answering(asked))
        except Refused as refused:
            return _json(refused.status, {"reason": refused.reason, "message": refused.message})
        finally:
            deadline.cancel()

    def refusal(self, status: HTTPStatus, message: str) -> Answer:
        return _json(status, {"reason": _REASONS[status], "message": message})

    def _use(self, tls: ssl.SSLContext) -> None:
        log_failed_handshakes(tls, self._complaints)
        self.use_tls(tls)


def _json(status: HTTPStatus, members: Members) -> Answer:
    return Answer(status, orjson.dumps(members), PLAIN_JSON_TYPE)
