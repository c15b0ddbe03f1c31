"""The server sends a batch's unprocessed items again, since clients cannot."""

from __future__ import annotations

import orjson
import pytest

from stator_core.errors import ProvisionedThroughputExceededException, ResourceNotFoundException
from stator_core.features.cache.dax.stream import Method
from support.dax_wire import request, split

BATCH = Method.BatchWriteItem, {"Simple": [b"a", None, b"b", None, b"c", None]}, {3: 1}


def one_at_a_time(done, then=()):
    """After the first, it raises the errors of `then`."""
    errors = iter(then)

    def answer(body, caller):
        if done and (error := next(errors, None)):
            raise error
        first, *left = body["RequestItems"]["Simple"]
        done.append(first["DeleteRequest"]["Key"]["pk"]["S"])
        units = [{"TableName": "Simple", "CapacityUnits": 1.0}]
        unprocessed = {"Simple": left} if left else {}
        return orjson.dumps({"UnprocessedItems": unprocessed, "ConsumedCapacity": units})

    return answer


def test_each_item_is_written_once_and_the_units_add_up(gateway):
    throttled = [ProvisionedThroughputExceededException()] * 2
    gateway.instead["BatchWriteItem"] = one_at_a_time(done := [], throttled)

    codes, unprocessed, [units], _ = gateway.connect().exchange(request(*BATCH))

    assert (codes, unprocessed, split(units)[:2], done) == ([], {}, ["Simple", 3.0], [*"abc"])


@pytest.mark.parametrize(
    "error", [ProvisionedThroughputExceededException(), ResourceNotFoundException("gone")]
)
def test_a_batch_that_cannot_be_finished_says_so_and_is_not_repeated(gateway, error):
    gateway.instead["BatchWriteItem"] = one_at_a_time([], [error] * 1_000)

    refused = gateway.connect().refusal(*BATCH)

    assert (refused.codes, refused.name) == ([3], error.name())
    assert refused.message.startswith("Some items of the batch were written")
