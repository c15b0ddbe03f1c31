"""The states with which recovered partitions go on. Each has one voter, and is repaired as usual.

All are unarchived until the supervisor gives their table a new timeline. The old timeline may have
writes that the survivor lacks, so continuing it would describe a table that never existed. All are
also unconfirmed until the supervisor describes them, since they may have missed any setting.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from stator_core.engine.partitions import changes
from stator_core.engine.partitions.descriptor import Replica, new_partition
from stator_core.engine.partitions.state import (
    EXPIRIES,
    RECOVERED_EPOCHS,
    PartitionState,
    place_key,
)
from stator_core.engine.quorum_recovery.plan import Result
from stator_core.engine.quorum_recovery.record import MARGIN
from stator_core.engine.quorum_recovery.survey import partition_name
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.tables.table import Table

REPLICA_ID_MARGIN: Final = 10_000  # Replica ids have only 31 bits.


def promoted(state: PartitionState, node_id: str, result: Result, stamp: int) -> PartitionState:
    """Return a survivor's state as the only voter.

    It takes a new replica id, so no message of the old group is addressed to it. Its stream gets a
    new shard, because readers may have seen the lost replicas close the open one.
    """
    old = state.descriptor
    voter = Replica(old.next_replica_id + REPLICA_ID_MARGIN, node_id)
    alone = replace(old, replicas=(voter,), next_replica_id=voter.replica_id + 1, joint=None)
    state = replace(state, descriptor=alone, frozen_for=None)
    if state.table.archive_timeline is not None:
        body = changes.describe_body(state.table.unarchived(), state.description_epoch)
        state = changes.apply_change(state, EntryKind.DESCRIBE, stamp, body).state
    if result.range == old.range:
        state = changes.apply_change(state, EntryKind.ROLL, stamp, b"{}").state
    else:  # It has missed a split, whose child survives elsewhere.
        body = changes.split_body(result.range.end, old.partition_id + 1, result.range.end_rest)
        state = changes.apply_change(state, EntryKind.SPLIT, stamp, body).state
    assert state.descriptor.range == result.range
    descriptor = replace(
        state.descriptor,
        range_epoch=result.generation.range_epoch,
        members_epoch=old.members_epoch + MARGIN,
        parents=(old.generation,),
    )
    return _unconfirmed(replace(state, descriptor=descriptor))


def empty(table: Table, node_id: str, result: Result, stamp: int) -> PartitionState:
    """Return the state of a new partition without items."""
    return _new(table, partition_name(table, result.identifier), node_id, result, stamp)


def _new(table: Table, name: str, node_id: str, result: Result, stamp: int) -> PartitionState:
    """`name` must be that of the other partitions, or no node holds it beside one of them."""
    generation = result.generation
    new = new_partition(generation.partition_id, name, result.identifier, result.range, (node_id,))
    descriptor = replace(new, range_epoch=generation.range_epoch)
    return _unconfirmed(changes.begun(PartitionState(descriptor, table.unarchived()), stamp))


def carved(source: PartitionState, node_id: str, result: Result, stamp: int) -> PartitionState:
    """Return the state of a new partition that takes over some of a survivor's items.

    Unfinished backfills begin again, and so does the index by expiry, which is kept by partition.
    """
    state = _new(source.table, source.descriptor.table_name, node_id, result, stamp)
    unfilled = {EXPIRIES, *(each.name for each in source.cursors if each.filled is not None)}
    start = place_key(result.identifier, result.range.start).hex()
    cursors = (replace(it, filled=start) if it.name in unfilled else it for it in state.cursors)
    return replace(state, cursors=tuple(cursors))


def _unconfirmed(state: PartitionState) -> PartitionState:
    multiples = (state.description_epoch + MARGIN) // RECOVERED_EPOCHS + 1
    return replace(state, description_epoch=multiples * RECOVERED_EPOCHS)
