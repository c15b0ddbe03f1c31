"""Writes files atomically and durably. obstore writes a directory without syncing it.

An unfinished file ends in `#` and digits, which obstore does not list. Everything raises OSError.
"""

from __future__ import annotations

import errno
import fcntl
import os
import secrets
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

UNFINISHED = "unfinished#"


def write_atomically(path: Path, content: bytes, *, replace: bool, mode: int = 0o666) -> bool:
    """Sync a file, and then name it. Return False if the name is taken and not to be replaced."""
    _make_folder(path.parent)
    unfinished = path.with_name(f"{UNFINISHED}{secrets.randbits(63)}")
    with os.fdopen(os.open(unfinished, os.O_WRONLY | os.O_CREAT, mode), "wb") as file:
        try:
            file.write(content)
            file.flush()
            sync_file(file.fileno())
            try:
                (os.replace if replace else os.link)(unfinished, path)
            except FileExistsError:
                return False
            finally:
                sync_path(path.parent)  # Also if taken: its writer may have died before syncing.
        finally:
            unfinished.unlink(missing_ok=True)
    return True


def finished_files(folder: Path, prefix: str) -> Iterator[str]:
    """Yield `prefix` plus the relative path of each finished file, in no order."""
    with suppress(FileNotFoundError), os.scandir(folder) as entries:
        for each in entries:
            if each.is_dir():
                yield from finished_files(folder / each.name, f"{prefix}{each.name}/")
            elif not each.name.startswith(UNFINISHED):
                yield prefix + each.name


def _make_folder(folder: Path) -> None:
    if not folder.is_dir():
        _make_folder(folder.parent)
        folder.mkdir(exist_ok=True)
        sync_path(folder.parent)


def sync_path(path: Path) -> None:
    """Make a file durable, or the names in a directory: a rename alone is not."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        sync_file(descriptor)
    finally:
        os.close(descriptor)


def sync_file(descriptor: int) -> None:
    os.fsync(descriptor)
    flush_drive(descriptor)


def flush_drive(descriptor: int) -> None:
    """On macOS, persist all that was synced on this file's device: its `fsync` does not.

    That only hands data to the drive, which may cache it and write it in another order. The RocksDB
    in rocksdict's wheels lacks this call between the steps of a flush or a compaction.
    """
    if full_sync := getattr(fcntl, "F_FULLFSYNC", None):
        try:
            fcntl.fcntl(descriptor, full_sync)
        except OSError as error:
            if error.errno != errno.ENOTSUP:  # A network's file system has no drive here.
                raise
