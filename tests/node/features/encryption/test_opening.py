"""Which files of keys `stator local` makes and moves when it opens its folder."""

import pytest

from stator_node.cli import commands
from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.storage.folder import DataFolder, FolderRefused
from stator_node.features.encryption.opening import of_local


def open_with(data, key):
    settings = commands.parse(["local", f"--folder={data}", f"--encryption-key={key}"])
    with DataFolder(data, create=True, now=0) as folder:
        return of_local(folder, settings)[1]


def test_the_archives_key_moves_only_beside_a_key_that_opens_the_folder(tmp_path):
    data = tmp_path / "data"
    open_with(data, tmp_path / "right")
    make_keys(tmp_path / "wrong")
    make_keys(within := data / "archive-keys")
    secret = within.read_bytes()

    with pytest.raises(FolderRefused, match="cannot be opened with this key"):
        open_with(data, tmp_path / "wrong")
    assert within.exists() and not (tmp_path / "wrong-archive").exists()

    moved = open_with(data, tmp_path / "right").store.keys
    assert (moved.name, moved.read_bytes(), within.exists()) == ("right-archive", secret, False)
