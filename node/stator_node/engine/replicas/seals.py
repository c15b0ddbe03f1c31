"""Seals: keep a table's replicas from taking writes where its partitions cannot commit that.

    seals   in the family "meta", with a checksum: {"version": 1, "revisions": [[identifier, n], …]}
    SEAL    [identifier, revision]; it is answered once the seal is durable

A seal lies beside the data, so it needs no key, leader or majority. It is for a whole table, so it
covers the children of splits. It holds for a replica until that has applied the revision.

A sealed replica serves no client, and hears only sealed nodes. Each majority has one of a sealed
majority, so no other leader can commit a write. The seal spreads to any node that calls, so a
partition whose key or nodes are back elects a sealed leader, and commits the revision.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import orjson

from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats import log_format
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.sync_loop import SyncLoop
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer, Links
from stator_node.interfaces import ItemStore
from stator_node.pending import Pending

VERSION: Final = 1
SEALS_KEY: Final = b"seals"
ANSWER_SECONDS: Final = 1.0

Peer = tuple[str, int, int]  # a node, and the identifier and revision of a seal


def seal_body(identifier: int, revision: int) -> bytes:
    return orjson.dumps([identifier, revision])


class Seals:
    """The seals of one storage node."""

    def __init__(self, store: ItemStore, sync: SyncLoop, links: Links) -> None:
        """Raises log_format.LogDamaged."""
        self._sync = sync
        self._links = links
        self.revisions: dict[int, int] = {}  # by the identifier of the table; nearly always empty
        if (stored := store.get_from("meta", SEALS_KEY)) is not None:
            members = orjson.loads(log_format.without_checksum(SEALS_KEY, stored))
            self.revisions.update(members["revisions"])
        self._peers: dict[Peer, bool] = {}  # whether it is sealed; False: it is being asked

    def seal(self, identifier: int, revision: int, durable: Callable[[], None]) -> None:
        self.revisions[identifier] = max(revision, self.revisions.get(identifier, 0))
        self._store(durable)

    def lift(self, identifier: int) -> None:
        if self.revisions.pop(identifier, None) is not None:
            self._peers = {peer: it for peer, it in self._peers.items() if peer[1] != identifier}
            self._store(lambda: None)

    def holds(self, state: PartitionState | None) -> bool:
        """Return whether a replica is sealed. One without a state can acknowledge no write."""
        if state is None:
            return False
        return state.table.revision < self.revisions.get(state.descriptor.table_identifier, 0)

    def shuts_out(self, state: PartitionState | None, node_id: str) -> bool:
        """Return whether a replica must ignore a node's Raft message. If so, seal that node."""
        if state is None or not self.holds(state):
            return False
        identifier = state.descriptor.table_identifier
        peer = node_id, identifier, self.revisions[identifier]
        if peer not in self._peers:
            self._peers[peer] = False
            body = seal_body(*peer[1:])
            asked = self._links.request(node_id, 0, OperationCode.SEAL, 0, body, ANSWER_SECONDS)
            asked.listen(partial(self._answered, peer))
        return not self._peers.get(peer, False)

    def _answered(self, peer: Peer, asked: Pending[Answer]) -> None:
        if asked.result().status is Status.RESULT:
            self._peers[peer] = True
        else:
            self._peers.pop(peer, None)

    def _store(self, durable: Callable[[], None]) -> None:
        content = orjson.dumps({"version": VERSION, "revisions": sorted(self.revisions.items())})
        stored = log_format.with_checksum(SEALS_KEY, content)
        self._sync.append([("meta", SEALS_KEY, stored)], durable)
