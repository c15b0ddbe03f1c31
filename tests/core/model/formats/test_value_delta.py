"""A delta gives back its value, and is small for a change record of its base."""

import random

import pytest

from stator_core.model.formats import value_delta


@pytest.mark.parametrize("seed", range(20))
def test_any_edited_value_is_decoded_again(seed):
    chance = random.Random(seed)
    base = chance.randbytes(chance.choice((0, 7, 5_000))) * chance.choice((1, 10))
    value = bytearray(base * chance.randrange(3))
    for _ in range(chance.randrange(4)):
        start = chance.randint(0, len(value))
        value[start : start + chance.randrange(3_000)] = chance.randbytes(chance.randrange(3_000))
    assert value_delta.decode(base, value_delta.encode(base, bytes(value))) == value


def test_both_images_of_an_item_that_changed_at_its_ends_take_a_tenth_of_it():
    text = random.Random(1).randbytes(300_000)
    old, new = b"9" + text + b"monday", b"10" + text + b"tuesday"
    delta = value_delta.encode(b"header" + new, b"k" * 3_000 + old + new + b"commit time")
    assert len(delta) < 30_000


@pytest.mark.parametrize("delta", ["000000", "00000002 00000003", "ffffffff 00000002 61"])
def test_a_piece_that_is_cut_short_or_out_of_bounds_is_refused(delta):
    with pytest.raises(ValueError, match="delta"):
        value_delta.decode(b"base", bytes.fromhex(delta))
