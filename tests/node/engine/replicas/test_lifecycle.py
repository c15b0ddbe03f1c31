"""No replica forgets a vote, comes back from its tombstone, or is absorbed before it is frozen."""

from dataclasses import replace

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.engine.partitions.merge import merge_body
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import RequestVote
from stator_core.raft.refusals import ReplicaDamaged
from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.lone_pod import HALF, HIGH, STATE, TABLE, on_lone_pod, settled, stored_key
from support.scripted_links import partition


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


@on_lone_pod
async def test_a_child_that_was_destroyed_here_is_not_born_and_its_items_go(pod):
    pod.put(HIGH)
    pod.host.lifecycle.begin_empty(2, 1)
    pod.host.lifecycle.destroy(2, 1, lambda: None)
    await settled()
    assert pod.store.get(stored_key(HIGH)) is not None

    await split_unled(pod)

    assert 2 not in pod.partitions and pod.store.get(stored_key(HIGH)) is None


@on_lone_pod
async def test_a_tombstone_outlasts_a_restart_and_a_late_creation(pod):
    pod.host.lifecycle.destroy(1, 1, lambda: None)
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
