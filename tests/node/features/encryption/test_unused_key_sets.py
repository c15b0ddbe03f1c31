"""A key set is removed only when no entry needs it."""

from __future__ import annotations

import pytest

from stator_core.model.formats.change_format import change_key
from stator_node.features.encryption.data_keys import FOLDER_KEY_SET
from stator_node.features.encryption.key_manager import REMOVAL_ROUNDS
from support.encryption.keyed_folder import OWN, OWN_KEY, WRITES, Folder, forget
from support.virtual_hosts import run


@pytest.mark.parametrize(
    "family, key",
    [
        ("items", OWN_KEY),
        ("indexes", OWN_KEY),
        ("changes", change_key(OWN.identifier, 1)),
        ("expiries", OWN.identifier.to_bytes(8, "big") + bytes(8) + OWN_KEY),
        ("log", OWN.identifier.to_bytes(8, "big") + b"E" + bytes(8)),
        ("transactions", b"memo/" + OWN_KEY[:12] + b"token"),
        ("transactions", b"tombstone/" + OWN_KEY),
    ],
)
def test_a_deleted_table_s_keys_go_with_its_last_entry_once_that_is_durable(family, key) -> None:
    folder = Folder()

    def rings_left(*, is_synced: bool = True) -> set[int]:
        async def sync() -> bool:
            return is_synced

        async def rounds() -> None:
            for _ in range(REMOVAL_ROUNDS[-1]):
                await folder.key_manager.remove_unused(sync)

        run(rounds())
        return folder.wrappers().keys() - {FOLDER_KEY_SET}

    folder.store.write([(*each[:2], None) for each in WRITES], sync=True)
    assert rings_left() == {3, 4, 9}
    folder.store.write([(family, key, b"left")], sync=True)
    forget(folder.store, OWN)
    folder.start()
    assert (rings_left(), folder.store.get_from(family, key)) == ({3, 9}, b"left")

    folder.store.write([(family, key, None)], sync=False)
    assert rings_left(is_synced=False) == {3, 9}
    assert rings_left() == {9}
    folder.store.write([(family, key, b"back")], sync=True)  # as a replica that returns
    assert folder.start().store.get_from(family, key) == b"back"
