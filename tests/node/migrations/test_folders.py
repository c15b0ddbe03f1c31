"""A directory is migrated by one write, and a cluster's are migrated together."""

import pytest

from stator_node.engine.storage.folder import DataFolder, FolderRefused, data_folders
from stator_node.features.encryption.flags import KeySettings
from stator_node.migrations import folders, formats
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
            assert (folder.folder_id, folder.level) == (folder_id, 4)


def test_the_next_start_goes_on_after_a_write_has_failed(tmp_path):
    paths = data_folders(data := recorded(tmp_path, "three-zones"))
    (in_the_way := paths[-1] / "FORMAT.new").mkdir()
    with pytest.raises(FolderRefused, match=r"has stopped: .* the next start goes on with it"):
        migrate(data)
    assert [path for path in paths if folders.is_due(path)] == paths[-1:]

    in_the_way.rmdir()
    migrate(data)
    assert not any(map(folders.is_due, paths))


def test_a_damaged_node_does_not_stop_a_cluster_that_needs_no_migration(tmp_path):
    migrate(data := recorded(tmp_path, "three-zones"))
    flip(data / "node-1" / "FORMAT", 20)
    before = contents(data)

    migrate(data)

    assert contents(data) == before


def test_a_new_directory_needs_no_migration(tmp_path):
    open_folder(tmp_path, KeySettings()).close()

    assert not folders.is_due(tmp_path)


def test_a_refused_migration_ends_the_start(tmp_path):
    data = recorded(tmp_path, "kept-one-process-encrypted")
    with pytest.raises(CannotStart, match="is encrypted"):
        open_folder(data, KeySettings())
    with open_folder(data, KeySettings(tmp_path / "key")) as folder:
        assert folder.is_encrypted
