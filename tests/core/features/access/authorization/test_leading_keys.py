"""The fast path reads a partition key only if it is one plain string."""

import pytest

from stator_core.features.access.authorization.leading_keys import (
    OF_BATCHES,
    OF_ONE_TABLE,
    UNUSUAL,
)

READERS = {
    "GetItem": lambda key: OF_ONE_TABLE["GetItem"]({"Key": key}, "pk"),
    "BatchGetItem": lambda key: OF_BATCHES["BatchGetItem"]({"Keys": [key]}, "pk"),
    "BatchWriteItem": lambda key: OF_BATCHES["BatchWriteItem"](
        [{"PutRequest": {"Item": key}}], "pk"
    ),
}


@pytest.mark.parametrize("operation", READERS)
def test_any_other_value_is_left_to_the_full_evaluation(operation):
    assert READERS[operation]({"pk": {"S": "ann"}}) == ("ann",)
    for value in ({"S": None}, {"S": "ann", "N": "1"}, {"N": "1"}):
        with pytest.raises(UNUSUAL):
            READERS[operation]({"pk": value})


def test_the_keys_of_a_batchs_deletions_count_too():
    assert OF_BATCHES["BatchWriteItem"](
        [{"DeleteRequest": {"Key": {"pk": {"S": "ann"}}}}], "pk"
    ) == ("ann",)
