"""Whose turn it is to send its items. `test_consumer.py` has consumers that take turns."""

import asyncio

from stator_node.engine.feeds.fill_turns import FillTurns


def test_a_target_that_holds_its_turns_holds_up_no_other():
    turns, events = FillTurns(), [asyncio.Event() for _ in range(4)]

    assert [turns.is_turn("slow", each) for each in events[:3]] == [True, True, False]
    assert turns.is_turn("other", events[3])


def test_one_that_leaves_while_it_waits_gives_nobody_a_turn():
    turns, events = FillTurns(), [asyncio.Event() for _ in range(4)]
    for each in events:
        turns.is_turn("index", each)

    turns.leave("index", events[2])
    assert (events[3].is_set(), turns.is_turn("index", events[3])) == (False, False)

    turns.leave("index", events[0])
    assert (events[3].is_set(), turns.is_turn("index", events[3])) == (True, True)
