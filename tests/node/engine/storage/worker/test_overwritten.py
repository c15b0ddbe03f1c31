"""With the old values that were kept, a later view reads as the store was, or else is not used."""

import random
from itertools import chain

import pytest

from stator_node.engine.storage.worker.overwritten import (
    DELETED_ENTRIES_MAX,
    WatchedItemStore,
    as_it_was,
)
from stator_node.interfaces import StorageDamaged
from stator_node.memory import MemoryItemStore

RANGES = [("items", b"10", b"30"), ("items", b"50", b"70"), ("changes", b"", b"40")]


def change(store, chance):
    def place():
        return chance.choice(("items", "changes", "indexes")), b"%02d" % chance.randrange(80)

    if chance.random() < 0.1:
        family, start = place()
        store.delete_range(family, start, b"%02d" % (int(start) + chance.randrange(20)))
    else:
        batch = [(*place(), chance.choice((None, b"", chance.randbytes(2)))) for _ in range(5)]
        chance.choice((store.write, store.offer))(batch, sync=False)


@pytest.mark.parametrize("seed", range(10))
def test_whatever_is_written_a_range_reads_as_it_was(seed):
    store, chance = WatchedItemStore(MemoryItemStore()), random.Random(seed)
    for _ in range(100):
        change(store, chance)
    before = [list(store.cursor(*each)) for each in RANGES]

    with store.watch(RANGES) as overwritten:
        for _ in range(40):
            change(store, chance)
        old_values = overwritten.hand_over()

    assert [list(store.cursor(*each)) for each in RANGES] != before
    assert [list(chain(*as_it_was(store, each, old_values))) for each in RANGES] == before
    assert "indexes" not in old_values


def test_a_large_deletion_is_not_read():
    store = WatchedItemStore(MemoryItemStore())
    store.write([("items", b"1%05d" % n, b"") for n in range(DELETED_ENTRIES_MAX + 1)], sync=False)

    with store.watch(RANGES) as overwritten:
        store.delete_range("items", b"", b"9")

        assert overwritten.hand_over() is None


def test_a_write_succeeds_though_the_old_value_cannot_be_read():
    class Damaged(MemoryItemStore):
        def get_from(self, family, key):
            raise StorageDamaged("Corruption")

    store = WatchedItemStore(Damaged())

    with store.watch(RANGES) as overwritten:
        store.write([("items", b"20", b"new")], sync=False)

        assert overwritten.hand_over() is None
    assert list(store.cursor(*RANGES[0])) == [(b"20", b"new")]


def test_old_values_are_put_back_between_slices_and_no_slice_is_empty():
    store, walked = WatchedItemStore(MemoryItemStore()), ("items", b"", b"9")
    store.write([("items", b"%03d" % n, b"old") for n in range(200, 700)], sync=False)
    before = list(store.cursor(*walked))

    with store.watch([walked]) as overwritten:
        store.write([("items", b"%03d" % n, b"new") for n in (*range(100), 299)], sync=False)
        store.write([("items", b"%03d" % n, None) for n in (300, 699)], sync=False)
        found = list(as_it_was(store, walked, overwritten.hand_over()))

    assert all(found) and list(chain(*found)) == before
