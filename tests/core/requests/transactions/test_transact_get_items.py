"""TransactGetItems ignores what only a write has, and passes stored JSON on as it is."""

from __future__ import annotations

from stator_core.requests.transactions.transact_get_items import parse
from support.requests.transaction_bodies import body, get, item, never_foreign


def test_members_of_writes_are_ignored():
    odd = get(item(pk="a"), ExpressionAttributeValues={}) | {"Put": 1}

    request = parse(body(odd, ClientRequestToken=1, ReturnItemCollectionMetrics="X"), never_foreign)

    assert request == parse(body(get(item(pk="a"))), never_foreign)


def test_a_whole_item_is_not_decoded():
    request = parse(body(get(item(pk="a")), get(item(pk="b"))), never_foreign)

    assert request.answer([None, (b"as stored", 3)]) == b'{"Responses":[{},{"Item":as stored}]}'
