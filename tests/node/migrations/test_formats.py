"""Each FORMAT that a release wrote is read, and only by the migrations."""

import pytest

from stator_node.engine.storage.folder import DataFolder, FolderRefused, write_with_checksum
from stator_node.migrations import formats
from support.storage.earlier_folders import contents


@pytest.mark.parametrize(
    "members, is_encrypted",
    [
        ({"format": 1}, False),
        ({"format": 2}, True),
        ({"format": 3, "encrypted": False}, False),
        ({"format": 3, "encrypted": True}, True),
        ({"format": 4, "level": 2}, False),
        ({"format": 4, "level": 3, "encrypted": True}, True),
    ],
)
def test_an_earlier_format_is_read_and_left_alone(members, is_encrypted, tmp_path):
    write_with_checksum(tmp_path / "FORMAT", {"folder_id": "id", "created": 1.0} | members)
    (tmp_path / "LOCK").write_text("1\n")
    before = contents(tmp_path)

    with formats.opened(tmp_path) as folder:
        assert (folder.folder_id, folder.level, folder.is_encrypted) == ("id", 4, is_encrypted)
        with pytest.raises(FolderRefused, match="in use by process 1;"):
            DataFolder(tmp_path, create=True, now=0.0)
    with pytest.raises(FolderRefused, match="must be migrated first: start its server"):
        DataFolder(tmp_path, create=True, now=0.0)
    assert contents(tmp_path) == before
