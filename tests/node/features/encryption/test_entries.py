"""Golden bytes of the entries of an encrypted folder. A change needs a new version."""

from __future__ import annotations

from pathlib import Path

from stator_node.features.encryption.key_files import FolderKeyFiles
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.store import EncryptedStore
from stator_node.memory import MemoryItemStore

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
