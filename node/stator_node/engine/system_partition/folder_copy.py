"""Copies the system partition's records into a supervisor's directory.

    copy-of   in the family "meta", with a checksum: {"version": 1, "incarnation"}

The directory holds only a copy, which each new leader loads again. Everything may raise
StorageFailed or StoreAway, and can then be repeated.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator, Mapping
from typing import Final

import orjson

from stator_core.engine.system_partition.head import Head
from stator_core.engine.system_partition.records import MINUTES_PREFIXES, Section
from stator_core.model.formats import log_format
from stator_core.model.keys.key_format import successor
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition.client import StoreAway, SystemClient
from stator_node.engine.system_partition.replicated_store import REPLACED, stored_write
from stator_node.interfaces import ItemStore, Operation

VERSION: Final = 1
COPY_OF_KEY: Final = b"copy-of"
SLICE_RECORDS: Final = 100
_END: Final = b"\xff"


def incarnation_of(folder: ItemStore) -> str:
    """Return whose records the directory has, or nothing. Raises log_format.LogDamaged."""
    if (stored := folder.get_from("meta", COPY_OF_KEY)) is None:
        return ""
    return str(orjson.loads(log_format.without_checksum(COPY_OF_KEY, stored))["incarnation"])


def records_in(folder: ItemStore) -> Iterator[tuple[bytes, bytes]]:
    """Yield the directory's names and records. No cursor stays open in between."""
    start = b""
    while some := folder.cursor("meta", start, _END).take(SLICE_RECORDS):
        start = some[-1][0] + b"\0"
        yield from some


class FolderCopy:
    """Used by the supervisor that has just claimed `head`. Its writes keep `head` current."""

    def __init__(
        self, folder: ItemStore, client: SystemClient, head: Head, pool_key: PoolKey
    ) -> None:
        self._folder = folder
        self._client = client
        self._pool_key = pool_key
        self.head = head

    async def load(self, incarnation: str) -> None:
        """Replace the directory's records by the system partition's, except CloudWatch's minutes.

        Account records not sealed with the newest pool key are sealed again. Raises PoolKeyRefused.
        """
        loaded: dict[bytes, bytes | None] = {}
        async for sealed in self.pages(Section.ACCOUNT):
            opened = {name: self._pool_key.open(name, each) for name, each in sealed.items()}
            loaded |= opened
            older = [name for name, each in sealed.items() if not self._pool_key.is_newest(each)]
            await self.replicate({name: opened[name] for name in older})
        async for found in self.pages(Section.RECORDS):
            loaded |= found
        content = orjson.dumps({"version": VERSION, "incarnation": incarnation})
        loaded[COPY_OF_KEY] = log_format.with_checksum(COPY_OF_KEY, content)
        for prefix in MINUTES_PREFIXES:
            self._folder.delete_range("meta", prefix, successor(prefix))
        left = {name: None for name, _ in records_in(self._folder)}
        self._store({**left, **loaded})

    async def load_minutes(self) -> None:
        async for found in self.pages(Section.MINUTES):
            self._store(found)

    async def pages(self, section: Section) -> AsyncIterator[dict[bytes, bytes]]:
        """Yield a section of the system partition, by name."""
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

    async def replicate(self, by_name: Mapping[bytes, bytes | None]) -> None:
        """Commit these records to the system partition in one write. None deletes one."""
        if not by_name:
            return
        writes = [stored_write(name, record, self._pool_key) for name, record in by_name.items()]
        epoch, revision = self.head.epoch, self.head.revision + 1
        head = await self._client.write(epoch, revision, writes)
        if (head.epoch, head.revision) != (epoch, revision):
            raise StoreAway(REPLACED)
        self.head = head

    def _store(self, by_name: Mapping[bytes, bytes | None]) -> None:
        operations: list[Operation] = [("meta", *each) for each in by_name.items()]
        self._folder.write(operations, sync=False)
