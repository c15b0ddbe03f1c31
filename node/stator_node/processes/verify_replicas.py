"""What `verify.py` reads in a cluster's directories alone: replicas with their logs, and records.

It only reads, and gives the states of the replicas whose items can be checked. Invariant: a replica
that is left out is named, as damaged or in a note.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.model.formats import item_format, log_format
from stator_core.model.formats.log_format import LogDamaged
from stator_node.engine.cluster_client.members import MEMBERS_KEY
from stator_node.engine.storage.log_store import LogStore, read_replica, stored_partitions
from stator_node.engine.storage_node.requests.birth_requests import INCARNATION_KEY
from stator_node.engine.storage_node.requests.epoch_requests import SUPERVISORS_KEY
from stator_node.engine.storage_node.volume_watch import VOLUME_KEY
from stator_node.engine.supervisor.record import RECORD_KEY
from stator_node.interfaces import ItemStore, StorageFailed, StorageLocked

Say = Callable[[str], None]
SLICE_BYTES = 4 * 1024 * 1024


def check_records(store: ItemStore, damage: Say, note: Say) -> None:
    """Check a node's list of its peers, and the supervisor's record."""
    for key, name in (
        (MEMBERS_KEY, "the list of nodes"),
        (RECORD_KEY, "the supervisor's record"),
        (INCARNATION_KEY, "the incarnation"),
        (SUPERVISORS_KEY, "the epoch of the supervisor"),
        (VOLUME_KEY, "the history of the volume"),
    ):
        try:
            stored = store.get_from("meta", key)
            if stored is not None:
                log_format.without_checksum(key, stored)
                if key == RECORD_KEY:
                    note("this is a supervisor's directory; the items are in those of the nodes")
        except (LogDamaged, StorageFailed) as error:
            damage(f"{name}: {error}")


def checked_replicas(store: ItemStore, damage: Say, note: Say) -> Iterator[PartitionState]:
    """Yield the state of each replica of a table, after checking its record and its log."""
    try:
        for partition_id in stored_partitions(store):
            try:
                record = read_replica(store, partition_id)
            except LogDamaged as error:
                damage(f"partition {partition_id}, whose items cannot be checked: {error}")
                continue
            if record is None:
                damage(f"partition {partition_id} has a log but no replica record")
            elif record.destroyed:
                continue
            elif record.state is None or record.needs_snapshot is not None:
                note(f"partition {partition_id} waits for a copy from its peers and is not checked")
            else:
                _check_log(store, partition_id, damage)
                if record.state.table.identifier == SYSTEM_IDENTIFIER:
                    _check_system(store, record.state, damage)
                else:
                    yield record.state
    except StorageFailed:
        damage("the replicas cannot all be read, see the damaged files")


def _check_system(store: ItemStore, state: PartitionState, damage: Say) -> None:
    """Check the checksum of every record of the control store."""
    for key, stored in store.cursor("items", *state.item_bounds()):
        try:
            item_format.payload_of(key, stored)
        except item_format.Damaged as error:
            damage(f"the control store, in the system partition: {error}")


def _check_log(store: ItemStore, partition_id: int, damage: Say) -> None:
    """Check every entry's checksum, that none is missing, and that the applied one lies within."""
    where = f"the log of partition {partition_id}"
    try:
        log = LogStore(store, partition_id)
        index, last = log.first_index(), log.last_index()
        if not index - 1 <= log.applied <= last:
            damage(f"{where}: it holds entries {index} to {last}, and {log.applied} is applied")
        while index <= last:
            index += len(log.entries(index, last + 1, SLICE_BYTES))
    except StorageLocked:
        return  # Its table is deleted, or the directory would have been refused.
    except (LogDamaged, StorageFailed) as error:
        damage(f"{where}: {error}")
