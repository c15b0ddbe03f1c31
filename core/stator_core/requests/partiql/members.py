"""The members of ExecuteStatement, BatchExecuteStatement and ExecuteTransaction.

In: a JSON body. Out: what is `StatementRequest` for each statement, or all faults of the members
together, in the words of DynamoDB's old validation layer. AWS: API reference of the three
operations.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.limits import (
    BATCH_STATEMENTS_MAX,
    CLIENT_REQUEST_TOKEN_CHARACTERS_MAX,
    NEXT_TOKEN_CHARACTERS_MAX,
    STATEMENT_CHARACTERS_MAX,
    TRANSACTION_ACTIONS_MAX,
)
from stator_core.model.refusals import ValueRefused
from stator_core.model.values.item import AttributeValue, validate_value
from stator_core.requests.members import shapes
from stator_core.requests.members.constraints import (
    RETURN_CONSUMED_CAPACITY,
    RETURN_VALUES_ON_CONDITION_CHECK_FAILURE,
    Violations,
    length_at_most,
)
from stator_core.requests.members.return_values import NONE
from stator_core.requests.members.rules import consumed_capacity
from stator_core.requests.members.shapes import BOOLEAN, INTEGER, STRING, List, Shape, Structure

_ON_FAILURE: Final = "ReturnValuesOnConditionCheckFailure"
_CAPACITY: Final = "ReturnConsumedCapacity"
_EACH: Final[dict[str, Shape]] = {
    "Statement": STRING,
    "Parameters": shapes.ATTRIBUTE_VALUE_LIST,
    _ON_FAILURE: STRING,
}
_SINGLE: Final = Structure(
    "ExecuteStatementInput",
    {**_EACH, "ConsistentRead": BOOLEAN, "NextToken": STRING, "Limit": INTEGER, _CAPACITY: STRING},
)
_IN_BATCH: Final = Structure("BatchStatementRequest", {**_EACH, "ConsistentRead": BOOLEAN})
_BATCH: Final = Structure(
    "BatchExecuteStatementInput", {"Statements": List(_IN_BATCH), _CAPACITY: STRING}
)
_TRANSACTION: Final = Structure(
    "ExecuteTransactionInput",
    {
        "TransactStatements": List(Structure("ParameterizedStatement", _EACH)),
        "ClientRequestToken": STRING,
        _CAPACITY: STRING,
    },
)


@dataclass(slots=True)
class StatementRequest:
    """One statement with its options. `numbers` are the parameters of type N as written."""

    text: str
    parameters: Sequence[Any] = ()
    consistent: bool = False
    on_failure: str = NONE
    capacity: str = NONE
    limit: int | None = None
    token: str | None = None
    numbers: Sequence[str] = ()

    def checked_parameters(self) -> Sequence[AttributeValue]:
        """Return all parameters, used or not, made canonical in place. Raises DynamoDBError."""
        numbers: list[str] = []
        self.numbers = numbers
        try:
            for value in self.parameters:
                if type(value) is dict:
                    if len(value) == 1 and type(value.get("S")) is str:
                        continue  # The usual parameter, and any string is right.
                    if number := value.get("N"):
                        numbers.append(number)
                validate_value(value, -1)
        except ValueRefused as refused:
            raise ValidationException(refused.message_old) from None
        return self.parameters


def of_single(body: dict[str, Any]) -> StatementRequest:
    """Read an ExecuteStatement.

    Raises SerializationException and ValidationException, as the two functions below do.
    """
    if asked := _usual(body):
        return asked
    shapes.check(body, _SINGLE)
    violations = Violations()
    _on_failure(violations, body, "")
    violations.length("nextToken", body.get("NextToken"), 1, NEXT_TOKEN_CHARACTERS_MAX)
    violations.range("limit", body.get("Limit"), 1)
    _statement(violations, body, "")
    consumed_capacity(body, violations)
    violations.length("parameters", body.get("Parameters"), 1)
    violations.raise_any()
    asked = _asked(body, body)
    asked.limit, asked.token = body.get("Limit"), body.get("NextToken")
    return asked


def of_batch(body: dict[str, Any]) -> list[StatementRequest]:
    """Return the statements of a BatchExecuteStatement."""
    if usual := _all_usual(body, "Statements", BATCH_STATEMENTS_MAX):
        return usual
    shapes.check(body, _BATCH)
    violations = Violations()
    consumed_capacity(body, violations)
    _statements(violations, body.get("Statements"), "statements", BATCH_STATEMENTS_MAX)
    violations.raise_any()
    return [_asked(member, body) for member in body["Statements"]]


def of_transaction(body: dict[str, Any]) -> list[StatementRequest]:
    """Return the statements of an ExecuteTransaction."""
    token, most = body.get("ClientRequestToken"), TRANSACTION_ACTIONS_MAX
    fits = token is None or _is_text(token, CLIENT_REQUEST_TOKEN_CHARACTERS_MAX)
    if fits and (usual := _all_usual(body, "TransactStatements", most)):
        return usual
    shapes.check(body, _TRANSACTION)
    violations = Violations()
    violations.length("clientRequestToken", token, 1, CLIENT_REQUEST_TOKEN_CHARACTERS_MAX)
    _statements(violations, body.get("TransactStatements"), "transactStatements", most)
    consumed_capacity(body, violations)
    violations.raise_any()
    return [_asked(member, body) for member in body["TransactStatements"]]


def _is_text(text: Any, characters_max: int) -> bool:
    return type(text) is str and 0 < len(text) <= characters_max


def _usual(body: dict[str, Any]) -> StatementRequest | None:
    """Read the request on the fast path, or return None unless every member is valid."""
    text, parameters = body.get("Statement"), body.get("Parameters")
    if type(text) is not str or not 0 < len(text) <= STATEMENT_CHARACTERS_MAX:
        return None
    if parameters is not None and not (parameters and type(parameters) is list):
        return None
    if len(body) == (2 if parameters else 1):
        return StatementRequest(text, parameters or ())
    asked = _asked(body, body)
    asked.limit, asked.token = limit, token = body.get("Limit"), body.get("NextToken")
    right = (
        type(asked.consistent) is bool
        and asked.on_failure in RETURN_VALUES_ON_CONDITION_CHECK_FAILURE
        and asked.capacity in RETURN_CONSUMED_CAPACITY
        and (limit is None or (type(limit) is int and 1 <= limit <= shapes.INTEGER_MAX))
        and (token is None or _is_text(token, NEXT_TOKEN_CHARACTERS_MAX))
    )
    return asked if right else None


def _all_usual(body: dict[str, Any], name: str, most: int) -> list[StatementRequest] | None:
    members, capacity = body.get(name), body.get(_CAPACITY, NONE)
    if type(members) is not list or len(members) > most or capacity not in RETURN_CONSUMED_CAPACITY:
        return None
    usual = []
    for member in members:
        asked = _usual(member) if type(member) is dict else None
        if asked is None:
            return None
        asked.capacity = capacity
        usual.append(asked)
    return usual


def _asked(member: dict[str, Any], body: dict[str, Any]) -> StatementRequest:
    return StatementRequest(
        member["Statement"],
        member.get("Parameters") or (),
        member.get("ConsistentRead", False),
        member.get(_ON_FAILURE, NONE),
        body.get(_CAPACITY, NONE),
    )


def _statements(violations: Violations, members: list[Any] | None, path: str, most: int) -> None:
    violations.require(path, members)
    violations.length(path, members, 1)
    members = [member or {} for member in members or ()]
    if len(members) > most:
        texts = [member.get("Statement") for member in members[: most + 1]]
        violations.add(path, texts, length_at_most(most))
    for number, member in enumerate(members[: most + 1], 1):
        at = f"{path}.{number}.member."
        _on_failure(violations, member, at)
        _statement(violations, member, at)
        violations.length(at + "parameters", member.get("Parameters"), 1)


def _statement(violations: Violations, member: dict[str, Any], at: str) -> None:
    violations.require(at + "statement", member.get("Statement"))
    violations.length(at + "statement", member.get("Statement"), 1, STATEMENT_CHARACTERS_MAX)


def _on_failure(violations: Violations, member: dict[str, Any], at: str) -> None:
    path = at + "returnValuesOnConditionCheckFailure"
    violations.enum(path, member.get(_ON_FAILURE), RETURN_VALUES_ON_CONDITION_CHECK_FAILURE)
