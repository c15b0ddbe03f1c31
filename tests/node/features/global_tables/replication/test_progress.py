"""A peer counts as filled only when every hash has been reported on, for the present round."""

import pytest

from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.replication import Peer
from stator_node.features.global_tables.replication.progress import Progress, link_state
from support.global_tables.agreements import MUSIC

PEER = Peer("east", "east:1", "id", round=2)
LOW = Progress(MUSIC.identifier, PEER.consumer_name, 0, 99, True, 5.0, 1, None)
HIGH = LOW._replace(first=100, last=HASH_SPACE - 1, lag_seconds=2.0, pending=2, trouble="slow")


def test_the_reports_of_all_partitions_add_up():
    assert link_state([HIGH, LOW], MUSIC, PEER) == (True, True, 5.0, 3, "slow")


@pytest.mark.parametrize(
    "change",
    [
        {"first": 101},
        {"last": HASH_SPACE - 2},
        {"identifier": 99},
        {"consumer_name": f"{PEER.feed_name}1"},
    ],
)
def test_a_gap_of_one_hash_or_a_report_on_something_else_leaves_it_unheard(change):
    state = link_state([LOW, HIGH._replace(**change)], MUSIC, PEER)

    assert (state.is_heard, state.is_filled) == (False, False)


def test_of_two_leaders_of_the_same_hashes_both_must_say_filled():
    state = link_state([LOW, HIGH, LOW._replace(first=1, last=9, is_filled=False)], MUSIC, PEER)

    assert (state.is_heard, state.is_filled) == (True, False)
