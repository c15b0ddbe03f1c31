"""What a storage process says of its processor and its disk."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from stator_node.engine.storage_node.resource_use import FOLDER_SECONDS, WINDOW_SECONDS, ResourceUse
from stator_node.memory import ManualClock


def test_cores_are_of_the_last_whole_window_and_the_start_does_not_count(tmp_path: Path) -> None:
    clock, taken = ManualClock(), [7.0]
    use = ResourceUse(tmp_path, clock, lambda: taken[0])
    taken[0] += 5.0
    clock.advance(WINDOW_SECONDS / 2)
    assert use.report()["cores"] == 0.0
    assert use.report()["disk_bytes"] == shutil.disk_usage(tmp_path).total

    clock.advance(WINDOW_SECONDS / 2)
    assert use.report()["cores"] == 0.5
    clock.advance(WINDOW_SECONDS)
    assert use.report()["cores"] == 0.0


def test_folders_on_one_disk_name_the_same_disk_and_count_only_their_own_files(tmp_path):
    clock, uses = ManualClock(), []
    for name in ("one", "two"):
        (tmp_path / name / "rocksdb").mkdir(parents=True)
        uses.append(ResourceUse(tmp_path / name, clock))
    with (tmp_path / "one" / "rocksdb" / "1.sst").open("wb") as file:
        file.write(os.urandom(65_536))
        os.fsync(file)
    clock.advance(FOLDER_SECONDS)

    one, two = (each.report() for each in uses)

    assert one["disk_id"] == two["disk_id"]
    assert one["folder_bytes"] >= 65_536
    assert two["folder_bytes"] == 0
