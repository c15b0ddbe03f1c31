"""The cache folder: what is fetched or built once, also where several processes ask at once."""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import os
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

CACHE = Path(os.environ.get("STATOR_CACHE", str(Path.home() / ".cache" / "stator"))) / "kubernetes"


def kept(name: str, recipe: str, fill: Callable[[Path], object]) -> Path:
    """A folder that `fill` has filled, now or earlier. Another recipe is another folder."""
    folder = CACHE / f"{name}-{digest(recipe)}"
    if folder.exists():
        return folder
    with locked(name):
        if not folder.exists():
            unfinished = CACHE / f"{name}.unfinished"
            shutil.rmtree(unfinished, ignore_errors=True)
            unfinished.mkdir()
            fill(unfinished)
            unfinished.rename(folder)
    return folder


def keep_newest(used: Path, count: int) -> None:
    """A kept folder is in use. Of those with its name, all but the last used go."""
    name = used.name.rpartition("-")[0]
    with locked(name):
        used.touch()
        for old in sorted(CACHE.glob(f"{name}-*"), key=lambda each: each.stat().st_mtime)[:-count]:
            shutil.rmtree(old)


@contextlib.contextmanager
def locked(name: str) -> Iterator[None]:
    """One thread of one process at a time. The lock goes with a holder that is killed."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]
