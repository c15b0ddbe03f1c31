"""A control store gets each step once, and a new one gets none."""

import pytest

from stator_node.memory import MemoryItemStore
from stator_node.migrations import control_records
from stator_node.migrations.steps import CONTROL_STEPS


def counting(store):
    yield [("meta", b"runs", (store.get_from("meta", b"runs") or b"") + b"|")]


@pytest.fixture
def add_step(monkeypatch):
    return lambda name: monkeypatch.setitem(CONTROL_STEPS, name, f"{__name__}:counting")


@pytest.mark.parametrize("marks", [[], [("meta", b"copy-of", b"")]])
def test_a_new_store_needs_only_the_steps_that_are_added_later(marks, add_step):
    add_step("first")
    (store := MemoryItemStore()).write(marks, sync=True)
    control_records.migrate(store)
    control_records.migrate(store)
    assert store.get_from("meta", b"runs") is None

    add_step("second")
    for _ in range(2):
        control_records.migrate(store)
        assert store.get_from("meta", b"runs") == b"|"


def test_a_store_without_the_record_gets_every_step(add_step):
    add_step("first")
    add_step("second")
    (store := MemoryItemStore()).write([("meta", b"runs", b"")], sync=True)

    control_records.migrate(store)

    assert store.get_from("meta", b"runs") == b"||"


def test_the_store_of_a_newer_version_is_refused(add_step, monkeypatch):
    add_step("newer")
    control_records.migrate(store := MemoryItemStore())
    monkeypatch.undo()

    with pytest.raises(ValueError, match=r"does not know \(newer\). Use the version that wrote"):
        control_records.migrate(store)
