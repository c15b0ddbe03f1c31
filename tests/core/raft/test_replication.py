"""What a leader sends and counts as committed, and what a follower accepts."""

import pytest

from stator_core.raft.messages import (
    NO_CONTEXT,
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    ReadState,
    SnapshotMetadata,
)
from stator_core.raft.refusals import LogsDiverged, MessageRefused
from support.engine.lone_raft import (
    JOINT_VOTERS,
    entries_from,
    follower_of_two,
    kinds_of,
    leading,
    voters,
)
from support.raft.memory_storage import MemoryStorage


@pytest.mark.parametrize("previous, term, entries", [(2, 0, 1), (2, 0, 4), (3, 9, 0), (4, 9, 1)])
def test_a_leader_that_lacks_a_committed_entry_is_refused(previous, term, entries):
    it = follower_of_two()
    own = it.raft.term
    it.hear(AppendEntries(2, 1, own, 2, own, [Entry(n, own, NORMAL, b"") for n in (3, 4)], 4, 0))
    other = [Entry(previous + 1 + n, 9, NORMAL, b"") for n in range(entries)]

    with pytest.raises(LogsDiverged):
        it.hear(AppendEntries(3, 1, 9, previous, term or own, other, 2, 0))


def test_an_earlier_terms_entry_is_committed_only_with_one_of_this_term():
    it = follower_of_two()
    it.hear(entries_from(3))
    it.now = 1_000
    it.elect().acknowledge(2, 3, index=3)
    assert it.raft.commit_index == 2
    it.acknowledge(2)
    assert it.raft.commit_index == 4


@pytest.mark.parametrize("peers, is_enough", [((2, 3), False), ((4, 5), False), ((2, 4), True)])
def test_commits_and_reads_need_a_quorum_of_both_sets(peers, is_enough):
    it = leading(JOINT_VOTERS)
    context = it.do("read_index", "read")[0].read_context
    it.do("propose", b"x")
    it.acknowledge(*peers)
    for peer in peers:
        it.hear(HeartbeatResponse(peer, 1, 2, 5, context))
    assert (it.raft.commit_index, it.reads) == (
        (3, [ReadState("read", 2)]) if is_enough else (2, [])
    )
    assert it.tick(100)[0].read_context == (NO_CONTEXT if is_enough else context)


def test_a_late_answer_confirms_no_read_that_began_after_its_heartbeat():
    it = leading()
    first = it.do("read_index", "first")[0].read_context
    it.do("read_index", "second")  # By now another leader may have answered writes.
    it.hear(HeartbeatResponse(2, 1, 2, 5, first))
    assert it.reads == [ReadState("first", 2)]


def test_an_acknowledgement_of_what_was_never_sent_is_refused():
    with pytest.raises(MessageRefused):
        leading().acknowledge(2, index=3)


@pytest.mark.parametrize("entries", [[(2, 2), (4, 2)], [(3, 2), (5, 2)], [(3, 2), (4, 3)]])
def test_entries_out_of_order_or_of_a_later_term_are_refused(entries):
    with pytest.raises(MessageRefused):
        follower_of_two().hear(
            AppendEntries(2, 1, 2, 2, 2, [Entry(*each, NORMAL, b"") for each in entries], 2, 0)
        )


@pytest.mark.parametrize(
    "message, ignored",
    [
        (AppendEntries(2, 1, 2, 0, 0, [], 0, 0), 0),
        (InstallSnapshot(2, 1, 2, SnapshotMetadata(2, 2, voters(1)), 0), 1),
    ],
)
def test_what_is_committed_already_is_answered_with_the_commit_index(message, ignored):
    it = follower_of_two()
    assert it.hear(message) == [AppendEntriesResponse(1, 2, 2, True, 2, 0)]
    assert len(it.raft.state.ignored) == ignored


def test_only_a_window_of_bytes_is_under_way_and_an_acknowledgement_frees_its_part():
    it = leading(voters(1, 2), append_bytes_max=250, inflight_bytes_max=401)
    for _ in range(10):
        it.raft.propose(5, bytes(100))
    assert [each.previous_log_index for each in it.work()] == [2, 4, 6]
    assert [each.previous_log_index for each in it.acknowledge(2, index=4)] == [8]
    it.hear(HeartbeatResponse(2, 1, 2, 5))
    assert [each.entries for each in it.hear(HeartbeatResponse(2, 1, 2, 5))] == [[]]


@pytest.mark.parametrize("index, keeps_up", [(1, False), (2, True)])
def test_a_peer_that_was_unreachable_gets_entries_again_once_it_confirms_its_place(index, keeps_up):
    it = leading()
    it.do("disconnected", 3)
    assert it.raft.is_keeping_up(3) and not it.raft.is_keeping_up(9)
    assert kinds_of(it.do("propose", b"x")) == [(AppendEntries, 2)]
    assert bool(it.acknowledge(3, index=index)) is it.raft.is_keeping_up(3) is keeps_up


def test_a_refusals_hint_skips_all_entries_of_later_terms():
    it = follower_of_two()
    it.hear(entries_from(3, 3))
    it.now = 1_000
    (sent,) = it.elect().hear(AppendEntriesResponse(3, 1, 3, False, 5, 1_000, 4, 1))
    assert sent.previous_log_index == 1


def test_entries_on_disk_are_sent_once_they_are_loaded_and_hold_up_nobody_else(monkeypatch):
    it = leading()
    monkeypatch.setattr(MemoryStorage, "is_at_hand", lambda *_: False)
    it.do("disconnected", 2)
    it.do("propose", b"x")
    it.acknowledge(3)
    assert it.acknowledge(2, index=2) == []
    assert kinds_of(it.do("propose", b"y")) == [(AppendEntries, 3)]
    monkeypatch.undo()
    assert [each.previous_log_index for each in it.do("entries_loaded")] == [2, 3]


@pytest.mark.parametrize("snapshot, is_sent", [(None, False), (2, False), (3, True)])
def test_only_a_snapshot_that_joins_up_with_the_log_is_sent(monkeypatch, snapshot, is_sent):
    it = leading()
    it.do("disconnected", 2)
    it.do("propose", b"x")
    it.acknowledge(3)
    it.storage.install(SnapshotMetadata(3, 2, it.raft.configuration))
    monkeypatch.setattr(
        MemoryStorage,
        "snapshot",
        lambda _: snapshot and SnapshotMetadata(snapshot, 2, it.raft.configuration),
    )
    assert kinds_of(it.acknowledge(2, index=2)) == [(InstallSnapshot, 2)] * is_sent

    it.do("unreachable", 2)
    it.do("snapshot_taken", 2, 3)
    assert [each.previous_log_index for each in it.hear(HeartbeatResponse(2, 1, 2, 5))] == [3]


@pytest.mark.parametrize("announce", [True, False])
def test_a_commit_is_told_after_a_short_delay_and_only_if_it_is_to_be_announced(announce):
    it = leading()
    it.do("propose", b"x", announce=announce)
    for peer in (2, 3):
        assert it.acknowledge(peer) == it.tick(it.now + 4) == []
        assert kinds_of(it.tick(it.now + 1)) == [(Heartbeat, peer)] * announce


@pytest.mark.parametrize(
    "announce, reads, deadline", [(False, False, 199), (True, False, 200), (False, True, 200)]
)
def test_unannounced_appends_stand_in_for_a_heartbeat_unless_a_read_waits(
    announce, reads, deadline
):
    it = leading()
    it.now = 99
    it.do("propose", b"x", announce=announce)
    it.acknowledge(2, 3)
    if reads:
        it.do("read_index", "read")
    it.tick(100)
    assert it.raft.deadline() == deadline


def test_no_append_stands_in_for_a_heartbeat_once_every_link_is_down():
    it = leading()
    it.now = 99
    it.do("propose", b"x", announce=False)
    it.acknowledge(2, 3)
    for peer in (2, 3):
        it.do("disconnected", peer)
    it.tick(100)
    assert it.raft.deadline() == 200


def test_a_hint_without_a_term_is_taken_as_it_is():
    it = follower_of_two()
    it.hear(entries_from(3, 3))
    it.now = 1_000
    (sent,) = it.elect().hear(AppendEntriesResponse(3, 1, 3, False, 5, 1_000, 4, 0))
    assert sent.previous_log_index == 4


def test_no_notice_is_planned_while_nothing_new_is_committed():
    it = leading()
    it.do("propose", b"x")
    assert it.raft.deadline() == 100


def appended(messages):
    return [(each.receiver, len(each.entries)) for each in messages if type(each) is AppendEntries]


def test_a_large_entry_follows_an_empty_probe():
    it = leading(large_entry_bytes=4)
    it.do("propose", b"large")
    it.do("unreachable", 2)
    assert appended(it.hear(HeartbeatResponse(2, 1, 2, 5, NO_CONTEXT))) == [(2, 0)]
    assert appended(it.acknowledge(2, index=2)) == [(2, 1)]


def test_silence_after_a_large_entry_ends_the_lease_but_for_a_while_no_leadership():
    leader, follower = leading(large_entry_bytes=0), follower_of_two(large_entry_bytes=0)
    leader.do("propose", b"x")
    follower.hear(entries_from(3))

    leader.tick(4_900)
    assert leader.raft.leads and not leader.raft.lease_valid(4_900)
    assert follower.tick(4_900) == []
    leader.tick(5_100)
    assert not leader.raft.leads
    assert follower.tick(5_100) != []
