"""Makes a leader refuse a description that must follow the end of its open transactions.

- A kept table's description in DELETED waits for every lock and decision, without a limit. So a
  replica that has it is the partition's word that the table may be collected.
- One that ends a stream waits for the earlier locks. A client is answered before its transaction's
  locks become items, and only then are their change records written.

Nothing is asked here, because the gateway or `recovery.py` ends every lock.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Final, NamedTuple

from stator_core.model.feeds import stream_shards
from stator_core.model.formats.transaction_format import LOCK, read_lock
from stator_core.model.tables.status import DELETED
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS

if TYPE_CHECKING:
    from stator_core.model.tables.table import Table
    from stator_node.engine.replicas.hosted_replica import HostedReplica
    from stator_node.engine.replicas.replica_host import ReplicaHost

logger = logging.getLogger(__name__)
# Longer than any attempt holds its locks. A lock whose primary is lost must not keep a partition
# that serves from its descriptions, which may bring a Deny.
WAIT_SECONDS_MAX: Final = 60.0


class _Asked(NamedTuple):
    """When a leader was first asked to end its stream: as a timestamp, and in monotonic seconds."""

    term: int
    description_epoch: int
    stamp: int
    at: float


class OpenTransactions:
    """One per storage node."""

    def __init__(self, host: ReplicaHost) -> None:
        self._host = host
        self._asked: dict[int, _Asked] = {}  # by partition
        host.on_dropped.append(self._forget)

    def must_wait(self, hosted: HostedReplica, description: Table) -> bool:
        """Return whether a leader must refuse this description for now."""
        state, known = hosted.state, hosted.commit.open
        assert state is not None
        has_locks = bool(known.locks)
        if description.status == DELETED:
            return description.is_kept and (has_locks or bool(known.decisions))
        if not has_locks or not stream_shards.is_ending(state.shards, description):
            return False
        is_undeletion = description.undeletions > state.table.undeletions
        return is_undeletion or self._has_earlier_lock(hosted)

    def _has_earlier_lock(self, hosted: HostedReplica) -> bool:
        """Locks that were taken after the first call do not count, or a busy partition would always
        have one. Their transactions were not answered before the stream was asked to end.
        """
        host, state = self._host, hosted.state
        assert state is not None
        present, now = (hosted.raft.term, state.description_epoch), host.clock.monotonic()
        asked = self._asked.get(hosted.partition_id)
        if asked is None or asked[:2] != present:
            asked = self._asked[hosted.partition_id] = _Asked(*present, host.stamps.last, now)
        if not _has_lock_until(hosted, asked.stamp):
            return False
        if now - asked.at < WAIT_SECONDS_MAX:
            return True
        said = "the stream of table %s ends without a transaction whose outcome is still unknown"
        logger.warning(said, state.table.name)
        return False

    def _forget(self, partition_id: int) -> None:
        self._asked.pop(partition_id, None)


def _has_lock_until(hosted: HostedReplica, stamp: int) -> bool:
    commit = hosted.commit
    for item_key in commit.open.locks:
        try:
            stored = commit.applied_record(key := LOCK + item_key)
            if stored is not None and read_lock(key, stored).prepared_at <= stamp:
                return True
        except STORAGE_ERRORS:  # It cannot end before its key returns or its replica is rebuilt.
            return True
    return False
