"""What is asked for in memory is what a read of the encrypted store then reads below."""

from __future__ import annotations

import pytest

from stator_core.model.keys import keys
from stator_core.model.keys.key_format import successor
from stator_node.engine.disk_reads.misses import Walk
from stator_node.features.encryption.misses import EncryptedMisses
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import Encryption
from support.one_node import item
from support.table_bodies import active, attributes, ranged_body

TABLE = active(ranged_body(AttributeDefinitions=attributes(pk="S", sk="S")))
KEY = keys.item_key(TABLE, item())


class Below(MemoryItemStore):
    """It notes what is read, and says that everything misses."""

    def __init__(self):
        super().__init__()
        self.read, get = set(), self.get
        self.get = lambda key: self.read.add(("items", key)) or get(key)

    def cursor(self, family, start, end, *, reverse=False):
        self.read.add((family, start, end))
        return super().cursor(family, start, end, reverse=reverse)

    def of_keys(self, reads):
        return list(reads)

    def of_walk(self, walk):
        return [walk[:3]]


@pytest.mark.parametrize("has_plain", [False, True])
@pytest.mark.parametrize("end", [successor(KEY[:-1]), successor(KEY[:4])], ids=["query", "scan"])
def test_the_misses_are_of_the_stored_keys(has_plain, end):
    below = Below()
    if has_plain:
        below.write([("items", KEY[:-1], b"plain")], sync=True)
    store = Encryption()(below)
    store.write([("items", KEY + b"2", b"value")], sync=True)
    misses = EncryptedMisses(store, below)
    named = misses.of_keys([("items", KEY)]) + misses.of_walk(Walk("items", KEY, end, False, 9))

    below.read.clear()
    store.get(KEY)
    assert list(store.cursor("items", KEY, end)) == [(KEY + b"2", b"value")]

    assert set(named) == below.read
    assert len(named) == (4 if has_plain else 2)
