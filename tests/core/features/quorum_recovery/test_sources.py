"""Which replica each range is read from."""

from core.features.quorum_recovery.surveys import HIGH, LOW, MUSIC, replica
from stator_core.features.quorum_recovery import sources
from stator_core.features.quorum_recovery.survey import Condition


def sources_of(*replicas):
    return sources.sources_of(MUSIC.identifier, replicas)


def read_from(*replicas):
    """For each range, the nodes with the newest log, and those that may stand in."""
    return [
        tuple("".join(held.node_id for held in some) for some in (source.newest, source.older))
        for source in sources_of(*replicas)
    ]


def test_the_later_term_beats_the_longer_log():
    stale = replica("a", log_end=(1, 50), seconds=200)

    assert read_from(stale, replica("b", log_end=(2, 9)), replica("c", log_end=(2, 9))) == [
        ("bc", "a")
    ]


def test_a_child_beats_the_parent_that_missed_its_split():
    parent, child = replica("a", log_end=(5, 99)), replica("b", 2, hashes=HIGH, epoch=2)

    assert read_from(parent, child) == [("a", ""), ("b", "a")]


def test_a_longer_log_wins_although_it_has_not_applied_the_split():
    applied = replica("a", hashes=LOW, epoch=2, log_end=(1, 11))

    assert read_from(applied, replica("b", log_end=(1, 12))) == [("b", "a"), ("b", "")]


def test_a_merged_partition_beats_its_frozen_half():
    frozen = replica("a", 2, hashes=HIGH, epoch=2, log_end=(9, 9))

    assert read_from(frozen, replica("b", epoch=3)) == [("b", ""), ("b", "a")]


def test_what_is_partial_or_lacks_its_key_leaves_a_gap():
    partial = replica("a", hashes=LOW, condition=Condition.PARTIAL)
    keyless = replica("b", hashes=LOW, condition=Condition.KEYLESS)

    assert read_from(partial, keyless, replica("c", 2, hashes=HIGH)) == [("", ""), ("c", "")]


def test_the_terms_of_a_rewound_volume_count_for_nothing():
    forked = replica("a", log_end=(7, 99), seconds=50, is_rewound=True)

    assert read_from(forked, replica("b")) == [("b", "a")]


def test_only_a_returned_replica_with_later_writes_overtakes_the_copy():
    read = sources_of(replica("a"))

    def is_overtaken(**members):
        return sources.has_later_writes(sources_of(replica("a"), replica("b", **members)), read)

    assert is_overtaken(log_end=(1, 11), seconds=101)
    assert not is_overtaken(log_end=(2, 11))  # It has only been elected.
    assert not is_overtaken(log_end=(1, 9), seconds=99)
