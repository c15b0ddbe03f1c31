"""What kind of act a request is, which tables it names, and whether it is to be recorded."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

from stator_core.audit import statements
from stator_core.errors import ValidationException
from stator_core.followers.stream import read_iterator
from stator_core.services import STS

Body = dict[str, Any]

OF_STREAMS: Final = frozenset(("GetRecords", "GetShardIterator"))
READS: Final = OF_STREAMS | {"GetItem", "BatchGetItem", "TransactGetItems", "Query", "Scan"}
WRITES: Final = frozenset(
    ("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems")
)
STATEMENTS: Final = frozenset(("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"))
DATA: Final = READS | WRITES | STATEMENTS
PARTS_MAX: Final = 100  # No batch or transaction that is carried out has more.

_LOOKS: Final = re.compile(rf"{STS}:|(?:[\w-]+:|Stator)?(?:Describe|List|Get|Simulate|Estimate)")
_TABLE: Final = re.compile(r"(?:(?:arn:[^/]*:)?table/)?([\w.-]{1,255})(?:/.*)?", re.ASCII)
_NAMING: Final = (
    *("TableName", "SourceTableName", "TargetTableName", "GlobalTableName", "ResourceId"),
    *("TableArn", "SourceTableArn", "ResourceArn", "StreamArn", "BackupArn", "ExportArn"),
    "ImportArn",
)


@dataclass(frozen=True, slots=True)
class Choice:
    """Which acts on data are recorded. Without `tables`, those on every table."""

    kinds: frozenset[str] = frozenset()  # of "reads", "writes" and "refusals"
    tables: frozenset[str] = frozenset()

    def passed_over(self) -> frozenset[str]:
        """The operations that are never recorded, however they end."""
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
            if ("reads" if only_reads(operation, body) else "writes") not in self.kinds:
                return False
        return not self.tables or not self.tables.isdisjoint(tables_of(operation, body))


def only_reads(operation: str, body: Body) -> bool:
    """STS changes nothing that is kept, so it reads, as it does for CloudTrail."""
    if operation in STATEMENTS:
        return all(each.only_reads for each in _statements(operation, body))
    return operation in READS or _LOOKS.match(operation) is not None


def tables_of(operation: str, body: Body) -> list[str]:
    """The names of the tables that it names, whether they exist or not."""
    names = (table_named(each) for each in _named(operation, body))
    return [*{name: None for name in names if name}][:PARTS_MAX]


def table_named(text: Any) -> str | None:
    """By its name, or by the ARN of it or of something of it."""
    match = _TABLE.fullmatch(text) if isinstance(text, str) else None
    return match[1] if match else None


def stream_of(body: Body) -> str | None:
    """The ARN that a request of Streams is about."""
    arn, iterator = body.get("StreamArn"), body.get("ShardIterator")
    if isinstance(iterator, str):
        with suppress(ValidationException):
            return read_iterator(iterator).stream_arn
    return arn if isinstance(arn, str) else None


def structures(members: Any) -> list[Body]:
    """Those in what should be a list of them."""
    listed = members[:PARTS_MAX] if isinstance(members, list) else ()
    return [each for each in listed if isinstance(each, dict)]


def _named(operation: str, body: Body) -> Iterator[Any]:
    if operation in STATEMENTS:
        yield from (each.table for each in _statements(operation, body))
    elif operation == "GetRecords":
        yield stream_of(body)
    elif operation in ("BatchGetItem", "BatchWriteItem"):
        yield from parts if isinstance(parts := body.get("RequestItems"), dict) else ()
    elif operation in ("TransactGetItems", "TransactWriteItems"):
        for action in structures(body.get("TransactItems")):
            yield from (each.get("TableName") for each in structures([*action.values()]))
    elif operation in DATA:
        yield body.get("StreamArn" if operation in OF_STREAMS else "TableName")
    else:
        for part in structures([body, body.get("TableCreationParameters")]):
            yield from (part.get(member) for member in _NAMING)


def _statements(operation: str, body: Body) -> list[statements.Seen]:
    member = "Statements" if operation == "BatchExecuteStatement" else "TransactStatements"
    parts = [body] if operation == "ExecuteStatement" else structures(body.get(member))
    return [statements.seen(part.get("Statement")) for part in parts]
