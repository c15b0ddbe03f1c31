"""The directory of `stator local --in-memory`: a temporary one that goes when the server does.

The engine is the same as without the flag, so everything works the same. Three things remove the
directory: the server at its end; a shell that waits for the end of a pipe, if the server is killed;
and the next such server of this user, if both were killed at once, as in a container.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from stator_node.roles.role import CannotStart

PREFIX: Final = "stator-in-memory-"
NAME_BYTES: Final = 6
DATA: Final = "data"
SHARED_MEMORY: Final = "/dev/shm"  # A container with a read-only root may write nowhere else.
# Storage processes end a moment after the server, and may write until then.
_REMOVE: Final = 'read -r _; for pause in 1 2 0; do rm -rf -- "$0"; sleep $pause; done'


def new_name() -> Path:
    """Return the path of a data directory that does not exist yet.

    `temporary` makes the private directory around it.
    """
    try:
        parent = tempfile.gettempdir()
    except FileNotFoundError:
        parent = SHARED_MEMORY
    return Path(parent, PREFIX + os.urandom(NAME_BYTES).hex(), DATA)


@contextlib.contextmanager
def temporary(folder: Path) -> Iterator[None]:
    """Keep a `folder` from `new_name` usable in this context, then remove it.

    Raises CannotStart.
    """
    own = folder.parent
    _remove_abandoned(own.parent)
    with contextlib.ExitStack() as stack:
        try:
            own.mkdir(mode=0o700)
            stack.callback(shutil.rmtree, own, ignore_errors=True)
            stack.enter_context(_locked(own, fcntl.LOCK_EX))
        except OSError as error:
            raise CannotStart(
                f"--in-memory needs a temporary directory: {error}. TMPDIR names another directory"
            ) from error
        with contextlib.suppress(OSError):  # Without a shell, the other two ways remain.
            # In a session of its own, so that it outlives a kill of the server's process group.
            remover = subprocess.Popen(
                ["/bin/sh", "-c", _REMOVE, own],
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                env={"PATH": os.environ.get("PATH", "") + os.pathsep + os.defpath},
                start_new_session=True,
            )
            stack.enter_context(remover)
            stack.callback(remover.kill)
            stack.callback(shutil.rmtree, own, ignore_errors=True)  # while the shell still waits
        yield


def _remove_abandoned(parent: Path) -> None:
    """Remove the directories that servers have abandoned.

    A server locks its directory before it makes `DATA` there, so one with `DATA` and no lock is
    abandoned.
    """
    for each in parent.glob(PREFIX + "[0-9a-f]" * 2 * NAME_BYTES):  # not a copy that somebody keeps
        with contextlib.suppress(OSError):
            if each.lstat().st_uid == os.geteuid() and (each / DATA).exists():
                with _locked(each, fcntl.LOCK_EX | fcntl.LOCK_NB):
                    shutil.rmtree(each)


@contextlib.contextmanager
def _locked(folder: Path, how: int) -> Iterator[None]:
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        fcntl.flock(descriptor, how)
        yield
    finally:
        os.close(descriptor)
