"""Golden bytes of all that an encrypted folder stores. A change needs a new version."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from stator_core.model.formats.change_format import Change, ChangeFlag
from stator_node.features.backups.archive.reading.changed_items import (
    ChangedItems,
    EncryptedChangedItems,
)
from stator_node.features.encryption import data_keys
from stator_node.features.encryption.key_files import FolderKeyFiles, KeyRecord
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.key_sources.key_source import Wrapped
from stator_node.features.encryption.scratch import EphemeralCipher
from stator_node.features.encryption.store import EncryptedStore
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import files_showing

KEY = bytes.fromhex("000000031778b8769288cf35") + b"Ann\0\1Song"
ENTRIES = [
    ("items", KEY, b"item"),
    ("indexes", KEY[:12] + b"\0\0\0\4" + KEY[12:], b"entry"),
    ("expiries", bytes(16) + KEY, b"end"),
    ("transactions", b"lock/" + KEY, b"lock"),
    ("meta", b"identifiers", b"next"),
    ("changes", bytes(16), b"change"),
    ("log", bytes(8) + b"H", b"state"),
]
SHELF = {
    "3": (
        '{"version": 1, "key": null, "key_version": "", "secret": "Af/////5OmLniUfdekY2FC'
        'fDTLY307Ysj6HJ4logi8gfAnG0B9z7P9iRrpnBAacPUYu7Et9389jaL8kiO94ClBdjLGYpaeaYJA==",'
        ' "crc32": 1289397088}\n'
    ),
    "4294967295": (
        '{"version": 1, "key": "", "key_version": "02d449a31fbb267c", "secret": "Ytqi25Rj'
        'hceX9sW08kJyt/3HvO/LaR+AEno1n6kOTIX5Wej3MW+y/DSHrBhYGQgMP80hmvdGIzX4W7In", "crc3'
        '2": 3059991139}\n'
    ),
}
SEALED = [
    (
        "items",
        (
            "ffffffffffffffff000000031778b8769288cf350016ca6b36b7cdd8c2c08d50a527444b624ebfec"
            "300cb2c4536f6e67"
        ),
        (
            "01000000030001020304050607000102030405060708090a0b6df151cbf948a7248194a5f5a55f24"
            "473f90c421"
        ),
    ),
    (
        "indexes",
        (
            "ffffffffffffffff000000031778b8769288cf35001a63decf9148a0eb9c44182ee40b3389aa92f0"
            "ca633d4b164699ca536f6e67"
        ),
        (
            "01000000030001020304050607000102030405060708090a0b61eb40d4cc4bd760d263e097ae4b55"
            "5c8c2c364992"
        ),
    ),
    (
        "expiries",
        (
            "ffffffffffffffff00000000000000000000000000000000000000031778b8769288cf350016ca6b"
            "36b7cdd8c2c08d50a527444b624ebfec300cb2c4536f6e67"
        ),
        (
            "01000000030001020304050607000102030405060708090a0b61eb5013e2e255adbf7d82817efc18"
            "5130ad70"
        ),
    ),
    (
        "transactions",
        (
            "ffffffffffffffff6c6f636b2f000000031778b8769288cf350016ca6b36b7cdd8c2c08d50a52744"
            "4b624ebfec300cb2c4536f6e67"
        ),
        (
            "01000000030001020304050607000102030405060708090a0b68ea57cd4efc58fb9d7b93bd8956a6"
            "1975a49656"
        ),
    ),
    (
        "meta",
        "ffffffffffffffff6964656e74696669657273",
        (
            "01ffffffff0001020304050607000102030405060708090a0b94b552001eae17844aa44f9668fc81"
            "9278fb68fd"
        ),
    ),
    (
        "changes",
        "ffffffffffffffff00000000000000000000000000000000",
        (
            "01ffffffff0001020304050607000102030405060708090a0b99b84b1a71cf1697962a3cd2f21309"
            "7fcee6d40b8805"
        ),
    ),
    (
        "log",
        "ffffffffffffffff000000000000000048",
        (
            "01ffffffff0001020304050607000102030405060708090a0b89a44b0073604b695e71940f6f5aab"
            "6c46ba3f7f72"
        ),
    ),
]


def counting(size: int) -> bytes:
    return bytes(range(size))


def golden_store(folder: Path, below: MemoryItemStore) -> EncryptedStore:
    (folder / "key").write_text("11" * 32)
    (folder / "keys").mkdir()
    for name, line in SHELF.items():
        (folder / "keys" / name).write_text(line)
    return EncryptedStore(
        below, DataKeySets(FolderKeyFiles(folder), FileKeySource(folder / "key"), counting)
    )


def test_golden_entries_are_read_and_written(tmp_path: Path) -> None:
    below = MemoryItemStore()
    golden = [(family, bytes.fromhex(key), bytes.fromhex(value)) for family, key, value in SEALED]
    below.write(golden, sync=True)
    store = golden_store(tmp_path, below)

    assert [(of, *each) for of, _, _ in ENTRIES for each in store.cursor(of, b"", b"z")] == ENTRIES
    for entry in ENTRIES:  # Each draws the same nonce.
        store.write([entry], sync=True)
    assert [
        (of, *it) for of, _, _ in ENTRIES for it in below.cursor(of, b"", b"\xff" * 9)
    ] == golden


def test_golden_line_of_a_key_file(tmp_path: Path) -> None:
    FolderKeyFiles(tmp_path).put(3, KeyRecord("own", Wrapped("v1", b"text")))

    assert (tmp_path / "keys" / "3").read_text() == (
        '{"version": 1, "key": "own", "key_version": "v1", '
        '"secret": "dGV4dA==", "crc32": 416261081}\n'
    )


def test_a_data_key_gives_way_to_another_and_still_opens(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(data_keys, "ENCRYPTIONS_MAX", 3)
    sealing = data_keys.DataKeySet(3, bytes(32))

    encrypted = [sealing.encrypt(b"value", b"place") for _ in range(7)]

    assert len({each[: data_keys.NONCE_AT] for each in encrypted}) == 3
    assert len({each[data_keys.NONCE_AT : data_keys.TEXT_AT] for each in encrypted}) == 7
    assert {data_keys.DataKeySet(3, bytes(32)).decrypt(each, b"place") for each in encrypted} == {
        b"value"
    }


def test_a_scratch_file_sorts_changes_alike_and_shows_none(tmp_path: Path) -> None:
    chance = random.Random(1)
    keys = [bytes(11) + b"%d" % (at % 3) + b"hidden%d" % at for at in range(40)]
    changes = [
        Change(at, ChangeFlag(0), chance.choice(keys), b"hidden%d" % at, b"hidden" * (at % 2))
        for at in chance.sample(range(200), 200)
    ]
    plain, veiled = (
        ChangedItems(None),
        EncryptedChangedItems(tmp_path / "changes", EphemeralCipher()),
    )

    for each in (plain, veiled):
        each.note(changes)
    veiled._database.commit()

    for bounds in ((b"", b"\xff" * 5), (keys[3], keys[8]), (keys[1][:12], keys[2][:12])):
        assert [*veiled.between(*bounds)] == [*plain.between(*bounds)] != []
    assert files_showing(tmp_path, "hidden") == []
    plain.close()
    veiled.close()


def test_a_second_thread_may_encrypt_while_the_first_derives_the_data_key(monkeypatch):
    def interrupted(key):
        monkeypatch.undo()
        encrypted.append(cipher.encrypt(b"second"))
        return data_keys.AESGCM(key)

    cipher, encrypted = EphemeralCipher(), []
    monkeypatch.setattr(data_keys, "AESGCM", interrupted)
    encrypted.append(cipher.encrypt(b"first"))

    assert [*map(cipher.decrypt, encrypted)] == [b"second", b"first"]
