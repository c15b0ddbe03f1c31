"""A directory gets each step once, also one that was added after its migration."""

import pytest

from stator_node.engine.storage.folder import DataFolder, FolderRefused, data_folders
from stator_node.features.encryption.flags import KeySettings
from stator_node.migrations import folders, formats
from stator_node.migrations.steps import FOLDER_STEPS
from stator_node.processes.process import open_folder
from stator_node.roles.role import CannotStart
from support.storage.damaged_files import flip
from support.storage.earlier_folders import contents, recorded


def migrate(data):
    folders.migrate(data_folders(data), KeySettings())


def test_all_directories_reach_level_4_and_keep_their_ids(tmp_path):
    paths = data_folders(data := recorded(tmp_path, "three-zones"))
    ids = [formats.unlocked(path).folder_id for path in paths]

    migrate(data)

    for path, folder_id in zip(paths, ids, strict=True):
        with DataFolder(path, create=False, now=0.0) as folder:
            assert (folder.folder_id, folder.level, folder.steps) == (folder_id, 4, [*FOLDER_STEPS])


def test_a_step_that_is_added_later_runs_once_and_resumes_after_a_failure(tmp_path, monkeypatch):
    migrate(data := recorded(tmp_path))
    monkeypatch.setitem(FOLDER_STEPS, "later", "os:rmdir")  # It fails: the directory has files.
    with pytest.raises(FolderRefused, match=r"has stopped: .* the next start goes on with it"):
        migrate(data)
    with pytest.raises(FolderRefused, match="was interrupted: start its server"):
        DataFolder(data, create=False, now=0.0)

    monkeypatch.setitem(FOLDER_STEPS, "later", "os:listdir")
    migrate(data)
    assert formats.unlocked(data).steps[-1] == "later"

    monkeypatch.setitem(FOLDER_STEPS, "later", "os:rmdir")
    migrate(data)
    DataFolder(data, create=False, now=0.0).close()


def test_a_damaged_node_does_not_stop_a_cluster_that_needs_no_migration(tmp_path):
    migrate(data := recorded(tmp_path, "three-zones"))
    flip(data / "node-1" / "FORMAT", 20)
    before = contents(data)

    migrate(data)

    assert contents(data) == before


def test_a_new_directory_needs_no_step(tmp_path, monkeypatch):
    monkeypatch.setitem(FOLDER_STEPS, "failing", "os:rmdir")
    open_folder(tmp_path, KeySettings()).close()

    assert not folders.is_due(tmp_path)


def test_a_refused_migration_ends_the_start(tmp_path):
    data = recorded(tmp_path, "kept-one-process-encrypted")
    with pytest.raises(CannotStart, match="is encrypted"):
        open_folder(data, KeySettings())
    with open_folder(data, KeySettings(tmp_path / "key")) as folder:
        assert folder.is_encrypted
