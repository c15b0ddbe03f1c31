"""Sizes the database's cache and write buffers from the process's memory limit.

In: `--memory`, or else the limits of the control groups (version 1 or 2) that the process is in,
and the memory that its pod requests. Out: sizes for `rocksdb.py`. Invariant: a limit that is found
only ever lowers the sizes, since other programs may live under it too; the settings may raise them.
"""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

MIB = 1024 * 1024
PROCESS_BYTES = 128 * MIB  # the interpreter and its libraries, at work
SPARE_BYTES_MIN = 32 * MIB
DEFAULT_BYTES = PROCESS_BYTES + 1024 * MIB


@dataclass(frozen=True, slots=True)
class MemoryBudget:
    """Bytes of the block cache, and of all write buffers together."""

    cache_bytes: int
    write_buffers_bytes: int

    @classmethod
    def of(cls, allowed_bytes: int) -> MemoryBudget:
        """Divide the allowance, leaving 3/8 of the spare for requests, compactions and malloc."""
        spare = max(allowed_bytes - PROCESS_BYTES, SPARE_BYTES_MIN)
        return cls(cache_bytes=spare // 4, write_buffers_bytes=spare * 3 // 8)


def allowance(setting: int | None, processes: int = 1, proc: Path = Path("/proc/self")) -> int:
    """Return each process' share of the setting, or else of the limit or the default."""
    together = setting or min([DEFAULT_BYTES * processes, *container_limits(proc)])
    return max(together // processes, PROCESS_BYTES)


def node_budget(
    setting: int | None, requested: int | None, proc: Path = Path("/proc/self")
) -> MemoryBudget:
    """Return the budget of a storage node whose pod has `requested` this many bytes.

    Without the setting, it is sized for the request. But the write buffers do not grow beyond
    their default, because the database's log is flushed before larger ones would fill.
    """
    budget = MemoryBudget.of(allowance(setting, proc=proc))
    if setting or not requested:
        return budget
    of_pod = MemoryBudget.of(min([requested, *container_limits(proc)]))
    write_buffers_bytes = min(budget.write_buffers_bytes, of_pod.write_buffers_bytes)
    return replace(of_pod, write_buffers_bytes=write_buffers_bytes)


def bytes_below_limit(proc: Path = Path("/proc/self")) -> float:
    """Return how much more may be allocated. Cached files do not count: Linux drops them."""
    left = [math.inf]
    with contextlib.suppress(OSError, ValueError):  # A system without control groups.
        for path in limit_files(proc):
            with contextlib.suppress(OSError, ValueError):  # No file, or "max": no limit there.
                limit, lines = int(path.read_bytes()), path.with_name("memory.stat").read_text()
                used = dict(map(str.split, lines.splitlines()))
                left.append(limit - int(used.get("anon") or used.get("total_rss", "0")))
    return min(left)


def container_limits(proc: Path) -> list[int]:
    """Return the memory limits of the process' control group and its visible ancestors."""
    limits = []
    with contextlib.suppress(OSError, ValueError):  # A system without control groups.
        for path in limit_files(proc):
            with contextlib.suppress(OSError, ValueError):  # No file, or "max": no limit there.
                limits.append(int(path.read_bytes()))
    return limits


def limit_files(proc: Path) -> Iterator[Path]:
    """Yield the files that may hold a memory limit, nearest first. Raises OSError, ValueError."""
    groups: dict[str, Path] = {}  # by controller; that of version 2 has no name
    for line in (proc / "cgroup").read_text(errors="surrogateescape").splitlines():
        _, controllers, path = line.split(":", 2)
        groups |= dict.fromkeys(controllers.split(","), Path(path))
    for line in (proc / "mountinfo").read_text(errors="surrogateescape").splitlines():
        _, _, _, root, mounted_at, *_, kind, _, options = line.split(" ")
        if kind == "cgroup2" and "" in groups:
            group, name = groups[""], "memory.max"
        elif kind == "cgroup" and "memory" in options.split(",") and "memory" in groups:
            group, name = groups["memory"], "memory.limit_in_bytes"
        else:
            continue
        # A container has its own group mounted as the top.
        below = group.relative_to(root) if group.is_relative_to(root) else Path()
        for each in (below, *below.parents):
            yield Path(mounted_at) / each / name
