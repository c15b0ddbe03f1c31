"""What the operator declares is kept."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.operator_api.access import put_access
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.memory import ManualClock, MemoryItemStore


def book_of(store):
    return AccountStore(store, print, ManualClock(), "111122223333")


def put(store, members):
    return asyncio.run(put_access(book_of(store), OperatorRequest("PUT", ("access",), {}, members)))


def test_the_next_supervisor_has_it_without_the_operator():
    store = MemoryItemStore()

    answer = put(store, {"declared": {"users": {"ann": {}, "bob": {"groups": ["gone"]}}}})

    assert [(each["name"], each["reason"]) for each in answer["problems"]] == [("bob", "Missing")]
    assert sorted(book_of(store).account.users) == ["ann", "bob"]


@pytest.mark.parametrize("members", [{}, {"declared": []}, {"declared": {"people": {}}}])
def test_what_is_malformed_replaces_nothing(members):
    store = MemoryItemStore()
    put(store, {"declared": {"users": {"ann": {}}}})

    with pytest.raises(Refused):
        put(store, members)

    assert list(book_of(store).account.users) == ["ann"]
