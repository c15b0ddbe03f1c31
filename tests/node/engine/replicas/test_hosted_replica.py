"""One replica restarts where it was, and is rebuilt where it cannot be trusted."""

from __future__ import annotations

import asyncio
import contextlib
import copy
from dataclasses import replace
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from stator_core.errors import InternalServerError
from stator_core.model.evidence.replicas import SupervisorOrdered
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    HeartbeatResponse,
    Message,
    RequestVote,
    RequestVoteResponse,
    SnapshotMetadata,
    TimeoutNow,
)
from stator_core.raft.state import LONG_AGO
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.storage_errors import OutcomeUnknown
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage.log_store import LogStore, read_replica
from stator_node.engine.transport.frame_format import Status
from support import virtual_hosts
from support.engine.lone_pod import (
    LEASE_SECONDS,
    STATE,
    on_lone_pod,
    settled,
    status,
)
from support.small_cluster import FAST, OF_TABLES, Pod, SmallCluster


async def put(cluster: SmallCluster, number: int) -> None:
    """Put an item; again if nobody could say whether it was put."""
    item: dict[str, Any] = {"pk": {"S": f"key-{number}"}, "n": {"N": str(number)}}
    for _ in range(3):
        with contextlib.suppress(InternalServerError):
            await cluster.execute("PutItem", TableName="Music", Item=item)
            return
    raise AssertionError("no leader took the write")


def content(pod: Pod) -> list[tuple[bytes, bytes]]:
    return list(pod.store.cursor("items", *OF_TABLES))


def test_every_acknowledged_write_is_there_after_all_pods_lost_power() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(25):
                await put(cluster, number)
            for pod in cluster.pods:
                await pod.kill()
            for pod in cluster.pods:
                await pod.start()
            await cluster.until(cluster.has_leader)
            read = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert {item["n"]["N"] for item in read["Items"]} == {str(n) for n in range(25)}

    virtual_hosts.run(run())


def test_a_pod_that_starts_again_stamps_above_all_that_it_has_applied() -> None:
    """Wherever its wall clock is set by then. The simulator sets it back."""

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(5):
                await put(cluster, number)
            pod = cluster.leader()
            newest = pod.partitions[1].log.newest_timestamp
            assert newest > 0
            await pod.kill()
            await pod.start()
            assert pod.node is not None
            applied = pod.partitions[1].log
            assert pod.node.host.stamps.last >= applied.newest_timestamp > 0
            # Python 3.11 leaves a socket open that it is about to accept when its server is closed.
            met = [cluster.links, *(each.node.links for each in cluster.pods if each.node)]
            others = [links for links in met if links is not pod.node.links]
            await cluster.until(lambda: all(links.is_up(pod.node_id) for links in others))

    virtual_hosts.run(run())


def test_writes_go_on_when_the_leader_is_gone_and_it_catches_up_when_it_is_back() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, 0)
            old = cluster.leader()
            await old.kill()
            await put(cluster, 1)
            assert cluster.leader() is not old
            await old.start()
            new = cluster.leader()
            await cluster.until(lambda: content(old) == content(new))

    virtual_hosts.run(run())


def test_a_replica_whose_state_is_damaged_is_rebuilt_from_its_peers() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(10):
                await put(cluster, number)
            leader = cluster.leader()
            damaged = next(pod for pod in cluster.pods if pod is not leader)
            assert damaged.node is not None
            await cluster.until(lambda: content(damaged) == content(leader))
            key, value = content(damaged)[0]
            damaged.store.write([("items", key, value[:-1] + b"!")], sync=True)
            damaged.node.host.rebuild(damaged.partitions[1])
            assert damaged.partitions[1].rebuilding
            await put(cluster, 10)
            await cluster.until(lambda: not damaged.partitions[1].rebuilding)
            await cluster.until(lambda: content(damaged) == content(leader))

    virtual_hosts.run(run())


def test_no_write_is_taken_without_a_majority() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, 0)
            leader = cluster.leader()
            for pod in cluster.pods:
                if pod is not leader:
                    await pod.kill()
            await cluster.until(lambda: not cluster.has_leader())
            for pod in cluster.pods:
                if pod is not leader:
                    await pod.start()
            await cluster.until(cluster.has_leader)
            await put(cluster, 1)
            read = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert read["Count"] == 2

    virtual_hosts.run(run())


def test_a_write_of_a_leader_that_is_deposed_is_done_once_and_not_in_doubt(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The next leader's log has another entry in its place: so it is asked for again there."""

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, 0)
            old = cluster.leader()
            assert old.node is not None
            host, hosted = old.node.host, old.partitions[1]
            send = host.send

            def send_no_entries(partition: HostedReplica, message: Message) -> None:
                if not (isinstance(message, AppendEntries) and message.entries):
                    send(partition, message)

            monkeypatch.setattr(host, "send", send_no_entries)
            writing = asyncio.create_task(
                cluster.execute(
                    "UpdateItem",
                    TableName="Music",
                    Key={"pk": {"S": "key-0"}},
                    UpdateExpression="ADD n :one",
                    ExpressionAttributeValues={":one": {"N": "1"}},
                    ReturnValues="UPDATED_NEW",
                )
            )
            await cluster.until(lambda: hosted.commit._proposed)
            heir = min(hosted.configuration.voters - {hosted.replica_id})
            send(hosted, TimeoutNow(hosted.replica_id, heir, hosted.raft.term))
            await cluster.until(lambda: not hosted.raft.leads)
            monkeypatch.undo()
            assert (await writing)["Attributes"] == {"n": {"N": "1"}}
            assert len(hosted.commit._uncertain) == 0

    virtual_hosts.run(run())


def test_a_follower_that_hears_its_leader_gives_up_in_time_what_is_in_doubt() -> None:
    """Its election timer never runs out, so Raft alone would not have it look."""

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, 0)
            follower = next(pod for pod in cluster.pods if pod is not cluster.leader())
            assert follower.node is not None
            hosted = follower.partitions[1]
            commit, term = hosted.commit, hosted.raft.term
            waiting = commit.answer_after(commit.stage(b"k", b"v", []), b"{}")
            group = commit.take()
            assert group is not None
            commit.was_proposed(1_000_000, term, group)
            commit.lead_no_more(follower.node.host.now(), term + 1)

            await cluster.until(lambda: waiting.done)
            assert isinstance(waiting.error, OutcomeUnknown)

    virtual_hosts.run(run())


async def deferring_follower(cluster: SmallCluster) -> Pod:
    """A follower that has kept back the commits of two puts. The gateway's zone is its own."""
    await cluster.create_table()
    follower = cluster.pods[0]
    follower.partitions[1].hand_over(lambda _: True)
    await asyncio.sleep(0.2)
    for number in range(3):
        await put(cluster, number)
    assert follower.partitions[1].raft.defers_applying
    assert content(follower) == []
    return follower


def test_an_eventual_read_sees_what_its_follower_has_deferred() -> None:
    async def run() -> None:
        async with SmallCluster(settings=replace(FAST, busy_groups=0)) as cluster:
            follower = await deferring_follower(cluster)

            read = await cluster.execute("GetItem", TableName="Music", Key={"pk": {"S": "key-1"}})

            assert read["Item"]["n"] == {"N": "1"}
            assert len(content(follower)) == 2

    virtual_hosts.run(run())


def test_a_follower_that_is_asked_for_a_copy_applies_what_it_has_deferred_at_once() -> None:
    async def run() -> None:
        async with SmallCluster(settings=replace(FAST, busy_groups=0)) as cluster:
            follower = await deferring_follower(cluster)
            hosted, began = follower.partitions[1], cluster.clock.monotonic()

            assert await follower.node.host.caught_up(1, hosted.raft.commit_index) is hosted

            assert cluster.clock.monotonic() == began
            assert await follower.node.host.caught_up(1, hosted.raft.last_index + 1) is None

    virtual_hosts.run(run())


def test_a_follower_defers_no_entry_that_changes_the_partition() -> None:
    async def run() -> None:
        async with SmallCluster(settings=replace(FAST, busy_groups=0)) as cluster:
            follower = await deferring_follower(cluster)
            index = cluster.leader().partitions[1].propose_change(EntryKind.SCRUB, b"{}")
            for number in range(3, 5):
                await put(cluster, number)

            assert follower.partitions[1].log.applied >= index

    virtual_hosts.run(run())


@virtual_hosts.in_virtual_time
async def test_a_replica_that_is_destroyed_fails_its_waiting_reads_at_once() -> None:
    async with SmallCluster() as cluster:
        await cluster.create_table()
        pod = cluster.leader()
        hosted = pod.partitions[1]
        hosted.raft.state.lease_until = LONG_AGO
        waiting = hosted.confirm_lead()

        pod.node.host.lifecycle.destroy(SupervisorOrdered(1, hosted.replica_id), lambda: None)

        assert isinstance(waiting.error, NotLeading)


@on_lone_pod
async def test_a_vote_and_an_acknowledgement_leave_only_when_they_are_durable(pod):
    term, last = pod.hosted.raft.term, pod.hosted.raft.last_index

    def promises():
        kinds = RequestVoteResponse, AppendEntriesResponse
        return [type(each) for each in pod.sent if isinstance(each, kinds)]

    pod.hold_syncs()
    pod.receive(RequestVote(3, 1, term + 1, last, term, leadership_transfer=True))
    entries = [Entry(last + 1, term + 1, NORMAL, b"")]
    pod.receive(AppendEntries(3, 1, term + 1, last, term, entries, last, 0))
    await settled()
    assert promises() == []

    await pod.release_syncs()

    assert promises() == [RequestVoteResponse, AppendEntriesResponse]


@on_lone_pod
async def test_a_leaders_own_copy_counts_only_when_it_is_durable(pod):
    pod.hold_syncs()
    write = pod.put()
    await settled()
    assert status(write) is None

    await pod.release_syncs()

    assert status(write) is Status.RESULT


@on_lone_pod
async def test_a_new_leader_takes_no_write_before_its_first_entry_is_applied(pod):
    pod.depose()
    pod.is_answering, term = False, pod.hosted.raft.term
    pod.receive(TimeoutNow(3, 1, term))
    await settled()
    pod.receive(RequestVoteResponse(3, 1, term + 1, True))
    assert pod.hosted.raft.leads and not pod.hosted.may_propose
    await settled()
    assert pod.hosted.raft.leads and status(pod.put()) is Status.UNAVAILABLE
    assert pod.hosted.snapshot_message(3) is None
    await pod.answer_again()
    assert pod.hosted.may_write


@pytest.mark.parametrize("paused", ["rebuilding", "lacks_room"])
@on_lone_pod
async def test_a_paused_replica_does_not_vote(pod, paused):
    term, last = pod.hosted.raft.term, pod.hosted.raft.last_index
    setattr(pod.hosted, paused, True)
    assert not (pod.hosted.rebuilding and pod.hosted.may_propose)

    pod.receive(RequestVote(3, 1, term + 1, last, term, leadership_transfer=True))

    assert pod.hosted.raft.term == term


@on_lone_pod
async def test_a_replica_that_is_being_rebuilt_still_is_after_a_crash(pod):
    applied = pod.hosted.log.applied
    pod.host.rebuild(pod.hosted)
    await settled()

    await pod.kill()
    await pod.start()

    assert pod.hosted.rebuilding and pod.hosted.needs_snapshot == applied


@on_lone_pod
async def test_a_snapshot_keeps_the_acknowledged_entries_behind_it_and_waits_for_their_write(pod):
    hosted, snapshot = pod.hosted, pod.hosted.log.snapshot()
    pod.is_answering = False
    pod.hold_syncs()
    pod.put()
    await settled()
    pod.host.rebuild(hosted)

    hosted.take_over(hosted.state, snapshot, hosted.log.newest_timestamp)
    assert hosted.rebuilding
    await pod.release_syncs()

    assert not hosted.rebuilding and not hosted.raft.leads
    assert hosted.raft.last_index == snapshot.index + 1


@on_lone_pod
async def test_the_pod_hears_when_a_replica_stops_leading(pod):
    changed = []
    pod.host.on_changed = changed.append

    pod.depose()
    await settled()

    assert changed == [pod.hosted]


@pytest.mark.parametrize("how", ["rebuilds", "stops"])
@on_lone_pod
async def test_a_leader_that_pauses_names_a_successor_and_leaves_no_write_waiting(pod, how):
    pod.is_answering = False
    write = pod.put()
    await settled()

    if how == "rebuilds":
        pod.host.rebuild(pod.hosted)
    else:
        pod.hosted.stop(read_replica(pod.store, 1))

    assert status(write) is Status.UNKNOWN and isinstance(pod.sent[-1], TimeoutNow)


@on_lone_pod
async def test_a_vote_whose_write_ends_during_a_rebuild_is_not_sent(pod):
    term, last = pod.hosted.raft.term, pod.hosted.raft.last_index
    pod.hold_syncs()
    pod.receive(RequestVote(3, 1, term + 1, last, term, leadership_transfer=True))
    await settled()
    pod.host.rebuild(pod.hosted)

    await pod.release_syncs()

    assert not any(isinstance(each, RequestVoteResponse) for each in pod.sent)


@on_lone_pod
async def test_a_second_rebuild_needs_no_less_than_the_first_and_an_unfit_pod_stays_reluctant(pod):
    hosted, snapshot, pod.host.is_unfit = pod.hosted, pod.hosted.log.snapshot(), True

    for until in (snapshot.index, 1):
        hosted.begin_rebuilding(until)
    assert hosted.needs_snapshot == snapshot.index
    hosted.take_over(hosted.state, snapshot, hosted.log.newest_timestamp)

    assert hosted.raft.state.is_reluctant


@pytest.mark.parametrize("event", ["deposed", "resigns", "stops", "ends"])
@on_lone_pod
async def test_waiting_reads_and_writes_are_sent_back_when_the_leadership_ends(pod, event):
    pod.is_answering, hosted, changed = False, pod.hosted, []
    await asyncio.sleep(2 * LEASE_SECONDS)
    pod.host.on_changed = changed.append
    waiting = [pod.get(), pod.put()]
    stop = partial(hosted.stop, read_replica(pod.store, 1))
    {"deposed": pod.depose, "resigns": hosted.resign, "stops": stop, "ends": hosted.end}[event]()
    assert not hosted.may_propose or event == "ends"
    await settled()
    assert list(map(status, waiting)) == [Status.REDIRECT] * 2
    assert (hosted.stopped, bool(changed)) == (event == "stops", event in ("deposed", "stops"))


@on_lone_pod
async def test_a_leader_writes_only_if_it_is_not_frozen_and_knows_the_time_or_is_alone(pod):
    hosted, pod.host.knows_time = pod.hosted, False
    assert not hosted.may_propose
    hosted.configuration = replace(hosted.configuration, voters=frozenset({1}))
    assert hosted.may_write
    hosted.state = replace(STATE, frozen_for=STATE.descriptor.generation)
    assert hosted.may_propose and hosted.is_closed and not hosted.may_write


@pytest.mark.parametrize("pause", [None, "rebuilding", "lacks_room"])
@on_lone_pod
async def test_a_paused_replica_gives_raft_no_events_but_its_writes_still_time_out(pod, pause):
    hosted, told = copy.copy(pod.hosted), []
    hosted.raft = SimpleNamespace(
        tick=lambda *_: told.append("tick"), entries_loaded=lambda _: told.append("loaded")
    )
    hosted.commit = SimpleNamespace(tick=lambda _: told.append("writes"))
    pod.host.process_soon = lambda _: told.append("process")
    if pause:
        setattr(hosted, pause, True)
    hosted.tick()
    hosted._entries_loaded()
    assert told == (["writes"] if pause else ["writes", "tick", "process", "loaded", "process"])


@pytest.mark.parametrize(
    "of_raft, of_writes, due", [(None, 5, 5), (5, None, 5), (7, 5, 5), (5, 7, 5)]
)
def test_the_next_tick_is_due_at_the_earlier_deadline(of_raft, of_writes, due):
    raft, commit = SimpleNamespace(deadline=lambda: of_raft), SimpleNamespace(deadline=of_writes)
    assert HostedReplica.deadline(SimpleNamespace(raft=raft, commit=commit)) == due


@on_lone_pod
async def test_only_a_leader_hands_over_and_only_to_a_node_that_is_up(pod):
    assert not pod.hosted.hand_over(lambda _: False) and pod.hosted.hand_over("n2".__eq__)
    await asyncio.sleep(0.001)
    assert TimeoutNow(1, 2, 2) in pod.sent
    pod.depose()
    assert not pod.hosted.hand_over(bool)


@pytest.mark.parametrize(
    "index, term, last", [(1, 1, 3), (2, 2, 3), (3, 2, 3), (2, 5, 2), (9, 5, 9)]
)
@on_lone_pod
async def test_a_snapshot_is_taken_over_durably_and_keeps_the_log_only_where_they_agree(
    pod, index, term, last
):
    hosted, changed, stamp = pod.hosted, [], 2**62
    pod.is_answering = False
    pod.hold_syncs()
    pod.put()
    await settled()
    pod.store.write(hosted.begin_rebuilding(index), sync=True)
    pod.host.on_changed, state = (
        changed.append,
        replace(STATE, frozen_for=STATE.descriptor.generation),
    )
    hosted.take_over(state, SnapshotMetadata(index, term, hosted.configuration), stamp)
    assert hosted.rebuilding, "a write of the old Raft could still land after it"
    await pod.release_syncs()

    pod.store.lose_power()
    record, log = read_replica(pod.store, 1), LogStore(pod.store, 1)
    assert (record.state, record.needs_snapshot, log.applied, log.last_index()) == (
        state,
        None,
        max(index, 2),
        last,
    )
    assert (log.first_index() == 2) is (term < 5)
    assert changed and pod.host.stamps.last >= stamp and hosted.applying.is_durably_frozen


@pytest.mark.parametrize("event", ["it is removed", "another snapshot begins"])
@on_lone_pod
async def test_a_snapshot_that_still_waits_for_the_disk_can_be_dropped(pod, event):
    hosted = pod.hosted
    pod.hold_syncs()
    pod.put()
    await settled()
    hosted.begin_rebuilding(9)
    hosted.take_over(STATE, SnapshotMetadata(9, 2, hosted.configuration), 0)
    if event == "it is removed":
        hosted.end()
    else:
        hosted.begin_rebuilding(5)
    await pod.release_syncs()
    assert (hosted.rebuilding, hosted.needs_snapshot) == (True, 9)


@on_lone_pod
async def test_a_blank_replica_owns_a_snapshots_range_from_its_beginning_and_syncs_its_end(pod):
    blank = pod.host.lifecycle.begin_empty(5, 1)
    assert not blank.is_closed and not blank.applying.is_durably_frozen
    pod.store.write(blank.begin_rebuilding(9, STATE), sync=True)
    assert read_replica(pod.store, 5).state == STATE
    blank.take_over(STATE, SnapshotMetadata(9, 2, pod.hosted.configuration), 0)
    pod.store.lose_power()
    assert read_replica(pod.store, 5).needs_snapshot is None
    assert blank.log.snapshot().configuration == pod.hosted.configuration


async def acknowledged_put(pod):
    """Return a put that Raft has committed, and that waits for the end of the pod's turn."""
    pod.is_answering, write = False, pod.put()
    await settled()
    pod.receive(AppendEntriesResponse(2, 1, 2, True, pod.hosted.raft.last_index, 0))
    pod.hosted.process()
    assert not write.done
    return write


@on_lone_pod
async def test_a_write_that_was_committed_just_before_the_leader_was_deposed_succeeds(pod):
    write = await acknowledged_put(pod)
    pod.hosted.commit.open.locks[b"known only while it leads"] = False
    pod.depose()
    pod.hosted.process()
    assert status(write) is Status.RESULT and not pod.hosted.commit.open.locks


@pytest.mark.parametrize("event", ["it stops", "it is rebuilt"])
@on_lone_pod
async def test_a_replica_that_stops_or_is_rebuilt_applies_nothing_more(pod, event):
    await acknowledged_put(pod)
    if event == "it stops":
        pod.hosted.stop(read_replica(pod.store, 1))
    else:
        pod.hosted.begin_rebuilding(9)
    assert pod.hosted.lacks_from == 2 and not pod.hosted.applying.has_only_writes


@on_lone_pod
async def test_a_confirmed_read_runs_as_soon_as_the_writes_before_it_are_stored(pod):
    pod.is_answering, hosted = False, pod.hosted
    await asyncio.sleep(2 * LEASE_SECONDS)
    await acknowledged_put(pod)
    pod.host.process_soon = (woken := []).append
    read = pod.get()
    assert woken
    hosted.process()
    pod.receive(HeartbeatResponse(2, 1, 2, 0, pod.sent[-1].read_context))
    hosted.process()
    assert not read.done
    await asyncio.sleep(0.001)
    assert b"Item" in read.result().body


@on_lone_pod
async def test_no_snapshot_is_offered_while_the_log_has_none(pod, monkeypatch):
    assert pod.hosted.snapshot_message(2)
    monkeypatch.setattr(LogStore, "snapshot", lambda _: None)
    assert pod.hosted.snapshot_message(2) is None
