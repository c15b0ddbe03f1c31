"""An encrypted scratch file works as a plain one does."""

from __future__ import annotations

import random
from pathlib import Path

from stator_core.model.formats.change_format import Change, ChangeFlag
from stator_node.features.backups.archive.reading.changed_items import (
    ChangedItems,
    EncryptedChangedItems,
)
from stator_node.features.encryption.scratch import EphemeralCipher
from support.encrypted_stores import files_showing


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
