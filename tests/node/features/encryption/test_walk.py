"""A walk over encrypted entries keeps their order, and hides no damage."""

from __future__ import annotations

import pytest

from stator_core.model.formats.log_format import entry_key
from stator_node.features.encryption import key_layout
from stator_node.interfaces import StorageDamaged, StorageFailed, StorageLocked
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import Encryption
from support.storage.stored_keys import END, IN_ITEMS

pytestmark = pytest.mark.usefixtures("small_steps")


def test_partition_keys_of_one_hash_keep_their_order(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(key_layout, "xxh3_64_digest", lambda _: bytes(8))
    keys = [bytes(12) + b"%d\0\1%02d" % (key, at) for key in range(9) for at in range(20)]
    encrypted = Encryption()(MemoryItemStore())

    encrypted.write([("items", key, b"") for key in keys], sync=False)

    assert [key for key, _ in encrypted.cursor("items", keys[7], keys[-7])] == keys[7:-7]
    assert [key for key, _ in encrypted.cursor("items", b"", END, reverse=True)] == keys[::-1]


def test_a_walk_that_has_met_damage_does_not_seem_to_end() -> None:
    below = MemoryItemStore()
    encrypted = Encryption()(below)
    encrypted.write([("items", IN_ITEMS[0], b"1")], sync=True)
    ((stored, value),) = below.cursor("items", b"", END)
    below.write([("items", stored[:25] + b"?" + stored[26:], value)], sync=True)
    cursor = encrypted.cursor("items", b"", END)

    for _ in range(2):
        with pytest.raises(StorageFailed, match="is not what was sealed"):
            cursor.take(1)


def test_items_whose_data_key_is_gone_are_not_taken_for_absent() -> None:
    below, sealing = MemoryItemStore(), Encryption()
    sealing(below).write([("items", IN_ITEMS[0], b"1")], sync=True)

    del sealing.key_files[1]

    with pytest.raises(StorageDamaged, match="keys/1 is missing"):
        sealing(below)


def test_a_walk_in_stored_order_tells_of_damage() -> None:
    below = MemoryItemStore()
    encrypted = Encryption()(below)
    encrypted.write([("changes", entry_key(1, index), b"1") for index in range(3)], sync=True)
    assert len(encrypted.cursor("changes", b"", END).take(9)) == 3
    _, (stored, value), (_, others) = below.cursor("changes", b"", END)

    for wrong in (others, value[:14], value[:-1]):
        below.write([("changes", stored, wrong)], sync=False)
        with pytest.raises(StorageDamaged):
            encrypted.cursor("changes", b"", END).take(9)


@pytest.mark.parametrize("family", ["items", "indexes"])
@pytest.mark.parametrize("first, behind", [(7, 13), (7, 153), (27, 180), (0, 30)])
def test_a_part_of_a_hash_is_deleted_by_ranges_also_among_colliding_keys(
    monkeypatch, family, first, behind
):
    monkeypatch.setattr(key_layout, "xxh3_64_digest", lambda _: bytes(8))
    keys = [bytes(12) + b"%d\0\1%02d" % (key, at) for key in range(9) for at in range(20)]
    encrypted = Encryption()(MemoryItemStore())
    encrypted.write([(family, key, b"") for key in keys], sync=False)
    monkeypatch.setattr(encrypted, "write", None)  # Gigabytes must not be deleted key by key.

    encrypted.delete_range(family, keys[first], [*keys, END][behind])

    assert [key for key, _ in encrypted.cursor(family, b"", END)] == keys[:first] + keys[behind:]


def test_a_part_of_a_hash_is_deleted_while_its_key_is_away(monkeypatch):
    monkeypatch.setattr(key_layout, "xxh3_64_digest", lambda _: bytes(8))
    keys = [bytes(12) + b"OPEN\0\1%02d" % at for at in range(20)]
    encrypted = Encryption()(MemoryItemStore())
    encrypted.write([("items", key, b"") for key in keys], sync=False)

    def locked(*_):
        raise StorageLocked("the key is disabled")

    with monkeypatch.context() as patch:
        patch.setattr(encrypted.entries, "collection", locked)
        encrypted.delete_range("items", keys[5], keys[15])

    assert [key for key, _ in encrypted.cursor("items", b"", END)] == keys[:5] + keys[15:]
