"""The partitions of vector indexes on a storage node. Any replica answers SEARCH_VECTORS.

Each follows what its replica applies. A split divides what is in memory, so both halves answer at
once. After a merge or a snapshot the entries are loaded again; meanwhile other replicas answer.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Final

from stator_core.engine.partitions.state import place_key
from stator_core.errors import LimitExceededException, ServiceUnavailable, ThrottlingException
from stator_core.features.vectors.search import Search
from stator_core.model.tables.table import Index
from stator_core.raft.raft import Raft
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.engine.operations.key_guard import KeyGuard, OutsideRange
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.requests.partition_requests import (
    AskAnother,
    OfBytes,
    RequestKinds,
)
from stator_node.features.vectors.graph_files import Hashes
from stator_node.features.vectors.held_index import HeldIndex
from stator_node.features.vectors.memory import VectorMemory
from stator_node.pending import Pending, Tasks, when_cancelled
from stator_node.roles.storage import StorageRole

LOOK_SECONDS: Final = 1.0  # for replicas that are gone
FEATURE: Final = "vectors"


@dataclass(frozen=True, slots=True)
class Held:
    hosted: HostedReplica
    raft: Raft  # A snapshot brings another.
    index: HeldIndex


class HostedIndexes:
    def __init__(self, role: StorageRole, bytes_max: int) -> None:
        node = role.node
        self._host = node.host
        self._memory = VectorMemory(bytes_max, role.folder, node.host.clock, node.room_bytes)
        self._held: dict[int, Held] = {}  # by partition
        self._tasks = Tasks()
        # Whose saved graphs were left at the last look. None: there may be any.
        self._kept: list[Hashes] | None = None if self._memory.files.exist() else []
        self._look: asyncio.TimerHandle | None = None
        self._is_closed = False
        self._tell_others, node.host.on_changed = node.host.on_changed, self._changed
        node.items.register(RequestKinds(self._operations, reads=(OperationCode.SEARCH_VECTORS,)))
        node.background.append(when_cancelled(self._close))
        role.add_metrics(self._memory.families)
        self._look_soon()

    def _operations(
        self, hosted: HostedReplica, _: ItemExecutor, guard: KeyGuard
    ) -> dict[int, OfBytes]:
        def search(body: bytes) -> Pending[bytes]:
            asked = Search.decode(body)
            held = self._holding(hosted, asked)
            if asked.end == asked.start + 1:  # The planner splits by where the traffic is.
                guard.check(place_key(held.hashes.identifier, asked.start))
            return self._tasks.start(self._search(hosted, held, asked))

        return {OperationCode.SEARCH_VECTORS: search}

    def _holding(self, hosted: HostedReplica, search: Search) -> HeldIndex:
        """Return the held index that covers a search's hashes. Raises OutsideRange."""
        held = self._held.get(hosted.partition_id)
        if held is None or held.hosted is not hosted or not self._is_current(held):
            raise OutsideRange
        if search.start < held.index.hashes.start or held.index.hashes.end < search.end:
            raise OutsideRange
        return held.index

    async def _search(self, hosted: HostedReplica, held: HeldIndex, search: Search) -> bytes:
        assert hosted.state is not None
        table = hosted.state.table
        try:
            if not held.is_closed:
                read = await held.search(search, has_peers=True)
                if self._holding(hosted, search) is held:
                    return read()
        except (LimitExceededException, ServiceUnavailable, ThrottlingException) as error:
            if not held.is_closed:
                raise AskAnother(error) from None
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None
        raise OutsideRange

    def _changed(self, hosted: HostedReplica) -> None:
        self._tell_others(hosted)
        known = self._held.get(hosted.partition_id)
        is_away = self._is_closed or hosted.rebuilding or hosted.stopped
        index = None if is_away else _vector_index(hosted)
        if index is None or hosted.state is None or hosted.state.is_of_deleted:
            if known is not None:
                self._release(known)
            return
        descriptor = hosted.state.descriptor
        held = HeldIndex(
            self._memory, self._host.store, index, descriptor.range.start, descriptor.range.end
        )
        if known is not None and self._is_current(known) and known.index.hashes == held.hashes:
            return
        whole = known or self._held.get(descriptor.parent_id or 0)
        if whole is not None and self._is_just_split(whole, held.hashes):
            held.take_from(whole.index)
        if known is not None:
            self._release(known)
        self._held[hosted.partition_id] = Held(hosted, hosted.raft, held)
        hosted.on_stored[FEATURE] = held.stored
        held.load()
        self._look_soon()

    def _is_current(self, held: Held) -> bool:
        """Return whether the replica is here, and has stored nothing but what it has applied."""
        hosted = held.hosted
        is_here = self._host.partitions.get(hosted.partition_id) is hosted
        return is_here and hosted.raft is held.raft and not (hosted.rebuilding or hosted.stopped)

    def _is_just_split(self, whole: Held, half: Hashes) -> bool:
        """Return whether `half` has just been split off `whole`.

        That is so only in the turn that applies the split, because new halves are announced first.
        """
        state = whole.hosted.state
        if state is None or not self._is_current(whole):
            return False
        return (
            whole.index.hashes.covers(half) and state.descriptor.range.end < whole.index.hashes.end
        )

    def _release(self, held: Held) -> None:
        del self._held[held.hosted.partition_id], held.hosted.on_stored[FEATURE]
        held.index.close()

    def _look_soon(self) -> None:
        if self._look is None and (self._held or self._kept != []):
            self._look = self._host.loop.call_later(LOOK_SECONDS, self._release_gone)

    @periodic.timer
    def _release_gone(self) -> None:
        self._look = None
        for held in [each for each in self._held.values() if not self._is_current(each)]:
            self._release(held)
        # Graphs are also kept for a replica that waits for its key, a snapshot or an undeletion.
        kept = [it for each in self._host.partitions.values() if (it := _hashes(each))]
        if kept != self._kept:
            self._kept = kept
            self._memory.keep_files(kept)
        self._look_soon()

    def _close(self) -> None:
        self._is_closed = True
        if self._look is not None:
            self._look.cancel()
        for held in tuple(self._held.values()):
            self._release(held)
        self._tasks.cancel()
        self._memory.threads.close()


def _hashes(hosted: HostedReplica) -> Hashes | None:
    index = _vector_index(hosted)
    if index is None or hosted.state is None:
        return None
    held = hosted.state.descriptor.range
    return Hashes(index.identifier, held.start, held.end)


def _vector_index(hosted: HostedReplica) -> Index | None:
    """Return the vector index whose entries a replica has, if there is one."""
    state = hosted.state
    if state is None:
        return None
    identifier = state.descriptor.table_identifier
    return next((it for it in state.table.vector_indexes if it.identifier == identifier), None)
