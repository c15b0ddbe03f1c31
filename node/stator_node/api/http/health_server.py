"""A pod's health port: plain HTTP for a kubelet's probes, Prometheus and `cli/drain.py`.

    GET  /started   200 once the pod has begun to serve
    GET  /alive     200 as long as its event loop runs
    GET  /ready     200 while it serves, has caught up with its peers, and is not asked to go;
                    503 and the problem while a storage pod has one that makes it unready
    GET  /v1/problems   those problems as JSON, for the operator, since no supervisor may be leading
    GET  /v1/node   a storage pod's name, cluster, incarnation, seal and all its problems, likewise
    GET  /metrics   its metrics, as Prometheus reads them, once it serves
    POST /drain     from the pod itself only: 200 when everything has been handed over

Invariant: a probe costs next to nothing, and nothing here changes anything, but for draining.
"""

from __future__ import annotations

from http import HTTPStatus
from ipaddress import IPv6Address, ip_address
from typing import Final

from stator_node.api.http.limits import PARSE_SLICE_BYTES, HttpLimits
from stator_node.api.http.response import Answer
from stator_node.api.http.side_server import SideRequest, SideServer
from stator_node.health import Health

LIMITS: Final = HttpLimits(
    connections_max=32,
    body_bytes_max=PARSE_SLICE_BYTES,
    header_seconds_max=2.0,
    body_seconds_max=2.0,
)
CONTENT_TYPE: Final = b"text/plain; version=0.0.4; charset=utf-8"  # Prometheus' text format


class HealthServer(SideServer):
    answers_after_eof = True  # BusyBox's wget ends its side at once.
    listens_at_loopback = True  # for `stator drain`

    def __init__(self, health: Health) -> None:
        super().__init__(LIMITS)
        self._health = health

    async def stop(self, grace_seconds: float = 0.0) -> None:
        await super().stop(grace_seconds)
        await self._health.metrics.close()

    def has_capacity(self) -> bool:
        """Probes use the reserve of open files, or a flood of clients would end the pod."""
        return True

    async def answer(self, request: SideRequest) -> Answer:
        asked, metrics = (request.method, request.url), self._health.metrics
        if asked == ("GET", "/metrics") and metrics.figures is not None:
            return Answer(HTTPStatus.OK, (await metrics.page()).encode(), CONTENT_TYPE)
        if request.method == "GET":
            return _line(*self._health.answer(request.url))
        if asked != ("POST", "/drain"):
            return _line(HTTPStatus.NOT_FOUND, "not found")
        if not _is_own(request.transport.get_extra_info("peername")[0]):
            return _line(HTTPStatus.FORBIDDEN, "a pod is drained from within")
        await self._health.drain()
        return _line(HTTPStatus.OK, "drained")

    def refusal(self, status: HTTPStatus, message: str) -> Answer:
        return _line(status, message)


def _line(status: int, text: str) -> Answer:
    return Answer(status, f"{text}\n".encode(), CONTENT_TYPE)


def _is_own(peer: str) -> bool:
    """Return whether the asker is on this very machine, or in this very pod."""
    address = ip_address(peer.partition("%")[0])
    if isinstance(address, IPv6Address) and address.ipv4_mapped is not None:
        return address.ipv4_mapped.is_loopback
    return address.is_loopback
