"""The checker of global tables takes either of two concurrent writes, and nothing else."""

from __future__ import annotations

import pytest

from simulation.histories.last_writer_checker import Write, check_item
from simulation.promise import PromiseBroken


def answered(region, value, at, **more):
    """Clocks are up to five seconds off."""
    return Write(region, value, at, at - 5, ended=at + 1, latest=at + 6, is_kept=True, **more)


FIRST = answered("west", "a", 0)


@pytest.mark.parametrize(
    "second, allowed",
    [
        (answered("east", "b", 2), {"a", "b"}),
        (answered("east", "b", 2, replaced="a"), {"b"}),
        (answered("west", "b", 2), {"b"}),
        (answered("east", None, 20), {None}),
        (answered("east", "b", 20, expires=True), {None}),
        (Write("west", "b", 20, 15), {"a", "b"}),
    ],
)
def test_an_item_ends_as_a_last_write_left_it(second, allowed):
    for value in allowed:
        check_item("k", [FIRST, second], value, {})
    for value in {"a", "b", None} - allowed:
        with pytest.raises(PromiseBroken):
            check_item("k", [FIRST, second], value, {})


@pytest.mark.parametrize(
    "records, fault",
    [
        ([(None, "b"), ("b", None), (None, "b")], "a double"),
        ([(None, "c"), ("c", "b")], "nobody wrote"),
        ([(None, "b"), ("b", "a")], "out of order"),
        ([("a", "b")], "a gap"),
        ([], "a gap"),
    ],
)
def test_a_wrong_stream_is_found(records, fault):
    with pytest.raises(PromiseBroken, match=fault):
        check_item("k", [FIRST, answered("west", "b", 2)], "b", {"east": records})
