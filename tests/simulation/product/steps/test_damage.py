"""A step waits for every repair that the product can make, and for no other."""

import pytest

from simulation.product.steps.damage import awaits_repair
from stator_core.model.formats import item_format

KEY = b"key"
SOUND, RESIZED = (item_format.encode(KEY, b"{}", size, 1) for size in (5, 6))


@pytest.mark.parametrize("wrong, awaited", [(RESIZED, [1, 2]), (SOUND + b" ", [1, 2, 3])])
def test_only_a_valid_item_that_all_copies_share_is_beyond_repair(wrong, awaited):
    for holders in range(4):
        stores = [{KEY: wrong}] * holders + [{KEY: SOUND}] * (3 - holders)
        assert awaits_repair([(KEY, wrong)], stores) == (holders in awaited)


def test_a_node_that_is_down_may_have_any_damage():
    assert awaits_repair([(KEY, RESIZED)], [{}, {}, None])
    assert not awaits_repair([], [{}, {}, None])
