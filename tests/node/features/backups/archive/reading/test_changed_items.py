"""Of an item's changes, in whatever order they come, the first old and the last new image count."""

import itertools
from contextlib import closing
from types import SimpleNamespace

import pytest

from stator_core.model.formats.change_format import Change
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
