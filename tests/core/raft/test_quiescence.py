"""A group goes quiet only when nothing is left to do, because a quiet replica sets no timer."""

from __future__ import annotations

import pytest

from stator_core.raft.messages import (
    AppendEntriesResponse,
    Heartbeat,
    HeartbeatResponse,
    Quiesce,
    RequestVote,
    RequestVoteResponse,
)
from stator_core.raft.quiescence import may_quiesce
from stator_core.raft.refusals import NotLeader
from support.engine.lone_raft import (
    LoneRaft,
    follower_of_two,
    kinds_of,
    leading,
)
from support.raft.interaction import Environment

TERM, COMMITTED = 2, 2  # after the election


def led_by_one(*commands):
    environment = Environment()
    begin = "add-nodes 3 voters=(1,2,3) quiesce_after=300", "campaign 1", "stabilize"
    environment.run_block([*begin, *commands])
    return environment


JOINT = ("propose-change 1 explicit learner:2 learner:3", "stabilize")
APPENDED = ("propose 1 x", "process-ready 1", "deliver-messages 2", "process-ready 2")


@pytest.mark.parametrize(
    "commands, commit",
    [
        pytest.param(APPENDED, COMMITTED, id="longer"),
        pytest.param(("hold-writes 2", *APPENDED), COMMITTED, id="longer, and not on disk"),
        pytest.param(("hold-writes 2", *APPENDED), COMMITTED + 1, id="as long, and not on disk"),
        pytest.param((), COMMITTED + 1, id="shorter"),
    ],
)
def test_a_follower_stays_awake_unless_its_durable_log_ends_where_the_leaders_does(
    commands, commit
):
    """A later entry may overtake a Quiesce. If the leader then died, nobody would campaign."""
    environment = led_by_one(*commands)
    follower = environment.nodes[2].running

    follower.step(environment.now, Quiesce(1, 2, TERM, commit))

    assert not follower.quiesced
    assert follower._state.log.commit == COMMITTED


def test_a_follower_whose_log_ends_there_commits_it_and_goes_quiet():
    environment = led_by_one(*APPENDED)
    follower = environment.nodes[2].running

    follower.step(environment.now, Quiesce(1, 2, TERM, COMMITTED + 1))

    assert follower.quiesced
    assert follower._state.log.commit == COMMITTED + 1


def may_rest(environment):
    """Whether the leader would go quiet if nothing more happened for a while."""
    state = environment.nodes[1].running._state
    state.now += 300
    return may_quiesce(state)


@pytest.mark.parametrize(
    "commands",
    [
        pytest.param(("partition (1,2) (3)", "propose 1 x", "stabilize"), id="a follower lags"),
        pytest.param(("hold-writes 1", "propose 1 x", "stabilize"), id="its own disk lags"),
        pytest.param(("hold-applies 1", "propose 1 x", "stabilize"), id="an entry is not applied"),
        pytest.param(("read-index 1 read",), id="a read waits"),
        pytest.param(JOINT, id="its members are changing"),
        pytest.param(("transfer 1 2",), id="it hands over"),
        pytest.param(("disconnected 1 2", "disconnected 1 3"), id="it has no links to a quorum"),
    ],
)
def test_a_leader_stays_awake_while_something_is_left_to_do(commands):
    assert may_rest(led_by_one("propose 1 x", "stabilize"))
    assert not may_rest(led_by_one(*commands))


@pytest.mark.parametrize(
    "message, promises",
    [(RequestVote(3, 2, TERM + 1, 9, TERM), True), (RequestVoteResponse(3, 2, TERM, False), False)],
)
def test_a_quiet_follower_renews_its_promise_only_when_it_is_asked_to_vote(message, promises):
    follower = led_by_one().nodes[2].running
    follower.step(0, Quiesce(1, 2, TERM, COMMITTED))

    follower.step(9_000, message)

    assert (follower.term, follower.state.promise_until > 9_000) == (TERM, promises)


def test_a_quiet_leader_that_resigns_has_an_election_timer_again():
    leader = led_by_one("run 1000").nodes[1].running
    assert leader.quiesced

    leader.resign(2_000)

    assert leader.deadline() is not None


def quiet(make):
    it = make(quiesce_after=1)
    if not it.raft.leads:
        it.hear(Quiesce(2, 1, 2, 2))
    assert it.raft.quiesced
    it.now = 5_000
    return it


@pytest.mark.parametrize(
    "message, stays_quiet",
    [
        (HeartbeatResponse(2, 1, 2, 0), True),
        (AppendEntriesResponse(2, 1, 2, True, 2, 0), True),
        (RequestVote(2, 1, 1, 1, 1), True),
        (AppendEntriesResponse(2, 1, 2, False, 2, 0), False),
    ],
)
def test_a_quiet_leader_is_woken_by_a_refusal_but_not_by_a_late_answer(message, stays_quiet):
    it = quiet(leading)
    it.hear(message)
    assert it.raft.quiesced is stays_quiet


def test_a_late_answer_still_renews_a_quiet_leaders_lease():
    it = quiet(leading)
    it.acknowledge(2, sent_at=4_990)
    assert [it.raft.lease_is_ending(now) for now in (5_790, 5_791)] == [False, True]
    assert not leading().raft.lease_is_ending(899)


def test_a_group_never_goes_quiet_if_that_is_switched_off():
    assert not leading(quiesce_after=0).raft.quiesced


def test_a_quiet_leader_wakes_when_it_loses_its_quorum_or_a_lost_peer_is_back():
    it = quiet(leading)
    assert it.do("connected", 2) == it.do("disconnected", 1) == it.do("disconnected", 2) == []
    assert it.do("disconnected", 3) and not it.raft.quiesced
    assert it.do("connected", 3) and not it.do("connected", 3)
    it.acknowledge(2)
    assert not it.do("connected", 2)


def test_a_quiet_followers_timer_runs_again_after_a_message_or_a_request():
    told, asked = quiet(follower_of_two), quiet(follower_of_two)
    told.hear(Heartbeat(2, 1, 2, 2, 0))
    asked.draw = 400
    with pytest.raises(NotLeader):
        asked.do("propose", b"")
    asked.raft.stay_awake(5_500)
    assert (told.raft.deadline(), asked.raft.deadline()) == (6_000, 6_100)


def test_a_follower_that_has_lost_its_leader_campaigns_after_one_heartbeat_interval():
    it, without_leader = quiet(follower_of_two), LoneRaft()
    for each, deadline in ((it, 5_100), (without_leader, 1_000)):
        each.do("wake")
        assert each.raft.deadline() == deadline


def test_an_election_and_a_change_keep_the_group_awake():
    it = LoneRaft(quiesce_after=50)
    it.do("campaign")
    it.now = 500
    it.hear(RequestVoteResponse(2, 1, 2, True, True))
    it.hear(RequestVoteResponse(2, 1, 2, True))
    it.acknowledge(2, 3)
    it.tick(505)
    assert not it.raft.quiesced
    it.raft.transfer_leadership(590, 1)
    assert kinds_of(it.tick(600)) == [(Heartbeat, 2), (Heartbeat, 3)]
