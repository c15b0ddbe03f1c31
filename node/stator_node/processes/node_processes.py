"""The storage processes of one machine: started, watched, started again.

Each zone of `local_zones.py` has one `stator node` process with a directory of its own, and the
view is told where it listens. One that ends is started again in the same directory. If it ended for
a damaged file, the directory is set aside when that is safe, and it starts as a new node. The
processes end with this one, because they hold the other end of a pipe.
Invariants: a process is only ever ended by its own id; no directory is deleted.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import re
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from stator_core.problems import Cause, Problem
from stator_node import periodic
from stator_node.engine.cluster_client.problem_notes import Note, of_ended_node
from stator_node.engine.transport.links import Address
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.pending import doubling_pauses
from stator_node.processes import damaged_files
from stator_node.processes.cluster_file import Place

logger = logging.getLogger(__name__)

READY = re.compile(r"Stator node (\S+) is ready on \[?([^\s\]]+)\]?:(\d+)")
HOST = "127.0.0.1"
START_SECONDS = 10.0  # for the last of them, once most have started
RESTART_SECONDS_MIN = 0.2
RESTART_SECONDS_MAX = 5.0
STOP_SECONDS = 10.0
REPLACE_LOOKS = 20  # A node counts as dead after five seconds, so this is twice as long.
REPLACE_LOOK_SECONDS = 0.5


def folder_of(folder: Path, number: int) -> Path:
    """Return the data directory of a zone's process, counted from 1."""
    return folder / f"node-{number}"


def folders_of(folder: Path, zones: int) -> dict[str, Path]:
    """Return the data directory of each zone."""
    return {f"zone-{number}": folder_of(folder, number) for number in range(1, zones + 1)}


@dataclass(slots=True)
class NodeProcess:
    """One zone's process."""

    zone: str
    folder: Path
    process: asyncio.subprocess.Process | None = None
    node_id: str | None = None
    port: int = 0


class NodeProcesses:
    """The storage processes of all zones."""

    def __init__(
        self,
        folders: Mapping[str, Path],
        cluster_id: str,
        before: Mapping[str, Place],
        joined: Callable[[str, str, Address], None],
        stop_seconds: float = STOP_SECONDS,
        tls: TlsFiles | None = None,
        options: Sequence[str] = (),
    ) -> None:
        """`folders` has each zone's directory, and `before` who its pod was at the last start.

        `joined(node_id, zone, address)` is called whenever one is ready. A process
        that has not ended `stop_seconds` after it was asked to is killed. `options` are further
        words of their command lines.
        """
        self.on_note: Callable[[Note], None] = lambda _: None  # why a process has ended
        self.may_replace: Callable[[str], bool] = lambda _: False  # by node id
        self._cluster_id = cluster_id
        self._joined = joined
        self._stopping = False
        self._stop_seconds = stop_seconds
        self._tls = tls
        self._options = options
        self.processes = [NodeProcess(zone, folder) for zone, folder in folders.items()]
        for each in self.processes:
            if each.zone in before:
                each.node_id, each.port = before[each.zone].name, before[each.zone].port
        self._tasks: list[asyncio.Task[None]] = []

    def launch(self) -> list[asyncio.Future[None]]:
        """Start every process. Each future is done when its process has been ready once."""
        loop = asyncio.get_running_loop()
        ready = [loop.create_future() for _ in self.processes]
        self._tasks = [
            periodic.start(self._keep, process, first)
            for process, first in zip(self.processes, ready, strict=True)
        ]
        return ready

    async def start(self) -> None:
        """Start every process; returns when each has said that it is ready once.

        One that cannot start, though it could before, must not keep the others from serving.
        """
        ready = self.launch()
        while True:
            await asyncio.wait(ready, timeout=START_SECONDS)
            late = [
                each for each, first in zip(self.processes, ready, strict=True) if not first.done()
            ]
            if len(late) * 2 < len(ready) and all(each.node_id is not None for each in late):
                break
            logger.warning("not started yet: %s", ", ".join(each.zone for each in late))
        for each in late:
            assert each.node_id is not None
            logger.error("the process of %s does not start: served without it", each.zone)
            self._joined(each.node_id, each.zone, Address(HOST, each.port))

    async def stop(self) -> None:
        """End every process: politely, then not."""
        self._stopping = True
        for each in self.processes:
            if each.process is not None and each.process.returncode is None:
                with contextlib.suppress(ProcessLookupError):
                    each.process.send_signal(signal.SIGTERM)
        for each in self.processes:
            if each.process is None:
                continue
            try:
                async with asyncio.timeout(self._stop_seconds):
                    await each.process.wait()
            except TimeoutError:
                with contextlib.suppress(ProcessLookupError):
                    each.process.kill()
                await each.process.wait()
        for task in self._tasks:
            task.cancel()

    async def _keep(self, each: NodeProcess, first: asyncio.Future[None]) -> None:
        """Run one process again and again."""
        if each.process is not None and each.process.returncode is None:
            each.process.terminate()  # An error has ended the call that read its output.
            await each.process.wait()
        pauses = doubling_pauses(RESTART_SECONDS_MIN, RESTART_SECONDS_MAX)
        while not self._stopping:
            process = each.process = await asyncio.create_subprocess_exec(
                *self._words(each),
                stdin=asyncio.subprocess.PIPE,
                stdout=asyncio.subprocess.PIPE,
            )
            assert process.stdout is not None
            started, damage = False, ""
            while line := await process.stdout.readline():
                text = line.decode("utf-8", "replace").strip()
                if text.startswith(damaged_files.PREFIX):
                    damage = text.removeprefix(damaged_files.PREFIX)
                elif (found := READY.match(text)) is not None:
                    started = True
                    self._is_ready(each, found)
                    pauses = doubling_pauses(RESTART_SECONDS_MIN, RESTART_SECONDS_MAX)
                    if not first.done():
                        first.set_result(None)
            code = await process.wait()
            if self._stopping:
                return
            logger.warning("the process of %s ended (%s), it is started again", each.zone, code)
            if not started:
                each.port = 0  # Somebody else may have it by now.
            if damage:
                await self._replace_if_safe(each, Problem(Cause.FILE_DAMAGED, damage))
            await asyncio.sleep(next(pauses))

    async def _replace_if_safe(self, each: NodeProcess, problem: Problem) -> None:
        """Rename the directory in one step: half of one would be a node that forgot its votes."""
        if (node_id := each.node_id) is None:
            return
        self.on_note(of_ended_node(node_id, each.zone, problem))
        for _ in range(REPLACE_LOOKS):
            await asyncio.sleep(REPLACE_LOOK_SECONDS)
            if self._stopping or self.may_replace(node_id):
                break
        if self._stopping or not self.may_replace(node_id):
            return
        if damaged_files.node_id_in(each.folder) != node_id:
            return  # Somebody has replaced it meanwhile, or it is not the node that was judged.
        aside = each.folder.with_name(f"damaged-{each.folder.name}-{node_id[:8]}")
        try:
            each.folder.rename(aside)
        except OSError as error:
            logger.error("the damaged directory of %s cannot be set aside: %s", each.zone, error)
        else:
            logger.warning(
                "%s is rebuilt from its peers; delete %s when that is done", each.zone, aside
            )

    def _is_ready(self, each: NodeProcess, found: re.Match[str]) -> None:
        node_id, host, port = found[1], found[2], int(found[3])
        if each.node_id is not None:
            self.on_note(of_ended_node(each.node_id, each.zone, None))
        each.node_id, each.port = node_id, port
        self._joined(node_id, each.zone, Address(host, port))

    def _words(self, each: NodeProcess) -> list[str]:
        return [
            sys.executable,
            "-m",
            "stator_node",
            "node",
            "--folder",
            str(each.folder),
            "--port",
            str(each.port),  # The same again after a restart, so that nobody has to learn it.
            "--cluster-id",
            self._cluster_id,
            "--zone",
            each.zone,
            "--with-parent",
            *self._tls_words(),
            *self._options,
        ]

    def _tls_words(self) -> list[str]:
        tls = self._tls
        if tls is None:
            return []
        files = {"certificate": tls.certificate, "key": tls.key, "authority": tls.authority}
        words = [word for name, path in files.items() for word in (f"--tls-{name}", str(path))]
        return words if tls.peer_name is None else [*words, "--tls-peer-name", tls.peer_name]
