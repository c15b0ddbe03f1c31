"""Which ranges have lost their majority."""

from dataclasses import replace

import pytest

from core.features.quorum_recovery.surveys import HIGH, LOW, MUSIC, replica, surveys
from stator_core.engine.partitions.descriptor import WHOLE_SPACE
from stator_core.features.quorum_recovery.losses import Losses
from stator_core.features.quorum_recovery.survey import Condition, Survey


def lost(found):
    return [
        (loss.range, loss.survivor and loss.survivor.node_id)
        for loss in Losses(found).of(MUSIC.identifier)
    ]


@pytest.mark.parametrize("nodes, expected", [("ab", []), ("a", [(WHOLE_SPACE, "a")])])
def test_two_of_three_are_a_majority(nodes, expected):
    assert lost(surveys(*map(replica, nodes))) == expected


def test_a_rewound_node_has_no_vote():
    first, second = surveys(replica("a"), replica("b", seconds=50, is_rewound=True))

    assert lost([first, replace(second, is_rewound=True)]) == [(WHOLE_SPACE, "a")]


def test_a_voter_that_has_yet_to_get_its_replica_votes_but_one_that_destroyed_it_does_not():
    held = surveys(replica("a"), members={"x": {"zone": "z"}})

    assert lost([*held, Survey("b")]) == []
    assert lost([*held, Survey("b", tombstones={1: 2})]) == [(WHOLE_SPACE, "a")]


def test_a_gap_is_a_loss_only_if_two_nodes_are_lost():
    half = [replica(node_id, hashes=LOW) for node_id in "ab"]

    assert lost(surveys(*half)) == []
    assert lost(surveys(*half, members={"x": {"zone": "z"}})) == [(HIGH, None)]
    assert lost(surveys(*half, members={"x": {"zone": "z"}}, excluded=("x",))) == []


def test_a_member_that_missed_a_split_will_have_the_child():
    assert lost(surveys(replica("a", hashes=LOW, epoch=2), replica("b"))) == []


def test_a_replica_that_a_snapshot_was_replacing_is_no_survivor():
    assert lost(surveys(replica("a", condition=Condition.PARTIAL))) == [(WHOLE_SPACE, None)]
