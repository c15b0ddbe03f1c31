"""Which parameter a question mark takes."""

from __future__ import annotations

from support.requests.statements import request
from support.requests.transaction_bodies import item


def test_parameters_go_by_the_order_of_the_text():
    _, first = request("UPDATE Music SET a = ? WHERE pk = ?", "one", "two")
    _, second = request("FROM Music WHERE pk = ? SET a = ?", "one", "two")

    assert (first["Key"], second["Key"]) == (item(pk="two"), item(pk="one"))
