"""Keeps a node's incarnation, and answers the request that gives a pool its birth.

    incarnation   in the family "meta", with a checksum: {"version": 1, "name", "has_served"}
    BIRTH         {"incarnation", "nodes", "members"}; `members` is a list as in JOIN

Invariant: the incarnation and the system partition's first replica become durable together, before
any HELLO names that incarnation. See docs/design/birth.md.
"""

from __future__ import annotations

import logging
from typing import Final

import orjson

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.birth import Birth
from stator_core.model.formats import log_format
from stator_node.engine.cluster_client.members import ClusterMembers
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.requests.control_requests import OK
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.incarnation import Incarnation
from stator_node.engine.transport.server import FrameServer, Request
from stator_node.interfaces import ItemStore, Operation

logger = logging.getLogger(__name__)

VERSION: Final = 1
INCARNATION_KEY: Final = b"incarnation"


def stored_incarnation(store: ItemStore) -> Incarnation:
    """Return it, without a name if there is none. Raises log_format.LogDamaged."""
    if (stored := store.get_from("meta", INCARNATION_KEY)) is None:
        return Incarnation()
    members = orjson.loads(log_format.without_checksum(INCARNATION_KEY, stored))
    return Incarnation(members["name"], has_served=members.get("has_served", False))


def incarnation_operation(name: str, *, has_served: bool = False) -> Operation:
    members = {"version": VERSION, "name": name} | ({"has_served": True} if has_served else {})
    content = orjson.dumps(members)
    return "meta", INCARNATION_KEY, log_format.with_checksum(INCARNATION_KEY, content)


class BirthRequests:
    def __init__(self, host: ReplicaHost, members: ClusterMembers, server: FrameServer) -> None:
        """Give the node's HELLO the stored incarnation. Raises log_format.LogDamaged."""
        self._host = host
        self._members = members
        self._server = server
        self._incarnation = host.links.hello.incarnation
        if (stored := stored_incarnation(host.store)).name:
            self._incarnation.take(stored.name)
            self._incarnation.learn(stored)
        else:
            self._incarnation.when_known(self._join_pool)
        self._incarnation.on_served = self._store_served

    def receive(self, request: Request) -> None:
        """Answer a BIRTH, which may be repeated. Raises ValueError, KeyError."""
        asked, node_id = orjson.loads(request.body), self._host.node_id
        birth = Birth(asked["incarnation"], tuple(asked["nodes"]))
        if node_id not in birth.node_ids:
            raise ValueError(f"the birth does not name node {node_id}")
        if self._incarnation.name not in ("", birth.incarnation):
            raise ValueError(f"node {node_id} belongs to incarnation {self._incarnation.name}")
        self._host.lifecycle.create(records.first_state(birth.node_ids), lambda: None)
        self._host.sync.append([incarnation_operation(birth.incarnation)], lambda: None)
        # The event loop waits for this one sync, so no rival birth or HELLO can come between.
        self._host.sync.write_queued()
        self._host.store.write([incarnation_operation(birth.incarnation)], sync=True)
        request.answer(Status.RESULT, OK)
        self._incarnation.take(birth.incarnation)
        self._members.learn(asked["members"] | self._members.known)

    def _store_served(self) -> None:
        self._host.sync.write_now([incarnation_operation(self._incarnation.name, has_served=True)])

    def _join_pool(self) -> None:
        logger.debug("this node belongs to incarnation %s", self._incarnation.name)
        self._host.sync.write_now([incarnation_operation(self._incarnation.name)])
        self._server.close_to_strangers()
