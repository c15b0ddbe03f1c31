"""Handles the supervisor's requests that split a partition, describe its table, or merge it.

Each becomes one log entry. The core's `partitions/merge_steps.py` orders a merge's steps, and
`replicas/lifecycle.py` explains why splits and merges are safe.
"""

from __future__ import annotations

import asyncio
from functools import partial

import orjson

from stator_core.engine.partitions import changes as partition_changes
from stator_core.engine.partitions import feed_position
from stator_core.engine.partitions import merge as partition_merge
from stator_core.engine.partitions import state as partition_state
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.tables import table
from stator_core.raft.refusals import Refusal
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds.feed_maintenance import has_delivered, last_undelivered
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.requests.control_requests import (
    OK,
    Handler,
    led,
    open_to_change,
)
from stator_node.engine.transactions.open_transactions import OpenTransactions
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.interfaces import StorageFailed
from stator_node.pending import Tasks

DELIVERY_SECONDS = 2.0  # The supervisor waits three seconds for an answer.
LOOK_SECONDS = 0.02


def handlers(host: ReplicaHost) -> dict[int, Handler]:
    """For `NodeRequests.register`."""
    return {
        OperationCode.SPLIT: partial(_split, host),
        OperationCode.DESCRIBE: partial(_describe, host, OpenTransactions(host)),
        OperationCode.FREEZE: partial(_freeze, host, Tasks()),
        OperationCode.TAKE_OVER: partial(_take_over, host),
        OperationCode.REFUSE_MERGE: partial(_refuse_merge, host),
        OperationCode.THAW: partial(_thaw, host),
    }


def _split(host: ReplicaHost, request: Request) -> None:
    members = orjson.loads(request.body)
    at_hash, at_rest = partition_changes.cut_of(members)
    body = partition_changes.split_body(at_hash, members["child_id"], at_rest)
    hosted = open_to_change(host, request, members)
    assert hosted.state is not None
    if at_rest and not hosted.state.may_be_cut_at_keys:
        raise ValueError("only a global index without vectors is cut among the keys of one hash")
    if members["child_id"] in hosted.state.absorbed:
        # Its tombstones would keep the child from being created, and its range would be lost.
        raise ValueError(f"partition {members['child_id']} has been merged, and cannot return")
    feed = hosted.state.table, hosted.state.cursors
    if feed_position.owes_items_of_ended_stream(*feed) or (
        hosted.awaits_description and feed_position.streams_awaiting_items(*feed)  # It may end one.
    ):
        raise ValueError("a trigger must first send the existing items of an ended stream")
    hosted.propose_change(EntryKind.SPLIT, body)
    request.answer(Status.RESULT, OK)


def _describe(host: ReplicaHost, transactions: OpenTransactions, request: Request) -> None:
    description = table.from_json(orjson.loads(request.body)["table"])
    hosted = open_to_change(host, request)
    state = hosted.state
    assert state is not None
    state.check_description(description)
    if description.revision > state.table.revision:
        # A second entry for this epoch would be ignored, and writes would wait for it in vain.
        if not hosted.awaits_description:
            if transactions.must_wait(hosted, description):
                raise ValueError("its open transactions must end first")
            body = partition_changes.describe_body(description, state.description_epoch)
            hosted.propose_change(EntryKind.DESCRIBE, body)
    request.answer(Status.RESULT, OK)


def _freeze(host: ReplicaHost, tasks: Tasks, request: Request) -> None:
    """Freeze the partition, so that its left neighbour can take it over.

    Clients then wait until its feed consumers have all changes. So those must first show that they
    can deliver, while the partition still serves.
    """
    hosted, body = _to_freeze(host, request)
    if _is_drained(hosted):
        hosted.propose_change(EntryKind.FREEZE, body)
        request.answer(Status.RESULT, OK)
    else:
        tasks.start(_freeze_after_delivery(host, request))


def _to_freeze(host: ReplicaHost, request: Request) -> tuple[HostedReplica, bytes]:
    """Return the partition and the body of its FREEZE. Raises what a `Handler` may."""
    members = orjson.loads(request.body)
    left = partition_state.generation_of(members["left"])
    hosted = open_to_change(host, request, members)
    assert hosted.state is not None
    epoch = hosted.state.descriptor.range_epoch
    partition_merge.frozen(hosted.state, left, epoch)
    return hosted, partition_merge.freeze_body(left, epoch)


def _is_drained(hosted: HostedReplica) -> bool:
    """Return whether no change waits for a consumer, and none is on its way through the log."""
    assert hosted.state is not None
    if all(each.name == partition_state.EXPIRIES for each in hosted.state.cursors):
        return True
    is_applied = hosted.log.applied == hosted.raft.last_index
    return is_applied and has_delivered(hosted.commit.store, hosted.state)


async def _freeze_after_delivery(host: ReplicaHost, request: Request) -> None:
    """Hurry the consumers to the feed's present end, and freeze once their cursors are there.

    An earlier request's end must be reached first. Otherwise each repeat would cost the archive a
    segment, for as long as another consumer is stuck.
    """
    reason, is_hurried = "its archive, an index or another Region is behind", False
    try:
        for _ in range(round(DELIVERY_SECONDS / LOOK_SECONDS)):
            hosted, body = _to_freeze(host, request)
            assert hosted.state is not None
            if not last_undelivered(host.store, hosted.state, hosted.awaited_stamp + 1):
                if is_hurried or _is_drained(hosted):
                    hosted.propose_change(EntryKind.FREEZE, body)
                    request.answer(Status.RESULT, OK)
                    return
                if last := last_undelivered(host.store, hosted.state):
                    hosted.awaited_stamp, is_hurried = last, True
                    host.on_feed_changed(hosted)
            await asyncio.sleep(LOOK_SECONDS)
    except (Refusal, ValueError, KeyError, StorageFailed) as error:
        reason = str(error)
    request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": reason}))


def _take_over(host: ReplicaHost, request: Request) -> None:
    """Merge the right neighbour into this partition. Its replica here must be frozen for it."""
    members = orjson.loads(request.body)
    hosted = open_to_change(host, request)
    assert hosted.state is not None
    right = host.partitions[members["right_id"]]
    if right.state is None or right.rebuilding:
        raise ValueError(f"partition {right.partition_id} has no state on this node")
    partition_merge.merged(hosted.state, right.state, 0)
    if right.state.archived is not None and not has_delivered(host.store, right.state):
        raise ValueError("the archive goes on from a cursor that this node has not applied yet")
    expiries, border = hosted.state.cursor(partition_state.EXPIRIES), hosted.state.item_bounds()[1]
    if expiries is not None and (expiries.filled or "") > border.hex():
        # A split has left the cursor there. The fill ends in its next round.
        raise ValueError("its fill of the index by expiry would skip some of its neighbour's items")
    hosted.propose_change(EntryKind.MERGE, partition_merge.merge_body(right.state))
    request.answer(Status.RESULT, OK)


def _refuse_merge(host: ReplicaHost, request: Request) -> None:
    """Raise the range epoch, so that a merge planned for the old one can never apply."""
    epoch = int(orjson.loads(request.body)["range_epoch"])
    hosted = led(host, request)
    assert hosted.state is not None
    partition_merge.refused(hosted.state, epoch)
    hosted.propose_change(EntryKind.REFUSE_MERGE, partition_merge.refuse_body(epoch))
    request.answer(Status.RESULT, OK)


def _thaw(host: ReplicaHost, request: Request) -> None:
    """Let a frozen partition serve again, because its neighbour will never take it over."""
    left = partition_state.generation_of(orjson.loads(request.body)["left"])
    hosted = led(host, request)
    assert hosted.state is not None
    partition_merge.thawed(hosted.state, left)
    hosted.propose_change(EntryKind.THAW, partition_merge.thaw_body(left))
    request.answer(Status.RESULT, OK)
