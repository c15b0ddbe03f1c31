"""Which of a vector's faults is named."""

import pytest

from stator_core.errors import ValidationException
from stator_core.model.keys.vector_rules import check_vector
from support.table_bodies import active, create_body
from support.vectors import vector_index

INDEX = active(create_body(VectorIndexes=[vector_index(dimensions=2)])).index("near")
LARGE, TOO_LARGE = {"N": "-34" + "0" * 37}, {"N": "-35" + "0" * 37}


def test_the_range_is_that_of_32_bits_and_a_tiny_number_is_within_it():
    check_vector(INDEX, {"L": [LARGE, {"N": "0." + "0" * 99 + "1"}]})
    with pytest.raises(ValidationException, match=r"v\[1\].* beyond that range"):
        check_vector(INDEX, {"L": [LARGE, TOO_LARGE]})


@pytest.mark.parametrize(
    "elements, words",
    [
        ([LARGE, {"NULL": True}, TOO_LARGE], r"v\[1\].* Actual: NULL"),
        ([TOO_LARGE], r"v\[0\]"),
        ([], "Expected: 2, Actual: 0"),
    ],
)
def test_the_first_wrong_element_is_named_before_a_wrong_size(elements, words):
    with pytest.raises(ValidationException, match=words):
        check_vector(INDEX, {"L": elements})
