"""What a leader lets into its log, and in which order."""

import asyncio

import pytest

from stator_core.engine.partitions.changes import describe_body, learner_body, split_body
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.tables.table import TimeToLive
from stator_core.raft.messages import RequestVoteResponse, TimeoutNow
from stator_core.raft.refusals import NotLeader
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import WAITING_BYTES_MAX, NotLeading
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.proposing import PROPOSED_MAX
from stator_node.engine.storage.log_store import read_replica
from stator_node.engine.transport.frame_format import Status
from support.engine.lone_pod import HALF, HIGH, TABLE, on_lone_pod, settled, status, stored_key


@on_lone_pod
async def test_a_write_that_was_checked_before_a_split_applied_is_sent_back(pod):
    pod.is_answering = False
    index = pod.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))
    write = pod.put(HIGH)
    await settled()
    assert pod.hosted.raft.last_index == index

    await pod.answer_again()

    assert status(write) is Status.REDIRECT and pod.store.get(stored_key(HIGH)) is None


@on_lone_pod
async def test_so_is_one_that_was_checked_before_a_freeze_applied(pod):
    await pod.split()
    pod.ask(OperationCode.FREEZE, {"left": [1, pod.hosted.state.descriptor.range_epoch]}, 2)

    write = pod.put(HIGH, 2)
    await settled()

    assert status(write) is Status.REDIRECT and pod.store.get(stored_key(HIGH)) is None


@on_lone_pod
async def test_writes_that_were_evaluated_under_a_description_precede_the_next_one(pod):
    last, state = pod.hosted.raft.last_index, pod.hosted.state
    pod.put()

    body = describe_body(TABLE.changed(status="DELETING"), state.description_epoch)

    assert pod.hosted.propose_change(EntryKind.DESCRIBE, body) == last + 2


@on_lone_pod
async def test_a_leader_that_does_not_know_the_time_proposes_no_change(pod):
    pod.host.knows_time = False

    with pytest.raises(NotLeader):
        pod.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))


@on_lone_pod
async def test_writes_share_an_entry_while_the_disk_is_busy_but_precede_a_description(pod):
    pod.hold_syncs()
    last, writes = pod.hosted.raft.last_index, []
    for name in "abcd":
        writes.append(pod.put(name))
        await settled()
    assert pod.hosted.raft.last_index == last + PROPOSED_MAX
    assert (
        pod.hosted.propose_change(EntryKind.DESCRIBE, describe_body(TABLE, 0))
        == last + PROPOSED_MAX + 2
    )
    await pod.release_syncs()
    assert set(map(status, writes)) == {Status.RESULT}


@on_lone_pod
async def test_a_write_that_raft_refuses_is_sent_back(pod):
    write = pod.put()
    pod.hosted.raft.transfer_leadership(pod.host.now(), 3)
    await settled()
    assert status(write) is Status.REDIRECT


@on_lone_pod
async def test_a_replica_that_the_descriptor_names_becomes_a_learner(pod):
    pod.hosted.propose_change(EntryKind.CONFIGURE, learner_body("n4"))
    await asyncio.sleep(0.05)
    assert read_replica(pod.store, 1).configuration.learners == {4}


@pytest.mark.parametrize("is_applied", [True, False])
@on_lone_pod
async def test_a_split_closes_the_partition_and_its_lease_until_it_is_applied_or_left(
    pod, is_applied
):
    assert pod.hosted.confirm_lead() is None and not pod.hosted.is_closed
    pod.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))
    assert pod.hosted.confirm_lead() is not None and pod.hosted.is_closed
    if not is_applied:
        pod.depose()
    await settled()
    assert not pod.hosted.is_closed


@pytest.mark.parametrize("is_refused, entries", [(False, PROPOSED_MAX), (True, 0)])
@on_lone_pod
async def test_many_large_writes_are_proposed_a_few_at_a_time_or_all_refused(
    pod, is_refused, entries
):
    hosted, commit, value = pod.hosted, pod.hosted.commit, bytes(1 << 20)
    writes = [
        commit.answer_after(commit.stage_together([("items", bytes([n]) * 12, value)]), b"")
        for n in range(4)
    ]
    if is_refused:
        hosted.raft.transfer_leadership(pod.host.now(), 3)
    hosted.process()
    assert hosted.raft.last_index == 2 + entries and {each.done for each in writes} == {is_refused}


@on_lone_pod
async def test_a_write_is_not_proposed_if_its_leader_has_lost_the_time_meanwhile(
    pod,
):
    write, pod.host.knows_time = pod.put(), False
    await settled()
    assert (status(write), pod.hosted.raft.last_index) == (Status.REDIRECT, 2)


@on_lone_pod
async def test_a_change_leaves_at_once_and_an_idle_pod_announces_its_commits(pod):
    pod.put()
    await settled()
    assert pod.hosted.raft.state.announced_index == 3
    pod.host.process_soon = (woken := []).append
    pod.hosted.propose_change(EntryKind.ROLL, b"{}")
    assert woken


@on_lone_pod
async def test_writes_that_waited_for_the_disk_are_proposed_as_soon_as_it_has_synced(pod):
    pod.is_answering, hosted, syncs = False, pod.hosted, []
    pod.host.sync.append = lambda _operations, done: syncs.append(done)
    for name in "abc":
        pod.put(name)
        hosted.process()
    pod.host.process_soon = (woken := []).append
    syncs[0]()
    assert (hosted.writing, woken, hosted.ingestions) == (1, [hosted], 0)


@on_lone_pod
async def test_a_leader_takes_no_write_between_its_election_and_its_first_ready(pod):
    pod.is_answering = False
    pod.depose()
    pod.receive(TimeoutNow(3, 1, 3))
    await settled()
    pod.receive(RequestVoteResponse(2, 1, 4, True))
    assert pod.hosted.raft.leads and not pod.hosted.may_write


@on_lone_pod
async def test_a_replica_may_not_propose_in_the_turn_in_which_it_is_elected(pod, monkeypatch):
    step, may_propose = HostedReplica.step, []

    def watched(hosted, message):
        step(hosted, message)
        if isinstance(message, RequestVoteResponse) and hosted.raft.leads:
            may_propose.append(hosted.may_propose)

    pod.depose()
    await settled()
    monkeypatch.setattr(HostedReplica, "step", watched)
    await asyncio.sleep(3)
    assert may_propose == [False] and pod.hosted.may_propose


@on_lone_pod
async def test_the_leaders_own_sync_lets_a_write_be_answered_without_a_timer(pod, monkeypatch):
    monkeypatch.setattr(HostedReplica, "deadline", lambda _: None)
    pod.hold_syncs()
    write = pod.put()
    await asyncio.sleep(0.1)
    assert not write.done
    await pod.release_syncs()
    assert status(write) is Status.RESULT


def describe(pod, **changes):
    """Propose a description that is not committed until the peer answers again."""
    pod.is_answering = False
    state = pod.hosted.state
    newer = TABLE.changed(**changes, revision=state.table.revision + 1)
    body = describe_body(newer, state.description_epoch)
    assert status(pod.ask(OperationCode.DESCRIBE, body)) is Status.RESULT


@on_lone_pod
async def test_a_write_waits_for_a_proposed_description_and_is_evaluated_under_it(pod):
    describe(pod, time_to_live=TimeToLive("ends", "ENABLED", 0))
    last = pod.hosted.raft.last_index
    describe(pod, time_to_live=TimeToLive("ends", "ENABLED", 0))  # The supervisor repeats itself.
    write = pod.put(Item={"pk": {"S": "a"}, "ends": {"N": "4000000000"}})
    assert status(pod.get()) is Status.RESULT
    await settled()
    assert (status(write), pod.hosted.raft.last_index) == (None, last)

    await pod.answer_again()

    assert status(write) is Status.RESULT and pod.store.cursor("expiries", b"", b"\xff").take(1)


@on_lone_pod
async def test_what_a_sweep_stages_behind_a_proposed_description_is_refused(pod):
    describe(pod, deletion_protection=True)
    commit = pod.hosted.commit
    swept = commit.answer_after(commit.stage(stored_key(HIGH), None, ()), b"")
    await pod.answer_again()
    assert isinstance(swept.error, NotLeading)


@on_lone_pod
async def test_writes_that_wait_for_a_description_are_bounded_and_go_to_the_next_leader(pod):
    describe(pod, deletion_protection=True)
    body = bytes(WAITING_BYTES_MAX // 2 + 1)
    writes = [pod.ask(OperationCode.PUT_ITEM, body) for _ in range(3)]
    assert [*map(status, writes)] == [None, None, Status.REFUSED]
    pod.depose()
    await settled()
    assert status(writes[0]) is Status.REDIRECT and not pod.hosted.awaits_description
