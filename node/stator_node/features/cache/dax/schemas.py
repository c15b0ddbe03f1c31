"""The key schemas by which keys are read, and which of them each client has been told.

Clients keep a schema for a minute, and Go's for good. If a table is recreated with other keys, they
go on sending the old encodings, and many of those can be read as keys of the new table. A client is
known by its address and its user agent: nothing else outlives its connections.
"""

from __future__ import annotations

from collections import OrderedDict
from typing import Final

from stator_core.errors import ValidationException
from stator_core.model.tables.table import KeySchema, Table
from stator_node.roles.gateway import KnownTables

TOLD_MAX: Final = 65_536  # pairs of a client and a table


class Schemas:
    def __init__(self, known: KnownTables) -> None:
        self._known = known
        self._told: OrderedDict[tuple[int, str], KeySchema] = OrderedDict()

    def tell(self, client: int, name: str) -> KeySchema:
        """Return a table's key schema, and note that this client knows it. Raises DynamoDBError."""
        table = self._table(name)
        self._told[client, table.name] = table.key_schema
        self._told.move_to_end((client, table.name))
        if len(self._told) > TOLD_MAX:
            self._told.popitem(last=False)
        return table.key_schema

    def of(self, client: int, name: str) -> KeySchema:
        """Return a table's key schema. Raises DynamoDBError, also if the client knows another."""
        table = self._known.tables.get(name) or self._table(name)
        schema = table.key_schema
        told = self._told.get((client, table.name), schema)
        if told is not schema:
            if told != schema:
                raise ValidationException(
                    f"The table {table.name} was recreated with other keys, and this client knows "
                    "the old ones: make a new client."
                )
            self._told[client, table.name] = schema
        return schema

    def _table(self, name: str) -> Table:
        """Return the table of a name or ARN. The request's own checks validate the ARN."""
        name = name.rpartition(":table/")[2]
        return self._known.tables.get(name) or self._known.serving(name)
