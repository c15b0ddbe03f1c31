"""The vector indexes of a process that holds all items itself.

An index is held once it is ACTIVE: from then on, all of its entries are written through the commit.
"""

from __future__ import annotations

import asyncio
from typing import Final

from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_core.features.vectors.search import Search
from stator_core.model.keys.key_format import HASH_SPACE, identifier_of
from stator_core.model.tables.table import Index, Table
from stator_node import machine
from stator_node.engine.commit.group_commit import Group
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, STORAGE_FAILED, for_client
from stator_node.features.vectors.graph_files import Hashes
from stator_node.features.vectors.held_index import HeldIndex
from stator_node.features.vectors.memory import VectorMemory
from stator_node.interfaces import Operation
from stator_node.roles.control import ControlRole, LocalData

LOOK_SECONDS: Final = 1.0


class LocalIndexes:
    def __init__(self, role: ControlRole, data: LocalData, bytes_max: int) -> None:
        self._catalog = role.catalog
        self._commit = data.commit
        self._reopenings = data.commit.reopenings
        self._memory = VectorMemory(bytes_max, data.folder, machine.clock(), data.volume.room_bytes)
        self._held: dict[int, HeldIndex] = {}  # by identifier
        role.run(self._follow_catalog)
        role.at_stop(self._close)
        role.add_metrics(self._memory.families)

    async def find(self, table: Table, index: Index, search: Search) -> list[bytes]:
        commit = self._commit
        self._mind_reopening()
        if commit.reads_failed:
            raise InternalServerError(STORAGE_FAILED)
        held = self._held.get(index.identifier) or self._hold(index)

        def results() -> bytes:
            if held.is_closed:
                raise ServiceUnavailable(f"Vector index {index.name} has changed. Try again.")
            return read()

        try:
            read = await held.search(search)
            if commit.syncing is None and not commit.reads_failed:
                return [results()]
            if commit.syncing is None:
                raise InternalServerError(STORAGE_FAILED)
            return [await commit.read_after(commit.syncing, results)]
        except STORAGE_ERRORS as error:
            raise for_client(error, (table,)) from None

    async def _follow_catalog(self) -> None:
        # Whose saved graphs were left at the last look. None: there may be any.
        with_graphs: set[int] | None = None if self._memory.files.exist() else set()
        while True:
            self._mind_reopening()
            tables = self._catalog.tables.values()
            active = {
                index.identifier: index
                for table in tables
                for index in table.vector_indexes
                if table.is_served and index.status == "ACTIVE"
            }
            for identifier in self._held.keys() - active.keys():
                self._release(identifier)
            for identifier in active.keys() - self._held.keys():
                if self._commit.failed is None:
                    self._hold(active[identifier])
            every = *tables, *self._catalog.kept()
            wanted = {index.identifier for table in every for index in table.vector_indexes}
            if with_graphs is None or with_graphs - wanted:
                self._memory.keep_files([Hashes(each, 0, HASH_SPACE) for each in wanted])
            with_graphs = wanted
            await asyncio.sleep(LOOK_SECONDS)

    def _mind_reopening(self) -> None:
        if self._reopenings != self._commit.reopenings:
            self._reopenings = self._commit.reopenings
            for identifier in tuple(self._held):
                self._release(identifier)

    def _hold(self, index: Index) -> HeldIndex:
        if not self._held:
            self._commit.on_written.append(self._written)
        held = HeldIndex(self._memory, self._commit.store, index, 0, HASH_SPACE)
        self._held[index.identifier] = held
        held.load()
        return held

    def _release(self, identifier: int) -> None:
        self._held.pop(identifier).close()
        if not self._held:
            self._commit.on_written.remove(self._written)

    def _written(self, group: Group) -> None:
        entries: dict[int, list[Operation]] = {}
        for operation in group.operations:
            if (
                operation[0] == "items"
                and (identifier := identifier_of(operation[1])) in self._held
            ):
                entries.setdefault(identifier, []).append(operation)
        for identifier, operations in entries.items():
            self._held[identifier].stored(operations)

    def _close(self) -> None:
        for identifier in tuple(self._held):
            self._release(identifier)
        self._memory.threads.close()
