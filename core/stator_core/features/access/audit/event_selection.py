"""Classifies a request for the audit: its kind, its tables, and whether it is recorded."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any, Final

from stator_core.features.access.audit import statements
from stator_core.json_types import Body
from stator_core.requests.references import members
from stator_core.services import STS

OF_STREAMS: Final = frozenset(("GetRecords", "GetShardIterator"))
READS: Final = OF_STREAMS.union(
    ("GetItem", "BatchGetItem", "TransactGetItems", "Query", "Scan", "SearchVectors")
)
WRITES: Final = frozenset(
    ("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems")
)
STATEMENTS: Final = frozenset(("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"))
DATA: Final = READS | WRITES | STATEMENTS

_LOOKS: Final = re.compile(rf"{STS}:|(?:[\w-]+:|Stator)?(?:Describe|List|Get|Simulate|Estimate)")
_TABLE: Final = re.compile(r"(?:(?:arn:[^/]*:)?table/)?([\w.-]{1,255})(?:/.*)?", re.ASCII)


@dataclass(frozen=True, slots=True)
class EventSelector:
    """Selects the data events to record. If `tables` is empty, it covers every table."""

    kinds: frozenset[str] = frozenset()  # of "reads", "writes" and "refusals"
    tables: frozenset[str] = frozenset()

    def passed_over(self) -> frozenset[str]:
        """Return the operations that are never recorded, however they end."""
        if "refusals" in self.kinds:
            return frozenset()
        reads = READS | STATEMENTS if "reads" in self.kinds else frozenset()
        writes = WRITES | STATEMENTS if "writes" in self.kinds else frozenset()
        return DATA - reads - writes

    def takes(self, operation: str, body: Body, *, is_refused: bool) -> bool:
        if operation not in DATA:
            return True
        if not (is_refused and "refusals" in self.kinds):
            if self.kinds <= {"refusals"}:
                return False
            if self.kinds.isdisjoint(_kinds_of(operation, body)):
                return False
        return not self.tables or not self.tables.isdisjoint(tables_of(operation, body))


def only_reads(operation: str, body: Body) -> bool:
    """Return whether a request changes nothing. STS counts as reading, as in CloudTrail."""
    if operation in STATEMENTS:
        return all(each.only_reads for each in _statements(operation, body))
    return operation in READS or _LOOKS.match(operation) is not None


def tables_of(operation: str, body: Body) -> list[str]:
    """Return the names of the tables that a request names, whether they exist or not."""
    names = (table_named(each.text) for each in members.references(operation, body))
    return [*{name: None for name in names if name}][: members.PARTS_MAX]


def table_named(text: Any) -> str | None:
    """Return the table's name from a name, or from the ARN of a table or of one of its parts."""
    match = _TABLE.fullmatch(text) if isinstance(text, str) else None
    return match[1] if match else None


def _kinds_of(operation: str, body: Body) -> set[str]:
    """Return the kinds of a data event. A batch's SELECTs run even if its writes are refused."""
    reading = (
        [it.only_reads for it in _statements(operation, body)] if operation in STATEMENTS else []
    )
    return {"reads" if each else "writes" for each in reading or [only_reads(operation, body)]}


def _statements(operation: str, body: Body) -> list[statements.Seen]:
    parts = members.statements(operation, body)
    return [statements.seen(part.get("Statement")) for part in parts]
