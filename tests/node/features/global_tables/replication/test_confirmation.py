"""A peer is asked only while the sweep needs it, and its answer counts for one setting."""

import math
from types import SimpleNamespace

from stator_node.features.global_tables.replication.confirmation import Confirmation


def test_an_answer_counts_only_for_its_setting_and_ends_the_questions():
    confirmation = Confirmation(SimpleNamespace(monotonic=lambda: 0))
    assert (confirmation.want(7), confirmation.seconds_to_ask()) == (0, 0)

    confirmation.note_confirmed(7, sent_at=100)

    assert confirmation.seconds_to_ask() == math.inf
    assert (confirmation.want(7), confirmation.want(8)) == (100, 0)
    assert confirmation.seconds_to_ask() == 1


def test_an_obstacle_is_reported_once_it_has_lasted():
    confirmation = Confirmation(clock := SimpleNamespace(monotonic=lambda: 0))
    confirmation.want(7)
    confirmation.note_obstacle("It is away")
    assert confirmation.problem() is None

    clock.monotonic = lambda: 6
    assert confirmation.problem().startswith("It is away. Time to live waits")
