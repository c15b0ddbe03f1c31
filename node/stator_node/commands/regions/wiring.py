"""The parts that a process has as a member of a Region. Without the flags it has none of them."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine, Iterable
from typing import TYPE_CHECKING, Any

import orjson

from stator_core.errors import ServiceUnavailable
from stator_core.exposition import Family
from stator_core.usage.samples import Sample
from stator_node.access.resources import MESSAGE, Resources
from stator_node.backups import other_regions
from stator_node.backups.service import BackupService
from stator_node.borders.calls import RegionCalls
from stator_node.borders.forwarding import Forwarding
from stator_node.borders.port import Hear, RegionPort, Take
from stator_node.borders.words import Members, tls_files
from stator_node.clock import SystemClock
from stator_node.commands.process import CannotStart
from stator_node.commands.settings import RegionSettings
from stator_node.doors import Caller, Clock, Executor
from stator_node.operations.streams import StreamOperation
from stator_node.pending import Pending, Tasks
from stator_node.printing import host_and_port
from stator_node.replication.progress import Replicating
from stator_node.routing.remote_tables import RemoteTables
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife
from stator_node.transport.tls_files import TlsRefused
from stator_node.transport.tls_renewal import LOOK_SECONDS

if TYPE_CHECKING:
    from stator_node.regions.service import GlobalTables

logger = logging.getLogger(__name__)

HEAR = "HearRegion"  # from gateways to their supervisor; no door knows this operation


class Region:
    """`control` is for the process with the catalog, and `listen` for those with doors."""

    def __init__(self, settings: RegionSettings | None, *, is_strict: bool = False) -> None:
        self._is_strict = is_strict
        self.calls = (
            RegionCalls(settings.own, SystemClock(), tls=settings.tls) if settings else None
        )
        self.tables: GlobalTables | None = None
        self._settings = settings
        self._port: RegionPort | None = None
        self._background: list[asyncio.Task[None]] = []
        self._hearing = Tasks()
        self._why_not = "Its supervisor runs without --own-region"

    def control(
        self, catalog: Catalog, life: TableLife, replicating: Replicating, clock: Clock
    ) -> None:
        if self._settings is None or self.calls is None:
            return
        from stator_node.regions.service import GlobalTables

        own, endpoints, ask = self._settings.own, self._settings.endpoints, self.calls.ask
        self.tables = GlobalTables(own, endpoints, catalog, life, replicating, ask, clock)

    def connect(self, resources: Resources, backups: BackupService) -> None:
        """Let these ask other Regions, and answer them."""
        if self.tables is None or self._settings is None:
            return
        resources.ask_region = self.tables.ask
        self.tables.listeners[MESSAGE] = resources.hear
        if hear := backups.join_regions(self._settings.own, self.tables.ask):
            self.tables.listeners[other_regions.MESSAGE] = hear

    def operations(self) -> dict[str, StreamOperation]:
        """Those that replace the usual ones."""
        return dict(self.tables.operations()) if self.tables else {}

    def check_name(self, catalog: Catalog, flag: str) -> None:
        """Raises CannotStart where a table is the replica of another Region than `flag` says."""
        for table in catalog.tables.values():
            if table.replication is None or not table.replication.peers:
                continue
            own = table.replication.region
            said = f"table {table.name} is a global table's replica in Region {own}"
            if self._settings is None:
                logger.warning("%s; without Regions its changes wait here, and none arrive", said)
            elif own != self._settings.own:
                self._why_not = f"{said}, not {self._settings.own}: start with {flag} {own}"
                raise CannotStart(self._why_not)

    async def listen(
        self, router: Executor, account: str, take: Take, remote: RemoteTables | None = None
    ) -> Executor:
        """Open the Region's port; returns what answers the doors. Raises CannotStart.

        A gateway gives its way to the supervisor. It serves its clients while certificates lack.
        """
        settings = self._settings
        if settings is None or self.calls is None:
            return router
        forwarding = Forwarding(
            router, settings.own, account, settings.endpoints, self.calls, is_strict=self._is_strict
        )
        hear = self._hear if remote is None else _through(remote)
        self._port = RegionPort(settings.own, take, hear, forwarding.serve)
        try:
            await _start(self._port, settings)
        except TlsRefused as error:
            if remote is None:
                raise CannotStart(f"--region-tls: {error}") from error
            self._background.append(asyncio.create_task(_start_later(self._port, settings)))
        return forwarding

    def heard_by_gateway(self, body: Members, caller: Caller) -> Pending[bytes]:
        """The operation `HEAR`."""

        async def answer() -> bytes:
            return orjson.dumps(await self._hear(caller.region, body))

        return self._hearing.start(answer())

    def begin(self, *others: Callable[[], Coroutine[Any, Any, None]]) -> None:
        if self.tables is not None:
            self._background += [asyncio.create_task(run()) for run in (*others, self.tables.run)]

    def families(self) -> Iterable[Family]:
        return self.tables.families() if self.tables else ()

    def samples(self) -> Iterable[Sample]:
        return self.tables.samples() if self.tables else ()

    async def close(self) -> None:
        self._hearing.cancel()
        for task in self._background:
            task.cancel()
        if self._port is not None:
            await self._port.stop()
        if self.calls is not None:
            self.calls.close()

    async def _hear(self, sender: str, members: Members) -> Members:
        if self.tables is None:
            raise ServiceUnavailable(self._why_not)
        return await self.tables.hear(sender, members)


def _through(remote: RemoteTables) -> Hear:
    async def hear(sender: str, members: Members) -> Members:
        return dict(orjson.loads(await remote.answer(HEAR, members, Caller("", "", sender))))

    return hear


async def _start(port: RegionPort, settings: RegionSettings) -> None:
    assert settings.listens is not None
    address = settings.listens.host, settings.listens.port
    try:
        await port.start(*address, settings.tls)
    except OSError as error:
        where = host_and_port(*address)
        raise CannotStart(f"cannot listen for other Regions on {where}: {error}") from error


async def _start_later(port: RegionPort, settings: RegionSettings) -> None:
    assert settings.tls is not None
    files, tried = tls_files(settings.tls), None
    while True:
        if (signature := files.signature()) != tried:
            tried = signature
            try:
                return await _start(port, settings)
            except (TlsRefused, CannotStart) as error:
                logger.error("other Regions are not heard until --region-tls changes: %s", error)
        await asyncio.sleep(LOOK_SECONDS)
