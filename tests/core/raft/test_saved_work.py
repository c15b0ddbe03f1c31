"""Unannounced commits and deferred applying save work, and delay nothing without bound."""

from __future__ import annotations

import pytest

from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    Heartbeat,
    Quiesce,
)
from stator_core.raft.raft import Raft
from stator_core.raft.settings import Settings
from support.raft import world
from support.raft.interaction import Environment

TERM, ELECTED = 2, 2  # the term of the first leader, and the index of its first entry
SETTINGS = Settings()


def replica(number):
    environment = Environment()
    environment.run_block(["add-nodes 3 voters=(1,2,3)", "campaign 1", "stabilize"])
    return environment.nodes[number].running


def work(raft, now):
    """Carry out all Readies at once. Return the messages, and the indexes that were applied."""
    messages, applied = [], []
    while (ready := raft.ready()) is not None:
        messages += ready.messages + ready.messages_after_persistence
        if ready.number:
            raft.persisted(now, ready.number)
        if ready.committed:
            applied.append([entry.index for entry in ready.committed])
            raft.applied(now, ready.committed[-1].index)
    return messages, applied


def lead(leader, until, *, writes_until, answering=(2, 3)):
    """Write every 30 ms without announcing. Return when messages other than appends were sent."""
    others = []
    for now in range(1_000, until):
        if now % 30 == 10 and now < writes_until and leader.leads:
            leader.propose(now, b"x", announce=False)
        if now > 1_000:
            leader.tick(now)
        for message in work(leader, now)[0]:
            if type(message) is not AppendEntries:
                others.append((now, message))
            elif message.receiver in answering or now == 1_000:
                answer = message.receiver, 1, TERM, True, message.entries[-1].index, now
                leader.step(now, AppendEntriesResponse(*answer))
        work(leader, now)
    return others


def steady_leader():
    leader = replica(1)
    leader.state.commit_notice_at = None
    return leader


def test_appends_stand_in_for_heartbeats_until_the_writes_end():
    leader = steady_leader()

    (at, message), *_ = lead(leader, 3_200, writes_until=3_000)

    assert at == 2_980 + SETTINGS.heartbeat_interval
    assert message.leader_commit == leader.last_index
    assert leader.lease_valid(3_200)


def test_heartbeats_resume_as_soon_as_one_peer_is_silent():
    (at, message), *_ = lead(steady_leader(), 1_500, writes_until=1_500, answering=(2,))

    assert (at, type(message)) == (1_000 + SETTINGS.heartbeat_interval, Heartbeat)


def test_a_peer_without_a_link_causes_no_heartbeats():
    leader = steady_leader()
    leader.disconnected(1_000, 3)

    assert lead(leader, 3_000, writes_until=3_000, answering=(2,)) == []
    assert leader.lease_valid(3_000)


@pytest.mark.parametrize("voters", [3, 5])
def test_a_leader_that_writes_without_links_to_a_quorum_steps_down(voters):
    environment, ids = Environment(), ",".join(map(str, range(1, voters + 1)))
    environment.run_block([f"add-nodes {voters} voters=({ids})", "campaign 1", "stabilize"])
    leader = environment.nodes[1].running
    for lost in range(voters // 2 + 1, voters + 1):
        leader.disconnected(1_000, lost)
    lead(leader, 1_001 + SETTINGS.election_timeout, writes_until=9_000)

    assert not leader.leads


def test_a_leader_that_writes_and_hears_nobody_steps_down_in_time():
    leader = steady_leader()
    lead(leader, 1_001 + SETTINGS.election_timeout, writes_until=9_000, answering=())

    assert not leader.leads


def follow(follower, count, data=b"x"):
    """Append entries one by one, each committing the one before. Return the applied batches."""
    batches = []
    for index in range(ELECTED + 1, ELECTED + 1 + count):
        entries = [Entry(index, TERM, NORMAL, data)]
        append = AppendEntries(1, 2, TERM, index - 1, TERM, entries, index - 1, 1)
        follower.step(1_000, append, may_defer=True)
        batches += work(follower, 1_000)[1]
    return batches


def current_follower():
    follower = replica(2)
    follower.step(1_000, Heartbeat(1, 2, TERM, ELECTED, 1))
    work(follower, 1_000)
    return follower


def test_a_follower_applies_small_entries_together_and_large_ones_at_once():
    most = SETTINGS.deferred_entries_max
    assert [len(each) for each in follow(current_follower(), 2 * most + 3)] == [most, most]
    large = bytes(SETTINGS.deferred_bytes_max)
    assert follow(current_follower(), 3, large) == [[3], [4]]


@pytest.mark.parametrize(
    "event, last",
    [
        (lambda raft: raft.step(1_100, Heartbeat(1, 2, TERM, 4, 1)), 4),
        (lambda raft: raft.step(1_100, Quiesce(1, 2, TERM, 5)), 5),
        (lambda raft: raft.tick(raft.deadline()), 4),
        (lambda raft: raft.resume_applying(), 4),
    ],
)
def test_anything_but_an_append_ends_the_deferral(event, last):
    follower = current_follower()
    assert follow(follower, 3) == []

    event(follower)
    work(follower, 1_100)

    assert follower.applied_index == last


class SavingRaft(Raft):
    """Saves all that it may, and checks each claim that no Ready is due."""

    def propose(self, now, data):
        return super().propose(now, data, announce=False)

    def step(self, now, message):
        may_defer = type(message) is AppendEntries and bool(message.entries)
        return self._checked(super().step(now, message, may_defer=may_defer))

    def persisted(self, now, number):
        return self._checked(super().persisted(now, number))

    def _checked(self, may_have_ready):
        notice_at = self.state.commit_notice_at  # It is part of the deadline, so a tick sends it.
        if not may_have_ready and (notice_at is None or notice_at > self.state.now):
            assert self.ready() is None
        return may_have_ready


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(n, marks=pytest.mark.long) for n in range(1, 8))]
)
def test_random_histories_stay_safe_and_live(seed, monkeypatch):
    monkeypatch.setattr(world, "Raft", SavingRaft)
    history = world.RaftSimulator(seed, replicas=3)
    history.run(3_000)
    history.settle()
