"""A cut at a key is offered only where it halves the bytes, or halves the traffic lastingly."""

import itertools
import random

import pytest

from stator_core.model.keys.bounds import bound_key, bound_of
from stator_core.model.keys.key_cuts import CANDIDATES_MAX, ByteCuts, TrafficCuts


def key(number, place=5):
    return bound_key(3, (place, b"OPEN\0\1%09d" % number))


def offered(count):
    cuts = ByteCuts()
    for number in range(1, count):
        cuts.offer(number, key(number - 1), key(number))
    return cuts


def test_bytes_are_halved_with_a_bounded_number_of_candidates():
    cuts = offered(50_000)

    assert bound_of(key(24_500)) < cuts.cut(50_000, 0) < bound_of(key(25_500))
    assert len(cuts._candidates) <= CANDIDATES_MAX


@pytest.mark.parametrize("before, is_cut", [(24, True), (25, False), (75, False), (76, True)])
def test_a_cut_between_hashes_is_preferred_if_it_is_even_enough(before, is_cut):
    assert (offered(100).cut(100, before) is not None) == is_cut


def test_one_entry_or_a_border_of_two_hashes_is_no_cut_at_a_key():
    cuts = ByteCuts()
    assert cuts.cut(100, 0) is None
    cuts.offer(50, key(1), key(1, place=6))
    assert cuts.cut(100, 0) is None


def cuts_of(keys, each_window=1_000):
    cuts, found = TrafficCuts(), []
    for _ in range(3):
        for each in itertools.islice(keys, each_window):
            cuts.note(each)
        cuts.end_window()
        found.append(cuts.cut)
    return found


def test_traffic_all_over_the_sort_keys_is_halved_from_the_second_window_on():
    chance = random.Random(1)
    first, *later = cuts_of(key(chance.randrange(1_000)) for _ in itertools.count())

    assert first is None
    assert all(bound_of(key(400)) < each < bound_of(key(600)) for each in later)


@pytest.mark.parametrize(
    "number_at",
    [
        pytest.param(lambda at: at, id="rising"),
        pytest.param(lambda at: at + at * 7919 % 300, id="rising, from several senders"),
        pytest.param(lambda at: 10_000 - at, id="falling"),
        pytest.param(lambda at: 7, id="one key"),
        pytest.param(lambda at: at % 1_000 if at % 5 == 0 else 500, id="mostly one key"),
    ],
)
def test_traffic_that_no_cut_would_divide_gets_none(number_at):
    assert cuts_of(key(number_at(at)) for at in itertools.count()) == [None] * 3


def test_a_few_requests_prove_nothing():
    assert cuts_of((key(at % 10) for at in itertools.count()), each_window=19) == [None] * 3
