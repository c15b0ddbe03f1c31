"""The router of a process that holds every partition itself.

The HTTP and gRPC servers give it an operation's name and JSON body. Item operations go to
`operations/items.py`, table operations to `tables/lifecycle.py`, and stream operations to
`operations/streams.py`.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any, Final, cast

from stator_core.errors import UnknownOperationException
from stator_core.model.keys import keys
from stator_core.requests.references.members import STATEMENTS
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.engine.disk_reads.misses import NotInMemory
from stator_node.engine.local.saved_body import restored, saved
from stator_node.engine.operations.items import Answer, ItemOperations
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.operations.transactions import TransactionOperations
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.engine.transactions.deduplication import SINGLE_WRITES, Deduplication, NamedWrite
from stator_node.engine.transactions.one_process import OneProcess
from stator_node.engine.transactions.remembered_writes import RememberedWrites
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, after

# The other PartiQL operations wait as the single writes that they become, so a SELECT never waits.
WRITES: Final = frozenset(
    (*SINGLE_WRITES, "BatchWriteItem", "TransactWriteItems", "ExecuteTransaction")
)
# These parse alike a second time, as they do on a storage node. Their bodies may have megabytes.
NEED_NO_COPY: Final = frozenset(("PutItem", "BatchWriteItem", "TransactWriteItems"))


class Router:
    """The `interfaces.Executor` of `stator local`."""

    def __init__(
        self,
        catalog: Catalog,
        executor: ItemExecutor,
        tables: TableLifecycle,
        streams: StreamOperations,
        of_control: Mapping[str, ApiOperation] | None = None,
    ) -> None:
        self._items = ItemOperations(catalog.serving, executor).by_name()
        self._serving = catalog.serving
        self._executor = executor
        self._commit = cast(GroupCommit, executor.commit)  # Only one process has this router.
        self._engine = engine = OneProcess(executor, catalog.serving)
        self._others: dict[str, ApiOperation] = {
            **tables.operations(),
            **streams.operations(),
            **(of_control or {}),
            **TransactionOperations(catalog.serving, engine).operations(),
            **{name: partial(self._first_statement, name) for name in STATEMENTS},
        }
        self._remembered = RememberedWrites(executor)
        now = executor.clock.now
        self._invoked = Deduplication(catalog.serving, self._write_once, now).operations()
        self.operations = frozenset(self._items) | frozenset(self._others)

    def execute(
        self, operation: str, body: dict[str, Any], caller: Caller, is_watched: bool = False
    ) -> Answer:
        """Answer one operation. Raises, or fails with, DynamoDBError."""
        if caller.invocation and operation in self._invoked:
            return self._invoked[operation](body, caller)
        if self._commit.room_bytes < 0 and operation in WRITES:
            return after(self._commit.room(), partial(self.execute, operation, body, caller))
        if self._executor.disk_reads.is_watching and not is_watched:
            return self._execute_watched(operation, body, caller)
        handler = self._items.get(operation)
        if handler is not None:
            return handler(body)
        other = self._others.get(operation)
        if other is None:
            raise UnknownOperationException()
        try:
            return other(body, caller)
        except STORAGE_ERRORS as error:
            raise for_client(error, ()) from None

    def _write_once(self, write: NamedWrite, is_watched: bool = False) -> Pending[bytes]:
        """Carry out a write once it has room, and its data is in memory."""
        if self._commit.room_bytes < 0:
            return after(self._commit.room(), partial(self._write_once, write, is_watched))
        table, request, key = self._serving(write.table.name), write.request, write.key
        if table is not write.table:  # It has changed while the write waited.
            request.check(table)
            key = keys.item_key(table, request.key_item())
        disk = self._executor.disk_reads
        if disk.is_watching and not is_watched:
            disk.begin()
        try:
            return self._remembered.write(table, request, key, write.invocation)
        except NotInMemory as missing:
            return after(disk.load(missing), partial(self._write_once, write, is_watched=True))
        finally:
            disk.is_checking = False

    def _first_statement(self, operation: str, body: dict[str, Any], caller: Caller) -> Answer:
        """Loads PartiQL, which would take a fortieth of every start."""
        from stator_node.engine.operations.statements import StatementOperations

        self._others |= StatementOperations(self._serving, self.execute, self._engine).operations()
        return self._others[operation](body, caller)

    def _execute_watched(self, operation: str, body: dict[str, Any], caller: Caller) -> Answer:
        """Execute an operation; if it would wait for the disk, load its data and try again."""
        disk = self._executor.disk_reads
        disk.begin()
        try:
            # Parsing makes numbers canonical in place, and a second try needs them as they came.
            is_copied = disk.is_checking and operation not in NEED_NO_COPY
            sent = saved(body) if is_copied else b""
        except ValueError:  # Not plain JSON, so it cannot be copied: read on the loop.
            sent, disk.is_checking = b"", False
        try:
            return self.execute(operation, body, caller, is_watched=True)
        except NotInMemory as missing:
            as_sent = restored(sent, like=body) if sent else body
            again = partial(self.execute, operation, as_sent, caller, is_watched=True)
            return after(disk.load(missing), again)
        finally:
            disk.is_checking = False
