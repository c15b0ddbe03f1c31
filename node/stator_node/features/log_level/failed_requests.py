"""Writes a debug line for each request that fails or is denied.

Invariant: a line names only known operations, existing tables and principals, and errors' codes.
An error's message may quote the request, so it is never logged.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Mapping
from functools import partial

from stator_core.errors import DynamoDBError
from stator_core.json_types import Body
from stator_core.model.tables.table import Table
from stator_core.services import ServiceError
from stator_node.api.request_ids import RequestIds
from stator_node.engine.operations.request_tables import named_by
from stator_node.interfaces import Caller, Executor, RefusalCallback
from stator_node.pending import Pending
from stator_node.printing import printable
from stator_node.telemetry.slow_requests import TABLES_SHOWN_MAX

logger = logging.getLogger(__name__)


class FailedRequests:
    """The first stage of a gateway.

    Without debug logs, `execute` is the next stage's own method, so a request pays nothing. Whoever
    stands before this stage must therefore look `execute` up for each request.
    """

    def __init__(self, executor: Executor, tables: Callable[[], Mapping[str, Table]]) -> None:
        self.operations = executor.operations
        self.execute: Callable[[str, Body, Caller], bytes | Pending[bytes]] = executor.execute
        self._next, self._tables = executor, tables
        self._request_ids = RequestIds(os.urandom)
        self.follow_level()

    def follow_level(self) -> None:
        self.execute = self._watched if logger.isEnabledFor(logging.DEBUG) else self._next.execute

    def _watched(self, operation: str, body: Body, caller: Caller) -> bytes | Pending[bytes]:
        try:
            answer = self._next.execute(operation, body, caller)
        except Exception as error:
            self._log(operation, body, caller, error)
            raise
        if isinstance(answer, Pending):
            answer.listen(partial(self._ended, operation, body, caller))
        return answer

    def _ended(self, operation: str, body: Body, caller: Caller, done: Pending[bytes]) -> None:
        if done.error is not None:
            self._log(operation, body, caller, done.error)

    def _log(self, operation: str, body: Body, caller: Caller, error: BaseException) -> None:
        named, receipt = named_by(operation, body, self._tables()), caller.receipt
        request_id = b""
        if receipt is not None:  # The server gives the answer this id.
            request_id = receipt.request_id = receipt.request_id or self._request_ids.next()
        members = error.members if isinstance(error, DynamoDBError) else {}
        reasons = {each["Code"] for each in members.get("CancellationReasons", ())}
        fields = {
            "operation": operation if operation in self.operations else "unknown",
            "table": ",".join(sorted(named.tables)[:TABLES_SHOWN_MAX]),
            "index": named.index_name,
            "principal": "administrator" if caller.principal is None else caller.principal.arn,
            "address": caller.origin.address,
            "error": _code_of(error),
            "reasons": ",".join(sorted(reasons - {"None"})),
            "request_id": request_id.decode(),
        }
        words = " ".join(f"{name}={value}" for name, value in fields.items() if value)
        logger.debug("failed request: %s", printable(words))


def logging_refusals(count: RefusalCallback, operations: frozenset[str]) -> RefusalCallback:
    """Also log what a server refuses before it knows the caller, such as a wrong signature."""

    def refused(
        operation: str, body: Body, error: BaseException, caller: Caller | None = None
    ) -> None:
        known = operation if operation in operations else "unknown"
        logger.debug("refused request: operation=%s error=%s", known, _code_of(error))
        count(operation, body, error, caller)

    return refused


def _code_of(error: BaseException) -> str:
    if isinstance(error, ServiceError):
        return error.code
    return error.name() if isinstance(error, DynamoDBError) else type(error).__name__
