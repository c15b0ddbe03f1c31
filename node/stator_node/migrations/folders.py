"""Migrates data directories, before a process opens them.

1. Lock and check all of them (`checks.py`). A refusal leaves each as its release can open it.
2. Give each today's FORMAT with the mark `migrating`. Earlier releases now refuse it, and so does
   `DataFolder`.
3. Run the steps that a directory has not had (`steps.py`), and record each.
4. Remove the mark.

Invariant: each write of FORMAT is atomic and durable, so the next start goes on after any crash.
"""

from __future__ import annotations

import contextlib
import logging
import pkgutil
from collections.abc import Sequence
from pathlib import Path

from stator_node.engine.storage.folder import MIGRATING, FolderRefused, locked, read_format
from stator_node.features.encryption.flags import KeySettings
from stator_node.migrations import formats
from stator_node.migrations.steps import FOLDER_STEPS

logger = logging.getLogger(__name__)


def is_due(path: Path) -> bool:
    """Return whether a directory's steps are not those of today. Raises FolderRefused."""
    content = read_format(path)
    if content["format"] in formats.EARLIER_VERSIONS:
        return True
    folder = formats.unlocked(path)
    return folder.is_migrating or set(folder.steps) != FOLDER_STEPS.keys()


def migrate(
    paths: Sequence[Path],
    keys: KeySettings,
    cluster_id: str | None = None,
    pool_key: Path | None = None,
) -> None:
    """Migrate those of one deployment's directories that need it. Raises FolderRefused.

    If there are several, the first is `control`, and the others are its nodes'.
    `cluster_id` is the cluster that they must belong to, if the process is told one.
    """
    existing = [path for path in paths if (path / "FORMAT").exists()]
    if not _is_any_due(existing):
        return
    from stator_node.migrations import checks

    with contextlib.ExitStack() as locks:
        for path in existing:
            locks.enter_context(locked(path))
        due = [path for path in existing if is_due(path)]
        checks.check_cluster(existing, cluster_id)
        for path in due:
            checks.check_writable(path)
            checks.check(path, keys)
        control, *nodes = paths
        checks.check_control_store(control, nodes, keys)
        checks.check_pool_key(pool_key, [path for path in nodes if path in due], keys)
        try:
            for path in due:
                _begin(path)
            for path in due:
                _run_steps(path)
        except OSError as error:
            raise FolderRefused(
                f"the migration has stopped: {error}. Mend that, and the next start goes on with it"
            ) from error


def _is_any_due(paths: Sequence[Path]) -> bool:
    """A directory that cannot be read is left to its process, so the others of a cluster serve."""
    for path in paths:
        with contextlib.suppress(FolderRefused):
            if is_due(path):
                return True
    return False


def _begin(path: Path) -> None:
    folder = formats.unlocked(path)
    if folder.is_migrating:
        logger.warning("the migration of %s was interrupted, and goes on", path)
    else:
        logger.warning("%s is migrated: from now on no earlier release opens it", path)
        folder.change_format({MIGRATING: True})


def _run_steps(path: Path) -> None:
    folder = formats.unlocked(path)
    for name, step in FOLDER_STEPS.items():
        if name not in folder.steps:
            pkgutil.resolve_name(step)(path)
            folder.change_format({"steps": [*folder.steps, name]})
    folder.change_format({MIGRATING: False})
