"""Opens a gateway's port for other Regions, at once or when its certificates can be read."""

from __future__ import annotations

import asyncio
import logging
from functools import partial

from stator_node.engine.transport.tls_files import TlsRefused
from stator_node.engine.transport.tls_renewal import LOOK_SECONDS
from stator_node.features.global_tables.links.protocol import tls_files
from stator_node.features.global_tables.links.server import RegionServer
from stator_node.printing import host_and_port
from stator_node.roles.role import CannotStart, Role
from stator_node.roles.settings import RegionSettings

logger = logging.getLogger(__name__)


async def listen(
    role: Role, port: RegionServer, settings: RegionSettings, *, waits_for_files: bool
) -> None:
    """Raises CannotStart. A pod `waits_for_files`, and serves its own clients meanwhile."""
    role.at_stop(port.stop)
    try:
        await _start(port, settings)
    except TlsRefused as error:
        if not waits_for_files:
            raise CannotStart(f"--region-tls: {error}") from error
        role.run(partial(_start_later, port, settings))


async def _start(port: RegionServer, settings: RegionSettings) -> None:
    assert settings.listens is not None
    address = settings.listens.host, settings.listens.port
    try:
        await port.start(*address, settings.tls)
    except OSError as error:
        where = host_and_port(*address)
        raise CannotStart(f"cannot listen for other Regions on {where}: {error}") from error


async def _start_later(port: RegionServer, settings: RegionSettings) -> None:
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
