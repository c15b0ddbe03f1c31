"""Runs the nodes of sealed pools beside the present one, and notices when directories must move.

It only records a move (`directories.py`). `local_zones.py` then stops all processes, and the next
opening carries the move out. So a kill at any moment is followed by the same steps as a stop.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.features.quorum_recovery.directories import (
    SuccessorAccepted,
    SuccessorCancelled,
    directories_unwanted,
    nodes_of_successor,
    plan_that_seals,
    seal_of,
)
from stator_core.features.quorum_recovery.survey import Survey
from stator_node import periodic
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.system_partition.leadership import NotYet
from stator_node.engine.transport.links import Address
from stator_node.features.quorum_recovery.feature import QuorumRecovery
from stator_node.features.quorum_recovery.reach import Pool, Reach
from stator_node.processes import cluster_file, damaged_files
from stator_node.processes.cluster_file import ClusterFile, ClusterFileRefused, Place
from stator_node.processes.features import Features
from stator_node.processes.node_processes import NodeProcesses, folders_of
from stator_node.processes.quorum_recovery import directories
from stator_node.processes.quorum_recovery.directories import ACCEPTED, SEALED
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings

LOOK_SECONDS: Final = 0.5
SILENT_SECONDS: Final = 10.0  # A node that has not answered for so long is not merely starting.
SERVED_LOOK_SECONDS: Final = 0.05


async def finish_moves(settings: LocalSettings) -> None:
    """Call this with the control directory's lock, before any node starts. Raises CannotStart."""
    nodes = [*folders_of(settings.folder, settings.zones).values()]
    try:
        await directories.finish(settings.folder, nodes)
    except (OSError, ClusterFileRefused) as error:
        raise CannotStart(
            f"a recovery cannot move the nodes' directories: {error}. Mend that, and the next"
            " start goes on with it"
        ) from error


def folders(settings: LocalSettings) -> list[Path]:
    """Return the data directories of all sealed pools."""
    places = directories.in_state(settings.folder, SEALED)
    return [folder for place in places for folder in folders_of(place, settings.zones).values()]


class SealedNodes:
    """`listed` is the present pool's cluster.json, which `store_list` writes."""

    def __init__(
        self,
        settings: LocalSettings,
        features: Features,
        view: ClusterView,
        listed: ClusterFile,
        store_list: Callable[[], None],
        options: Sequence[str],
    ) -> None:
        """`options` are the flags of storage processes. Raises CannotStart."""
        self._settings = settings
        self._view = view
        self._incarnation = view.links.hello.incarnation
        self._listed = listed
        self._store_list = store_list
        self._all_heard_at: dict[Path, float] = {}  # by the directory that has a pool's nodes
        self._pools = {
            place: self._processes_in(place, options)
            for place in directories.in_state(settings.folder, SEALED)
        }
        feature = features.all[0].find(QuorumRecovery)
        feature.addresses = listed.addresses
        feature.nodes_aside = lambda: set(map(damaged_files.node_id_in, folders(settings)))

    def _processes_in(self, place: Path, options: Sequence[str]) -> NodeProcesses:
        try:
            before = cluster_file.read(place).nodes
        except ClusterFileRefused as error:
            raise CannotStart(str(error)) from error
        by_zone = folders_of(place, self._settings.zones).items()
        return NodeProcesses(
            {zone: node for zone, node in by_zone if zone in before and (node / "FORMAT").exists()},
            self._listed.cluster_id,
            before,
            partial(self._list, place),
            tls=self._settings.tls,
            options=options,
        )

    def _list(self, place: Path, node_id: str, zone: str, address: Address) -> None:
        self._listed.aside[f"{place.name}/{zone}"] = Place(node_id, address.host, address.port)
        self._store_list()

    def check_birth(self) -> None:
        """Raise NotYet if the empty nodes are meant for a recovery, which gives its own birth."""
        for place in self._pools:
            plan_id = directories.plan_id_of(place)
            raise NotYet(
                f"the new nodes wait for recovery {plan_id} to read {place}. See `stator recover"
                f" --folder {self._settings.folder} --confirm {plan_id}`, or --cancel it"
            )

    async def until_succeeded(self) -> None:
        """Wait until the present pool has its predecessor's data."""
        if self._incarnation.is_provisional:
            await periodic.every(SERVED_LOOK_SECONDS, lambda: not self._incarnation.is_provisional)

    async def run_until_a_move(self) -> None:
        """Start the sealed nodes, and return once all processes must stop for a move."""
        for processes in self._pools.values():
            processes.launch()
        await periodic.restarting(self._watch)

    async def stop(self) -> None:
        await asyncio.gather(*(processes.stop() for processes in self._pools.values()))

    async def _watch(self) -> None:
        links = self._view.links
        pool = Pool(self._listed.cluster_id, lambda: links.tls, self._listed.addresses)
        while True:
            await periodic.every(LOOK_SECONDS, self._may_be_sealed)
            self._all_heard_at.clear()
            with closing(Reach(pool)) as reach:
                while self._may_be_sealed():
                    surveys = {survey.node_id: survey for survey in await reach.exchange()}
                    if await self._is_put_back(surveys) or self._is_set_aside(surveys):
                        return
                    await periodic.tick(LOOK_SECONDS)

    def _may_be_sealed(self) -> bool:
        return bool(self._pools) or not self._view.leaders_of(SYSTEM_IDENTIFIER)

    async def _is_put_back(self, surveys: Mapping[str, Survey]) -> bool:
        """Act on each recovery that has ended, and return whether one was cancelled."""
        for place, processes in tuple(self._pools.items()):
            plan_id, nodes = directories.plan_id_of(place), processes.processes
            sources = self._heard(place, [node.folder for node in nodes], surveys)
            seal = seal_of(plan_id, sources)
            match directories_unwanted(plan_id, seal, has_served=self._incarnation.has_served):
                case SuccessorAccepted():
                    await self._discard(place)
                case SuccessorCancelled():
                    await processes.stop()
                    directories.cancel(place, nodes_of_successor(plan_id, surveys.values()))
                    return True
        return False

    def _is_set_aside(self, surveys: Mapping[str, Survey]) -> bool:
        """Record the move of the present pool if it is sealed, and return whether it is."""
        folder = self._settings.folder
        own = self._heard(folder, folders_of(folder, self._settings.zones).values(), surveys)
        if (plan_id := plan_that_seals(own)) is None:
            return False
        # An empty node need not run there. One that is still starting does: see `nodes_aside`.
        empty = {survey.node_id for survey in own if not survey.incarnation}
        nodes = {zone: node for zone, node in self._listed.nodes.items() if node.name not in empty}
        directories.begin(folder, plan_id, replace(self._listed, nodes=nodes))
        return True

    def _heard(
        self, pool: Path, nodes: Iterable[Path], surveys: Mapping[str, Survey]
    ) -> list[Survey]:
        """Return the surveys of a pool's directories, or none while one may be about to answer."""
        found = [surveys.get(damaged_files.node_id_in(node) or "") for node in nodes]
        heard, now = list(filter(None, found)), self._view.links.clock.monotonic()
        if len(heard) == len(found):
            self._all_heard_at[pool] = now
        elif now < self._all_heard_at.setdefault(pool, now) + SILENT_SECONDS:
            return []
        return heard

    async def _discard(self, place: Path) -> None:
        await self._pools[place].stop()
        accepted = directories.enter(place, ACCEPTED)
        del self._pools[place]
        for zone in folders_of(place, self._settings.zones):
            self._listed.aside.pop(f"{place.name}/{zone}", None)
        self._store_list()
        await directories.discard(accepted)
