"""Migrates data directories, before a process opens them.

1. Lock and check all of them (`checks.py`). A refusal leaves each as its release can open it.
2. Give each today's FORMAT. Earlier releases now refuse it.

Invariant: that is one atomic and durable write, so no directory is ever half migrated.
"""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Sequence
from pathlib import Path

from stator_node.engine.storage.folder import FolderRefused, locked, read_format
from stator_node.features.encryption.flags import KeySettings
from stator_node.migrations import formats

logger = logging.getLogger(__name__)


def is_due(path: Path) -> bool:
    """Return whether an earlier release wrote a directory. Raises FolderRefused."""
    formats.unlocked(path)  # It refuses a newer one.
    return read_format(path)["format"] in formats.EARLIER_VERSIONS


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
                formats.unlocked(path).change_format({})
                logger.warning("%s is migrated: from now on no earlier release opens it", path)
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
