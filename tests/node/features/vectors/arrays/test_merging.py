"""Merges lose no row, and saved links spare a build."""

from __future__ import annotations

import random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_node.features.vectors.arrays import merging
from stator_node.features.vectors.arrays.graph import Graph
from support.vector_indexes.vector_parts import DISTANCES, FEW, Index
from support.vectors import random_vectors

pytestmark = pytest.mark.usefixtures("small_limits")


NAMES = st.sampled_from("abcdefgh")
WRITES = st.dictionaries(NAMES, st.none() | st.lists(st.integers(-2, 2), min_size=1, max_size=1))


@given(st.lists(WRITES | st.sampled_from(["begin", "end"]), max_size=30))
def test_each_key_is_there_once_as_last_written_whatever_is_merged_meanwhile(steps):
    index, merged = Index(dimensions=1), None
    for step in steps:
        if step == "begin" and merged is None and index.parts:
            merged = merging.joined(merging.to_join(index.parts) or index.parts[:2])
        elif step == "end" and merged is not None:
            index.parts, merged = merged.as_now(index.parts), None
        elif isinstance(step, dict):
            index.write(step)
        found = sorted((each.key[12:].decode(), each.score) for each in index.search([-9])[0])
        assert found == sorted((name, each + 9) for name, (each,) in index.vectors.items())


def test_single_writes_leave_few_parts():
    index = Index()
    for name, each in random_vectors(300, 8, seed=1).items():
        index.write({name: each})
        if some := merging.to_join(index.parts):
            index.parts = merging.joined(some).as_now(index.parts)
        assert len(index.parts) <= 12


@pytest.mark.parametrize("left", [0, 5])
def test_the_memory_of_deleted_rows_is_given_back(left):
    index = Index(vectors=random_vectors(FEW, 8, seed=1))
    index.write(dict.fromkeys(list(index.vectors)[left:]))
    if some := merging.to_join(index.parts):
        index.parts = merging.joined(some).as_now(index.parts)

    assert (sum(map(len, index.parts)), merging.to_join(index.parts)) == (left, [])


def test_a_graph_grows_and_is_built_anew_when_a_quarter_has_gone():
    index = Index(vectors=random_vectors(400, 8, seed=1))
    index.build()
    index.write(random_vectors(40, 8, seed=2) | dict.fromkeys(list(index.vectors)[:20]))
    assert not merging.needs_graph(index.definition, index.parts, is_at_rest=False)
    assert merging.needs_graph(index.definition, index.parts, is_at_rest=True)
    merged = index.graphed()
    index.write(dict.fromkeys(list(index.vectors)[::10]))  # while it was built
    index.parts = merged.as_now(index.parts)

    assert (merged.linked, len(index.parts), index.recall()) == (40, 1, 1)
    index.write(dict.fromkeys(list(index.vectors)[:100]))
    assert merging.needs_graph(index.definition, index.parts, is_at_rest=False)
    assert (index.build(), index.recall()) == (len(index.vectors), 1)
    index.write(dict.fromkeys(list(index.vectors)[FEW:]))
    index.build()
    assert (index.parts[0].graph, index.recall()) == (None, 1)


@pytest.mark.parametrize("distance", DISTANCES)
def test_saved_links_spare_the_build_of_all_that_is_still_there(distance):
    before = Index(distance, random_vectors(600, 8, seed=1))
    before.build()
    before.write(dict.fromkeys(list(before.vectors)[:30]))
    changed = dict(zip(before.vectors, random_vectors(40, 8, seed=2).values(), strict=False))
    now = list((before.vectors | changed | random_vectors(25, 8, seed=3)).items())
    random.Random(1).shuffle(now)
    after = Index(distance, dict(now[:200]))
    after.write(dict(now[200:]))

    assert after.build(before.saved()) == 40 + 25
    assert after.parts[0].graph.lost == 30 + 40
    assert after.recall() >= 0.96


def test_a_build_never_moves_its_vectors_which_would_need_their_memory_once_more(monkeypatch):
    places, add = set(), Graph.add

    def noting(graph, vectors, some, run_step):
        for row in some:
            add(graph, vectors, np.array([row]), run_step)
            places.add(graph.vectors().ctypes.data)

    monkeypatch.setattr(Graph, "add", noting)
    index, saved = Index(), None
    for seed in (1, 2, 3):  # a new graph, one that grows, and a saved one that grows
        index.write(random_vectors(100 * seed**2, 8, seed))
        places.clear()
        assert (index.build(saved), len(places)) == (100 * seed**2, 1)
        if seed == 2:
            index, saved = Index(vectors=index.vectors), index.saved()


def test_links_of_other_vectors_are_not_used():
    before, after = (Index(vectors=random_vectors(100, 8, seed)) for seed in (1, 2))
    before.build()

    assert after.build(before.saved()) == 100
