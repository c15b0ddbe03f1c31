"""Many writes, to a server that throttles or fails."""

import asyncio

import pytest

from stator_node.features.console.client.api import Away, Refused
from stator_node.features.console.items.bulk import REQUESTS_AT_ONCE, Bulk
from support.console.console_items import SCHEMA, named


def test_what_is_throttled_or_left_over_is_sent_again():
    written, calls = [], []

    async def api(operation, **request):
        calls.append(writes := request["RequestItems"]["Things"])
        if len(calls) == 1:
            raise Refused(operation, "ProvisionedThroughputExceededException", "", {}, 400)
        written.extend(each["PutRequest"]["Item"] for each in writes[:20])
        return {"UnprocessedItems": {"Things": writes[20:]}}

    asyncio.run((job := Bulk(api, SCHEMA)).put(named(25)))

    assert (written, job.done, job.is_throttled) == (named(25), 25, True)


def test_after_a_problem_nothing_is_begun_and_the_count_is_right():
    calls = []

    async def api(operation, **request):
        calls.append(request)
        number = len(calls)
        await asyncio.sleep(0)
        if number == 20:
            raise Away("It is away.")
        return {}

    with pytest.raises(Away):
        asyncio.run((job := Bulk(api, SCHEMA)).put_new(named(1000)))

    assert job.done + 1 == len(calls) < 20 + REQUESTS_AT_ONCE


def test_large_items_go_in_small_batches():
    sizes = []

    async def api(operation, **request):
        sizes.append(len(request["RequestItems"]["Things"]))
        return {}

    asyncio.run(Bulk(api, SCHEMA).put(named(7, text={"S": "a" * 400_000})))

    assert sizes == [3, 3, 1]
