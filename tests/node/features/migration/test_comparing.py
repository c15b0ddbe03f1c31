"""What a comparison makes of the items that differ at its first look."""

import math
from types import SimpleNamespace

import pytest

from simulation.migration.hard_service import TABLE, key_of
from stator_node.features.migration import comparing
from stator_node.features.migration.items import Reader
from support.migration.modelled_migration import endpoints, in_virtual_time

POOL = SimpleNamespace(map=map)


def scanned(world, repairer=None):
    """The target lacks item 1, has another item 2, and alone has item 3."""
    for number in (0, 1, 2):
        world.put(number)
    world.target.items = {0: world.source.items[0], 2: key_of(2), 3: key_of(3)}
    source, target = endpoints(world)
    table = source.table(TABLE)
    made = comparing.Comparison(Reader(source, table), Reader(target, table), POOL, 2, repairer)
    made.step(60, -math.inf)
    return made


def completed(comparison):
    for _ in range(5):
        comparison.step(60, math.inf)
    assert comparison.tally.is_complete
    return str(comparison.tally)


@pytest.mark.parametrize("suspects_max", [1, 100])
@in_virtual_time
def test_a_difference_counts_only_once_the_stream_has_passed_it(world, monkeypatch, suspects_max):
    monkeypatch.setattr(comparing, "SUSPECTS_MAX", suspects_max)
    comparison = scanned(world)
    comparison.step(60, world.source.now() - 60)
    assert (comparison.tally.differences, comparison.tally.is_complete) == (0, False)

    assert completed(comparison) == "3 items compared: 3 differ"


@in_virtual_time
def test_a_late_item_is_equal_and_one_that_was_written_again_is_not_judged(world):
    comparison = scanned(world)
    world.target.write(1, world.source.items[1])
    world.put(2)

    assert completed(comparison) == "3 items compared: 1 differ, but 1 changed and were not judged"


@in_virtual_time
def test_a_repair_that_does_not_hold_is_a_difference_and_is_not_repeated(world):
    comparison = scanned(world, repairer=SimpleNamespace(apply=lambda _: None))

    assert completed(comparison) == "3 items compared: 3 differ, 3 repaired"
