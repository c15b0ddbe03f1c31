"""The IP addresses of a cache's nodes: clients connect to nothing else.

`endpoints` is also the clients' health check, with a second to answer. So a name is resolved in
the background, and its last address serves meanwhile.
"""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Callable, Sequence
from contextlib import suppress
from ipaddress import ip_address
from typing import Final

from stator_core.features.cache.rules import CacheNode

logger = logging.getLogger(__name__)

RESOLVE_SECONDS: Final = 5.0  # between two resolutions of a name
FIRST_SECONDS_MAX: Final = 0.5  # that an answer waits for a name that is new

_Name = tuple[str, socket.AddressFamily]


class Addresses:
    def __init__(self, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._found: dict[_Name, str] = {}
        self._asked: dict[_Name, tuple[float, asyncio.Task[None]]] = {}

    async def of(self, nodes: Sequence[CacheNode], own: str) -> list[tuple[CacheNode, bytes]]:
        """Return the nodes with their packed IP addresses.

        `own` is the address that the client connected to, and stands in for the first node's.

        Other nodes whose names are not resolved are left out.
        """
        family = socket.AF_INET6 if ":" in own else socket.AF_INET
        hosts = {node.host for node in nodes if node.host and _packed(node.host) is None}
        for name in [name for name in self._asked if name[0] not in hosts]:
            self._asked.pop(name)[1].cancel()
            self._found.pop(name, None)
        tasks = {host: self._resolving((host, family)) for host in hosts}
        if new := [task for host, task in tasks.items() if (host, family) not in self._found]:
            await asyncio.wait(new, timeout=FIRST_SECONDS_MAX)
        located = []
        for at, node in enumerate(nodes):
            packed = _packed(self._found.get((node.host, family), node.host))
            if packed is None and (at == 0 or not node.host):
                packed = _packed(own)
            if packed is not None:
                located.append((node._replace(host=node.host or own), packed))
        return located

    def close(self) -> None:
        for _, task in self._asked.values():
            task.cancel()

    def _resolving(self, name: _Name) -> asyncio.Task[None]:
        now = self._monotonic()
        at, task = self._asked.get(name, (now, None))
        if task is None or (task.done() and now - at >= RESOLVE_SECONDS):
            task = asyncio.create_task(self._resolve(name, is_first=task is None))
            self._asked[name] = now, task
        return task

    async def _resolve(self, name: _Name, *, is_first: bool) -> None:
        (host, family), loop = name, asyncio.get_running_loop()
        try:
            found = await loop.getaddrinfo(host, None, family=family, type=socket.SOCK_STREAM)
            self._found[name] = min(str(each[4][0]) for each in found)
        except (OSError, ValueError) as error:
            if is_first:
                logger.warning("DAX's clients cannot be given the address of %s: %s", host, error)


def _packed(text: str) -> bytes | None:
    with suppress(ValueError):
        return ip_address(text).packed
    return None
