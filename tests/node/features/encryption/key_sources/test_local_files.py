"""Which files of keys `stator local` makes, moves, and does not make."""

from __future__ import annotations

from dataclasses import replace

import pytest

from stator_node.cli.commands import parse
from stator_node.engine.object_store.keyring import make_keys, read_keys
from stator_node.engine.object_store.settings import beside
from stator_node.engine.storage.folder import FolderRefused
from stator_node.features.encryption.key_sources.local_files import archive_apart, provide_key


def test_a_missing_key_is_made_for_its_owner_alone_and_one_that_is_there_stays(tmp_path):
    provide_key(tmp_path / "data", key := tmp_path / "key")

    assert (key.stat().st_mode & 0o777, len(read_keys(key))) == (0o600, 1)
    key.write_text("")
    provide_key(tmp_path / "data", key)
    assert key.read_text() == ""


@pytest.mark.parametrize("within", ["", "control", "node-2"])
def test_no_key_is_made_for_a_folder_that_is_encrypted(tmp_path, within):
    (tmp_path / "data" / within / "keys").mkdir(parents=True)
    (tmp_path / "data" / within / "keys" / "4294967295").touch()

    with pytest.raises(FolderRefused, match="none is made"):
        provide_key(tmp_path / "data", tmp_path / "key")
    assert not (tmp_path / "key").exists()


def test_a_key_in_the_data_folder_is_warned_of(tmp_path, caplog):
    provide_key(tmp_path, tmp_path / "key")

    assert "whoever has the directory has this key" in caplog.text


def test_the_archives_keys_of_two_folders_move_beside_their_one_key(tmp_path):
    keys = {}
    for folder in (tmp_path / "east", tmp_path / "west"):
        make_keys(folder / "archive-keys")
        keys |= read_keys(folder / "archive-keys")
        store = archive_apart(folder, tmp_path / "key", beside(folder))

        assert store.keys == tmp_path / "key-archive"
        assert list(folder.iterdir()) == []
    assert list(read_keys(store.keys).items()) == list(keys.items())
    assert store.keys.stat().st_mode & 0o777 == 0o600


def test_the_archives_key_stays_if_it_cannot_move(tmp_path):
    make_keys(tmp_path / "data" / "archive-keys")
    (tmp_path / "key-archive").write_text("no key")

    with pytest.raises(FolderRefused, match="name it with --archive-keys"):
        archive_apart(tmp_path / "data", tmp_path / "key", beside(tmp_path / "data"))
    assert read_keys(tmp_path / "data" / "archive-keys")


def test_with_a_kms_alone_the_archives_keys_must_be_named(tmp_path, capsys):
    named = replace(beside(tmp_path / "data"), keys=tmp_path / "mine", makes_keys=False)

    assert archive_apart(tmp_path / "data", None, named) == named
    with pytest.raises(SystemExit):
        parse(["local", "--kms-socket=kms.sock"])
    assert "needs --archive-keys" in capsys.readouterr().err
