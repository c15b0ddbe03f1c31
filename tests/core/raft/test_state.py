"""What a replica keeps over a restart or a change of role, and what it must forget."""

import pytest

from stator_core.raft.membership import encode_change
from stator_core.raft.messages import (
    MEMBERSHIP,
    AppendEntries,
    Entry,
    HardState,
    Heartbeat,
    TimeoutNow,
)
from stator_core.raft.state import RELUCTANT_TIMEOUTS
from support.engine.lone_raft import (
    LoneRaft,
    change_of,
    follower_of_two,
    leading,
    voters,
)


@pytest.mark.parametrize(
    "configuration, has_change, stands",
    [
        (voters(1), False, True),
        (voters(1), True, False),
        (voters(1, outgoing=[1, 2]), False, False),
        (voters(1, 2, 3), False, False),
    ],
)
def test_a_restart_renews_the_promise_unless_there_is_surely_no_other_voter(
    configuration, has_change, stands
):
    it = LoneRaft(configuration)
    it.storage.write(
        HardState(2, 0, 1),
        [Entry(2, 2, MEMBERSHIP, encode_change(change_of("voter", 2)))] * has_change,
    )
    it.restart()
    assert it.raft.campaign(999) is stands


def test_a_restarted_replica_applies_what_is_committed_and_sends_nothing():
    it = follower_of_two()
    it.restart()
    assert (it.work(), it.raft.applied_index) == ([], 2)


def test_a_reluctant_replica_waits_three_more_timeouts():
    it = leading()
    it.draw = 400
    it.do("resign")
    it.raft.set_reluctant(True)
    assert it.raft.deadline() == 5 + 1_400 + RELUCTANT_TIMEOUTS * 1_000
    assert not it.raft.campaign(2_000) and not it.raft.lease_valid(5)


@pytest.mark.parametrize("has_committed", [True, False])
def test_nothing_of_one_leadership_reaches_into_the_next(has_committed):
    it = leading() if has_committed else LoneRaft().elect()
    it.do("read_index", "of the first term")
    it.do("propose", b"x")
    it.do("transfer_leadership", 2)
    if has_committed:
        it.acknowledge(2)
    it.do("resign")
    it.elect().acknowledge(2, 3)
    assert (it.reads, it.state.uncommitted_bytes, it.raft.lease_valid(5)) == ([], 0, True)


def test_a_quiet_leader_that_resigns_has_a_timer_again():
    it = leading(quiesce_after=1)
    it.do("resign")
    assert it.raft.deadline() == 1_005


def test_a_transfer_that_had_to_wait_is_void_under_the_next_leader():
    it = follower_of_two()
    change = Entry(3, 2, MEMBERSHIP, encode_change(change_of("learner", 4)))
    it.raft.step(0, AppendEntries(2, 1, 2, 2, 2, [change], 3, 0))
    it.raft.step(0, TimeoutNow(2, 1, 2))
    it.hear(Heartbeat(3, 1, 3, 2, 0))
    assert (it.raft.term, it.raft.leader) == (3, 3)
