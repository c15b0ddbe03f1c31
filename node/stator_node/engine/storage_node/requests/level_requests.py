"""Keeps a storage node at the format level of its cluster, which the supervisor sends it.

    RAISE_FORMAT_LEVEL   JSON: the level. It is answered when the node's directory has it.

Every process of a cluster connects to the nodes. So their reports show whether an older release
still runs anywhere, and once the level has risen their refusals keep such a release out.
"""

from __future__ import annotations

import orjson

from stator_core.format_level import NEWEST
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import OLDER, STORED_LEVEL, SUPPORTED_LEVEL
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.storage_node.requests.control_requests import OK
from stator_node.engine.storage_node.requests.node_requests import NodeRequests
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.server import FrameServer, Request
from stator_node.interfaces import StorageFailed
from stator_node.pending import Tasks


def register(
    stored: StoredLevel, requests: NodeRequests, links: Links, server: FrameServer
) -> None:
    tasks = Tasks()

    def shut_older_out(level: int) -> None:
        links.raise_format_level(level)
        server.raise_format_level(level)

    def older_processes() -> dict[str, int]:
        """Nodes are left out, because they report for themselves."""
        others = (each for each in server.hellos() if each.role != "node")
        return {each.sender_id: each.format_level for each in others if each.format_level < NEWEST}

    async def store(level: int, request: Request) -> None:
        try:
            await stored.raise_to(level)
        except StorageFailed as error:
            request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": str(error)}))
        else:
            request.answer(Status.RESULT, OK)

    def raise_level(request: Request) -> None:
        if (level := int(request.body)) > NEWEST:
            raise ValueError(f"this node supports format levels up to {NEWEST}, and not {level}")
        shut_older_out(level)
        tasks.start(store(level, request))

    shut_older_out(stored.number)
    requests.register({OperationCode.RAISE_FORMAT_LEVEL: raise_level})
    requests.reported[SUPPORTED_LEVEL] = lambda: NEWEST
    requests.reported[STORED_LEVEL] = lambda: stored.number
    requests.reported[OLDER] = older_processes
