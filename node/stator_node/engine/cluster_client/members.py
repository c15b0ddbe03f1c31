"""The stored list of the cluster's storage pods and their addresses.

The supervisor sends the list (JOIN), and `transport/seeds.py` finds members that have moved. The
newest list is kept on disk, so that a pod that restarts while the supervisor is unavailable finds
its peers. Each member is added to the pod's view, which keeps a link to it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import orjson

from stator_core.model.formats import log_format
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address
from stator_node.interfaces import ItemStore, Operation

MEMBERS_KEY = b"members"


class ClusterMembers:
    """The known pods by node id."""

    def __init__(
        self, store: ItemStore, view: ClusterView, write: Callable[[Sequence[Operation]], None]
    ) -> None:
        """Load the stored list and connect to its members. Raises log_format.LogDamaged.

        `write` stores a new list.
        """
        self._write = write
        self._view = view
        self.known: dict[str, dict[str, Any]] = {}
        stored = store.get_from("meta", MEMBERS_KEY)
        if stored is not None:
            self._connect(orjson.loads(log_format.without_checksum(MEMBERS_KEY, stored)))

    def learn(self, members: dict[str, dict[str, Any]]) -> None:
        """Store and connect to a new list, which maps node ids to `host`, `port` and `zone`."""
        if members == self.known:
            return
        sealed = log_format.with_checksum(MEMBERS_KEY, orjson.dumps(members))
        self._write([("meta", MEMBERS_KEY, sealed)])
        self._connect(members)

    def met(self, found: Hello, address: Address) -> None:
        """Update the address of a known member that has answered somewhere else."""
        known = self.known.get(found.sender_id)
        if found.sender_id == self._view.links.hello.sender_id:
            return
        if known is not None and (known["host"], known["port"]) != (address.host, address.port):
            moved = {**known, "host": address.host, "port": address.port}
            self.learn({**self.known, found.sender_id: moved})

    def _connect(self, members: dict[str, dict[str, Any]]) -> None:
        for node_id in self.known.keys() - members.keys():
            self._view.leave(node_id)
        self.known = members
        for node_id, member in members.items():
            self._view.join(node_id, member["zone"], Address(member["host"], member["port"]))
