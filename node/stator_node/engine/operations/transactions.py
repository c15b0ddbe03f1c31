"""TransactWriteItems and TransactGetItems: from a JSON body to the answer, over either engine.

Called by both routers. A request is parsed and checked against its tables before the engine gets
it. So a call that is refused, or cancelled for its keys, reads no item and leaves its token free.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Protocol

from stator_core.engine.transactions.invocations import Invocation
from stator_core.errors import ResourceNotFoundException
from stator_core.model.tables.arn import region_in_arns
from stator_core.model.tables.table import Table
from stator_core.requests.references.resolver import is_foreign
from stator_core.requests.transactions import transact_get_items, transact_write_items
from stator_core.requests.transactions.actions import Action, Token, Written
from stator_node.engine.commit.request_steps import STEP_BYTES, RequestSteps, in_steps, portions
from stator_node.engine.operations.invoked import run_transaction, token_and_invocation
from stator_node.engine.operations.items import Answer
from stator_node.interfaces import Caller
from stator_node.pending import Pending, then

Found = tuple[bytes, int] | None  # an item's JSON and its size; None: there is no item


class TransactionEngine(Protocol):
    """Runs a checked transaction: `transactions/one_process.py` or `transactions/coordinator.py`.

    Each method raises, or fails with, DynamoDBError.
    """

    def write(
        self, actions: Sequence[Action], token: Token | None, invocation: Invocation | None = None
    ) -> Pending[Written]:
        """Apply all of these actions or none. No two may be for the same item."""

    def read(self, items: Sequence[tuple[Table, bytes]]) -> Pending[list[Found]]:
        """Read the items under these stored keys at one moment. Over 4 MB in all is refused."""


class TransactionOperations:
    """Each operation raises, or fails with, DynamoDBError."""

    def __init__(self, serving: Callable[[str], Table], engine: TransactionEngine) -> None:
        """`serving` finds the table of a name, or raises ResourceNotFoundException."""
        self._serving = serving
        self._engine = engine

    def operations(self) -> dict[str, Callable[[dict[str, Any], Caller], Answer]]:
        """Return the operations by DynamoDB's names."""
        write = partial(run_transaction, self._write)
        return {"TransactWriteItems": write, "TransactGetItems": self._get}

    def _write(self, body: dict[str, Any], caller: Caller) -> Pending[bytes]:
        request = transact_write_items.parse(body, partial(self._is_foreign, caller))
        actions = request.actions(self._serving)
        token, invocation = token_and_invocation(request.token, caller)
        return then(self._engine.write(actions, token, invocation), request.answer)

    def _get(self, body: dict[str, Any], caller: Caller) -> Answer:
        request = transact_get_items.parse(body, partial(self._is_foreign, caller))
        found = self._engine.read(request.items(self._serving))
        if found.done and sum(_sizes(found.result())) <= STEP_BYTES:
            return request.answer(found.result())
        return in_steps(_answer_of_get(request, found))

    def _is_foreign(self, caller: Caller, arn: str) -> bool:
        """Return whether the ARN is another Region's: refused even where all Regions are one."""
        return is_foreign(self._find, region_in_arns(caller.region), arn)

    def _find(self, name: str) -> Table | None:
        try:
            return self._serving(name)
        except ResourceNotFoundException:
            return None


def _sizes(found: list[Found]) -> list[int]:
    return [len(each[0]) if each else 0 for each in found]


def _answer_of_get(
    request: transact_get_items.TransactGetItems, reading: Pending[list[Found]]
) -> RequestSteps[bytes]:
    """Project large items in steps. They have all been read at one moment before."""
    if not reading.done:
        yield reading
    found, responses = reading.result(), list[bytes]()
    if len(parts := portions(_sizes(found))) > 1:
        for part in parts:
            yield None
            responses += request.responses(found, part)
    answer = request.answer(found, responses)
    if len(answer) > STEP_BYTES:
        yield None  # Sending it is a step of its own.
    return answer
