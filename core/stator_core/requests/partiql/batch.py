"""BatchExecuteStatement: reads or writes of one item each, which succeed or fail alone.

A `Batch` gives the requests to make, takes what comes of each, and answers. Called by the node's
`operations/statements.py`. AWS: API reference, BatchExecuteStatement.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import orjson

from stator_core import capacity
from stator_core.errors import DynamoDBError, ResourceNotFoundException, ValidationException
from stator_core.json_types import Body
from stator_core.model.keys import keys
from stator_core.model.keys.rules import check_key
from stator_core.model.values.item import item_size
from stator_core.requests.members.return_values import ALL_OLD, NONE
from stator_core.requests.partiql import members
from stator_core.requests.partiql.plans import Plans
from stator_core.requests.partiql.select import Select
from stator_core.requests.partiql.writes import ON_FAILURE, Write, as_reported
from stator_core.requests.transactions.actions import reason_of

MIXED: Final = "Read and write requests together in the same batch is not supported."
TWICE: Final = "Provided list of item keys contains duplicates"
NO_KEY: Final = (
    "Select statements within BatchExecuteStatement must specify the primary key in the where "
    "clause."
)


@dataclass(slots=True)
class Request:
    """A statement that is to be run, and its member of Responses."""

    operation: str
    body: Body
    key: bytes
    plan: Select | Write
    asked: members.StatementRequest
    response: Body


class Batch:
    """One batch of statements. Making it raises DynamoDBError if the whole call is refused."""

    def __init__(self, body: Body, plans: Plans) -> None:
        self.requests: list[Request] = []
        self.refusals: list[DynamoDBError] = []  # of the statements that became no request
        self._responses: list[Body] = []
        for asked in members.of_batch(body):
            try:
                self.requests.append(_request(asked, plans))
                self._responses.append(self.requests[-1].response)
            except (ValidationException, ResourceNotFoundException) as error:
                self.refusals.append(error)
                self._responses.append({"Error": reason_of(error)})
        if len({request.operation == "GetItem" for request in self.requests}) > 1:
            raise ValidationException(MIXED)
        if len({request.key for request in self.requests}) < len(self.requests):
            raise ValidationException(TWICE)
        self._mode = body.get("ReturnConsumedCapacity", NONE)
        self._consumed: list[Body] = []

    def take(self, request: Request, answer: bytes) -> None:
        """Take the answer of a request that has succeeded."""
        plan = request.plan
        if answer == b"{}":
            return
        if isinstance(plan, Select) and self._mode == NONE:
            if (row := plan.row_json(answer[len(b'{"Item":') : -1])) != b"{}":
                request.response["Item"] = orjson.Fragment(row)
            return
        told = orjson.loads(answer)
        item = plan.row(told.get("Item", {})) if isinstance(plan, Select) else None
        if item := item or told.get("Attributes"):
            request.response["Item"] = item
        if self._mode != NONE:
            self._consumed.append(told["ConsumedCapacity"])

    def fail(self, request: Request, error: DynamoDBError) -> None:
        """Take the error of a request that has failed."""
        reason = request.response["Error"] = reason_of(as_reported(request.operation, error))
        if request.asked.on_failure == NONE:
            reason.pop("Item", None)
        if error.http_status >= 500:
            reason["Code"] = "InternalServerError"  # A batch has no other code for these.
        elif reason["Code"] in ("ValidationError", "ResourceNotFound"):
            del request.response["TableName"]
        elif reason["Code"] in ("ConditionalCheckFailed", "DuplicateItem"):
            sizes = [item_size(each.get("Item", {})) for each in (error.members, request.body)]
            units = capacity.write_units(*sizes)
            if consumed := capacity.consumed(request.plan.table.name, self._mode, units):
                self._consumed.append(consumed)

    def answer(self) -> bytes:
        """Return the answer, once all requests have ended.

        A table with only failures costs nothing.
        """
        answer = {"Responses": self._responses}
        if self._mode != NONE:
            served = {each["TableName"]: None for each in self._responses if "Error" not in each}
            answer["ConsumedCapacity"] = [
                capacity.merge_consumed(c for c in self._consumed if c["TableName"] == name)
                for name in served
            ]
        return orjson.dumps(answer)


def _request(asked: members.StatementRequest, plans: Plans) -> Request:
    if asked.text.isspace():
        raise ValidationException("The statement was empty.")
    known, values = plans.read(asked)
    plan = plans.plan(known)
    table = plan.table
    if isinstance(plan, Select):
        reads = plan.reads(values)
        if len(reads) > 1 or not reads[0].is_key_alone:
            raise ValidationException(NO_KEY)
        operation, body = "GetItem", reads[0].body(values)
        if asked.consistent:
            body["ConsistentRead"] = True
    else:
        operation, body = plan.operation, plan.body(values)
        if asked.on_failure != NONE or asked.capacity != NONE:
            body[ON_FAILURE] = ALL_OLD  # A failed write is charged by the stored item.
    if asked.capacity != NONE:
        body["ReturnConsumedCapacity"] = asked.capacity
    key = body.get("Key") or keys.key_of(table, body["Item"])
    check_key(table, key)
    response = {"TableName": table.name}
    return Request(operation, body, keys.item_key(table, key), plan, asked, response)
