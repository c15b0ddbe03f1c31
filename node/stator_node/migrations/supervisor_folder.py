"""Moves the control store of 0.1 from the supervisor's directory into the system partition.

Releases 0.2.0 to 0.5.0 did that too, and may have stopped before or amid it. They marked the
directory under the key `copy` as "moving" and then as "copy", and the head with `is_whole`.

1. If no node has the system partition, give the migrated incarnation its birth.
2. Claim an epoch, and replace the partition's records by the directory's.
3. Write the supervisor's own record last. It shows that the store is whole.

Invariants: until then the directory is only read, so the next start begins again after a kill; and
no supervisor leads, because half a catalog would lack tables.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from typing import Final

import orjson

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.birth import Birth, incarnation_of_migrated
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, Section
from stator_core.model.formats import log_format
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.storage.folder import FolderRefused
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor.record import RECORD_KEY, SupervisorRecord
from stator_node.engine.system_partition import folder_copy, giving_birth
from stator_node.engine.system_partition.client import SystemClient
from stator_node.engine.system_partition.folder_copy import FolderCopy
from stator_node.engine.system_partition.leadership import NotYet
from stator_node.engine.system_partition.replicated_store import BATCH_BYTES
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import ItemStore

logger = logging.getLogger(__name__)

MARK_KEY: Final = b"copy"
ELSEWHERE: Final = (
    "the control store is still in the directory of the supervisor of 0.1: start a supervisor with"
    " that directory as its --folder, and it moves the store. See docs/production/upgrade.md"
)


def has_control_store(folder: ItemStore) -> bool:
    """Return whether the directory is more than a copy. Raises log_format.LogDamaged."""
    if folder_copy.incarnation_of(folder):
        return False
    mark = folder.get_from("meta", MARK_KEY)
    if mark and orjson.loads(log_format.without_checksum(MARK_KEY, mark))["state"] == "copy":
        return False
    return supervisor_record.read(folder) is not None or Catalog.is_begun(folder)


class Move:
    """`unanswered` counts the addresses of storage nodes at which nobody answers."""

    def __init__(
        self,
        folder: ItemStore,
        calls: PartitionCalls,
        pool_key: PoolKey,
        unanswered: Callable[[], int],
    ) -> None:
        self._folder = folder
        self._view = calls.view
        self._client = SystemClient(calls)
        self._pool_key = pool_key
        self._unanswered = unanswered
        self._hello = calls.view.links.hello
        self._migrated = incarnation_of_migrated(self._hello.cluster_id)
        self._has_store = has_control_store(folder)

    async def finish(self) -> None:
        """Return once the election may go on. Raises NotYet, StorageFailed and FolderRefused."""
        name, view = self._hello.incarnation.name, self._view
        if self._has_store and name not in ("", self._migrated):
            raise FolderRefused(
                "the supervisor's directory has the control store of another pool than these"
                f" storage nodes, which are of incarnation {name}. It is left alone: start the"
                " nodes on that pool's directories, or this supervisor on an empty one"
            )
        # Nodes learn an epoch only from a supervisor that leads on a whole store.
        if view.epoch or (name != self._migrated and not self._has_store):
            return
        if not view.leaders_of(SYSTEM_IDENTIFIER):
            await self._create_system_partition()
            raise NotYet("the system partition has no leader")
        if await self._is_whole():
            return
        if self._has_store:
            await self._move()
        elif self._table_replicas() or self._unanswered():
            raise NotYet(ELSEWHERE)

    async def _create_system_partition(self) -> None:
        view = self._view
        if view.replicas_of(SYSTEM_IDENTIFIER) or not view.fresh():
            return
        if not self._has_store:
            raise NotYet(ELSEWHERE)
        self._checked_record()
        try:
            node_ids = giving_birth.first_nodes(view, self._unanswered())
            await giving_birth.give(view, Birth(self._migrated, node_ids))
        except giving_birth.BirthRefused as why:
            raise NotYet(f"the control store cannot move to the nodes: {why}") from None
        await view.poll()

    async def _is_whole(self) -> bool:
        head = (await self._client.page(Section.HEAD)).records.get(b"head", b"{}")
        page = await self._client.page(Section.RECORDS, records.stored_key(RECORD_KEY).hex())
        return orjson.loads(head).get("is_whole", True) and RECORD_KEY in page.records

    async def _move(self) -> None:
        _, _, last = self._checked_record().operation()
        head, name = (await self._client.lease()).head, self._hello.sender_id
        head = await self._client.claim(name, head.epoch, head.epoch + 1, at_once=True)
        if head.supervisor != name:
            raise NotYet("another supervisor moves the control store")
        copy = FolderCopy(self._folder, self._client, head, self._pool_key)
        await copy.replicate({RECORD_KEY: None})
        for section in (Section.ACCOUNT, Section.RECORDS, Section.MINUTES):
            async for left in copy.pages(section):
                await copy.replicate(dict.fromkeys(left))
        for batch in self._batches():
            await copy.replicate(batch)
        await copy.replicate({RECORD_KEY: last})
        logger.warning("the control store has moved to the nodes: the directory is now only a copy")

    def _checked_record(self) -> SupervisorRecord:
        """Raise FolderRefused if the directory is an old copy, which would reuse an identifier."""
        given = Catalog(self._folder).next_identifier
        record = supervisor_record.read(self._folder) or SupervisorRecord()
        for replica in self._table_replicas():
            if (newest := max(identifiers_of(replica.table))) >= given:
                raise FolderRefused(
                    f"the supervisor's directory is an old copy: it never gave identifier {newest},"
                    f" which node {replica.node_id} holds. Put the newest directory back"
                )
            taken = max([replica.descriptor.partition_id, *replica.absorbed])
            record.next_partition_id = max(record.next_partition_id, taken + 1)
        return record

    def _table_replicas(self) -> list[ReportedReplica]:
        held = (replica for node in self._view.fresh() for replica in node.replicas.values())
        return [it for it in held if it.descriptor.table_identifier != SYSTEM_IDENTIFIER]

    def _batches(self) -> Iterator[dict[bytes, bytes | None]]:
        batch: dict[bytes, bytes | None] = {}
        size = 0
        for name, record in folder_copy.records_in(self._folder):
            if name not in (MARK_KEY, RECORD_KEY):
                batch[name] = record
                size += len(name) + len(record)
            if size > BATCH_BYTES:
                yield batch
                batch, size = {}, 0
        yield batch
