"""A graph finds what a search by hand finds."""

from __future__ import annotations

import numpy as np
import pytest

from stator_core.features.vectors.condition import from_json
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_node.features.vectors.arrays import merging, parts
from support.vector_indexes.vector_parts import DISTANCES, Index, colour_of, key_of
from support.vectors import random_vectors

pytestmark = pytest.mark.usefixtures("small_limits")


@pytest.mark.parametrize("distance", DISTANCES)
def test_a_graph_finds_the_nearest_of_all_of_a_colour_and_of_some_hashes(distance):
    index = Index(distance, random_vectors(900, 8, seed=1))
    assert merging.needs_graph(index.definition, index.parts, is_at_rest=False)
    index.build()
    colour, half = {"N": "1"}, HASH_SPACE // 2
    of_colour = from_json(["=", "c", colour])

    assert index.search([1] * 8)[1] == parts.SEARCH_BREADTH  # It did not look at all.
    assert index.recall() >= 0.96
    assert index.recall(lambda name: colour_of(name) == colour, condition=of_colour) >= 0.96
    assert index.recall(lambda it: hash_of(key_of(it)) >= half, places=(half, HASH_SPACE)) >= 0.96
    assert not merging.needs_graph(index.definition, index.parts, is_at_rest=True)


@pytest.mark.parametrize("distance", DISTANCES)
def test_equal_zero_and_huge_vectors_do_not_keep_others_from_being_found(distance):
    odd = {f"{kind}-{n}": [it] * 8 for n in range(100) for kind, it in enumerate((0.0, 1, 3e38))}
    index = Index(distance, odd | random_vectors(200, 8, seed=1))
    index.build()

    for query in ([0] * 8, [1] * 8, [-3e38, 3e38] * 4):
        found, _ = index.search(query, 100)
        assert len(found) == 100
        assert np.isfinite([each.score for each in found]).all()


def scores(index, query, count, **more):
    return [each.score for each in index.search(query, count, **more)[0]]


@pytest.mark.long
@pytest.mark.parametrize("distance", DISTANCES)
def test_many_copies_of_a_vector_hide_no_other_and_are_all_found(distance):
    others = random_vectors(600, 32, seed=1)
    copied = list(others.values())[:4]
    copies = {f"copy-{number}": copied[number % 4] for number in range(800)}
    mixed = sorted((others | copies).items(), key=lambda each: key_of(each[0]))
    index, of_colour = (
        Index(distance, dict(mixed[:900]), 32),
        from_json(["=", "c", {"N": "1"}]),
    )

    def check():
        exact = Index(distance, index.vectors, 32)
        for more in ({}, {"condition": of_colour}):
            for query in [*list(others.values())[::15], copied[1], copied[2]]:
                expected = pytest.approx(scores(exact, query, 3, **more), abs=1e-5)
                assert scores(index, query, 3, **more) == expected

    index.build()
    index.write(dict(mixed[900:]))
    index.build()
    check()
    index.write(dict.fromkeys([name for name, each in mixed if each in copied][:100]))
    check()
    index, saved = Index(distance, index.vectors, 32), index.saved()
    assert index.build(saved) <= len(copied)
    check()
