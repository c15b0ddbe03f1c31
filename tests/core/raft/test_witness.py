"""When a replica without a state votes, stores entries and leads."""

import pytest

from stator_core.raft.messages import (
    NO_REPLICA,
    NORMAL,
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    Heartbeat,
    RequestVote,
    RequestVoteResponse,
    SnapshotMetadata,
    TimeoutNow,
)
from stator_core.raft.witness import Witness
from support.engine.lone_raft import THREE, entries_from, follower_of_two, kinds_of


class LoneWitness:
    """Replica 1, whose log ends with entry 4 of term 2. Methods return what it has sent."""

    def __init__(self):
        self.lone = follower_of_two()
        self.lone.hear(entries_from(3, 2))
        self.storage, self.witness = self.lone.storage, Witness(self._start)

    def _start(self):
        self.lone.restart()
        return self.lone.raft

    def do(self, event, *given):
        now, sent = self.lone.now, []
        getattr(self.witness, event)(now, *given)
        while (ready := self.witness.ready(now)) is not None:
            if ready.snapshot:
                self.storage.install(ready.snapshot)
            self.storage.write(ready.hard_state, ready.entries)
            sent += ready.messages + ready.messages_after_persistence
            if ready.number:
                self.witness.raft.persisted(now, ready.number)
        return sent

    def ask(self, last_index):
        """Replica 3 asks for a pre-vote twice, because the first meets the promise of a start."""
        request = RequestVote(3, 1, 3, last_index, 2, pre_vote=True)
        assert self.do("step", request) == []
        self.lone.now += 1_000
        return self.do("step", request)

    def elect_three(self, last_index=4):
        assert self.ask(last_index)[0].vote_granted
        assert self.do("step", RequestVote(3, 1, 3, last_index, 2))[0].vote_granted
        return self


@pytest.mark.parametrize("leader, term", [(2, 2), (3, 3)], ids=["its old leader", "a new one"])
def test_it_is_silent_towards_a_leader_that_was_elected_without_it(leader, term):
    it = LoneWitness()
    assert it.do("step", entries_from(5)) == []

    it.ask(4)

    assert it.do("step", Heartbeat(leader, 1, term, 0, 0, 0)) == []
    assert it.witness.raft is None


def test_a_vote_from_before_its_restart_does_not_make_it_follow():
    it = LoneWitness().elect_three()
    assert it.do("step", Heartbeat(3, 1, 3, 0, 0, 0))
    it.witness.raft = None
    assert it.witness.take_stalled_leader() == NO_REPLICA
    it.do("step", RequestVote(2, 1, 4, 4, 2, pre_vote=True))

    assert it.do("step", Heartbeat(3, 1, 3, 0, 0, 0)) == []


def test_it_votes_once_in_a_term_also_after_a_restart():
    it = LoneWitness().elect_three()
    it.witness.raft = None
    it.do("step", RequestVote(2, 1, 4, 4, 2, pre_vote=True))
    it.lone.now += 1_000

    assert not it.do("step", RequestVote(2, 1, 3, 4, 2))[0].vote_granted


def test_it_stores_entries_without_keeping_them_in_memory_and_accepts_no_transfer():
    it = LoneWitness().elect_three()

    (answer,) = it.do("step", AppendEntries(3, 1, 3, 4, 2, [Entry(5, 3, NORMAL, b"x")], 5, 0))

    assert (answer.success, it.storage.last_index(), it.lone.state.log.tail) == (True, 5, [])
    it.lone.now += 60_000
    assert it.do("step", TimeoutNow(3, 1, 3)) == it.do("tick") == []


def test_it_skips_only_to_a_position_of_its_present_leader():
    it = LoneWitness().elect_three(last_index=90)
    it.do("step", Heartbeat(3, 1, 3, 0, 0, 0))
    assert [it.witness.take_stalled_leader() for _ in range(2)] == [3, 0]
    assert it.do("skip_to", 2, SnapshotMetadata(80, 2, THREE)) == []
    assert it.do("skip_to", 3, SnapshotMetadata(95, 4, THREE)) == []

    (answer,) = it.do("skip_to", 3, SnapshotMetadata(80, 2, THREE))

    assert (answer.success, answer.index, it.storage.first_index()) == (True, 80, 81)


def test_it_leads_only_until_a_candidate_that_was_behind_has_its_log():
    it = LoneWitness()
    assert not it.ask(3)[0].vote_granted
    for is_pre_vote in (True, False):
        it.do("step", RequestVoteResponse(3, 1, 3, True, is_pre_vote))
    assert it.do("tick") == [] and it.witness.raft.leads

    it.do("step", AppendEntriesResponse(3, 1, 3, True, 5, 0))

    assert kinds_of(it.do("tick")) == [(TimeoutNow, 3)]


def test_it_does_not_campaign_for_a_candidate_that_would_need_a_snapshot():
    assert kinds_of(LoneWitness().ask(0)) == [(RequestVoteResponse, 3)]


def test_with_a_damaged_log_it_answers_but_does_not_campaign():
    it = LoneWitness()
    it.witness.found_damage()

    assert kinds_of(it.ask(3)) == [(RequestVoteResponse, 3)]
