"""PartiQL's three operations: each makes the requests that `stator_core.requests.partiql` asks for.

Called by both routers, and calls their `execute` in turn with the same caller. So a statement is
routed, checked for locks, retried and charged exactly as its requests are.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from stator_core.engine.transactions.invocations import REFUSALS, unstored_refusal
from stator_core.errors import (
    DynamoDBError,
    InternalServerError,
    OutcomeUnknown,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.json_types import Body
from stator_core.model.tables.table import Table
from stator_core.requests.partiql import single
from stator_core.requests.partiql.batch import Batch, Request
from stator_core.requests.partiql.forms import Step
from stator_core.requests.partiql.pages import PAUSE
from stator_core.requests.partiql.plans import Plans
from stator_core.requests.partiql.transaction import Transaction
from stator_core.requests.partiql.writes import as_reported
from stator_node.engine.commit.item_executor import WRITTEN_IN_PART
from stator_node.engine.commit.request_steps import STEP_BYTES, RequestSteps, in_steps
from stator_node.engine.operations.invoked import run_transaction, token_and_invocation
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.transactions import TransactionEngine
from stator_node.engine.operations.write_portions import INDEX_BYTES, UNDIVIDED_BYTES
from stator_node.interfaces import Caller
from stator_node.pending import Pending, all_ended, then

Execute = Callable[[str, Body, Caller], Answer]


def _pause() -> Answer:
    def steps() -> RequestSteps[bytes]:
        yield None
        return b""

    return in_steps(steps())


def _check_settled(batch: Batch, errors: list[DynamoDBError], is_resent: bool) -> None:
    """Fail a batch with an invocation id if another attempt can settle one of its statements.

    That attempt repeats no write, unless it is a strong table's. So such a batch is not failed.
    """
    if not is_resent and any(request.plan.table.strong for request in batch.requests):
        return
    for error in errors:
        if isinstance(error, OutcomeUnknown):
            raise error
    is_read = any(request.operation == "GetItem" for request in batch.requests)
    unserved = [error for error in errors if isinstance(error, ServiceUnavailable)]
    if unserved and (is_read or len(unserved) == len(batch.requests)):
        raise unserved[0]  # which says that nothing was written
    for error in errors:
        if error.http_status >= 500:
            raise InternalServerError(f"{WRITTEN_IN_PART} {error}")
        if is_resent and not is_read and not isinstance(error, REFUSALS):
            raise error  # An earlier attempt may still carry this statement out.


class StatementOperations:
    """Each operation raises, or fails with, DynamoDBError."""

    def __init__(
        self,
        serving: Callable[[str], Table],
        execute: Execute,
        engine: TransactionEngine | None,
    ) -> None:
        """`serving` finds the table of a name, or raises ResourceNotFoundException."""
        self._plans = Plans(serving)
        self._execute = execute
        self._engine = engine

    def operations(self) -> dict[str, Callable[[Body, Caller], Answer]]:
        """Return the operations by DynamoDB's names. ExecuteTransaction needs an engine."""
        operations: dict[str, Callable[[Body, Caller], Answer]] = {
            "ExecuteStatement": self._statement,
            "BatchExecuteStatement": self._batch,
        }
        if self._engine is not None:
            transaction = partial(self._transaction, self._engine)
            operations["ExecuteTransaction"] = partial(run_transaction, transaction)
        return operations

    def _statement(self, body: Body, caller: Caller) -> Answer:
        try:
            step = single.first_step(body, self._plans)
        except ValidationException as error:  # such as for a disabled key
            raise unstored_refusal(error, caller.is_resent) from None
        return self._run(step, caller)

    def _run(
        self, step: Step | bytes, caller: Caller, later: Pending[bytes] | None = None
    ) -> Answer:
        """Go on until the answer is there, or until a request has to be waited for."""
        while not isinstance(step, bytes):
            operation, body, take = step
            try:
                found = self._execute(operation, body, caller) if operation != PAUSE else _pause()
            except DynamoDBError as error:
                raise as_reported(operation, error) from None
            if isinstance(found, Pending):
                later = later or Pending()
                found.listen(partial(self._resume, step, caller, later))
                return later
            step = take(found)
        return step

    def _resume(
        self, step: Step, caller: Caller, later: Pending[bytes], found: Pending[bytes]
    ) -> None:
        operation, _, take = step
        try:
            answer = self._run(take(found.result()), caller, later)
        except DynamoDBError as error:
            error.forget_frames()
            later.fail(as_reported(operation, error))
        except Exception as bug:  # noqa: BLE001  # The listener reports it.
            later.fail(bug)
        else:
            if isinstance(answer, bytes):
                later.resolve(answer)

    def _batch(self, body: Body, caller: Caller) -> Answer:
        batch = Batch(body, self._plans)
        if caller.is_resent and batch.refusals:
            raise unstored_refusal(batch.refusals[0], is_resent=True)
        return in_steps(self._batch_steps(batch, caller))

    def _batch_steps(self, batch: Batch, caller: Caller) -> RequestSteps[bytes]:
        """Begin a batch's requests without waiting for any, so that its writes share a sync."""
        waiting: list[tuple[Request, Pending[bytes]]] = []
        errors: list[DynamoDBError] = []
        read = written = 0  # bytes in this step
        for request in batch.requests:
            if read >= STEP_BYTES or written >= UNDIVIDED_BYTES:
                yield None
                read = written = 0
            if request.operation != "GetItem":
                written += len(request.plan.table.indexes) * INDEX_BYTES
            try:
                found = self._execute(request.operation, request.body, caller)
            except DynamoDBError as error:
                error.forget_frames()
                errors.append(error)
                batch.fail(request, error)
                continue
            if isinstance(found, Pending):
                waiting.append((request, found))
            else:
                batch.take(request, found)
                read += len(found)
        if waiting:
            yield all_ended([found for _, found in waiting])
        for request, ended in waiting:
            if read >= STEP_BYTES:
                yield None
                read = 0
            if isinstance(ended.error, DynamoDBError):
                errors.append(ended.error)
                batch.fail(request, ended.error)
            else:
                batch.take(request, ended.result())
                read += len(ended.result())
        if caller.invocation:
            _check_settled(batch, errors, caller.is_resent)
        return batch.answer()

    def _transaction(self, engine: TransactionEngine, body: Body, caller: Caller) -> Answer:
        transaction = Transaction(body, self._plans)
        if transaction.items:
            return then(engine.read(transaction.items), transaction.read)
        token, invocation = token_and_invocation(transaction.token, caller)
        try:
            written = engine.write(transaction.actions, token, invocation)
        except DynamoDBError as error:
            raise transaction.as_told(error) from None

        def answer(_: None) -> bytes:
            if isinstance(written.error, DynamoDBError):
                raise transaction.as_told(written.error)
            return transaction.written(written.result())

        return then(all_ended([written]), answer)
