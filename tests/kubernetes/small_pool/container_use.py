"""What a container of our own cluster uses, as its control group counts it (version 1 or 2)."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from testbed.cluster import Cluster
from testbed.nodes import cgroups_named


class ContainerUse:
    """The one container of a running pod."""

    def __init__(self, cluster: Cluster, pod: dict[str, Any]) -> None:
        (status,) = pod["status"]["containerStatuses"]
        _, _, container = status["containerID"].partition("://")
        of_node = f"{cluster.id}-{pod['spec']['nodeName']}"
        self._groups = cgroups_named(f"{of_node}/kubepods/**/{container}")

    def limit_bytes(self) -> int:
        return int(self._file("memory.max", "memory.limit_in_bytes").read_text())

    def allocated_bytes(self) -> int:
        """Cached files do not count, because Linux drops them at the limit."""
        counts = _counts(self._file("memory.stat"))
        return counts.get("anon") or counts["total_rss"]

    def memory_kills(self) -> int:
        """Under version 1, a worker may be killed while its container goes on."""
        return _counts(self._file("memory.events", "memory.oom_control"))["oom_kill"]

    def cpu_seconds(self) -> float:
        file = self._file("cpuacct.usage", "cpu.stat")
        if file.name == "cpu.stat":
            return _counts(file)["usage_usec"] / 1e6
        return int(file.read_text()) / 1e9

    def _file(self, *names: str) -> Path:
        files = (group / name for name in names for group in self._groups)
        return next(file for file in files if file.exists())


def _counts(file: Path) -> dict[str, int]:
    return {name: int(count) for name, count in map(str.split, file.read_text().splitlines())}
