"""The reserve of a volume follows what its folder holds, unless it is set."""

from __future__ import annotations

import os

from stator_node.engine.storage.volume import Volume

MIB = 1 << 20


def test_the_reserve_grows_with_the_files_and_room_is_what_lies_above_it(tmp_path, monkeypatch):
    monkeypatch.setattr(Volume, "size_bytes", lambda _: 100_000 * MIB)
    monkeypatch.setattr(Volume, "free_bytes", lambda _: 500 * MIB)
    volume = Volume(tmp_path)
    assert volume.room_bytes() == 244 * MIB

    (tmp_path / "rocksdb").mkdir()
    (tmp_path / "rocksdb" / "000001.sst").touch()
    os.truncate(tmp_path / "rocksdb" / "000001.sst", 600 * MIB)

    assert (volume.reserve_bytes(), volume.room_bytes()) == (600 * MIB, 0)
    assert Volume(tmp_path, reserve=MIB).room_bytes() == 499 * MIB


def test_only_the_database_counts_and_asking_for_room_does_not_count_again(tmp_path, monkeypatch):
    monkeypatch.setattr(Volume, "size_bytes", lambda _: 100_000 * MIB)
    monkeypatch.setattr(Volume, "free_bytes", lambda _: 500 * MIB)
    for name, size in (("archive", 900 * MIB), ("rocksdb", 300 * MIB)):
        (tmp_path / name).mkdir()
        (tmp_path / name / "file").touch()
        os.truncate(tmp_path / name / "file", size)
    volume = Volume(tmp_path)
    assert volume.reserve_bytes() == 300 * MIB

    (tmp_path / "rocksdb" / "file").unlink()

    assert volume.room_bytes() == 200 * MIB
    assert (volume.reserve_bytes(), volume.room_bytes()) == (256 * MIB, 244 * MIB)
