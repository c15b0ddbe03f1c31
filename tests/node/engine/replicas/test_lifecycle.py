"""No replica forgets a vote, comes back from its tombstone, or is absorbed before it is frozen."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.engine.partitions.descriptor import WHOLE_SPACE, new_partition
from stator_core.engine.partitions.merge import merge_body
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.evidence.replicas import SupervisorOrdered
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import NORMAL, AppendEntries, Entry, Heartbeat, RequestVote
from stator_core.raft.refusals import ReplicaDamaged
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.lifecycle import (
    NEW_CAMPAIGN_SECONDS,
    ReplicaLifecycle,
    awaits_first_state,
)
from stator_node.engine.replicas.snapshot_transfer import Chunk, ChunkRefused
from stator_node.engine.storage.log_store import ended_record, read_replica, replica_operation
from stator_node.engine.storage.worker.range_walks import applied_index
from support.engine.lone_pod import HALF, HIGH, LOW, STATE, TABLE, on_lone_pod, settled, stored_key
from support.engine.scripted_links import music, partition


async def split_unled(pod):
    pod.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))
    await settled()


@on_lone_pod
async def test_a_child_keeps_the_vote_that_it_gave_before_the_split_was_applied_here(pod):
    pod.host.lifecycle.begin_empty(2, 1)
    pod.receive(RequestVote(3, 1, 5, 1, 1), 2)
    await settled()

    await split_unled(pod)

    child = pod.partitions[2]
    assert child.state is not None and (child.raft.term, child.raft.state.vote) == (5, 3)


@pytest.mark.parametrize("is_interrupted", [True, False])
@on_lone_pod
async def test_a_child_that_was_destroyed_here_is_not_born_and_its_items_go(pod, is_interrupted):
    pod.put(LOW)
    pod.put(HIGH)
    pod.host.lifecycle.begin_empty(2, 1)
    pod.host.lifecycle.destroy(SupervisorOrdered(2, 1), lambda: None)
    await settled()
    assert pod.store.get(stored_key(HIGH)) is not None

    if is_interrupted:  # A crash keeps the split's batch, and loses the deletion after it.
        pod.host.lifecycle.child_refused = lambda _: pod.store.write([], sync=True)
    await split_unled(pod)
    if is_interrupted:
        await pod.kill()
        await pod.start()

    assert 2 not in pod.partitions and pod.store.get(stored_key(HIGH)) is None
    assert pod.store.get(stored_key(LOW)) is not None and read_replica(pod.store, 2).state is None
    assert [pod.host.lifecycle.may_begin(2, replica) for replica in (1, 2)] == [False, True]


@on_lone_pod
async def test_a_tombstone_outlasts_a_restart_and_a_late_creation(pod):
    pod.host.lifecycle.destroy(SupervisorOrdered(1, 1), lambda: None)
    await settled()
    await pod.kill()
    await pod.start()

    pod.host.lifecycle.create(STATE, lambda: None)
    await settled()

    assert pod.partitions == {}
    assert [pod.host.lifecycle.may_begin(1, replica) for replica in (1, 2)] == [False, True]


@pytest.mark.parametrize("trouble", [None, "rebuilding", "stopped"])
@on_lone_pod
async def test_a_merge_waits_until_the_neighbours_replica_here_is_frozen_and_whole(pod, trouble):
    await pod.split()
    right, left = pod.partitions[2], pod.hosted.state.descriptor.generation
    pod.ask(OperationCode.FREEZE, {"left": [1, left.range_epoch]}, 2)
    await settled()
    frozen = right.state
    with pytest.MonkeyPatch.context() as patch:
        if trouble is None:
            patch.setattr(right, "state", replace(frozen, frozen_for=None))
        else:
            patch.setattr(right, trouble, True)
        pod.hosted.propose_change(EntryKind.MERGE, merge_body(frozen))
        await settled()
        assert pod.hosted.state.descriptor.range.end == HALF

    await settled()

    assert pod.hosted.state.absorbed == {2} and 2 not in pod.partitions


@on_lone_pod
async def test_a_neighbour_without_a_state_is_waited_for_and_one_that_has_ended_is_not(pod):
    lifecycle, right = pod.host.lifecycle, replace(STATE, descriptor=partition(TABLE, 2, HALF))
    assert lifecycle.may_begin(2, 1)
    blank = lifecycle.begin_empty(2, 1)
    assert not lifecycle.absorb(right, []) and blank.node_of(2) is None

    lifecycle.end(blank)

    with pytest.raises(ReplicaDamaged):
        lifecycle.absorb(right, [])


OTHER = music(5, TableName="Other")


def other_on(*nodes, partition_id=5):
    return PartitionState(new_partition(partition_id, "Other", 5, WHOLE_SPACE, nodes), OTHER)


@pytest.mark.parametrize(
    "nodes, campaigns", [(("n1", "n2", "n3"), True), (("n2", "n1", "n3"), False)]
)
@on_lone_pod
async def test_a_replica_runs_once_it_is_durable_and_only_the_first_voter_campaigns(
    pod, nodes, campaigns
):
    lifecycle, done, standing = pod.host.lifecycle, [], []
    pod.host.campaign = standing.append
    lifecycle.create(other_on(*nodes), lambda: done.append(5 in pod.partitions))
    assert not lifecycle.may_begin(5, 9) and not done
    await asyncio.sleep(NEW_CAMPAIGN_SECONDS + 0.02)
    assert (done, bool(standing)) == ([True], campaigns)
    assert lifecycle.may_begin(5, 9) and pod.partitions[5].range_since is not None


@on_lone_pod
async def test_a_partition_of_other_nodes_or_with_another_tables_id_is_not_created(pod):
    lifecycle, done = pod.host.lifecycle, []
    lifecycle.create(other_on("n2"), lambda: done.append(5 in pod.partitions))
    assert done == [False] and not lifecycle.child_born(other_on("n2"), [], 0)
    with pytest.raises(ValueError, match="Music"):
        lifecycle.create(other_on("n1", partition_id=1), None)


@pytest.mark.parametrize("meanwhile", ["nothing", "a snapshot begins", "it is destroyed"])
@on_lone_pod
async def test_a_blank_replica_gets_its_first_state_durably_if_it_is_still_blank(pod, meanwhile):
    lifecycle = pod.host.lifecycle
    blank = lifecycle.begin_empty(5, 1)
    assert read_replica(pod.store, 5).replica_id == 1
    lifecycle.create(other_on("n1", "n2"), pod.store.lose_power)
    blank.rebuilding = meanwhile == "a snapshot begins"
    if meanwhile == "it is destroyed":
        lifecycle.destroy(SupervisorOrdered(5, 1), lambda: None)
    await settled()
    assert bool(read_replica(pod.store, 5).state) is (meanwhile == "nothing")


@pytest.mark.parametrize("until, has_lost_entries", [(1, False), (2, False), (1, True)])
@on_lone_pod
async def test_a_creation_ends_only_the_snapshot_of_a_first_state(pod, until, has_lost_entries):
    state, blank = other_on("n1", "n2", "n3"), pod.host.lifecycle.begin_empty(5, 1)
    pod.receive(RequestVote(3, 1, 5, 1, 1), 5)
    await settled()
    pod.host.snapshots.chunk_received(5, Chunk("first", 0, until, 0, [], state, None))
    blank.has_lost_entries = has_lost_entries

    pod.host.lifecycle.create(state, lambda: None)
    await settled()

    is_whole = (until, has_lost_entries) == (1, False)
    assert (blank.rebuilding, blank.log.applied) == (not is_whole, int(is_whole))
    assert (read_replica(pod.store, 5).needs_snapshot is None) is is_whole
    assert blank.log.promised.term == 5


@on_lone_pod
async def test_a_later_replica_is_neither_destroyed_nor_replaced_for_an_earlier_one(pod):
    later, done = pod.host.lifecycle.begin_empty(2, 4), []
    for partition_id in (2, 9):
        pod.host.lifecycle.destroy(SupervisorOrdered(partition_id, 3), lambda: done.append(True))
    await split_unled(pod)
    assert pod.partitions[2] is later and len(done) == 2
    assert pod.host.lifecycle.absorber_of(9) is None


@pytest.mark.parametrize("is_interrupted", [True, False])
@on_lone_pod
async def test_a_destroyed_replicas_items_go_even_after_a_crash_and_its_tombstone_stays(
    pod, is_interrupted
):
    pod.put()
    await settled()
    gone, waiting = [], pod.put(HIGH)
    pod.host.lifecycle.on_gone = gone.append
    if is_interrupted:
        pod.host.sync.append = lambda operations, _: pod.store.write(operations, sync=True)
    pod.host.lifecycle.destroy(SupervisorOrdered(1, 1), lambda: None)
    assert waiting.done
    await settled()
    if is_interrupted:
        ReplicaLifecycle(pod.host).take_up()
    record = read_replica(pod.store, 1)
    assert (pod.store.get(stored_key(LOW)), record.destroyed, record.state) == (None, True, None)
    assert gone == ([] if is_interrupted else [1])


@on_lone_pod
async def test_deleting_an_old_range_spares_what_another_replica_owns(pod):
    pod.put(LOW)
    pod.put(HIGH)
    await settled()
    await pod.split()
    pod.host.lifecycle.begin_empty(5, 1)
    pod.host.lifecycle.delete_data(STATE, pod.hosted)
    assert [bool(pod.store.get(stored_key(each))) for each in (LOW, HIGH)] == [False, True]


@on_lone_pod
async def test_a_merge_writes_the_rights_tombstone_in_its_own_batch(pod):
    await pod.split()
    lifecycle, right, operations, gone = pod.host.lifecycle, pod.partitions[2].state, [], []
    assert not lifecycle.absorb(other_on("n1"), operations) and lifecycle.absorb(right, operations)
    assert operations == [replica_operation(2, ended_record(right))]
    lifecycle.on_gone = gone.append
    lifecycle.absorbed(right)
    await settled()
    assert gone == [2]


@on_lone_pod
async def test_only_the_parents_leader_campaigns_for_the_child(pod):
    pod.is_answering, standing, began = False, [], pod.host.now()
    pod.host.campaign = standing.append
    await split_unled(pod)
    pod.receive(Heartbeat(3, 1, 9, pod.hosted.raft.last_index, 0))
    await asyncio.sleep(0.05)
    assert standing == [] and pod.partitions[2].range_since == pod.hosted.range_since > began


@pytest.mark.parametrize("message", [Heartbeat(3, 1, 5, 0, 0), RequestVote(3, 1, 5, 1, 1)])
@on_lone_pod
async def test_a_child_promises_nothing_until_its_blank_replicas_term_is_durable(pod, message):
    pod.is_answering = False
    await split_unled(pod)
    pod.hold_syncs()
    pod.host.lifecycle.begin_empty(2, 1)
    pod.receive(message, 2)
    await pod.answer_again()
    assert pod.partitions[2].state is not None

    pod.receive(message, 2)
    await settled()

    assert [each for each in pod.sent if each.term == 5] == []
    await pod.release_syncs()
    assert len([each for each in pod.sent if each.term == 5]) == 2


@on_lone_pod
async def test_a_replica_that_is_destroyed_during_a_sync_acknowledges_nothing(pod):
    term, last = pod.hosted.raft.term, pod.hosted.raft.last_index
    pod.hold_syncs()
    entry = Entry(last + 1, term + 1, NORMAL, b"")
    pod.receive(AppendEntries(3, 1, term + 1, last, term, [entry], last, 0))
    await settled()

    pod.host.lifecycle.destroy(SupervisorOrdered(1, 1), lambda: None)
    pod.sent.clear()
    await pod.release_syncs()

    assert pod.sent == []


PARENT = other_on("n1", "n2", "n3", partition_id=7)
CHILD = replace(PARENT, descriptor=partition(OTHER, 8, HALF))


def receive_child(pod):
    """The first chunk of its snapshot. The other nodes have split the parent already."""
    pod.host.lifecycle.begin_empty(8, 1)
    pod.host.snapshots.chunk_received(8, Chunk("transfer", 0, 9, 1, [], CHILD, None))


@on_lone_pod
async def test_a_child_gets_no_snapshot_while_its_parent_is_being_created(pod):
    """The parent would replay the writes from before the split over the child's newer ones."""
    pod.host.lifecycle.create(PARENT, lambda: None)

    with pytest.raises(ChunkRefused, match="partition 7 here still owns"):
        receive_child(pod)


@pytest.mark.parametrize("has_voted", [True, False])
@on_lone_pod
async def test_a_parent_is_not_created_after_its_child_has_arrived(pod, has_voted):
    answered = asyncio.Event()
    if has_voted:
        pod.host.lifecycle.begin_empty(7, 1)
    receive_child(pod)

    pod.host.lifecycle.create(PARENT, answered.set)
    await answered.wait()

    assert 7 not in pod.partitions or pod.partitions[7].state is None


@pytest.mark.parametrize("meanwhile", ["nothing", "it is replaced", "it stops", "a later snapshot"])
@on_lone_pod
async def test_a_first_snapshot_is_ended_with_its_items_only_if_it_is_still_awaited(pod, meanwhile):
    lifecycle, state, done = pod.host.lifecycle, other_on("n1", "n2", "n3"), []
    blank, key = lifecycle.begin_empty(5, 1), state.item_bounds()[0] + b"of a later state"
    pod.host.snapshots.chunk_received(5, Chunk("first", 0, 1, 0, [], state, None))
    await settled()
    pod.store.write([("items", key, b"an item")], sync=True)

    lifecycle.create(state, lambda: done.append(True))
    blank.stopped = meanwhile == "it stops"
    if meanwhile == "it is replaced":
        lifecycle.begin_empty(5, 2)
    elif meanwhile == "a later snapshot":
        blank.needs_snapshot = 2
    await settled()

    is_ended = meanwhile == "nothing"
    assert done and blank.rebuilding is not is_ended
    assert (pod.store.get(key) is None, blank.next_chunk is None) == (is_ended, is_ended)


@on_lone_pod
async def test_a_child_that_has_a_later_replica_here_loses_the_parents_items_and_no_record(pod):
    pod.put(HIGH)
    pod.host.lifecycle.begin_empty(2, 4)
    await settled()

    await split_unled(pod)

    record = read_replica(pod.store, 2)
    assert (record.replica_id, record.destroyed, pod.store.get(stored_key(HIGH))) == (
        4,
        False,
        None,
    )


@on_lone_pod
async def test_no_replica_begins_until_the_former_is_durably_destroyed(pod):
    lifecycle = pod.host.lifecycle
    pod.hold_syncs()
    lifecycle.destroy(SupervisorOrdered(1, 1), lambda: None)
    assert not lifecycle.may_begin(1, 2)

    await pod.release_syncs()

    assert lifecycle.may_begin(1, 2) and lifecycle.tombstones == {1: 1}


@on_lone_pod
async def test_a_source_neither_loses_a_replica_nor_gets_one(pod):
    lifecycle, pod.host.is_source = pod.host.lifecycle, lambda _: True

    lifecycle.destroy(SupervisorOrdered(1, 1), lambda: None)
    lifecycle.create(other_on("n1"), lambda: None)
    await settled()

    assert [*pod.partitions] == [1] and not lifecycle.may_begin(5, 1)


@on_lone_pod
async def test_a_start_wipes_the_log_that_a_crash_has_left_of_a_merged_replica(pod):
    await pod.split()
    pod.store.write([replica_operation(2, ended_record(pod.partitions[2].state))], sync=True)
    await pod.kill()
    assert applied_index(pod.store, 2)

    await pod.start()

    assert [*pod.partitions] == [1] and not applied_index(pod.store, 2)


@pytest.mark.parametrize("replica_id, is_fetching", [(1, False), (1, True), (2, False)])
@on_lone_pod
async def test_a_replica_awaits_its_first_state_only_while_no_files_are_on_their_way(
    pod, replica_id, is_fetching
):
    blank = pod.host.lifecycle.begin_empty(5, 1)
    pod.host.snapshots.chunk_received(5, Chunk("first", 0, 1, 0, [], other_on("n1", "n2"), None))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(blank, "received", object())
        patch.setattr(blank, "arrival", object() if is_fetching else None)

        assert awaits_first_state(blank, replica_id) is (replica_id == 1 and not is_fetching)
