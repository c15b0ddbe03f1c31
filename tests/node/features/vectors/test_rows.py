"""The codes and fingerprints that stand for an entry in memory and in saved graphs."""

import pytest

from stator_core.model.tables.table import KeyAttribute, VectorDefinition
from stator_node.features.vectors.rows import code_of, fingerprint

INDEX = VectorDefinition("v", 1, "COSINE", (KeyAttribute("price", "N"),))
ENTRY = {"v": {"S": "1"}, "price": {"N": "2"}}


def test_all_numbers_are_in_order_within_64_bits_and_above_what_is_no_number():
    numbers = "-9.9e125", "-1", "-1e-130", "0", "1e-130", "1", "9.9e125"

    codes = [code_of(each, "N") for each in (None, {"S": "1"}, *({"N": it} for it in numbers))]

    assert codes == sorted(set(codes))
    assert codes[-1] < 2**64


@pytest.mark.parametrize(
    "key, change, stays",
    [
        (b"a", {"other": {"N": "3"}}, True),
        (b"a", {"price": {"N": "3"}}, False),
        (b"a", {"v": {"S": "3"}}, False),
        (b"b", {}, False),
    ],
)
def test_a_fingerprint_changes_with_whatever_a_search_depends_on(key, change, stays):
    assert (fingerprint(INDEX, key, ENTRY | change) == fingerprint(INDEX, b"a", ENTRY)) == stays
