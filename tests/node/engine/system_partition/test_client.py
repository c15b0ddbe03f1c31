"""When a supervisor counts the system partition as reachable."""

from functools import partial
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.candidates import Candidate
from stator_core.engine.system_partition.head import Head
from stator_core.engine.system_partition.records import Section, first_state
from stator_core.errors import InternalServerError
from stator_node.engine.system_partition import messages
from stator_node.engine.system_partition.client import (
    ANSWER_SECONDS,
    AWAY,
    CatalogPage,
    StoreAway,
    SystemClient,
)
from support.engine.scripted_calls import ScriptedCalls
from support.virtual_hosts import in_virtual_time


@pytest.mark.parametrize(
    "voters, linked, has_majority",
    [("abc", "ab", True), ("abc", "ad", False), ("ab", "a", False), ("", "abc", False)],
)
def test_it_needs_links_to_more_than_half_of_the_voters(voters, linked, has_majority):
    partition = first_state(tuple(voters)).descriptor if voters else None
    links = SimpleNamespace(is_up=linked.__contains__)
    view = SimpleNamespace(links=links, partition_of=lambda *_: partition)

    assert SystemClient(SimpleNamespace(view=view)).has_majority() is has_majority
    assert not SystemClient(SimpleNamespace(view=view)).has_majority(without="a")


@in_virtual_time
async def test_a_candidate_is_sent_as_json_and_the_answers_are_understood():
    key, own = records.stored_key(b"job/1"), Candidate("own", nodes=frozenset("a"))
    told = {"head": Head().to_json(), "is_free": True, "renewals": 3, "next": None}
    told |= {"candidates": [], "gateway_waits": False, "is_whole": True}
    calls = ScriptedCalls(
        lambda *_: messages.encode(told, [("items", key, records.stored_value(key, b"value"))])
    )
    calls.view.links = SimpleNamespace(grace_seconds=0.0)
    calls.send = partial(calls.send, is_write=False)

    assert await SystemClient(calls).lease(candidate=own) == (Head(), True, 3, [], False)
    assert messages.decode(calls.sent[0][2])[0]["candidate"] == own.to_json()
    assert (await SystemClient(calls).page(Section.RECORDS)).records == {b"job/1": b"value"}
    page = await SystemClient(calls).catalog("1.2")
    assert page == CatalogPage("", {b"job/1": b"value"}, None, is_whole=True)
    assert messages.decode(calls.sent[-1][2])[0] == {"known": "1.2", "start": ""}


@in_virtual_time
async def test_a_starved_cluster_gets_more_time_before_the_store_counts_as_away():
    async def send(*_, seconds):
        waited.append(seconds)
        raise InternalServerError("no answer")

    view, waited = SimpleNamespace(links=SimpleNamespace(grace_seconds=5.0)), []

    with pytest.raises(StoreAway, match=AWAY):
        await SystemClient(SimpleNamespace(view=view, send=send)).lease()

    assert waited == [ANSWER_SECONDS + 10]
