"""A condition on the columns of rows: it agrees with the entries, and keeps a graph's recall."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.vectors.condition import from_json, matches
from stator_core.model.tables.table import KeyAttribute, VectorDefinition
from stator_core.model.values.vector import packed
from stator_node.features.vectors import rows
from stator_node.features.vectors.arrays import merging, parts
from stator_node.features.vectors.arrays.filters import meeting
from support.vectors import nearest_by_hand, random_vectors

INDEX = VectorDefinition("v", 8, "EUCLIDEAN", (KeyAttribute("n", "N"), KeyAttribute("s", "S")))
DIGITS = "-9.9E+125 -20 -1E-130 0 1E-130 0.5 20 20.000000000000001 20.00000000000001 9.9E+125"
NUMBERS = [{"N": each} for each in DIGITS.split()]
TEXTS = [{"S": "a"}, {"S": "20"}]
ENTRIES = [
    {"v": {"S": "1"}} | ({"n": number} if number else {}) | ({"s": text} if text else {})
    for number in (*NUMBERS, TEXTS[1], None)
    for text in (*TEXTS, None)
]
FACTS = np.array([rows.row_of(INDEX, bytes(13), each).facts for each in ENTRIES], np.uint64)


def lists(operators, *operands):
    return st.tuples(st.sampled_from(operators.split()), *operands)


N, S = (st.just("n"), st.sampled_from(NUMBERS)), (st.just("s"), st.sampled_from(TEXTS))
CONDITIONS = st.recursive(
    lists("= <> < <= > >=", *N)
    | lists("IN BETWEEN", *N, N[1])
    | lists("= <> IN", *S)
    | lists("attribute_exists attribute_not_exists", st.sampled_from("ns")),
    lambda inner: lists("NOT", inner) | lists("AND OR", inner, inner),
    max_leaves=3,
)


@given(CONDITIONS.map(from_json))
def test_rows_meet_a_condition_where_their_entries_do(condition):
    assert meeting(condition, INDEX, FACTS).tolist() == [matches(condition, e) for e in ENTRIES]


def digits(elements):
    return ",".join(map(str, elements))


@pytest.fixture(scope="module")
def graphed():
    """3,000 vectors in a graph. Each has its own number as `n`."""
    vectors = dict(enumerate(random_vectors(3000, 8, seed=1).values()))
    entries = {n: {"v": {"S": digits(each)}, "n": {"N": str(n)}} for n, each in vectors.items()}
    changes = {n.to_bytes(13): rows.row_of(INDEX, n.to_bytes(13), e) for n, e in entries.items()}
    plain = parts.changed(INDEX, [], changes)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(parts, "EXACT_ROWS", 50)
        patch.setattr(parts, "EXACT_BYTES", 0)
        yield vectors, merging.with_graph(INDEX, plain, lambda: None, lambda it: it()).as_now(plain)


@pytest.mark.long
@pytest.mark.parametrize(
    "condition, selected, by_graph",
    [
        (["<>", "n", {"N": "7"}], {*range(3000)} - {7}, True),
        (["NOT", [">=", "n", {"N": "1500"}]], range(1500), True),
        (["BETWEEN", "n", {"N": "100"}, {"N": "399"}], range(100, 400), False),
        (["OR", ["<", "n", {"N": "9"}], ["IN", "n", {"N": "70"}]], [*range(9), 70], False),
    ],
)
def test_a_narrow_condition_has_the_recall_of_a_wide_one(graphed, condition, selected, by_graph):
    vectors, held = graphed
    hits = 0
    for query in random_vectors(5, 8, seed=2).values():
        wanted = parts.Wanted(packed(digits(query)), 10, from_json(condition))
        found, examined = parts.search(INDEX, held, wanted)
        nearest = nearest_by_hand("EUCLIDEAN", {n: vectors[n] for n in selected}, query)
        hits += len({int.from_bytes(each.key) for each in found} & {*nearest})
        assert (examined < len(selected)) == by_graph
    assert hits >= (49 if by_graph else 50)
