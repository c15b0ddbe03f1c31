"""Of an item's changes, in whatever order they come, the first old and the last new image count."""

import itertools
import shutil
import sqlite3
from contextlib import closing
from types import SimpleNamespace

import pytest

from stator_core.engine.full_disk import SPARED_MEBIBYTES
from stator_core.model.formats.change_format import Change
from stator_node.features.backups.archive.reading import changed_items
from stator_node.features.backups.archive.reading.changed_items import (
    ChangedItems,
    EncryptedChangedItems,
)

A, B = bytes(12) + b"a", bytes(12) + b"b"


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_the_changes_of_one_item_become_one(is_encrypted, tmp_path):
    nonces = itertools.count(200, -1)
    cipher = SimpleNamespace(
        encrypt=lambda it: bytes([next(nonces)]) + it, decrypt=lambda it: it[1:]
    )
    items = EncryptedChangedItems(tmp_path / "file", cipher) if is_encrypted else ChangedItems(None)
    changes = [(5, B, b"", b"b"), (2, A, b"1", b"2"), (3, A, b"2", b"3"), (1, A, b"0", b"1")]

    with closing(items):
        items.note(Change(stamp, 0, *rest) for stamp, *rest in changes)

        assert list(items.between(A, B + b"0")) == [(A, b"0", b"3", 3), (B, b"", b"b", 5)]

        later = [Change(6, 0, B, b"b", b"later"), Change(7, 0, B + b"0", b"old", b"later")]
        items.note(later, only_old=True)
        found = [(each.old, each.stamp) for each in items.between(B, B + b"1")]
        assert found == [(b"", 5), (b"old", 0)]
    with pytest.raises(sqlite3.ProgrammingError, match="closed"):
        items.note([])


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_sorting_stops_before_it_fills_the_disk(is_encrypted, tmp_path, monkeypatch):
    file, cipher = tmp_path / "file", SimpleNamespace(encrypt=bytes, decrypt=bytes)
    change, free = (
        Change(1, 0, A, b"old", b"next"),
        iter([(SPARED_MEBIBYTES << 20) + reserve for reserve in (100, 99)]),
    )
    monkeypatch.setattr(changed_items, "LOOK_BYTES", 2 * len(A + b"old" + b"next"))
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=next(free)))

    with closing(ChangedItems(None)) as in_memory:
        in_memory.note([change] * 9)
    with closing(
        EncryptedChangedItems(file, cipher, lambda: 100)
        if is_encrypted
        else ChangedItems(file, lambda: 100)
    ) as items:
        items.note([change] * 5)
        with pytest.raises(OSError, match="too little room"):
            items.note([change])
    assert file.exists()
