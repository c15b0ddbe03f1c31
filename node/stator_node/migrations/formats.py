"""Reads a directory's FORMAT as any release wrote it. Nothing here changes a directory.

    1   plain
    2   encrypted
    3   a supervisor's copy of the control store; with the member `encrypted`
    4   at format level 2 or 3; with the members `level`, and perhaps `encrypted`

Each of those releases refuses today's version.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from stator_core.format_level import OLDEST
from stator_node.engine.storage.folder import (
    FORMAT_VERSION,
    DataFolder,
    Folder,
    check_format,
    locked,
    read_format,
)

EARLIER_VERSIONS: Final = (1, 2, 3, 4)
VERSIONS_OF_0_1: Final = (1, 2)  # Later releases wrote them too, at format level 1.
ENCRYPTED_VERSION: Final = 2


def as_of_today(content: dict[str, Any]) -> dict[str, Any]:
    """Return the members of a FORMAT in today's version."""
    if content["format"] not in EARLIER_VERSIONS:
        return content
    return content | {
        "format": FORMAT_VERSION,
        "level": OLDEST,
        "encrypted": content.get("encrypted", content["format"] == ENCRYPTED_VERSION),
    }


def unlocked(path: Path) -> Folder:
    """Describe a directory of any release. Raises FolderRefused for a newer or damaged FORMAT."""
    content = as_of_today(read_format(path))
    check_format(path, content)
    return Folder(path, content)


@contextlib.contextmanager
def opened(path: Path) -> Iterator[Folder]:
    """Lock a directory of any release, to read it without a migration. Raises FolderRefused."""
    if (path / "FORMAT").exists() and read_format(path)["format"] in EARLIER_VERSIONS:
        with locked(path):
            yield unlocked(path)
    else:
        with DataFolder(path, create=False, now=0.0) as folder:
            yield folder
