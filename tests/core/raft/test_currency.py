"""A replica is sure to be current only by what shows that it lacks nothing."""

from __future__ import annotations

from stator_core.raft.messages import NORMAL, AppendEntries, Entry, Heartbeat, Quiesce
from stator_core.raft.state import LONG_AGO
from support.engine.lone_raft import (
    LoneRaft,
    entries_from,
    follower_of_two,
    leading,
)
from support.raft.interaction import Environment

TERM, COMMITTED = 2, 2  # after the election


def follower_of_one():
    environment = Environment()
    environment.run_block(["add-nodes 3 voters=(1,2,3)", "campaign 1", "stabilize"])
    follower = environment.nodes[2].running
    follower.step(1_000, Quiesce(1, 2, TERM, COMMITTED))
    follower.ready()
    if follower.applied_index < COMMITTED:
        follower.applied(1_000, COMMITTED)
    return follower


def append(index, commit):
    return AppendEntries(1, 2, TERM, index - 1, TERM, [Entry(index, TERM, NORMAL, b"x")], commit, 1)


def test_a_quiet_follower_stays_current():
    assert follower_of_one().current_at(60_000) == 60_000


def test_after_a_doubt_heartbeats_prove_nothing_but_quiesce_does():
    follower = follower_of_one()
    follower.doubt()
    follower.step(2_000, Heartbeat(1, 2, TERM, COMMITTED, 1, 0))
    assert follower.current_at(2_000) == LONG_AGO

    follower.step(2_100, Quiesce(1, 2, TERM, COMMITTED))
    assert follower.current_at(2_100) == 2_100


def test_a_follower_that_is_told_of_entries_that_it_lacks_is_not_current():
    follower = follower_of_one()
    follower.step(9_000, append(COMMITTED + 5, commit=COMMITTED + 4))
    follower.step(9_100, Heartbeat(1, 2, TERM, COMMITTED, 1, 0))

    assert follower.current_at(9_100) <= 1_000


def test_a_follower_that_applies_nothing_was_current_when_the_first_entry_came():
    follower = follower_of_one()
    follower.step(2_000, append(COMMITTED + 1, commit=COMMITTED))
    follower.step(9_000, append(COMMITTED + 2, commit=COMMITTED + 1))

    assert follower.current_at(9_000) == 2_000


def test_a_follower_that_is_always_an_entry_behind_is_current_as_of_the_append_before():
    follower = follower_of_one()
    for index, now in ((COMMITTED + 1, 2_000), (COMMITTED + 2, 3_000)):
        follower.step(now, append(index, commit=index))
        follower.step(now, append(index + 1, commit=index))
        follower.persisted(now, follower.ready().number)
        follower.ready()
        follower.applied(now, index)

        assert follower.current_at(now + 500) == now


def test_a_follower_of_a_new_leader_is_not_current_by_its_heartbeats():
    follower = follower_of_one()

    follower.step(9_000, Heartbeat(3, 2, TERM + 1, COMMITTED, 1, 0))

    assert follower.current_at(9_000) <= 1_000


def test_a_leader_is_current_from_its_first_entry_on_as_of_its_quorums_last_answer():
    assert LoneRaft().elect().raft.current_at(50) == LONG_AGO
    assert leading().raft.current_at(50) == 0


def test_a_follower_in_step_is_current_as_of_its_leaders_last_message():
    it = follower_of_two()
    assert LoneRaft().raft.current_at(50) == LONG_AGO
    it.now = 30
    it.hear(Heartbeat(2, 1, 2, 2, 0))
    assert it.raft.current_at(50) == 30


def test_a_follower_that_lags_is_current_as_of_the_last_commit_index_that_it_has_applied():
    it = follower_of_two()
    for it.now, index, commit, expected in (
        (10, 3, 4, 0),
        (20, 4, 9, 10),
        (30, 5, 9, 10),
        (40, 6, 5, 40),
    ):
        it.hear(entries_from(index, commit=commit))
        assert it.raft.current_at(it.now) == expected
