"""What a process does about a damaged file: it names the file, and says what to do.

A storage node that can go on has the problem FILE_DAMAGED while its replica is rebuilt. One that
cannot ends, and its last line begins with `FileDamaged: `. The operator and `stator local` read
that line, and replace the directory when that is safe. The node itself never removes anything: it
cannot know whether it has the only copy.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
import re
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.model.formats.item_format import Damaged
from stator_core.problems import Cause, Problem
from stator_node import periodic
from stator_node.clock import SystemClock
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage.folder import (
    DataFolder,
    FolderDamaged,
    FolderRefused,
    without_checksum,
)
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.tls_files import for_connecting
from stator_node.interfaces import StorageDamaged, StorageFailed
from stator_node.problems import Problems
from stator_node.processes import process
from stator_node.roles.settings import NodeSettings

if TYPE_CHECKING:
    from stator_node.engine.transport.links import Address

PREFIX: Final = f"{Cause.FILE_DAMAGED.value}: "
OF_ENDED_NODE: Final = (
    "The pool replaces this directory by itself once every partition has a majority without it. "
    "If it does not, and `stator cluster status` shows such majorities, delete the directory to "
    "have it rebuilt from peers."
)
OF_RUNNING_NODE: Final = (
    "Each replica that meets the damage is rebuilt once its peers are a majority. If this lasts "
    "or returns while all other nodes are well, replace the volume."
)
OF_SUPERVISOR: Final = (
    "The directory is a copy of what the storage nodes hold: move it away, or delete the pod."
)
OF_ONE_PROCESS: Final = "Stop the server, and run `stator verify` to see which items are lost."
QUIET_SECONDS: Final = 60.0  # Then a problem ends. Prometheus has seen it by then.
TELLING_SECONDS_MAX: Final = 8.0
LOOK_SECONDS: Final = 0.05
PEERS_TOLD_MAX: Final = 6
_OF_DATABASE = re.compile(r"\b(\d+\.(?:sst|log)|MANIFEST-\d+|CURRENT)\b")
_OF_FOLDER = re.compile(r"\b(FORMAT|NODE|rocksdb\.synced|keys/\w+)\b")


def damage_in(error: BaseException | None) -> BaseException | None:
    """Return the damage that has caused an error, if any has."""
    from stator_core.raft.refusals import ReplicaDamaged  # One process starts without Raft.

    while error is not None:
        if isinstance(error, StorageDamaged | FolderDamaged | ReplicaDamaged | Damaged):
            return error
        # After a compaction has met damage, RocksDB refuses every write with the same text.
        if isinstance(error, StorageFailed) and str(error).startswith("Corruption"):
            return error
        error = error.__cause__
    return None


def explained(damage: BaseException, folder: Path, advice: str) -> Problem:
    """Return the damage as a one-line problem. The error comes last, where it may be cut off."""
    text = " ".join(str(damage).split())
    if found := _OF_DATABASE.search(text):
        what = f"the file {folder / 'rocksdb' / found[1]}"
    elif found := _OF_FOLDER.search(text.replace(str(folder), "")):
        what = f"the file {folder / found[1]}"
    else:
        what = f"a file in {folder}"
    return Problem(Cause.FILE_DAMAGED, f"{what} is damaged. {advice} ({text})")


def of_control_store(error: Exception, folder: DataFolder) -> str:
    """Return why a supervisor ends."""
    if damage := damage_in(error):
        return PREFIX + explained(damage, folder.path, OF_SUPERVISOR).detail
    return f"the control store cannot be read: {error}"


class DamageWatch:
    """Sets FILE_DAMAGED when a read meets damage, and clears it some time after the repair."""

    def __init__(
        self, problems: Problems, folder: Path, advice: str, is_mended: Callable[[], bool]
    ) -> None:
        self.files: set[str] = set()  # the names of the database's files that were found damaged
        self._problems = problems
        self._folder = folder
        self._advice = advice
        self._is_mended = is_mended
        self._loop = asyncio.get_running_loop()
        self._timer: asyncio.TimerHandle | None = None

    def met(self, damage: Exception) -> None:
        """Note that a read has met damage. Any thread may call this."""
        self.files.update(_OF_DATABASE.findall(str(damage)))
        detail = explained(damage, self._folder, self._advice).detail
        with contextlib.suppress(RuntimeError):  # The process is ending, and its loop is closed.
            self._loop.call_soon_threadsafe(self._set, detail)

    def _set(self, detail: str) -> None:
        self._problems.set(Cause.FILE_DAMAGED, detail)
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self._loop.call_later(QUIET_SECONDS, self._clear_if_mended)

    @periodic.timer
    def _clear_if_mended(self) -> None:
        if self._is_mended():
            self._problems.clear(Cause.FILE_DAMAGED)
        else:
            self._timer = self._loop.call_later(QUIET_SECONDS, self._clear_if_mended)


def node_id_in(folder: Path) -> str | None:
    """Return a directory's node id from either of two files, since one may be damaged."""
    for name, member in (("NODE", "node_id"), ("FORMAT", "folder_id")):
        with contextlib.suppress(FolderRefused, OSError, KeyError):
            return str(without_checksum(folder / name)[member])
    return None


async def tell_peers(settings: NodeSettings, problem: Problem) -> None:
    """Leave a note with some nodes, so that the supervisor knows why this one is silent."""
    from stator_node.engine.cluster_client.problem_notes import NOTE, of_ended_node
    from stator_node.engine.transport.links import Links
    from stator_node.engine.transport.seeds import Seeds

    if not settings.seeds or (node_id := node_id_in(settings.folder)) is None:
        return
    hello = Hello(settings.cluster_id, process.process_name("ending"), "gateway", settings.zone)
    body = orjson.dumps({"book": ["", 0], NOTE: of_ended_node(node_id, settings.zone, problem)})
    links = Links(hello, SystemClock(), random.random, tls=for_connecting(settings.tls))
    peers: dict[str, Address] = {}

    def met(found: Hello, address: Address) -> None:
        if found.role == "node" and found.sender_id != node_id and len(peers) < PEERS_TOLD_MAX:
            peers[found.sender_id] = address

    async def tell(peer: str) -> None:
        links.connect(peer, peers[peer])
        while not links.is_up(peer):  # noqa: ASYNC110  # A link tells only those who listen.
            await asyncio.sleep(LOOK_SECONDS)
        await links.request(peer, 0, OperationCode.REPORT, 0, body, TELLING_SECONDS_MAX)

    try:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(TELLING_SECONDS_MAX):
                await Seeds(settings.seeds, hello, met, links.is_up, lambda: links.tls).look()
                await asyncio.gather(*map(tell, peers))
    finally:
        links.close()
