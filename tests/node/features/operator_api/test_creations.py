"""A client's CreateTable is kept for its object, so the table never lacks its policy or key."""

import pytest

from stator_node.engine.storage.records import Records
from stator_node.features.operator_api.creations import KIND, Creations
from stator_node.memory import MemoryItemStore

BODY = {"ResourcePolicy": "policy"}


def opened(store):
    return Creations(Records(store, KIND, pytest.fail))


def test_it_stays_with_its_first_object_through_a_refusal_and_a_power_cut_until_the_table_exists():
    creations = opened(store := MemoryItemStore())
    creations.note("request", "Music", BODY)
    for uid in ("first", "second"):
        creations.bind("request", uid)
    creations.withdraw("request")
    creations.forget("Other")

    store.lose_power()
    creations = opened(store)

    assert (creations.body_of("first"), creations.body_of("second")) == (BODY, None)
    creations.forget("Music")
    assert creations.body_of("first") is None


def test_a_request_that_was_refused_without_an_object_is_forgotten():
    creations = opened(MemoryItemStore())
    creations.note("request", "Music", BODY)

    creations.withdraw("request")
    creations.bind("request", "late")

    assert creations.body_of("late") is None
