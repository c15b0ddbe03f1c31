"""The operator's API of a supervisor whose pool is not born. Every such supervisor listens.

    GET  /v1/birth   the nodes that answer; `first_nodes` for a birth, or else what it `waits` for
    PUT  /v1/birth   {"incarnation", "nodes"}: give that birth. It is safe to repeat

Any other route is answered 503 with the reason `Unborn`. See docs/design/birth.md.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from http import HTTPStatus

from stator_core.engine.system_partition.birth import REPLICAS, Birth
from stator_core.json_types import Members
from stator_node import periodic
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.system_partition import giving_birth
from stator_node.engine.system_partition.giving_birth import BirthRefused
from stator_node.engine.system_partition.leadership import NotYet
from stator_node.engine.transport.tls_files import for_listening
from stator_node.engine.transport.tls_renewal import Renewal
from stator_node.features.operator_api.flags import OperatorSettings
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    check_members,
    malformed,
)
from stator_node.features.operator_api.server import OperatorServer
from stator_node.printing import host_and_port
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import SupervisorSettings


class OperatorBirth:
    def __init__(
        self, settings: SupervisorSettings, view: ClusterView, unanswered: Callable[[], int]
    ) -> None:
        """`unanswered` counts the addresses of storage nodes at which nobody answers."""
        self._settings = settings
        self._view = view
        self._unanswered = unanswered
        self._giving = asyncio.Lock()
        self._server: OperatorServer | None = None
        self._renewal: asyncio.Task[None] | None = None

    async def listen_while_unborn(self) -> None:
        """Open or close the port. Raises CannotStart, and NotYet while a birth has no answer."""
        if self._giving.locked():
            raise NotYet("the operator gives the pool its birth")
        if self._view.links.hello.incarnation.name:
            await self.stop()
        elif self._server is None and self._view.fresh():
            await self._listen()

    async def stop(self) -> None:
        if self._renewal is not None:
            self._renewal.cancel()
        if self._server is not None:
            await self._server.stop()
        self._server = self._renewal = None

    async def _listen(self) -> None:
        settings = self._settings
        if (own := settings.of(OperatorSettings)) is None:
            return
        self._server = OperatorServer(self.answer, tls=for_listening(settings.tls))
        try:
            await self._server.start(settings.host, own.port)
        except OSError as error:
            where = host_and_port(settings.host, own.port)
            raise CannotStart(f"cannot listen on {where}: {error}") from error
        if settings.tls is not None:
            self._renewal = periodic.start(Renewal(settings.tls, None, self._server).run)

    async def answer(self, request: OperatorRequest) -> Members:
        """Raises Refused."""
        if (request.method, request.path) == ("GET", ("birth",)):
            return self._survey()
        if (request.method, request.path) == ("PUT", ("birth",)):
            return await self._give(_birth_of(request.members))
        raise Refused(HTTPStatus.SERVICE_UNAVAILABLE, "Unborn", "the pool is not born yet")

    def _survey(self) -> Members:
        nodes = [
            {"node_id": node.node_id, "zone": node.zone, "pod": node.pod}
            for node in self._view.fresh()
        ]
        found = {"cluster_id": self._view.links.hello.cluster_id, "nodes": nodes}
        try:
            giving_birth.check_unborn(self._view)
            first_nodes = giving_birth.first_nodes(self._view, self._unanswered())
        except BirthRefused as why:
            return found | {"first_nodes": None, "waits": str(why)}
        return found | {"first_nodes": list(first_nodes), "waits": None}

    async def _give(self, birth: Birth) -> Members:
        try:
            async with self._giving:
                giving_birth.first_nodes(self._view, self._unanswered())  # All must answer.
                await giving_birth.give(self._view, birth)
        except BirthRefused as why:
            raise Refused(HTTPStatus.CONFLICT, "BirthRefused", str(why)) from None
        return {"incarnation": birth.incarnation}


def _birth_of(members: Members) -> Birth:
    known = {"incarnation": str, "nodes": list}
    nodes = check_members(members, known, frozenset(known))["nodes"]
    if len(nodes) != REPLICAS or not all(isinstance(node_id, str) for node_id in nodes):
        raise malformed(f"nodes is no list of {REPLICAS} node ids")
    try:
        return Birth(members["incarnation"], tuple(nodes))
    except ValueError as error:
        raise malformed(str(error)) from None
