"""What a storage process says of its processor and its disk."""

from __future__ import annotations

import shutil
from pathlib import Path

from stator_node.engine.storage_node.resource_use import WINDOW_SECONDS, ResourceUse
from stator_node.memory import ManualClock


def test_cores_are_of_the_last_whole_window_and_the_start_does_not_count(tmp_path: Path) -> None:
    clock, taken = ManualClock(), [7.0]
    use = ResourceUse(tmp_path, clock, lambda: taken[0])
    taken[0] += 5.0
    clock.advance(WINDOW_SECONDS / 2)
    assert use.report() == {"cores": 0.0, "disk_bytes": shutil.disk_usage(tmp_path).total}

    clock.advance(WINDOW_SECONDS / 2)
    assert use.report()["cores"] == 0.5
    clock.advance(WINDOW_SECONDS)
    assert use.report()["cores"] == 0.0
