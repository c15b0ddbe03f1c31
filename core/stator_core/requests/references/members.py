"""The members in which a request names tables, or their streams, backups, exports and imports.

Members are known by their names, not by operation, so a new operation is covered as it is. The body
has not been parsed: a member of the wrong type is passed over, for the parser to refuse.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final, NamedTuple

from stator_core.errors import ValidationException
from stator_core.json_types import Body
from stator_core.limits import STATEMENT_CHARACTERS_MAX
from stator_core.model.feeds.stream import read_iterator

BATCHES: Final = frozenset(("BatchGetItem", "BatchWriteItem"))
TRANSACTIONS: Final = frozenset(("TransactGetItems", "TransactWriteItems"))
# By operation: the list of its statements, where it has several.
STATEMENTS: Final = {
    "ExecuteStatement": None,
    "BatchExecuteStatement": "Statements",
    "ExecuteTransaction": "TransactStatements",
}
OF_ONE_TABLE: Final = frozenset(
    ("GetItem", "PutItem", "UpdateItem", "DeleteItem", "Query", "Scan", "SearchVectors")
)
MEMBERS: Final[tuple[str, ...]] = (
    *("TableName", "SourceTableName", "TargetTableName", "GlobalTableName", "ResourceId"),
    *("TableArn", "SourceTableArn", "ResourceArn", "StreamArn", "BackupArn", "ExportArn"),
    *("ImportArn", "BulkOperationArn", "EventSourceArn"),
)
PARTS_MAX: Final = 100  # No batch or transaction that is carried out has more.


class Reference(NamedTuple):
    """A member that names a resource by a table's name, an ARN or auto scaling's ResourceId."""

    member: str
    text: str


def references(operation: str, body: Body) -> Iterator[Reference]:
    """Yield a request's references, in the order of the request."""
    for member, text in _members(operation, body):
        if isinstance(text, str):
            yield Reference(member, text)


def may_have_arn(operation: str, body: Body) -> bool:
    """Return quickly whether a table may be named by an ARN. It parses no statement or iterator."""
    if operation in OF_ONE_TABLE:
        name = body.get("TableName")
        return type(name) is str and ":" in name
    if operation in STATEMENTS:
        texts = [each.get("Statement") for each in statements(operation, body)]
    elif operation == "GetRecords":
        return False
    else:
        texts = [text for _, text in _members(operation, body)]
    return any(type(text) is str and "arn:" in text for text in texts)


def statements(operation: str, body: Body) -> list[Body]:
    """Return the structures that have a member Statement."""
    member = STATEMENTS[operation]
    return [body] if member is None else structures(body.get(member))


def structures(members: Any) -> list[Body]:
    """Return the structures in what should be a list of them."""
    listed = members[:PARTS_MAX] if isinstance(members, list) else ()
    return [each for each in listed if isinstance(each, dict)]


def stream_of(body: Body) -> str | None:
    """Return the ARN that a request of Streams is about."""
    arn, iterator = body.get("StreamArn"), body.get("ShardIterator")
    if isinstance(iterator, str):
        with suppress(ValidationException):
            return read_iterator(iterator).stream_arn
    return arn if isinstance(arn, str) else None


def verb_and_table(statement: Any) -> tuple[str, str] | None:
    """Return a statement's verb and table, or None if it cannot be parsed."""
    if not isinstance(statement, str) or len(statement) > STATEMENT_CHARACTERS_MAX:
        return None
    return _verb_and_table(statement)


@lru_cache(maxsize=256)
def _verb_and_table(statement: str) -> tuple[str, str] | None:
    from stator_core.requests.partiql.grammar import parser  # One process starts without it.

    try:
        parsed = parser.parse(statement)
    except ValidationException:
        return None
    return parsed.verb, parsed.table


def _members(operation: str, body: Body) -> Iterator[tuple[str, Any]]:
    if operation in OF_ONE_TABLE:
        yield "TableName", body.get("TableName")
    elif operation in BATCHES:
        if isinstance(parts := body.get("RequestItems"), dict):
            for name in parts:
                yield "TableName", name
    elif operation in TRANSACTIONS:
        for action in structures(body.get("TransactItems")):
            for part in structures([*action.values()]):
                yield "TableName", part.get("TableName")
    elif operation in STATEMENTS:
        for each in statements(operation, body):
            if found := verb_and_table(each.get("Statement")):
                yield "Statement", found[1]
    elif operation == "GetRecords":
        yield "StreamArn", stream_of(body)
    else:
        for member in MEMBERS:
            yield member, body.get(member)
        for table in structures([body.get("TableCreationParameters")]):
            yield "TargetTableName", table.get("TableName")
