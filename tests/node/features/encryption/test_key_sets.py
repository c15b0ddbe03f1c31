"""A key set that cannot be unwrapped locks its own table and no other."""

from __future__ import annotations

import pytest

from stator_node.interfaces import StorageLocked
from support.encryption.keyed_folder import OWN, OWN_KEY, USUAL, USUAL_KEY, WRITES, Folder, forget


def test_a_key_that_is_away_at_the_start_locks_its_table_alone() -> None:
    folder = Folder()
    folder.keys.away.add("own")
    store = folder.start().store

    assert not folder.key_manager.refusal(OWN).briefly
    assert (folder.key_manager.refusal(USUAL), store.get(USUAL_KEY)) == (None, b"item")
    for family, key, _ in (WRITES[0], *WRITES[2:]):
        with pytest.raises(StorageLocked):
            store.get_from(family, key)
        with pytest.raises(StorageLocked):
            store.cursor(family, key[:4], key + b"\0").take(1)
        with pytest.raises(StorageLocked):
            store.write([(family, key, b"other")], sync=True)

    folder.keys.away.clear()
    folder.round()
    assert folder.key_manager.refusal(OWN) is None
    assert folder.has_all()


def test_a_table_can_be_deleted_without_its_key() -> None:
    folder = Folder()
    folder.keys.away.add("own")
    store = folder.start().store

    store.delete_range("items", OWN_KEY[:4], USUAL_KEY[:4])
    forget(store, OWN)
    folder.round()

    assert ([*store.cursor("items", b"", b"\xff")], folder.key_manager.away) == (
        [(USUAL_KEY, b"item")],
        {},
    )
