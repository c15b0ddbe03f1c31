"""A directory's level counts only once it is written, and never falls."""

import asyncio

import pytest

from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.interfaces import StorageFailed


def test_a_level_that_cannot_be_written_does_not_hold(tmp_path):
    with DataFolder(tmp_path, create=True, now=0.0) as folder:
        level = StoredLevel(folder.level, folder.mark_level)
        (tmp_path / "FORMAT.new").mkdir()
        with pytest.raises(StorageFailed, match="FORMAT"):
            asyncio.run(level.raise_to(5))
        assert (level.number, folder.level) == (4, 4)

        (tmp_path / "FORMAT.new").rmdir()
        for wanted in (5, 4):
            asyncio.run(level.raise_to(wanted))
            assert (level.number, folder.level) == (5, 5)
