"""The vector of a search, as it is pasted or as an item has it."""

import pytest

from stator_node.features.console.items.vector_searches import of_item, pasted
from stator_node.features.console.web.visit import BadInput
from stator_node.item_files.schemas import VectorIndex
from support.vectors import vector

INDEX = VectorIndex("near", "ACTIVE", "v", 3, "COSINE", ())


def test_a_pasted_vector_may_have_lines_and_exponents():
    assert pasted(" [1.50,\r\n\t-2e-3, 0]\r\n", INDEX) == vector(1.5, -0.002, 0)


@pytest.mark.parametrize(
    "text, words, line",
    [
        (" ", "The vector is missing", 0),
        ("[1,\n0,]", "Remove this last comma", 2),
        ("[1, 0]", "must have 3 numbers, not 2", 0),
        ('[1, 0, "0"]', "must be a list of numbers", 0),
        ("[[1, 0, 0]]", "must be a list of numbers", 0),
        ("[1,\n0,\nNaN]", '"NaN" is no number', 3),
        ("[1, 0, 1e99]", "no 32-bit float holds", 0),
        pytest.param("1" * 1_100_000, "far more than 3 numbers", 0, id="a megabyte"),
    ],
)
def test_what_is_no_vector_of_the_index_is_refused(text, words, line):
    with pytest.raises(BadInput, match=words) as refused:
        pasted(text, INDEX)

    assert (refused.value.field, refused.value.line) == ("vector", line)


def test_an_item_older_than_the_index_may_have_a_vector_that_does_not_fit():
    with pytest.raises(BadInput, match='"v" must have 3 numbers, not 1'):
        of_item({"v": vector(1)}, INDEX)
