"""Who takes part in a configuration, and the numbers that logs store."""

from stator_core.raft.messages import MEMBERSHIP, NORMAL, Configuration


def test_outgoing_voters_still_vote_and_learners_only_get_the_log():
    joint = Configuration(
        voters=frozenset({1}),
        voters_outgoing=frozenset({2, 3}),
        learners=frozenset({4}),
        learners_next=frozenset({3}),
    )

    assert [replica for replica in range(6) if joint.votes(replica)] == [1, 2, 3]
    assert joint.members == {1, 2, 3, 4}


def test_the_stored_kinds_of_entries_keep_their_numbers():
    assert (NORMAL, MEMBERSHIP) == (0, 1)
