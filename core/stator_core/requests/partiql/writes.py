"""The plan of an INSERT, UPDATE, DELETE or EXISTS for one table: one conditional request.

The key is what AND joins with `=` at the top of the WHERE, and the rest is the condition. A further
condition on the key makes the rules of PartiQL: INSERT never replaces, UPDATE never creates, and
DELETE of an absent item succeeds. Made by `plans.py`.
"""

from __future__ import annotations

from typing import Final

from stator_core.errors import (
    ConditionalCheckFailedException,
    DuplicateItemException,
    DynamoDBError,
    ValidationException,
)
from stator_core.json_types import Body
from stator_core.model.expressions.substitutions import ENVELOPE
from stator_core.model.expressions.syntax import Call, ConditionTree, Or, Path, all_of
from stator_core.model.tables.table import Table
from stator_core.requests.partiql.forms import Form
from stator_core.requests.partiql.key_tests import (
    check_scalar_keys,
    conjuncts_of,
    key_test,
    wrong_key,
)
from stator_core.requests.partiql.operands import Values
from stator_core.requests.partiql.statement import Statement

DUPLICATE: Final = "Duplicate primary key exists in table"
NO_KEY: Final = "Where clause does not contain a mandatory equality on all key attributes"
ON_FAILURE: Final = "ReturnValuesOnConditionCheckFailure"
# By verb: what a transaction calls the action.
_ACTIONS: Final = {
    "INSERT": "Put",
    "UPDATE": "Update",
    "DELETE": "Delete",
    "EXISTS": "ConditionCheck",
}


class _FailedWithItem(ConditionalCheckFailedException):
    message_member = "Message"

    @classmethod
    def name(cls) -> str:
        return "ConditionalCheckFailedException"


class Write:
    """A write's plan. Making it raises ValidationException if it does not fit the table."""

    def __init__(self, statement: Statement, table: Table) -> None:
        if statement.index is not None:
            raise ValidationException("This operation is not supported on an index")
        check_scalar_keys(statement, table.key_names)
        self.statement = statement
        self.table = table
        self.action = _ACTIONS[statement.verb]
        self.operation = self.action + "Item"
        self.key_member = "Item" if statement.item else "Key"
        self._key: list[tuple[str, str]] = []  # attribute and placeholder
        conditions: list[ConditionTree] = []
        for conjunct in conjuncts_of(statement.where):
            test = key_test(conjunct)
            name = statement.operands.names[test.name] if test else ""
            if test and test.operator == "=" and name in table.key_names:
                self._key.append((name, test.operands[0]))
            else:
                conditions.append(conjunct)
        self.has_key = bool(statement.item) or len(dict(self._key)) == len(table.key_names)
        self.has_condition = bool(conditions)
        self._form = form = Form(statement.operands, table.name)
        form.condition("ConditionExpression", self._guarded(conditions))
        if statement.actions:
            form.update(statement.actions)
        if words := statement.returning:
            form.members["ReturnValues"] = words.replace("MODIFIED", "UPDATED").replace(" ", "_")

    def _guarded(self, conditions: list[ConditionTree]) -> list[ConditionTree]:
        key = (Path((self.statement.operands.name(self.table.hash_key.name),)),)
        match self.statement.verb:
            case "INSERT":
                return [Call("attribute_not_exists", key)]
            case "UPDATE":
                return [Call("attribute_exists", key), *conditions]
            case "DELETE" if conditions:
                return [Or((Call("attribute_not_exists", key), all_of(conditions)))]
        return conditions

    def action_body(self, values: Values) -> Body:
        """Return the request, with whatever key the statement gives. Raises ValidationException."""
        body = self._form.filled(values)
        if self.statement.item:
            body["Item"] = values[self.statement.item]["M"]
            return body
        key: Body = {}
        for name, placeholder in self._key:
            if name in key and key[name] != values[placeholder]:
                raise ValidationException("Multiple conditions on same key")
            key[name] = values[placeholder]
        body["Key"] = key
        return body

    def body(self, values: Values) -> Body:
        """Return the request outside a transaction, where a wrong key has PartiQL's own errors."""
        body = self.action_body(values)
        if not self.has_key:
            raise ValidationException(NO_KEY)
        key = body[self.key_member]
        for attribute in self.table.key_attributes:
            if attribute.type not in key.get(attribute.name, ()):
                raise wrong_key(attribute, key.get(attribute.name))
        return body


def as_reported(operation: str, error: DynamoDBError) -> DynamoDBError:
    """Return the error of a statement whose request has failed with this one."""
    name, message = error.name(), error.message or ""
    if name == "ConditionalCheckFailedException":
        if operation == "PutItem":
            return DuplicateItemException(DUPLICATE)
        if "Item" in error.members:
            return _FailedWithItem(message, **error.members)
    if name == "ValidationException" and message.startswith(ENVELOPE):
        return ValidationException(message.removeprefix(ENVELOPE))
    return error
