"""Asks a deleted table's partitions for what its next step needs, and says what is missing.

The core's `partitions/deletion.py` decides. `descriptions.py` brings the deletion to the leaders,
and a partition without one is sealed. Invariant: no time and no silence counts as an answer.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

import orjson

from stator_core.engine.partitions import deletion
from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor, gaps_between
from stator_core.engine.partitions.state import place_key
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.engine.transactions.messages import keys_body
from stator_core.errors import DynamoDBError, ResourceInUseException
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.replicas import seals
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions import fan_out
from stator_node.engine.transport.frame_format import Status

ANSWER_SECONDS: Final = 2.0
LOOK_SECONDS: Final = 0.1
PURGE_SECONDS: Final = 2.0  # Transactions that can end do so sooner, so a purge is not refused.

NO_MAJORITY: Final = (
    "a partition has no majority; start its nodes, run `stator recover` if they are lost for good,"
    " or give the table up with `stator purge`"
)
NO_KEY: Final = (
    "its partitions cannot end their transactions without its key;"
    " bring that back, or give the table up with `stator purge`"
)
NO_LEADER: Final = "a partition has no leader; bring its nodes back, or use `stator purge`"
OPEN_TRANSACTION: Final = (
    "a partition has not ended its transactions yet, which needs leaders of their other partitions"
)
UNDELETED: Final = (
    "its partitions were undeleted, which the control store has lost; undelete it again"
)


class PartitionWords:
    def __init__(self, catalog: Catalog, view: ClusterView) -> None:
        self._catalog = catalog
        self._view = view

    async def is_closed(self, deleting: Table, sealed: set[str]) -> bool:
        """Return whether no partition can take a write. The deletion must be committed.

        It seals the partitions that have no leader to commit it, and adds their nodes to `sealed`.
        """
        if not (writable := self._writable(deleting, sealed)):
            return True
        unled = list(gaps_between(self._served(deleting.identifier)))
        nodes = {
            voter.node_id
            for partition in self._partitions_in(deleting, writable)
            if any(map(partition.range.overlaps, unled))
            for voter in partition.voters
        }
        if any(gaps_between(sorted(each.range for each in self._held(deleting)))):
            nodes = set(self._view.nodes)  # Any node may have what none reports.
        asked = sorted(filter(self._view.links.is_up, nodes - sealed))
        answers = await asyncio.gather(*(self._seal(deleting, each) for each in asked))
        sealed.update(each for each, is_sealed in zip(asked, answers, strict=True) if is_sealed)
        return False

    def awaited(self, deleted: Table) -> str | None:
        """See `TableWork.awaited_partitions`."""
        view, identifier = self._view, deleted.identifier
        answering = {each.node_id for each in view.fresh() if not each.has_hanging_disk}
        if deleted.status == "DELETING":
            return NO_MAJORITY if self._writable(deleted, answering) else None
        if self.is_undeleted(deleted):
            return UNDELETED
        if not (lacking := deletion.ranges_without_word(deleted, self._held(deleted))):
            return None
        unled = gaps_between([each.descriptor.range for each in view.leaders_of(identifier)])
        if not any(gap.overlaps(each) for gap in unled for each in lacking):
            return OPEN_TRANSACTION
        if self._catalog.missing_keys.is_locked(deleted):
            return NO_KEY
        return NO_MAJORITY if self._writable(deleted, answering) else NO_LEADER

    def is_undeleted(self, deleted: Table) -> bool:
        """Return whether a replica knows of an undeletion that the catalog has lost."""
        return any(each.table.undeletions > deleted.undeletions for each in self._held(deleted))

    async def check_purge(self, deleted: Table) -> None:
        """Raise ResourceInUseException while a purge would tear a transaction with another table.

        A person's purge gives up only the partitions that no leader serves.
        """
        now = asyncio.get_running_loop().time
        deadline = now() + PURGE_SECONDS
        while (why := await self._why_not_purged(deleted)) is not None:
            if now() >= deadline:
                raise ResourceInUseException(f"Table {deleted.name} cannot be purged yet: {why}")
            await asyncio.sleep(LOOK_SECONDS)

    async def _why_not_purged(self, deleted: Table) -> str | None:
        lacking = deletion.ranges_without_word(deleted, self._held(deleted))
        answers = await asyncio.gather(
            *map(self._awaited_by, self._partitions_in(deleted, lacking))
        )
        if None in answers:
            return "a partition has not said that its transactions have ended. Try again."
        awaited = {each for answer in answers for each in answer or ()} - {deleted.identifier}
        catalog = self._catalog
        names = {each.identifier: each.name for each in (*catalog.tables.values(), *catalog.kept())}
        names[SYSTEM_IDENTIFIER] = "the control store"
        if others := sorted(names[each] for each in awaited if each in names):
            return (
                f"a transaction with {', '.join(others)} has not ended, and would be left half "
                "applied. Bring back the nodes or the key of that, or delete and purge it first."
            )
        return None

    async def _awaited_by(self, partition: PartitionDescriptor) -> list[int] | None:
        """Return the tables that its transactions wait for, or None if it must be asked again."""
        hashes = partition.range.start, partition.range.end - 1
        ends = [place_key(partition.table_identifier, each) for each in hashes]
        calls = PartitionCalls(self._view, self._view.links.clock, lambda: 0.5)
        code = OperationCode.AWAITED_TABLES
        with suppress(Scattered):
            try:
                answer = await fan_out.send(calls, code, ends, keys_body(ends), ANSWER_SECONDS)
            except DynamoDBError:
                served = self._served(partition.table_identifier)
                return None if any(map(partition.range.overlaps, served)) else []
            awaited: list[int] | None = orjson.loads(answer)
            return awaited
        return None

    async def _seal(self, table: Table, node_id: str) -> bool:
        body = seals.seal_body(table.identifier, table.revision)
        asked = self._view.links.request(node_id, 0, OperationCode.SEAL, 0, body, ANSWER_SECONDS)
        return (await asked).status is Status.RESULT

    def _writable(self, deleted: Table, sealed: set[str]) -> list[HashRange]:
        if sealed and self._view.nodes.keys() <= sealed:
            return []
        partitions = self._view.map_of(deleted.identifier).partitions
        return deletion.writable_ranges(deleted, self._held(deleted), partitions, sealed)

    def _served(self, identifier: int) -> list[HashRange]:
        return [each.descriptor.range for each in self._view.leaders_of(identifier) if each.serves]

    def _held(self, table: Table) -> list[deletion.Held]:
        replicas = self._view.replicas_of(table.identifier)
        return [deletion.Held(it.node_id, it.descriptor.range, it.table) for it in replicas]

    def _partitions_in(
        self, table: Table, ranges: Sequence[HashRange]
    ) -> list[PartitionDescriptor]:
        partitions = self._view.map_of(table.identifier).partitions
        return [each for each in partitions if any(map(each.range.overlaps, ranges))]
