"""Lists the messages that links may compress, and chooses their histories.

The length of a compressed frame shows how much it has in common with its history
(`transport/compression.py`). So a history holds the items of one table or global index, and a
guarded table (`tables/guard.py`) has none. Whatever is not listed here is sent uncompressed, so
that a new kind of message cannot leak a secret by default.
"""

from __future__ import annotations

from typing import Final

from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Heartbeat,
    HeartbeatResponse,
    Message,
    Quiesce,
)
from stator_node.engine.cluster_client.operation_codes import NAMES, OperationCode
from stator_node.engine.transport.frame_format import COUNTERS, NO_HISTORY

_ITEM_OPERATIONS: Final[frozenset[int]] = frozenset(NAMES) | {
    *(OperationCode.PLAIN_PUT, OperationCode.PLAIN_GET, OperationCode.SEARCH_VECTORS),
    *(OperationCode.PREPARE, OperationCode.DECIDE, OperationCode.READ_TOGETHER),
    *(OperationCode.INDEX_WRITE, OperationCode.READ_CHANGES, OperationCode.REPLICATE),
    *(OperationCode.LOAD, OperationCode.BULK_PUT, OperationCode.WRITE_ONCE),
}
_ITEM_ENTRIES: Final = frozenset(map(int, (EntryKind.WRITES, EntryKind.TRIM, EntryKind.FOLLOW)))
_COUNTER_MESSAGES: Final = frozenset((AppendEntriesResponse, Heartbeat, HeartbeatResponse, Quiesce))
_KIND_AT: Final = 1  # in an entry's data


def request_history(identifier: int, operation: int, is_guarded: bool) -> int:
    """Return the history of a request to a partition of this table or index, and of its result."""
    is_listed = operation in _ITEM_OPERATIONS and identifier != SYSTEM_IDENTIFIER
    return identifier if is_listed and not is_guarded else NO_HISTORY


def raft_history(state: PartitionState | None, message: Message) -> int:
    """Return the history of a replica's Raft message. An empty replica has no `state`."""
    if state is None or state.descriptor.table_identifier == SYSTEM_IDENTIFIER:
        return NO_HISTORY
    if type(message) is not AppendEntries:
        return COUNTERS if type(message) in _COUNTER_MESSAGES else NO_HISTORY
    for entry in message.entries:
        has_kind = entry.kind is NORMAL and len(entry.data) > _KIND_AT
        if not has_kind or entry.data[_KIND_AT] not in _ITEM_ENTRIES:
            return NO_HISTORY
    if not message.entries:
        return COUNTERS
    return NO_HISTORY if state.table.is_guarded else state.descriptor.table_identifier
