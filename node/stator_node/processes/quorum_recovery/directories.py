"""Moves the directories of a sealed pool. The name of the place that they go to is the only state.

    FOLDER/sealing-PLAN/     node-1 … are on their way here
    FOLDER/sealed-PLAN/      they are here, and a new pool has the directories of those names
    FOLDER/cancelled-PLAN/   they are on their way back. `unwanted` has the new nodes' ids
    FOLDER/accepted-PLAN/    they are being deleted

Each has a cluster.json that lists its nodes. `finish` completes what a name says, also after
a kill. Invariant: no directory is moved while a process has it, since RocksDB goes by its path.
Everything raises OSError and ClusterFileRefused.
"""

from __future__ import annotations

import asyncio
import logging
import shutil
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Final

from stator_core.features.quorum_recovery.directories import DirectoryEvidence, directories_unwanted
from stator_core.features.quorum_recovery.recovery import PLAN_ID_DIGITS, Seal
from stator_node.engine.object_store.atomic_files import sync_path, write_atomically
from stator_node.engine.storage.folder import FolderRefused, locked
from stator_node.processes import cluster_file
from stator_node.processes.cluster_file import ClusterFile
from stator_node.processes.damaged_files import node_id_in

logger = logging.getLogger(__name__)

SEALING: Final = "sealing"
SEALED: Final = "sealed"
CANCELLED: Final = "cancelled"
ACCEPTED: Final = "accepted"
PLAN_ID: Final = "[0-9a-f]" * PLAN_ID_DIGITS  # A person's own directory must not pass for a place.
UNWANTED: Final = "unwanted"
REMOVED: Final = "removed"  # A directory gets this name first, so that no half of one is left.
LOOK_SECONDS: Final = 0.1


def in_state(folder: Path, state: str) -> Iterator[Path]:
    """Yield the places of this state. Its file comes first, and may go before the rest."""
    for place in sorted(folder.glob(f"{state}-{PLAN_ID}")):
        if state in (CANCELLED, ACCEPTED) or (place / cluster_file.FILE_NAME).exists():
            yield place


def plan_id_of(place: Path) -> str:
    return place.name.partition("-")[2]


def begin(folder: Path, plan_id: str, listed: ClusterFile) -> None:
    """Record that all nodes' directories are to go aside."""
    place = folder / f"{SEALING}-{plan_id}"
    place.mkdir(exist_ok=True)
    cluster_file.write(place, listed)
    sync_path(place)
    sync_path(folder)


def enter(place: Path, state: str) -> Path:
    """Give a place its next state, and return its new path."""
    renamed = place.rename(place.with_name(f"{state}-{plan_id_of(place)}"))
    sync_path(place.parent)
    return renamed


def cancel(place: Path, new_nodes: Iterable[str]) -> None:
    """Record that its directories are to go back, and that only these nodes are to be deleted."""
    write_atomically(place / UNWANTED, "\n".join(new_nodes).encode(), replace=True)
    enter(place, CANCELLED)


async def finish(folder: Path, nodes: Sequence[Path]) -> None:
    """Complete every move. Call it with the control directory's lock, before `nodes` start."""
    for place in in_state(folder, SEALING):
        await _set_aside(place, nodes)
    for place in in_state(folder, CANCELLED):
        await _put_back(place, nodes)
    for place in in_state(folder, ACCEPTED):
        await discard(place)


async def discard(place: Path) -> None:
    """Delete the directories of a recovery that was accepted."""
    await _remove(place, _evidence_of(place))


async def _set_aside(place: Path, nodes: Sequence[Path]) -> None:
    for node in nodes:
        if not (place / node.name).exists():
            node.mkdir(exist_ok=True)  # A missing one comes back empty, in place of its successor.
            await _move(node, place / node.name)
    sync_path(place)
    content = cluster_file.read(place)
    cluster_file.write(place.parent / "control", replace(content, nodes={}, aside=content.nodes))
    logger.warning("the sealed pool is kept in %s, and a new one begins", enter(place, SEALED))


async def _put_back(place: Path, nodes: Sequence[Path]) -> None:
    for node in nodes:
        if (sealed := place / node.name).exists():
            if node.exists():
                await _make_way(node, sealed)
            if sealed.exists():
                await _move(sealed, node)
    if (place / REMOVED).exists():
        await _remove(place / REMOVED, _evidence_of(place))
    (place / UNWANTED).unlink(missing_ok=True)
    _close(place)


async def _make_way(node: Path, sealed: Path) -> None:
    """Settle which of two directories gets a node's name, where a person may have put one."""
    place = sealed.parent
    if node_id_in(node) in (place / UNWANTED).read_text().split():
        (place / REMOVED).mkdir(exist_ok=True)
        await _move(node, place / REMOVED / node.name)
        return
    had_data = node_id_in(sealed) in [pod.name for pod in cluster_file.read(place).nodes.values()]
    spare = node.with_name(f"{node.name}.spare-{plan_id_of(place)}")
    await _move(node if had_data else sealed, spare)
    logger.warning("two directories were meant for %s, so one is kept as %s", node, spare)


def _close(place: Path) -> None:
    sync_path(place.parent)
    if (listed := place / cluster_file.FILE_NAME).exists():
        listed.replace(place.parent / "control" / cluster_file.FILE_NAME)
    place.rmdir()
    logger.warning("recovery %s is cancelled: the directories are as before", plan_id_of(place))


def _evidence_of(place: Path) -> DirectoryEvidence:
    """Return the evidence that was at hand when the place got its name."""
    state, _, plan_id = place.name.partition("-")
    evidence = directories_unwanted(plan_id, Seal(state.upper()), has_served=False)
    assert evidence is not None
    return evidence


async def _remove(directory: Path, evidence: DirectoryEvidence) -> None:
    logger.warning("%s is deleted: %s", directory, evidence.reason)
    await asyncio.to_thread(shutil.rmtree, directory)


async def _move(node: Path, target: Path) -> None:
    with await _lock_of(node):
        await asyncio.to_thread(node.rename, target)


async def _lock_of(node: Path) -> ExitStack:
    """Wait for the end of its process, which outlives a killed `stator local` for a moment."""
    held, has_warned = ExitStack(), False
    while True:
        try:
            held.enter_context(locked(node))
        except FolderRefused as error:
            if not has_warned:
                logger.warning("%s cannot be moved yet: %s", node, error)
            has_warned = True
            await asyncio.sleep(LOOK_SECONDS)
        else:
            return held
