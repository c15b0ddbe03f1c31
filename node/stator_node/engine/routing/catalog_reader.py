"""Keeps a gateway's copy of the catalog current, by confirmed reads of the system partition.

It reads every second, and for requests that are about to be denied. Requests share reads, and reads
are paced, so clients that keep asking for missing tables cost the system partition a bounded
number. A gateway without links to that partition has the supervisor pass its reads on.
Invariant: nobody is given a read that has already begun. See docs/design/catalog.md.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

from stator_core.engine.system_partition.catalog_changes import DELETED_PREFIX, REVISIONS_NAME
from stator_core.errors import ServiceUnavailable
from stator_core.model.formats.item_format import Damaged
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.cluster_client.catalog_copy import NO_CATALOG, CatalogCopy, as_deleted
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.shared_rounds import SharedRounds
from stator_node.engine.cluster_client.view import POLL_SECONDS
from stator_node.engine.system_partition.client import (
    ANSWER_SECONDS,
    AWAY,
    CatalogPage,
    StoreAway,
    SystemClient,
    catalog_page,
    catalog_request,
)
from stator_node.engine.tables.catalog import descriptor_in
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.pending import Pending

logger = logging.getLogger(__name__)

ROUND_SECONDS: Final = 1.0
PAUSE_SECONDS: Final = 0.01  # between two reads
WHOLE_READS_MAX: Final = 3  # in a row, while the catalog changes faster than it is read

type Ask = Callable[[OperationCode, bytes, float], Awaitable[Answer]]  # the last: seconds to wait


class CatalogReader:
    def __init__(self, client: SystemClient) -> None:
        self._client = client
        self._view = client.view
        self._rounds = SharedRounds(self._read, lambda: PAUSE_SECONDS)
        self._version: str | None = None
        self._records: dict[bytes, Table] = {}
        self._revision = 0
        self._failure = ""  # of the last read
        self.ask_supervisor: Ask | None = None

    def confirm(self) -> Pending[None]:
        """Resolve once the view has the catalog as it is after this call.

        Fails with ServiceUnavailable.
        """
        return self._rounds.next()

    async def first(self) -> None:
        """Wait for a first copy, if that can come: a gateway starts without the catalog too."""
        if self._version is None and self._client.has_majority():
            with suppress(ServiceUnavailable):
                await self.confirm()

    async def run(self) -> None:
        """Read until cancelled. Partitions without a leader pass on no new description."""
        while True:
            with suppress(ServiceUnavailable):
                await self.confirm()
            is_lacking = self._version is None or self._failure
            await periodic.tick(POLL_SECONDS if is_lacking else ROUND_SECONDS)

    async def _read(self) -> None:
        # Until a supervisor has led, a migration may have moved only a part of the catalog.
        if not self._view.epoch:
            raise ServiceUnavailable(NO_CATALOG)
        try:
            self._take(*await self._changes())
        except (StoreAway, Damaged, ValueError) as error:
            if self._failure != str(error):
                logger.warning("this gateway cannot say that a table does not exist: %s", error)
            self._failure = str(error)
            raise ServiceUnavailable(NO_CATALOG) from None
        self._failure = ""

    async def _changes(self) -> tuple[str, dict[bytes, bytes | None], bool]:
        """Return a version, the records that have changed until it, and whether they are all."""
        version, is_whole = self._version, False
        changes: dict[bytes, bytes | None] = {}
        for _ in range(WHOLE_READS_MAX):
            page = await self._page(version)
            if page.is_whole:
                changes, is_whole = {}, True
            version = page.version
            changes |= page.records
            if page.next is None:
                return version, changes, is_whole
            # Pages are of different moments. The changes since the first make them of one.
            while page.next is not None:
                page = await self._page(None, page.next)
                changes |= page.records
        raise StoreAway(AWAY)

    async def _page(self, known: str | None, start: str = "") -> CatalogPage:
        """The supervisor acts on what this gateway authorizes, so its policies must get here."""
        if not self._client.has_majority():
            if self.ask_supervisor is not None:
                asked = catalog_request(known, start)
                answer = await self.ask_supervisor(
                    OperationCode.SYSTEM_CATALOG, asked, ANSWER_SECONDS
                )
                if answer.status is Status.RESULT:
                    return catalog_page(answer.body)
            if self._failure:
                raise StoreAway(AWAY)
        return await self._client.catalog(known, start)

    def _take(self, version: str, changes: dict[bytes, bytes | None], is_whole: bool) -> None:
        """Raises Damaged and ValueError, and has then changed nothing."""
        if version == self._version:
            return
        records, revision = ({}, 0) if is_whole else (dict(self._records), self._revision)
        for name, stored in changes.items():
            if name == REVISIONS_NAME:
                revision = int.from_bytes(stored or b"", "big")
            elif stored is None:
                records.pop(name, None)
            elif name.startswith(DELETED_PREFIX):
                records[name] = as_deleted(descriptor_in(name, stored))
            else:
                records[name] = descriptor_in(name, stored)
        self._version, self._records, self._revision = version, records, revision
        self._view.learn_catalog(CatalogCopy(records.values(), revision))
