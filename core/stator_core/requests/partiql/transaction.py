"""ExecuteTransaction: statements as the actions of TransactWriteItems, or as TransactGetItems.

A fault of a statement refuses the call. A missing table or a wrong key cancels it, with a reason
for each. Called by the node's `operations/statements.py`. AWS: API reference, ExecuteTransaction.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import orjson

from stator_core.errors import DynamoDBError, ResourceNotFoundException, ValidationException
from stator_core.json_types import Body
from stator_core.model.keys import keys
from stator_core.model.keys.rules import NO_MATCH, check_key
from stator_core.model.tables.table import Table
from stator_core.requests.members.return_values import NONE
from stator_core.requests.partiql import members
from stator_core.requests.partiql.key_tests import WrongKey
from stator_core.requests.partiql.operands import Values
from stator_core.requests.partiql.plans import Plans
from stator_core.requests.partiql.select import Select
from stator_core.requests.partiql.writes import DUPLICATE, ON_FAILURE, Write
from stator_core.requests.transactions import units
from stator_core.requests.transactions.action_parsing import read_write
from stator_core.requests.transactions.actions import (
    Action,
    Reason,
    Token,
    Written,
    cancelled,
    reason_of,
)
from stator_core.requests.transactions.client_token import token_of
from stator_core.requests.transactions.together import (
    check_distinct,
    check_not_strong,
    check_payload,
)

MIXED: Final = (
    "ExecuteTransaction API does not support both read and write operations in the same request."
)
NO_KEY: Final = (
    "Select statements within ExecuteTransaction must specify the primary key in the where clause."
)
NO_CHECK: Final = "EXISTS() must contain a single item read with additional condition"
_ON_INDEX: Final = {
    "SELECT": "Reads on indices are not supported within transactions.",
    "EXISTS": "Operations on indices are not supported in transactions",
}


class Transaction:
    """One ExecuteTransaction, as `actions` or `items` for an engine. Raises DynamoDBError."""

    def __init__(self, body: Body, plans: Plans) -> None:
        self._asked = members.of_transaction(body)
        if any(asked.text.isspace() for asked in self._asked):
            raise ValidationException("ExecuteTransaction can not have empty statement.")
        self._client_token: str | None = body.get("ClientRequestToken")
        self._mode = self._asked[0].capacity
        self.actions: list[Action] = []
        self.items: list[tuple[Table, bytes]] = []
        self._selects: list[Select] = []
        self._verbs: list[str] = []
        self._payload = 0
        reasons: list[Reason | None] = []
        try:
            for asked in self._asked:
                reason = self._add(asked, plans)
                reasons.append(reason)
        except ValidationException as error:
            raise ValidationException(
                f"Validation failed in TransactStatements[{len(reasons)}]: {error.message}"
            ) from None
        if 0 < self._verbs.count("SELECT") < len(self._verbs):
            raise ValidationException(MIXED)
        for table in [each.table for each in self.actions] or [table for table, _ in self.items]:
            check_not_strong(table)
        check_payload(self._payload)
        if any(reasons):
            raise cancelled(reasons)
        check_distinct([each.key for each in self.actions] or [key for _, key in self.items])

    def _add(self, asked: members.StatementRequest, plans: Plans) -> Reason | None:
        """Take one statement, or say why it cancels the transaction."""
        known, values = plans.read(asked)
        verb = known.statement.verb
        self._verbs.append(verb)
        if known.statement.index is not None and verb in _ON_INDEX:
            raise ValidationException(_ON_INDEX[verb])
        try:
            plan = plans.plan(known, in_transaction=True)
        except ResourceNotFoundException as error:
            return reason_of(error)
        if isinstance(plan, Select):
            return self._add_read(plan, values)
        return self._add_write(plan, values, asked)

    def _add_read(self, plan: Select, values: Values) -> Reason | None:
        try:
            reads = plan.reads(values)
        except WrongKey:
            return reason_of(ValidationException(NO_MATCH))
        if len(reads) > 1 or not reads[0].is_key_alone:
            raise ValidationException(NO_KEY)
        key = reads[0].body(values)["Key"]
        try:
            check_key(plan.table, key)
        except ValidationException as error:
            return reason_of(error)
        self.items.append((plan.table, keys.item_key(plan.table, key)))
        self._selects.append(plan)
        return None

    def _add_write(
        self, plan: Write, values: Values, asked: members.StatementRequest
    ) -> Reason | None:
        table, verb = plan.table, plan.statement.verb
        if plan.statement.returning:
            raise ValidationException("RETURNING clause is not supported in ExecuteTransaction.")
        if verb == "EXISTS" and not (plan.has_key and plan.has_condition):
            raise ValidationException(NO_CHECK)
        body = plan.action_body(values)
        if asked.on_failure != NONE and verb in ("UPDATE", "DELETE"):
            body[ON_FAILURE] = asked.on_failure
        sent = (plan.action, body, units.action_mode(self._mode), NONE)
        request, size = read_write(*sent)
        self._payload += size
        try:
            request.check(table)
        except ValidationException as error:
            return reason_of(error)
        self.actions.append(Action(table, keys.item_key(table, request.key_item()), request, sent))
        return None

    def token(self, account: str, call: bytes = b"") -> Token | None:
        asked = [(each.text, each.parameters, each.on_failure) for each in self._asked]
        return token_of(
            account, "ExecuteTransaction", self._client_token, (asked, self._mode), call
        )

    def written(self, written: Written) -> bytes:
        """Return the answer of a committed transaction."""
        answer: Body = {"Responses": []}
        if self._mode != NONE:
            answer["ConsumedCapacity"] = units.consumed_by_writes(self._mode, written)
        return orjson.dumps(answer)

    def read(self, found: Sequence[tuple[bytes, int] | None]) -> bytes:
        """Return the answer of a read, from each item's JSON and size."""
        pairs = list(zip(self._selects, found, strict=True))
        rows = [b'{"Item":%b}' % plan.row_json(item[0]) if item else b"{}" for plan, item in pairs]
        answer: Body = {"Responses": orjson.Fragment(b"[%b]" % b",".join(rows))}
        if self._mode != NONE:
            sizes = [(plan.table.name, item[1] if item else 0) for plan, item in pairs]
            answer["ConsumedCapacity"] = units.consumed_by_reads(self._mode, sizes)
        return orjson.dumps(answer)

    def as_told(self, error: DynamoDBError) -> DynamoDBError:
        """Translate the engine's error. An INSERT whose condition fails has a duplicate key."""
        reasons = error.members.get("CancellationReasons")
        if reasons is None:
            return error
        duplicate = {"Code": "DuplicateItem", "Message": DUPLICATE}
        return cancelled(
            [
                duplicate if (verb, each["Code"]) == ("INSERT", "ConditionalCheckFailed") else each
                for verb, each in zip(self._verbs, reasons, strict=True)
            ]
        )
