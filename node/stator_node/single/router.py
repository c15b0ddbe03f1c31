"""The router of a process that holds every partition itself.

In: an operation's name and its JSON body, from a server (`gateway/http/door.py`,
`gateway/grpc/door.py`). Item operations go to `operations/items.py`, table operations to
`tables/life.py`, those of streams to `operations/streams.py`. Out: the JSON answer or a
DynamoDBError.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from stator_core.errors import UnknownOperationException
from stator_node.commit.replica import Replica
from stator_node.commit.storage_errors import STORAGE_ERRORS, for_client
from stator_node.doors import Caller
from stator_node.operations.items import Answer, ItemOperations
from stator_node.operations.statements import StatementOperations
from stator_node.operations.streams import StreamOperation, StreamOperations
from stator_node.operations.transactions import TransactionOperations
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife
from stator_node.transactions.one_process import OneProcess
from stator_node.transactions.repeats import SINGLE_WRITES, Repeatable, call_of


class Router:
    """The `doors.Executor` of `stator local`."""

    def __init__(
        self,
        catalog: Catalog,
        replica: Replica,
        tables: TableLife,
        streams: StreamOperations,
        backups: Mapping[str, StreamOperation] | None = None,
    ) -> None:
        self._items = ItemOperations(catalog.serving, replica).by_name()
        self._serving = catalog.serving
        self._replica = replica
        engine = OneProcess(replica)
        self._others = {
            **tables.operations(),
            **streams.operations(),
            **(backups or {}),
            **TransactionOperations(catalog.serving, engine).operations(),
            **StatementOperations(catalog.serving, self.execute, engine).operations(),
        }
        self.operations = frozenset(self._items) | frozenset(self._others)

    def execute(self, operation: str, body: dict[str, Any], caller: Caller) -> Answer:
        """Answer one operation. Raises, or fails with, DynamoDBError."""
        handler = self._items.get(operation)
        if handler is not None:
            if caller.invocation and operation in SINGLE_WRITES:
                write = Repeatable(operation, body, call_of(caller), self._serving)
                return write.write(self._replica)
            return handler(body)
        other = self._others.get(operation)
        if other is None:
            raise UnknownOperationException()
        try:
            return other(body, caller)
        except STORAGE_ERRORS as error:
            raise for_client(error, ()) from None
