"""Counts clients' requests by table and operation: number, outcome and latency.

`CountedExecutor` wraps the router of every process with servers, and counts in `request_counts.py`
and `caller_counts.py`.
Invariants: a request is counted once, when it is answered, by DynamoDB's own names of operations
and errors; no name that a client has made up becomes a series.
AWS: Developer Guide, "DynamoDB Metrics and dimensions".
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

import orjson

from stator_core.errors import DynamoDBError
from stator_core.json_types import Body
from stator_core.model.samples import events, of_table, series, value
from stator_core.model.tables.table import Table
from stator_core.requests.references.members import OF_ONE_TABLE
from stator_node.engine.operations import unit_samples
from stator_node.engine.operations.caller_counts import CallerCounts
from stator_node.engine.operations.request_counts import RequestCounts
from stator_node.engine.operations.request_tables import (
    ONLY_TABLE,
    index_of_statement,
    stream_of,
    tables_of,
)
from stator_node.interfaces import Caller, Clock, Executor
from stator_node.pending import Pending, then

UNFORESEEN: Final = "InternalServerError"  # what clients get for anything else
# Names of errors, and the codes of a transaction's or batch's members.
THROTTLED: Final = frozenset(
    (
        *("ProvisionedThroughputExceededException", "ThrottlingException", "RequestLimitExceeded"),
        *("ProvisionedThroughputExceeded", "ThrottlingError"),
    )
)
DENIED: Final = frozenset(
    (
        *("AccessDeniedException", "AccessDenied", "UnrecognizedClientException"),
        *("InvalidSignatureException", "ExpiredTokenException"),
        *("MissingAuthenticationTokenException", "IncompleteSignatureException"),
    )
)
NO_USER_ERRORS: Final = THROTTLED | {
    *("ConditionalCheckFailedException", "ConditionalCheckFailed", "None")
}
CONFLICTS: Final = ("TransactionConflictException", "TransactionConflict")
_METERED: Final = frozenset(unit_samples.LEAST_UNITS)
_WITH_INDEX: Final = frozenset(("Query", "Scan", "SearchVectors", "ExecuteStatement"))
# No item holds these bytes: an attribute's value is an object, and a string's quotes are escaped.
_RECORD_SIZE: Final = re.compile(rb'"SizeBytes":(\d+)')
_FAILED_MEMBER: Final = b'"Error":{"Code":"'


class CountedExecutor:
    """Counts the requests to another executor. `tables` gives the existing tables by name."""

    def __init__(
        self, executor: Executor, clock: Clock, tables: Callable[[], Mapping[str, Table]] = dict
    ) -> None:
        self.operations = executor.operations
        self._execute = executor.execute
        self._monotonic = clock.monotonic
        self._tables = tables
        self._counts = counts = RequestCounts(tables, clock)
        self.callers = CallerCounts(clock)
        self._usual = {each: counts.usual[each] for each in (*sorted(OF_ONE_TABLE), *ONLY_TABLE)}
        self.families, self.samples = counts.families, counts.samples
        self.answered = counts.answered

    def execute(self, operation: str, body: Body, caller: Caller) -> bytes | Pending[bytes]:
        """Execute a request and count its outcome, which is passed on unchanged."""
        began = self._monotonic()
        if operation in _METERED and self.callers.is_due(caller, operation, body, began):
            return self._measure(operation, body, caller, began)
        return self._count(operation, body, caller, began)

    def _measure(
        self, operation: str, body: Body, caller: Caller, began: float
    ) -> bytes | Pending[bytes]:
        asks = not unit_samples.asks_itself(body) and unit_samples.may_ask(operation, body, caller)
        answer = self._count(operation, unit_samples.asking(body) if asks else body, caller, began)
        measured = partial(self._measured, operation, body, caller, asks)
        return measured(answer) if isinstance(answer, bytes) else then(answer, measured)

    def _measured(
        self, operation: str, body: Body, caller: Caller, has_asked: bool, answer: bytes
    ) -> bytes:
        """Note a request's units, and return the answer that its client has asked for."""
        if has_asked:
            answer, units = unit_samples.split(answer)
        elif unit_samples.asks_itself(body):
            units = unit_samples.split(answer)[1]
        else:
            units = unit_samples.estimated(operation, body)
        for sent, consumed in units.items():
            if table := self._existing(sent):
                index = self._existing_index(table, operation, body)
                tally = self.callers.tally_of(caller, table, operation, index)
                tally.measured += 1
                tally.measured_units += consumed
        return answer

    def _count(
        self, operation: str, body: Body, caller: Caller, began: float
    ) -> bytes | Pending[bytes]:
        try:
            answer = self._execute(operation, body, caller)
        except BaseException as error:
            self._failed(operation, body, caller, began, error)
            raise
        if isinstance(answer, bytes):
            self._succeeded(operation, body, caller, began, answer)
        else:
            answer.listen(partial(self._ended, operation, body, caller, began))
        return answer

    def turned_away(
        self, operation: str, body: Body, error: BaseException, caller: Caller | None = None
    ) -> None:
        """Count a request that a server or the authorizer has refused (a `RefusalCallback`)."""
        self._failed(operation, body, caller, self._monotonic(), error)

    def _ended(
        self, operation: str, body: Body, caller: Caller, began: float, done: Pending[bytes]
    ) -> None:
        if (answer := done.value) is not None:
            self._succeeded(operation, body, caller, began, answer)
        else:
            assert done.error is not None
            self._failed(operation, body, caller, began, done.error)

    def _succeeded(
        self, operation: str, body: Body, caller: Caller, began: float, answer: bytes
    ) -> None:
        seconds = self._monotonic() - began
        usual = self._usual.get(operation)
        if usual is not None:
            find = ONLY_TABLE.get(operation)
            sent = body.get("TableName", "") if find is None else find(body)
            index = _index_of(operation, body) if operation in _WITH_INDEX else ""
            if (timing := usual.get(sent)) is not None:
                timing.add(seconds)
                tally = timing.last_caller
                if (
                    tally is not None
                    and tally.access_key == caller.access_key
                    and tally.principal is caller.principal
                    and tally.index == index
                    and began < tally.until
                ):
                    tally.requests += 1
                else:
                    timing.last_caller = self.callers.count(caller, sent, operation, began, index)
                return
            if table := self._existing(sent):
                self._counts.of_usual(operation, table).add(seconds)
                self.callers.count(caller, table, operation, began, index)
                return
        if operation == "GetRecords":
            self._returned(body, caller, seconds, answer)
            return
        tables = self._tables_of(operation, body)
        self._timed(operation, tables, "", seconds)
        codes: list[str] = []
        if operation == "BatchExecuteStatement" and _FAILED_MEMBER in answer:
            responses = orjson.loads(answer)["Responses"]
            codes = [each.get("Error", {}).get("Code", "") for each in responses]
            self._refused(operation, tables, codes, is_whole=THROTTLED.issuperset(codes))
        self._count_caller(operation, body, caller, tables, codes)

    def _returned(self, body: Body, caller: Caller, seconds: float, answer: bytes) -> None:
        arn, label = stream_of(body)
        table = self._existing(arn)
        self._timed("GetRecords", [table], "", seconds, label)
        self.callers.count(caller, table, "GetRecords", self._monotonic())
        if table:
            sizes = _RECORD_SIZE.findall(answer)
            of_stream = partial(series, TableName=table, Operation="GetRecords", StreamLabel=label)
            self._counts.note(of_stream("ReturnedRecordsCount"), value(len(sizes)))
            self._counts.note(of_stream("ReturnedBytes"), value(sum(map(int, sizes))))

    def _failed(
        self, operation: str, body: Body, caller: Caller | None, began: float, error: BaseException
    ) -> None:
        seconds, tables = self._monotonic() - began, self._tables_of(operation, body)
        name = error.name() if isinstance(error, DynamoDBError) else UNFORESEEN
        self._timed(operation, tables, name, seconds)
        if not isinstance(error, DynamoDBError) or error.http_status >= 500:
            self._once_each("SystemErrors", operation, tables)
            self._count_caller(operation, body, caller, tables, [], name)
            return
        reasons: list[dict[str, Any]] = error.members.get("CancellationReasons", [])
        codes = [each["Code"] for each in reasons] or [name]
        self._refused(operation, tables, codes if reasons else codes * len(tables), is_whole=True)
        self._count_caller(operation, body, caller, tables, codes, name)
        is_of_another_service = ":" in operation
        if not NO_USER_ERRORS.issuperset(codes) and not is_of_another_service:
            self._counts.note(series("UserErrors"), events(1))

    def _count_caller(
        self,
        operation: str,
        body: Body,
        caller: Caller | None,
        tables: list[str],
        codes: list[str],
        error: str = "",
    ) -> None:
        """Count a request once for each of its tables. `codes` are its error, or its members'."""
        if not tables:
            sent = body.get("TableName")
            tables = [self._existing(sent) if isinstance(sent, str) else ""]
        known, now = operation if operation in self.operations else "unknown", self._monotonic()
        members = list(zip(tables, codes, strict=True)) if len(codes) == len(tables) else []
        for table in dict.fromkeys(tables):
            index = self._existing_index(table, operation, body)
            tally = self.callers.count(caller, table, known, now, index)
            own = [code for name, code in members if name == table] or codes
            name = error
            if not DENIED.isdisjoint(own):
                tally.denied += 1
                name = error or "AccessDeniedException"  # of a batch's member
            elif not THROTTLED.isdisjoint(own):
                tally.throttled += 1
                continue
            if name:
                tally.errors[name] = tally.errors.get(name, 0) + 1

    def _refused(
        self, operation: str, tables: list[str], codes: list[str], *, is_whole: bool
    ) -> None:
        """Count conflicts and throttling. A request is throttled only if none of it was done."""
        members = list(zip(tables, codes, strict=False))
        if is_whole:
            throttled = [table for table, code in members if code in THROTTLED]
            self._once_each("ThrottledRequests", operation, throttled)
        for table, code in members:
            if table and code in CONFLICTS:
                self._counts.note(of_table("TransactionConflict", table), events(1))

    def _once_each(self, metric: str, operation: str, tables: list[str]) -> None:
        for table in filter(None, dict.fromkeys(tables)):
            self._counts.note(series(metric, TableName=table, Operation=operation), events(1))

    def _timed(
        self, operation: str, tables: list[str], error: str, seconds: float, label: str = ""
    ) -> None:
        known = operation if operation in self.operations else "unknown"
        self._counts.all[known, error].add(seconds)
        for table in filter(None, dict.fromkeys(tables)):
            self._counts.of_table(table, operation, error, label).add(seconds)

    def _tables_of(self, operation: str, body: Body) -> list[str]:
        return [self._existing(each) for each in tables_of(operation, body)]

    def _existing_index(self, table: str, operation: str, body: Body) -> str:
        """Return the index that a request reads, if the table has it, or ""."""
        wanted = _index_of(operation, body) if operation in _WITH_INDEX else ""
        known = self._tables().get(table) if wanted else None
        indexes = () if known is None else (*known.indexes, *known.vector_indexes)
        return wanted if any(index.name == wanted for index in indexes) else ""

    def _existing(self, sent: str) -> str:
        """Return the name of the table that a name or ARN means, or ""."""
        table = self._tables().get(sent.rpartition("/")[2])
        return table.name if table is not None and sent in (table.name, table.arn) else ""


def _index_of(operation: str, body: Body) -> str:
    if operation == "ExecuteStatement":
        return index_of_statement(body.get("Statement"))
    name = body.get("IndexName")
    return name if isinstance(name, str) else ""
