"""An acknowledgement or a vote leaves only when it is durable, and nothing else costs a write."""

import pytest

from stator_core.raft.messages import (
    NORMAL,
    AppendEntries,
    Entry,
    HardState,
    Heartbeat,
    RequestVote,
)
from support.raft.interaction import Environment


@pytest.fixture
def follower():
    """Replica 2 in term 2, which has applied entry 2."""
    environment = Environment()
    environment.run_block(["add-nodes 3 voters=(1,2,3)", "campaign 1", "stabilize"])
    return environment.nodes[2].running


def ready_after(raft, message):
    raft.step(0, message)
    return raft.ready()


def append_of(index):
    return AppendEntries(1, 2, 2, index - 1, 2, [Entry(index, 2, NORMAL, b"x")], 2, 0)


def test_a_repeated_append_is_acknowledged_at_once_only_after_the_write(follower):
    first, during = (ready_after(follower, append_of(3)) for _ in range(2))
    follower.persisted(0, during.number)
    after = ready_after(follower, append_of(3))

    assert (first.messages, during.messages, during.entries) == ([], [], [])
    assert (during.number, after.number) == (first.number + 1, 0)
    assert [(it.success, it.index) for it in after.messages] == [(True, 3)]
    assert during.messages_after_persistence == after.messages


def test_a_vote_is_written_first_even_if_its_term_is_durable_already(follower):
    behind = RequestVote(1, 2, 3, 1, 1, leadership_transfer=True)
    follower.persisted(0, ready_after(follower, behind).number)

    ready = ready_after(follower, RequestVote(3, 2, 3, 2, 2, leadership_transfer=True))

    assert (ready.hard_state, ready.messages) == (HardState(3, 3, 2), [])
    assert [each.vote_granted for each in ready.messages_after_persistence] == [True]


def test_the_commit_index_is_written_only_with_the_next_entries(follower):
    follower.persisted(0, ready_after(follower, append_of(3)).number)

    committing = ready_after(follower, Heartbeat(1, 2, 2, 3, 0))

    assert (committing.number, committing.hard_state, len(committing.committed)) == (0, None, 1)
    assert ready_after(follower, append_of(4)).hard_state.commit == 3


def test_a_write_under_way_does_not_release_the_acknowledgement_of_a_later_one():
    environment = Environment()
    environment.run_block(["add-nodes 3 voters=(1,2,3)", "campaign 1", "stabilize"])
    deposed = environment.nodes[1].running
    deposed.propose(0, b"lost")
    earlier = deposed.ready()

    later = ready_after(deposed, AppendEntries(2, 1, 3, 2, 2, [Entry(3, 3, NORMAL, b"")], 2, 0))

    assert [(it.success, it.index) for it in later.messages_after_persistence] == [(True, 3)]
    assert earlier.messages_after_persistence == []
    assert earlier.read_states is not later.read_states
