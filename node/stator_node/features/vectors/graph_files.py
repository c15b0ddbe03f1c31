"""The saved graphs of a process, in `vectors/` of its directory. All may be deleted at any time.

A file is named after the index's identifier and the hashes that it covers. It is replaced
atomically. All of this blocks, and runs in the thread that builds graphs.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from stator_node.engine.object_store.atomic_files import write_atomically
from stator_node.engine.storage.folder import VECTOR_GRAPHS

logger = logging.getLogger(__name__)


class Hashes(NamedTuple):
    """The entries of one index with hashes in [start, end)."""

    identifier: int
    start: int
    end: int

    @property
    def file_name(self) -> str:
        return f"{self.identifier}-{self.start:x}-{self.end:x}"

    def covers(self, other: Hashes) -> bool:
        is_same = self.identifier == other.identifier
        return is_same and self.start <= other.start and other.end <= self.end


def unlimited_room() -> int:
    return sys.maxsize


class GraphFiles:
    """The files of saved graphs.

    Without a `folder` nothing is saved. A disk's refusal is logged, and costs only a build.
    """

    def __init__(self, folder: Path | None, room_bytes: Callable[[], int] = unlimited_room) -> None:
        self._folder = None if folder is None else folder / VECTOR_GRAPHS
        self._room_bytes = room_bytes  # what the disk has left beside its reserve

    def exist(self) -> bool:
        return self._folder is not None and self._folder.exists()

    def read(self, hashes: Hashes) -> bytes | None:
        try:
            return None if self._folder is None else (self._folder / hashes.file_name).read_bytes()
        except FileNotFoundError:
            return None
        except OSError as error:
            logger.warning("a saved graph cannot be read, and is rebuilt: %s", error)
            return None

    def write(self, hashes: Hashes, content: bytes) -> None:
        if self._folder is None:
            return
        try:
            # An older file of the graph gives no room, because it stays until this one is whole.
            if len(content) > self._room_bytes():
                raise OSError("the disk has too little room above its reserve")
            write_atomically(self._folder / hashes.file_name, content, replace=True, mode=0o600)
        except OSError as error:
            logger.warning("a graph is not saved, so a restart rebuilds it: %s", error)

    def keep_only(self, held: Sequence[Hashes]) -> None:
        """Delete what is not of these, nor of one HASH value within them, or is unfinished."""
        with suppress(OSError):
            for path in () if self._folder is None else list(self._folder.iterdir()):
                if not _is_wanted(path.name, held):
                    path.unlink()


def _is_wanted(name: str, held: Sequence[Hashes]) -> bool:
    try:
        identifier, start, end = name.split("-")
        its = Hashes(int(identifier), int(start, 16), int(end, 16))
    except ValueError:
        return False
    return its in held or (its.end == its.start + 1 and any(each.covers(its) for each in held))
