"""Starts the servers of one shape, and reads what their processes use from Linux's `/proc`."""

from __future__ import annotations

import contextlib
import os
import statistics
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from harness.calls import Json
from harness.clusters import NO_HOT_SPLITS, stator_single, stator_zones
from harness.commits import RELEASE, tree_of
from harness.processor_time import children_of, given_to, of_tree
from harness.servers import Server
from shapes.client import Client

TURNS = 9
MEGABYTE = 1_000_000


@dataclass
class Run:
    """One shape in one setup. Closing `stack` stops its servers."""

    stack: contextlib.ExitStack
    directory: Path
    zones: int
    is_encrypted: bool = False
    is_released: bool = False
    commit: str | None = None
    scale: float = 1.0

    def scaled(self, size: int, least: int = 1) -> int:
        return max(least, round(size * self.scale))

    def start(self, *flags: str) -> Subject:
        """Start a server. With `--released` it is the release until `Subject.upgrade`."""
        kind = stator_single() if self.zones == 1 else stator_zones()
        words = [*kind.words, *([NO_HOT_SPLITS] if self.zones > 1 else []), *flags]
        name = f"server-{len(list(self.directory.iterdir()))}"
        if self.is_encrypted:
            key = self.directory / f"{name}.key"
            key.touch(0o600)
            key.write_text(os.urandom(32).hex() + "\n")
            words.append(f"--encryption-key={key}")
        kind = replace(kind, words=words)
        measured = of_tree(kind, name, tree_of(self.commit))
        server = of_tree(kind, name, tree_of(RELEASE)) if self.is_released else measured
        self.stack.callback(server.stop)
        server.start(self.directory)
        subject = Subject(server, measured.words)
        self.stack.callback(subject.end)
        return subject


class Subject:
    """A running server, with every process that it has started."""

    def __init__(self, server: Server, measured_command: Sequence[str]) -> None:
        assert server.folder is not None
        self.server = server
        self.data = server.folder / "data"
        self.client = Client.of_port(server.port)
        self._measured_command = measured_command
        self._nanoseconds: dict[int, int] = {}

    def end(self) -> None:
        self.client.close()
        self.server.end()

    def restart(self, *flags: str) -> None:
        """Open the same data with the code that is measured."""
        self.end()
        self.server.words = [*self._measured_command, *flags]
        self.server.launch()
        self.client = Client.of_port(self.server.port)

    def upgrade(self) -> bool:
        """If the release is running, replace it by the code that is measured, and return True."""
        if is_release := self.server.words != self._measured_command:
            self.restart()
        return is_release

    def processes(self) -> list[int]:
        """The process that clients connect to comes first."""
        assert self.server.process is not None
        found = [self.server.process.pid]
        for parent in found:
            found.extend(children_of(parent))
        return found

    def cpu_seconds(self, processes: list[int] | None = None) -> float:
        """The CPU time so far. A process that has ended counts as it was last seen."""
        for process in processes or self.processes():
            with contextlib.suppress(OSError):
                self._nanoseconds[process] = given_to(process)
        return sum(self._nanoseconds.values()) / 1e9

    def counters(self, file: str, name: str) -> dict[int, int]:
        """For each process, the number after `name` in one of its files in `/proc`."""
        found = {}
        for process in self.processes():
            with contextlib.suppress(OSError, ValueError):  # It has ended meanwhile.
                words = Path(f"/proc/{process}/{file}").read_text().split()
                found[process] = int(words[words.index(f"{name}:") + 1])
        return found

    def disk_bytes(self) -> int:
        total = 0
        for directory, _, names in os.walk(self.data):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    total += Path(directory, name).stat().st_size
        return total

    def cost_ratio(
        self,
        operation: str,
        measured: Json,
        baseline: Json,
        repeats: int,
        before_turn: Callable[[], None] = lambda: None,
    ) -> float:
        """One read's CPU time over another's that returns as many items, as a median of turns.

        The two alternate, because a machine's speed drifts.
        """
        counts = [self.client.call(operation, **body)["Count"] for body in (measured, baseline)]
        assert counts[0] > 0 and counts[0] == counts[1], f"the two reads return {counts} items"
        processes = self.processes()

        def cost(body: Json) -> float:
            began = self.cpu_seconds(processes)
            for _ in range(repeats):
                self.client.call(operation, **body)
            return self.cpu_seconds(processes) - began

        ratios = []
        for _ in range(TURNS):
            before_turn()
            ratios.append(cost(measured) / cost(baseline))
        return statistics.median(ratios)
