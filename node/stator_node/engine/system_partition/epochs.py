"""Gives a supervisor's commands to nodes its epoch, and holds them until its writes are committed.

    WITH_EPOCH   epoch u64 | operation u8 | its body

A node refuses a command of an older epoch than it has seen
(`storage_node/requests/epoch_requests.py`).
"""

from __future__ import annotations

from struct import Struct
from typing import Final

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.replicated_store import ReplicatedStore
from stator_node.engine.transport.frame_format import NO_HISTORY
from stator_node.engine.transport.links import NOT_SENT, Answered, Links
from stator_node.pending import Tasks

ENVELOPE: Final = Struct(">QB")
# These depend on no record, and must go on while the control store is unavailable.
_AT_ONCE: Final[frozenset[int]] = frozenset(
    (OperationCode.JOIN, OperationCode.USAGE, OperationCode.CLAIM_UNITS, OperationCode.SHARE_UNITS)
)
# What only a supervisor asks of a node.
COMMANDS: Final = _AT_ONCE | {
    *(OperationCode.CREATE_PARTITION, OperationCode.DESTROY_REPLICA, OperationCode.DESCRIBE),
    *(OperationCode.TRANSFER_LEADER, OperationCode.ADD_LEARNER, OperationCode.CHANGE_MEMBERS),
    *(OperationCode.SPLIT, OperationCode.FREEZE, OperationCode.TAKE_OVER),
    *(OperationCode.REFUSE_MERGE, OperationCode.THAW, OperationCode.SCRUB),
    *(OperationCode.REBUILD, OperationCode.TABLES_GONE),
    *(OperationCode.ARCHIVE_CUT, OperationCode.ARCHIVE_SLICE, OperationCode.ARCHIVE_PROGRESS),
    *(OperationCode.TASK, OperationCode.TRIGGERS, OperationCode.RAISE_FORMAT_LEVEL),
}


def with_epoch(epoch: int, operation: int, body: bytes) -> bytes:
    return ENVELOPE.pack(epoch, operation) + body


class SupervisorLinks(Links):
    """A supervisor's links. They add the epoch to commands once `lead` has been called."""

    _store: ReplicatedStore | None = None

    def lead(self, store: ReplicatedStore) -> None:
        self._store = store
        self._waiting = Tasks()

    def ask(
        self,
        node_id: str,
        partition_id: int,
        operation: int,
        flags: int,
        body: bytes,
        timeout_seconds: float,
        answered: Answered,
        history: int = NO_HISTORY,
    ) -> None:
        store = self._store
        if store is not None and operation in COMMANDS:
            waits = operation not in _AT_ONCE and not store.is_committed
            operation, body = OperationCode.WITH_EPOCH, with_epoch(store.epoch, operation, body)
            if waits:
                asked = node_id, partition_id, operation, flags, body, timeout_seconds
                self._waiting.start(self._ask_when_committed(store, asked, answered))
                return
        Links.ask(
            self, node_id, partition_id, operation, flags, body, timeout_seconds, answered, history
        )

    async def _ask_when_committed(
        self,
        store: ReplicatedStore,
        asked: tuple[str, int, int, int, bytes, float],
        answered: Answered,
    ) -> None:
        try:
            await store.committed()
        except StoreAway:
            answered(*NOT_SENT)
        else:
            Links.ask(self, *asked, answered)
