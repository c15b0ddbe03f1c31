"""Parts, graphs and their merges give what a search by hand gives; saved links come back."""

from __future__ import annotations

import random
import subprocess
import sys
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.vectors.condition import from_json
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_core.model.tables.table import KeyAttribute, VectorDefinition
from stator_core.model.values.vector import packed
from stator_node.features.vectors import rows
from stator_node.features.vectors.arrays import links, merging, parts
from stator_node.features.vectors.arrays.graph import Graph
from support.vectors import nearest_by_hand, random_vectors

DISTANCES = ("COSINE", "DOT_PRODUCT", "EUCLIDEAN")
COLOURS = 3
FEW = 50  # are searched exactly in these tests


@pytest.fixture(autouse=True, scope="module")
def small_limits():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(parts, "EXACT_ROWS", FEW)
        patch.setattr(parts, "EXACT_BYTES", 0)
        patch.setattr(parts, "ROWS_PER_BREADTH", 0)
        yield


def digits(elements):
    return ",".join(map(str, elements))


def key_of(name):
    return bytes(4) + rows.key_digest(name.encode()).to_bytes(8) + name.encode()


def colour_of(name):
    return {"N": str(rows.key_digest(name.encode()) % COLOURS)}


class Index:
    """Parts, and the vectors that they should have."""

    def __init__(self, distance="EUCLIDEAN", vectors=None, dimensions=8):
        self.definition = VectorDefinition("v", dimensions, distance, (KeyAttribute("c", "N"),))
        self.parts, self.vectors = [], {}
        self.write(vectors or {})

    def write(self, vectors):
        """None removes one."""
        changes = {
            key_of(name): each
            and rows.row_of(
                self.definition, key_of(name), {"v": {"S": digits(each)}, "c": colour_of(name)}
            )
            for name, each in vectors.items()
        }
        if changes:
            self.parts = parts.changed(self.definition, self.parts, changes)
        self.vectors = {name: it for name, it in (self.vectors | vectors).items() if it}

    def graphed(self, saved=None):
        return merging.with_graph(self.definition, self.parts, lambda: saved, lambda step: step())

    def build(self, saved=None):
        merged = self.graphed(saved)
        self.parts = merged.as_now(self.parts)
        return merged.linked

    def saved(self):
        return links.decode(links.encode(merging.links_of(self.parts[0])))

    def search(self, query, count=10, **more):
        wanted = parts.Wanted(packed(digits(query)), count, **more)
        return parts.search(self.definition, self.parts, wanted)

    def recall(self, is_selected=lambda name: True, **more):
        selected = {name: it for name, it in self.vectors.items() if is_selected(name)}
        hits = 0
        for query in random_vectors(5, 8, seed=99).values():
            found = [each.key[12:].decode() for each in self.search(query, **more)[0]]
            assert len(set(found)) == 10
            assert set(found) <= selected.keys()
            hits += len({*found} & {*nearest_by_hand(self.definition.distance, selected, query)})
        return hits / 50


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


@pytest.mark.parametrize("distance", DISTANCES)
def test_a_graph_finds_the_nearest_of_all_of_a_colour_and_of_some_hashes(distance):
    index = Index(distance, random_vectors(900, 8, seed=1))
    assert merging.needs_graph(index.definition, index.parts, is_at_rest=False)
    index.build()
    colour, half = {"N": "1"}, HASH_SPACE // 2
    of_colour = from_json({"c": colour})

    assert index.search([1] * 8)[1] == parts.SEARCH_BREADTH  # It did not look at all.
    assert index.recall() >= 0.96
    assert index.recall(lambda name: colour_of(name) == colour, condition=of_colour) >= 0.96
    assert index.recall(lambda it: hash_of(key_of(it)) >= half, places=(half, HASH_SPACE)) >= 0.96
    assert not merging.needs_graph(index.definition, index.parts, is_at_rest=True)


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
        from_json({"c": {"N": "1"}}),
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


TWO_NODES = links.Links(
    np.array([7, 9], np.uint64),
    np.array([1, 2], np.int32),
    np.array([[first] + [-1] * 15 for first in (1, -1, 0, -1, -1)], np.int32),
    lost=3,
)


def test_the_bytes_of_version_1():
    rows_ = "".join(
        first + "ff" * 60 for first in ("01000000", "ff" * 4, "00" * 4, *["ff" * 4] * 2)
    )
    header = "010000001000000002000000000000000300000000000000"
    nodes = "070000000000000009000000000000000100000002000000"

    assert links.encode(TWO_NODES).hex() == "91aa7abcc8b0d306" + header + nodes + rows_


def test_every_cut_and_every_flipped_bit_is_noticed():
    whole = links.encode(TWO_NODES)
    for at in range(len(whole)):
        for damaged in (whole[:at], whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :]):
            with pytest.raises(links.LinksDamaged):
                links.decode(damaged)


@pytest.mark.parametrize("row, neighbour", [(0, 2), (0, -2), (4, 0)])
def test_a_link_that_leads_nowhere_is_refused_despite_its_checksum(row, neighbour):
    neighbours = TWO_NODES.neighbours.copy()
    neighbours[row, 0] = neighbour

    with pytest.raises(links.LinksDamaged, match="do not fit"):
        links.decode(links.encode(replace(TWO_NODES, neighbours=neighbours)))


@pytest.mark.long
def test_without_faiss_no_graph_is_wanted_and_a_search_is_exact():
    program = """if True:
        import sys
        sys.modules["faiss"] = None
        import numpy as np
        from stator_core.model.tables.table import VectorDefinition
        from stator_core.model.values.vector import packed
        from stator_node.features.vectors.arrays import merging, parts

        definition, numbers = VectorDefinition("v", 1, "EUCLIDEAN"), np.arange(2000)
        facts = np.repeat(numbers.astype(np.uint64)[:, None], 4, axis=1)
        held = [parts.Part.of(numbers.astype(object), facts, numbers.astype(np.float32)[:, None])]
        parts.EXACT_BYTES = 0
        assert not merging.needs_graph(definition, held, is_at_rest=True)
        found, examined = parts.search(definition, held, parts.Wanted(packed("7.1"), 2))
        assert ([each.key for each in found], examined) == ([7, 8], 2000)
    """
    subprocess.run([sys.executable, "-c", program], check=True)
