"""Carries out the steps of a recovery's plan on this node's replicas.

Each step is durable when it returns, and names the replica id that it was planned for. A promotion
changes that id, so a step that comes late or twice cannot harm a partition that serves again.
"""

from __future__ import annotations

import asyncio
from typing import Any

from stator_core.engine.partitions.changes import first_configuration
from stator_core.engine.partitions.descriptor import Generation, range_between
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.quorum_recovery import states
from stator_core.engine.quorum_recovery.plan import Action, Result, Step
from stator_core.engine.quorum_recovery.record import MARGIN
from stator_core.engine.quorum_recovery.survey import Condition
from stator_core.model.evidence.replicas import recovery_confirmed
from stator_core.model.keys.bounds import bound_from_text, bound_text
from stator_core.model.tables.table import Table
from stator_core.raft.messages import Configuration, SnapshotMetadata
from stator_node.engine.quorum_recovery import surveying
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.owned_data import delete_owned, share_data
from stator_node.engine.replicas.replica_host import ReplicaHost

LOOK_SECONDS = 0.005
HELD_MILLISECONDS_MAX = 2_000  # well before the host would give the replica's items up


def to_json(step: Step) -> list[Any]:
    members: list[Any] = [step.action.name, step.node_id, step.partition_id, step.replica_id]
    if (result := step.result) is not None:
        members += [result.identifier, bound_text(result.range.low), bound_text(result.range.high)]
        members += [result.generation.partition_id, result.generation.range_epoch]
    return members


def from_json(members: list[Any]) -> Step:
    action, node_id, partition_id, replica_id, *rest = members
    step = Step(Action[action], node_id, partition_id, replica_id)
    if not rest:
        return step
    identifier, low, high, *generation = rest
    held = range_between(bound_from_text(low), bound_from_text(high))
    return step._replace(result=Result(identifier, held, Generation(*generation)))


async def take(host: ReplicaHost, step: Step) -> None:
    """Raises ValueError if the replica is not as it was planned for, and StorageFailed."""
    match step.action, step.result:
        case Action.APPLY_LOG, _:
            await _apply_log(host, step)
        case Action.PROMOTE, Result() as result:
            await _promote(host, step, result)
        case Action.CARVE, Result() as result:
            state = states.carved(_replica(host, step)[1], host.node_id, result, _stamp(host))
            _check_unserved(host, state)
            host.lifecycle.create(state, lambda: None, takes_keys=True)
        case Action.CREATE_EMPTY, Result() as result:
            table = await _description(host, result.identifier)
            state = states.empty(table, host.node_id, result, _stamp(host))
            _check_unserved(host, state)
            delete_owned(host.store, state, ())  # An unfinished snapshot may have left items.
            host.lifecycle.create(state, lambda: None, takes_keys=True)
        case Action.DISCARD, _:
            host.lifecycle.destroy(
                recovery_confirmed(step.partition_id, step.replica_id), lambda: None
            )
    await host.sync.durable()


async def _apply_log(host: ReplicaHost, step: Step) -> None:
    """Apply all entries. A follower learns of a commit late, so the last may be acknowledged."""
    while True:
        hosted, state = _replica(host, step)
        if hosted.log.applied == hosted.raft.last_index:
            return
        held = 0 if hosted.held_since is None else host.now() - hosted.held_since
        if held > HELD_MILLISECONDS_MAX and not (hosted.ingestions or hosted.writing):
            # The entry needs a file or a merge's other half, which only the lost nodes had.
            _restart(host, hosted, state, hosted.configuration, hosted.raft.term)
            return
        hosted.raft.commit_without_quorum(host.now())
        host.guard(hosted, hosted.apply_deferred)
        await asyncio.sleep(LOOK_SECONDS)


async def _promote(host: ReplicaHost, step: Step, result: Result) -> None:
    while _replica(host, step)[0].writing:
        await host.sync.durable()
    hosted, before = _replica(host, step)
    state = states.promoted(before, host.node_id, result, _stamp(host))
    if result.range != before.descriptor.range:
        others = (it.state for it in host.partitions.values() if it.state and it is not hosted)
        delete_owned(host.store, before, [state, *others])
    hosted.replica_id = state.descriptor.voters[0].replica_id
    _restart(host, hosted, state, first_configuration(state.descriptor), hosted.raft.term + MARGIN)
    host.campaign(hosted)


def _restart(
    host: ReplicaHost,
    hosted: HostedReplica,
    state: PartitionState,
    configuration: Configuration,
    term: int,
) -> None:
    """Replace the replica's log and state in one write, as if its own items were a snapshot."""
    position = SnapshotMetadata(hosted.raft.last_index + 1, term, configuration)
    timestamp = _stamp(host) if state is not hosted.state else hosted.log.newest_timestamp
    hosted.begin_rebuilding(position.index)  # Its record is not stored: the items stay whole.
    host.guard(hosted, hosted.take_over, state, position, timestamp)


def _replica(host: ReplicaHost, step: Step) -> tuple[HostedReplica, PartitionState]:
    hosted = host.partitions.get(step.partition_id)
    if hosted is not None and hosted.state is not None and hosted.replica_id == step.replica_id:
        if surveying.condition_of(hosted) is Condition.WHOLE:
            return hosted, hosted.state
    raise ValueError(f"the replica of partition {step.partition_id} has changed since the plan")


def _check_unserved(host: ReplicaHost, new: PartitionState) -> None:
    """Raise ValueError if another coordinator has recovered some of this range already."""
    for hosted in host.partitions.values():
        if (state := hosted.state) and state.descriptor.range_epoch >= new.descriptor.range_epoch:
            if share_data(state, new):
                raise ValueError(f"partition {hosted.partition_id} has this range by now")


async def _description(host: ReplicaHost, identifier: int) -> Table:
    if (recorded := (await surveying.recorded_tables(host)).get(identifier)) is not None:
        return recorded
    held = (each.state for each in host.partitions.values() if each.state is not None)
    for state in sorted(held, key=lambda each: (each.is_of_index, -each.table.revision)):
        if identifier in (state.descriptor.table_identifier, state.table.identifier):
            return state.table
    raise ValueError(f"this node no longer knows the table with identifier {identifier}")


def _stamp(host: ReplicaHost) -> int:
    return host.stamps.next(host.now_milliseconds())
