"""Which processes another has started, by Linux's /proc."""

import contextlib
from pathlib import Path


def children_of(parent: int, word: str = "") -> list[int]:
    """Those with this word in their command."""
    found = []
    for folder in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # It has ended meanwhile.
            if _status(folder)[1] == str(parent) and word in (folder / "cmdline").read_text():
                found.append(int(folder.name))
    return found


def descendants_of(parent: int) -> list[int]:
    return [each for child in children_of(parent) for each in (child, *descendants_of(child))]


def is_running(process: int) -> bool:
    """Whether any of its threads does."""
    folder = Path(f"/proc/{process}")
    try:
        return _status(folder)[0] != "Z" or len(list((folder / "task").iterdir())) > 1
    except OSError:
        return False


def _status(folder: Path) -> list[str]:
    return (folder / "stat").read_text().rpartition(")")[2].split()
