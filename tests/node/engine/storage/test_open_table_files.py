"""A table file is opened once for many reads, and is not kept for long."""

from __future__ import annotations

import os
import threading
import weakref
from pathlib import Path

import pytest

from stator_node import open_files
from stator_node.engine.storage.open_table_files import OpenTableFiles

pytestmark = pytest.mark.skipif(not hasattr(os, "posix_fadvise"), reason="only Linux uses it")


@pytest.fixture
def timers(monkeypatch):
    """The functions of the timers that were started."""
    started = []
    monkeypatch.setattr(threading.Timer, "start", lambda timer: started.append(timer.function))
    return started


def test_a_file_is_kept_until_its_time_is_over_and_its_last_reader_is_done(tmp_path, timers):
    (path := tmp_path / "000001.sst").write_bytes(b"blocks")
    files = OpenTableFiles()
    file = files.get(str(path))
    path.unlink()
    assert files.get(str(path)) is file

    timers.pop()()
    descriptor = file.descriptor
    assert os.pread(descriptor, 6, 0) == b"blocks"
    inode = os.fstat(descriptor).st_ino
    del file
    same_number = Path(f"/proc/self/fd/{descriptor}")  # Another thread may have it by now.
    assert not same_number.exists() or same_number.stat().st_ino != inode
    with pytest.raises(FileNotFoundError):
        files.get(str(path))


def test_only_so_many_are_kept_and_each_period_has_one_timer(tmp_path, timers, monkeypatch):
    monkeypatch.setattr(open_files, "table_files_max", lambda: 2)
    files, paths = OpenTableFiles(), [tmp_path / name for name in "abc"]
    for _ in range(2):
        for path in paths:
            path.touch()
        opened = [weakref.ref(files.get(str(path))) for path in paths]

        assert [each() is not None for each in opened] == [True, True, False]
        timers.pop()()
        assert not timers
