"""Copies records between a supervisor's directory and the system partition.

Version 0.1 kept the control store there. It is moved in once. From then on the directory
holds only a copy, which each new leader loads again. The key `copy` in the family "meta" has the
directory's state, version 1:

    (none)    the directory is empty, or is the control store
    moving    it is being moved in: the move may be repeated, but nobody may serve from it
    copy      it is only a copy, and is never trusted

Everything may raise StorageFailed or StoreAway, and can then be repeated.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from enum import Enum
from typing import Final

import orjson

from stator_core.engine.system_partition.head import Head
from stator_core.engine.system_partition.records import MINUTES_PREFIXES, Section
from stator_core.model.formats import log_format
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.keys.key_format import successor
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition.client import StoreAway, SystemClient
from stator_node.engine.system_partition.replicated_store import BATCH_BYTES, REPLACED, stored_write
from stator_node.interfaces import ItemStore, Operation

VERSION: Final = 1
STATE_KEY: Final = b"copy"
SLICE_RECORDS: Final = 100
_END: Final = b"\xff"


class FolderState(Enum):
    OWN = "own"
    MOVING = "moving"
    COPY = "copy"


def state_of(folder: ItemStore) -> FolderState:
    """Raises log_format.LogDamaged, ValueError."""
    if (stored := folder.get_from("meta", STATE_KEY)) is None:
        return FolderState.OWN
    return FolderState(orjson.loads(log_format.without_checksum(STATE_KEY, stored))["state"])


def mark(folder: ItemStore, state: FolderState) -> None:
    if state_of(folder) is not state:
        content = orjson.dumps({"version": VERSION, "state": state.value})
        folder.write([("meta", STATE_KEY, log_format.with_checksum(STATE_KEY, content))], sync=True)


class FolderCopy:
    """Used by the supervisor that has just claimed `head`. Its writes keep `head` current."""

    def __init__(
        self, folder: ItemStore, client: SystemClient, head: Head, pool_key: PoolKey
    ) -> None:
        self._folder = folder
        self._client = client
        self._pool_key = pool_key
        self.head = head

    async def move_in(self) -> None:
        """Replace the system partition's records by the directory's.

        The last write marks it whole.
        """
        for section in (Section.ACCOUNT, Section.RECORDS, Section.MINUTES):
            async for left in self._pages(section):
                await self._write([stored_write(name, None, self._pool_key) for name in left])
        for found in self._slices():
            await self._write([stored_write(*each, self._pool_key) for each in found])
        await self._write([], is_whole=True)

    async def load(self) -> None:
        """Replace the directory's records by the system partition's, except CloudWatch's minutes.

        Account records not sealed with the newest pool key are sealed again. Raises PoolKeyRefused.
        """
        loaded: dict[bytes, bytes | None] = {}
        async for sealed in self._pages(Section.ACCOUNT):
            opened = {name: self._pool_key.open(name, each) for name, each in sealed.items()}
            loaded |= opened
            older = [name for name, each in sealed.items() if not self._pool_key.is_newest(each)]
            await self._write([stored_write(name, opened[name], self._pool_key) for name in older])
        async for found in self._pages(Section.RECORDS):
            loaded |= found
        mark(self._folder, FolderState.COPY)
        for prefix in MINUTES_PREFIXES:
            self._folder.delete_range("meta", prefix, successor(prefix))
        left = {name: None for found in self._slices() for name, _ in found}
        self._store({**left, **loaded})

    async def load_minutes(self) -> None:
        async for found in self._pages(Section.MINUTES):
            self._store({**found})

    def _store(self, by_name: dict[bytes, bytes | None]) -> None:
        operations: list[Operation] = [("meta", *each) for each in by_name.items()]
        self._folder.write(operations, sync=False)

    def _slices(self) -> Iterator[list[tuple[bytes, bytes]]]:
        """Yield the directory's records, a batch at a time. No cursor stays open in between."""
        start, size = b"", 0
        found: list[tuple[bytes, bytes]] = []
        while some := self._folder.cursor("meta", start, _END).take(SLICE_RECORDS):
            start = some[-1][0] + b"\0"
            for name, record in some:
                if name != STATE_KEY:
                    found.append((name, record))
                    size += len(name) + len(record)
                if size > BATCH_BYTES:
                    yield found
                    found, size = [], 0
        yield found

    async def _pages(self, section: Section) -> AsyncIterator[dict[bytes, bytes]]:
        start: str | None = ""
        while start is not None:
            page = await self._client.page(section, start)
            if page.head.epoch != self.head.epoch:
                raise StoreAway(REPLACED)
            yield page.records
            start = page.next
            if start is not None:
                # A long load must not let the lease run out.
                await self._client.lease(self.head.epoch)

    async def _write(self, writes: list[StoredWrite], *, is_whole: bool = False) -> None:
        if not writes and not is_whole:
            return
        epoch, revision = self.head.epoch, self.head.revision + 1
        head = await self._client.write(epoch, revision, writes, is_whole=is_whole)
        if (head.epoch, head.revision) != (epoch, revision):
            raise StoreAway(REPLACED)
        self.head = head
