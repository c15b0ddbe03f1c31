"""DeleteTable: which table goes, and whether it may.

In: a request body, then the table. Out: the table in DELETING and the answer; the shell takes the
data away and forgets the descriptor when that is done.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from stator_core.model.tables.description import NOTHING_COUNTED, TableStatistics, description
from stator_core.model.tables.status import check_deletable, table_deleting
from stator_core.model.tables.table import Table
from stator_core.requests.members.shapes import STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

SHAPE = Structure("DeleteTableInput", {"TableName": STRING})
# DeleteTable's answer lacks these, though DescribeTable shows them until the table is gone.
LEFT_OUT = (
    "AttributeDefinitions",
    "KeySchema",
    "CreationDateTime",
    "LocalSecondaryIndexes",
    "GlobalSecondaryIndexes",
    "VectorIndexes",
)


@dataclass(frozen=True, slots=True)
class DeleteTable:
    table_name: str

    def apply(self, table: Table, *, lacks_key: bool = False) -> Table:
        """Return the table in DELETING.

        Raises ResourceInUseException by the state of the table or an index, ValidationException for
        a protected table.
        """
        check_deletable(table, lacks_key=lacks_key)
        return table_deleting(table)

    def answer(
        self, deleting: Table, statistics: TableStatistics = NOTHING_COUNTED
    ) -> dict[str, Any]:
        shown = description(deleting, statistics)
        return {"TableDescription": {name: shown[name] for name in shown if name not in LEFT_OUT}}


def parse(body: dict[str, Any]) -> DeleteTable:
    check(body, SHAPE)
    return DeleteTable(read_table_name(body))
