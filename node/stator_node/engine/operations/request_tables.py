"""Finds the tables that a request names, for metrics and logs. The body may be invalid."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from itertools import islice
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.json_types import Body
from stator_core.limits import (
    SHARD_ITERATOR_CHARACTERS_MAX,
    STATEMENT_CHARACTERS_MAX,
    TRANSACTION_ACTIONS_MAX,
)
from stator_core.model.feeds.stream import ShardIterator, read_iterator
from stator_core.model.tables.table import Table
from stator_core.requests.references.members import OF_ONE_TABLE
from stator_node.telemetry.slow_requests import Named

STATEMENTS_KEPT: Final = 256
SHORT_STATEMENT_CHARACTERS: Final = 1_024
_COMMENT = r"--[^\r\n]*+|/\*.*?(?:\*/|\Z)"
# Finds a statement's table without parsing it again, which would cost as much as its item. FROM,
# INTO and UPDATE are reserved words, so they cannot be unquoted names.
_TABLE_OF_STATEMENT = re.compile(
    rf"""(?>(?:[^-/"'`\w$]++|"[^"]*+"|'[^']*+'|`[^`]*+`|{_COMMENT}|[-/]
        |(?!(?:FROM|INTO|UPDATE)(?![\w$]))[\w$]++)*)
    \w++(?>(?:[\s(]++|{_COMMENT})*)(?:"([^"]*+)"|([\w$]++))""",
    re.VERBOSE | re.DOTALL | re.ASCII | re.IGNORECASE,
)
_INDEX_OF_STATEMENT = re.compile(r'\s*\.\s*"?([\w.-]+)')


def tables_of(operation: str, body: Body) -> list[str]:
    """Return the table name or ARN of each action or statement, or "" where it has none.

    The list is empty for operations that CloudWatch does not count by table.
    """
    find = _FINDERS.get(operation)
    return [each if isinstance(each, str) else "" for each in find(body)] if find else []


def named_by(operation: str, body: Body, known: Mapping[str, Table]) -> Named:
    """Return only the tables and the index that exist, because any other name could be a value."""
    sent = [*tables_of(operation, body), body.get("TableName")]
    names = {each.rpartition("/")[2] for each in sent if isinstance(each, str)}
    tables = [known[name] for name in names if name in known]
    indexes = [index for table in tables for index in table.indexes]
    wanted = body.get("IndexName") or index_of_statement(body.get("Statement"))
    return Named(
        [table.name for table in tables],
        next((index.name for index in indexes if index.name == wanted), ""),
        {table.identifier for table in tables} | {index.identifier for index in indexes},
    )


def index_of_statement(text: object) -> str:
    """Return the index that a statement reads, or ""."""
    if not isinstance(text, str):
        return ""
    return _index_in(text) if len(text) > SHORT_STATEMENT_CHARACTERS else _index_in_short(text)


def _index_in(text: str) -> str:
    table = _TABLE_OF_STATEMENT.match(text, 0, STATEMENT_CHARACTERS_MAX)
    index = table and _INDEX_OF_STATEMENT.match(text, table.end(), STATEMENT_CHARACTERS_MAX)
    return index[1] if index else ""


_index_in_short = lru_cache(STATEMENTS_KEPT)(_index_in)


def stream_of(body: Body) -> tuple[str, str]:
    """Return the table's ARN and the stream's label of a GetRecords, or two empty strings."""
    if (iterator := iterator_of(body)) is None:
        return "", ""
    table, _, label = iterator.stream_arn.rpartition("/stream/")
    return table, label


def iterator_of(body: Body) -> ShardIterator | None:
    """Return the iterator of a GetRecords, if it has a valid one."""
    text = body.get("ShardIterator")
    if not isinstance(text, str) or len(text) > SHARD_ITERATOR_CHARACTERS_MAX:
        return None
    try:
        return read_iterator(text)
    except ValidationException:
        return None


def _entries(body: Body, member: str) -> list[Body]:
    entries = body.get(member)
    if not isinstance(entries, list):
        return []
    return [each if isinstance(each, dict) else {} for each in entries[:TRANSACTION_ACTIONS_MAX]]


def _of_batch(body: Body) -> list[Any]:
    tables = body.get("RequestItems")
    return list(islice(tables, TRANSACTION_ACTIONS_MAX)) if isinstance(tables, dict) else []


def _of_transaction(body: Body) -> list[Any]:
    return [
        next((each.get("TableName") for each in entry.values() if isinstance(each, dict)), "")
        for entry in _entries(body, "TransactItems")
    ]


def _of_statement(asked: Body) -> str:
    text = asked.get("Statement")
    if not isinstance(text, str):
        return ""
    return _table_in(text) if len(text) > SHORT_STATEMENT_CHARACTERS else _table_in_short(text)


def _table_in(text: str) -> str:
    found = _TABLE_OF_STATEMENT.match(text, 0, STATEMENT_CHARACTERS_MAX)
    return (found[1] or found[2]) if found else ""


_table_in_short = lru_cache(STATEMENTS_KEPT)(_table_in)


def _only_of_batch(body: Body) -> str:
    tables = body["RequestItems"]
    return next(iter(tables)) if len(tables) == 1 else ""


def _only_of_transaction(body: Body) -> str:
    try:
        (table,) = {each["TableName"] for entry in body["TransactItems"] for each in entry.values()}
    except KeyError, TypeError, ValueError:  # several tables, or members that are no actions
        return ""
    return table if isinstance(table, str) else ""


# For a request that has succeeded, these give its only table, or "" if it has several.
ONLY_TABLE: Final[dict[str, Callable[[Body], str]]] = {
    **dict.fromkeys(("BatchGetItem", "BatchWriteItem"), _only_of_batch),
    **dict.fromkeys(("TransactGetItems", "TransactWriteItems"), _only_of_transaction),
    "ExecuteStatement": _of_statement,
}
_FINDERS: Final[dict[str, Callable[[Body], list[Any]]]] = {
    **dict.fromkeys(OF_ONE_TABLE, lambda body: [body.get("TableName")]),
    **dict.fromkeys(("BatchGetItem", "BatchWriteItem"), _of_batch),
    **dict.fromkeys(("TransactGetItems", "TransactWriteItems"), _of_transaction),
    "ExecuteStatement": lambda body: [_of_statement(body)],
    "BatchExecuteStatement": lambda body: [*map(_of_statement, _entries(body, "Statements"))],
    "ExecuteTransaction": lambda body: [*map(_of_statement, _entries(body, "TransactStatements"))],
    "GetRecords": lambda body: [stream_of(body)[0]],
}
