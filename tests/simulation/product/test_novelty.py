"""The search favours plans whose pairs of steps it has seldom met."""

from collections import Counter

from simulation.product.novelty import favouring_new_pairs, promised_pairs
from simulation.product.plan import Plan, Step


def plan_of(*kinds, regions=(3,)):
    return Plan(1, regions, steps=tuple(Step(each, 1) for each in kinds))


SPLIT, MERGE = plan_of("split", "crash"), plan_of("merge", "crash")


def test_steps_pair_with_their_near_neighbours_and_their_aims():
    steps = Step("split", 1), Step("crash", 2, aim="split"), Step("merge", 3, pause=3.5)

    assert promised_pairs(Plan(1, (3,), steps=steps)) == {("crash", "split"), ("crash", "(split)")}


def test_a_pair_that_has_met_in_either_order_gives_way():
    for met in ("split", "crash"), ("crash", "split"):
        assert [*favouring_new_pairs([SPLIT, MERGE], Counter([met]), 2)] == [MERGE]


def test_a_pair_that_never_meets_is_not_tried_for_ever():
    assert [*favouring_new_pairs([SPLIT, MERGE] * 2, Counter(), 2)] == [SPLIT, MERGE]


def test_a_small_world_does_not_compete_with_a_large_one():
    small = plan_of("crash", regions=(1,))

    assert [*favouring_new_pairs([small, SPLIT] * 2, Counter(), 2)] == [small, SPLIT]
