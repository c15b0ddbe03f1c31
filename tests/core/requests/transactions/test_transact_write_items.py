"""What a token remembers of a request, and the answer's item collections."""

from __future__ import annotations

import orjson

from stator_core.requests.transactions.actions import Written
from support.requests.transaction_bodies import item, parsed, put


def token(**members):
    return parsed(put(item(pk="a", n=1)), ClientRequestToken="t", **members).token("1")


def test_the_digests_are_those_that_earlier_versions_have_stored():
    assert token().name.hex() == "2278bb8c5e9a351c8e8f03fab62eb77e"
    assert token().fingerprint.hex() == "e548f9f7e0677804ab2d77e46a7592a9"


def test_total_after_indexes_is_another_request():
    assert token(ReturnConsumedCapacity="TOTAL") != token(ReturnConsumedCapacity="INDEXES")


def test_an_item_collection_is_told_once_at_its_last_size():
    sizes = [
        {"ItemCollectionKey": item(pk=pk), "SizeEstimateRangeGB": [low, low + 1]}
        for pk, low in (("a", 0), ("b", 0), ("a", 1))
    ]
    puts = (put(item(pk=pk, sk=sk), "Indexed") for pk, sk in ("a1", "b1", "a2"))
    request = parsed(put(item(pk="a")), *puts, ReturnItemCollectionMetrics="SIZE")

    answer = request.answer(Written([{}, *({"ItemCollectionMetrics": each} for each in sizes)]))

    assert orjson.loads(answer) == {"ItemCollectionMetrics": {"Indexed": [sizes[2], sizes[1]]}}


def test_without_a_local_index_there_are_no_metrics():
    request = parsed(put(item(pk="a")), ReturnItemCollectionMetrics="SIZE")

    assert request.answer(Written([{}])) == b"{}"
