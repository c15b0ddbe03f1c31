"""`stator upgrade check`: say whether anything would refuse a directory's migration.

It only reads and takes no lock, so it can run beside the directory's process, on a read-only mount.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from stator_node import open_files
from stator_node.api.access_keys import AccessKeysRefused, read_keys
from stator_node.cli.upgrade.arguments import CheckSettings
from stator_node.engine.storage.folder import FolderRefused, check_is_ours, data_folders
from stator_node.features.encryption.flags import KeySettings
from stator_node.migrations import checks, folders

# A running process replaces the database's files, so one look may find them inconsistent.
LOOKS_MAX: Final = 5
PAUSE_SECONDS: Final = 0.1


def run(settings: CheckSettings) -> int:
    """Returns the exit code."""
    obstacles = []
    if settings.folder.exists():
        obstacles += _obstacles_of_folder(settings)
    elif not settings.may_be_missing:
        obstacles.append(f"there is no {settings.folder}: give --folder as its server has it")
    try:
        if settings.access_keys is not None:
            read_keys(settings.access_keys)
    except AccessKeysRefused as refusal:
        obstacles.append(str(refusal))
    for obstacle in obstacles:
        print(f"stator: {obstacle}", file=sys.stderr)
    if obstacles:
        return 1
    if settings.folder.exists():
        print(f"Nothing stands in the way of migrating {settings.folder}.")
    else:
        print(f"There is no {settings.folder}, so there is nothing to migrate.")
    return 0


def _obstacles_of_folder(settings: CheckSettings) -> list[str]:
    open_files.raise_limit()
    keys, paths = settings.keys.or_made_in(settings.folder), data_folders(settings.folder)
    found = [_obstacle(partial(_check_folder, path, keys)) for path in paths]
    if not any(found):
        control, nodes = settings.folder / "control", sorted(settings.folder.glob("node-*"))
        found.append(_obstacle(partial(checks.check_control_store, control, nodes, keys)))
        due = [path for path in nodes if (path / "FORMAT").exists() and folders.is_due(path)]
        found.append(_obstacle(partial(checks.check_pool_key, settings.pool_key, due, keys)))
    found.append(_obstacle(partial(checks.check_cluster, paths, settings.cluster_id)))
    return [obstacle for obstacle in found if obstacle]


def _check_folder(path: Path, keys: KeySettings) -> None:
    check_is_ours(path, may_be_new=True)
    if (path / "FORMAT").exists() and folders.is_due(path):
        checks.check(path, keys)


def _obstacle(check: Callable[[], None]) -> str | None:
    looks = 0
    while True:
        looks += 1
        try:
            check()
        except FolderRefused as refusal:
            if refusal.__cause__ is None or looks == LOOKS_MAX:  # Only a failed read has a cause.
                return str(refusal)
            time.sleep(PAUSE_SECONDS)
        else:
            return None
