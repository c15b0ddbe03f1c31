"""The members of both calls: their JSON types and constraints, in DynamoDB's order and words.

Whatever `usual_members.py` does not accept goes through `writes_in_order` or `gets_in_order`, which
raise the exact error. Out: the actions with known members only, each of its JSON type.
AWS: API reference, TransactWriteItems, TransactGetItems.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from stator_core.errors import SerializationException, ValidationException
from stator_core.json_types import Members
from stator_core.limits import CLIENT_REQUEST_TOKEN_CHARACTERS_MAX, TRANSACTION_ACTIONS_MAX
from stator_core.model.expressions.substitutions import NAMES, VALUES
from stator_core.requests.members import shapes
from stator_core.requests.members.constraints import (
    RETURN_VALUES_ON_CONDITION_CHECK_FAILURE,
    TABLE_ARN,
    Violations,
    collect_table_arn,
    path_name,
)
from stator_core.requests.members.return_values import OLD_OR_NOTHING
from stator_core.requests.members.rules import collection_metrics, consumed_capacity
from stator_core.requests.members.shapes import ATTRIBUTE_MAP, STRING, STRING_MAP, Oddities, Shape

Asked = tuple[str, Members]  # an action's kind, such as `Put`, and its members
IsForeign = Callable[[str], bool]  # whether a table's ARN is of another Region

CONDITION: Final = "ConditionExpression"
ON_FAILURE: Final = "ReturnValuesOnConditionCheckFailure"
CAPACITY: Final = "ReturnConsumedCapacity"
METRICS: Final = "ReturnItemCollectionMetrics"
TOKEN: Final = "ClientRequestToken"
NO_KIND: Final = (
    "Value '' at 'transactItems' failed to satisfy constraint: "
    "TransactWriteRequest should contain Delete or Put or Update or ConditionCheck"
)
TWO_KINDS: Final = "TransactItems can only contain one of Check, Put, Update or Delete"
_TOLD_IN_ORDER: Final = (CONDITION, "Item", ON_FAILURE, "UpdateExpression", "Key", "TableName")


class Kind:
    """The shape of one kind of action. Reading it drops the members that it does not have."""

    def __init__(self, required: dict[str, Shape], optional: dict[str, Shape]) -> None:
        members: dict[str, Shape] = {"TableName": STRING, NAMES: STRING_MAP, **required, **optional}
        self._shape = shapes.Structure("", members)  # Its name is never told.
        self.required = frozenset(("TableName", *required))
        self.types = {name: str if shape is STRING else dict for name, shape in members.items()}

    def read(self, value: Any, oddities: Oddities, element: bool, /) -> Members:
        if isinstance(value, list):
            raise SerializationException(None)
        members = self._shape.read(value, oddities, element)
        return {name: member for name, member in members.items() if name in self.types}


class _Element:
    """The shape of an element of TransactItems, for which `[]` is `{}`."""

    def __init__(self, name: str, kinds: Mapping[str, Kind]) -> None:
        self._shape = shapes.Structure(name, dict(kinds))

    def read(self, value: Any, oddities: Oddities, element: bool, /) -> dict[str, Members]:
        kinds = self._shape.read({} if value == [] else value, oddities, element)
        return {kind: members for kind, members in kinds.items() if kind in self._shape.members}


_CONDITIONAL: Final[dict[str, Shape]] = {
    CONDITION: STRING,
    VALUES: ATTRIBUTE_MAP,
    ON_FAILURE: STRING,
}
WRITES: Final = {
    "Put": Kind({"Item": ATTRIBUTE_MAP}, _CONDITIONAL),
    "Update": Kind({"Key": ATTRIBUTE_MAP, "UpdateExpression": STRING}, _CONDITIONAL),
    "Delete": Kind({"Key": ATTRIBUTE_MAP}, _CONDITIONAL),
    "ConditionCheck": Kind({"Key": ATTRIBUTE_MAP, CONDITION: STRING}, _CONDITIONAL),
}
GETS: Final = {"Get": Kind({"Key": ATTRIBUTE_MAP}, {"ProjectionExpression": STRING})}
WRITE_SHAPE: Final = shapes.Structure(
    "TransactWriteItemsInput",
    {
        "TransactItems": shapes.List(_Element("TransactWriteItem", WRITES)),
        CAPACITY: STRING,
        METRICS: STRING,
        TOKEN: STRING,
    },
)
GET_SHAPE: Final = shapes.Structure(
    "TransactGetItemsInput",
    {"TransactItems": shapes.List(_Element("TransactGetItem", GETS)), CAPACITY: STRING},
)


def writes_in_order(body: Members, is_foreign: IsForeign) -> list[Asked]:
    """Check a TransactWriteItems on the slow path, and return its actions.

    Raises SerializationException and ValidationException.
    """
    shapes.check(body, WRITE_SHAPE)
    elements = [element or {} for element in body.get("TransactItems", ())]
    violations = Violations()
    if "TransactItems" not in body or _lack_members(elements, WRITES):
        violations.require("transactItems", body.get("TransactItems"))
        if not all(elements):
            violations.add_sentence(NO_KIND)
        for number, kind, members in _numbered(elements):
            _collect_action(violations, number, (kind, members), WRITES[kind], is_foreign)
        token = body.get(TOKEN)
        violations.length("clientRequestToken", token, 1, CLIENT_REQUEST_TOKEN_CHARACTERS_MAX)
    else:
        _collect_length(violations, body, TOKEN, CLIENT_REQUEST_TOKEN_CHARACTERS_MAX)
        _collect_length(violations, body, "TransactItems", TRANSACTION_ACTIONS_MAX)
        violations.raise_any()
        if all(elements):
            for number, kind, members in _numbered(elements):
                path = _path(number, kind, "TableName")
                _collect_table_name(violations, path, members["TableName"], is_foreign)
        else:
            violations.add_sentence(NO_KIND)
    consumed_capacity(body, violations)
    collection_metrics(body, violations)
    violations.raise_any()
    if any(len(element) > 1 for element in elements):
        raise ValidationException(TWO_KINDS)
    return [(kind, members) for _, kind, members in _numbered(elements)]


def gets_in_order(body: Members, is_foreign: IsForeign) -> list[Asked]:
    """Check a TransactGetItems on the slow path, and return its actions.

    Raises SerializationException and ValidationException.
    """
    shapes.check(body, GET_SHAPE)
    elements = [element or {} for element in body.get("TransactItems", ())]
    violations = Violations()
    if all(elements) and not _lack_members(elements, GETS):
        _collect_length(violations, body, "TransactItems", TRANSACTION_ACTIONS_MAX)
        violations.raise_any()
    violations.require("transactItems", body.get("TransactItems"))
    for number, element in enumerate(elements, 1):
        if element:
            _collect_action(violations, number, ("Get", element["Get"]), GETS["Get"], is_foreign)
        else:
            violations.require(_path(number, "Get"), None)
    consumed_capacity(body, violations)
    violations.raise_any()
    return [("Get", element["Get"]) for element in elements]


def check_on_failure(number: int, kind: str, members: Members) -> None:
    """Check an action's ReturnValuesOnConditionCheckFailure.

    If no member is missing, DynamoDB checks it with its action. `number` counts from 1.
    """
    if members[ON_FAILURE] in OLD_OR_NOTHING:
        return
    violations = Violations()
    path = _path(number, kind, ON_FAILURE)
    violations.enum(path, members[ON_FAILURE], RETURN_VALUES_ON_CONDITION_CHECK_FAILURE)
    violations.raise_any()


def _numbered(elements: list[dict[str, Members]]) -> Iterator[tuple[int, str, Members]]:
    for number, element in enumerate(elements, 1):
        for kind, members in element.items():
            yield number, kind, members


def _lack_members(elements: list[dict[str, Members]], kinds: Mapping[str, Kind]) -> bool:
    return any(kinds[kind].required - members.keys() for _, kind, members in _numbered(elements))


def _path(number: int, *names: str) -> str:
    return f"transactItems.{number}.member." + ".".join(map(path_name, names))


def _collect_length(violations: Violations, body: Members, member: str, maximum: int) -> None:
    violations.length_without_value(member, body.get(member), 1, maximum)


def _collect_action(
    violations: Violations, number: int, asked: Asked, shape: Kind, is_foreign: IsForeign
) -> None:
    if violations.full:
        return
    kind, members = asked
    for member in _TOLD_IN_ORDER:
        path, value = _path(number, kind, member), members.get(member)
        if member == ON_FAILURE:
            violations.enum(path, value, RETURN_VALUES_ON_CONDITION_CHECK_FAILURE)
        elif member == "TableName" and value is not None:
            _collect_table_name(violations, path, value, is_foreign)
        elif member in shape.required:
            violations.require(path, value)


def _collect_table_name(
    violations: Violations, path: str, name: str, is_foreign: IsForeign
) -> None:
    if not collect_table_arn(violations, name, path):
        faults = Violations()
        faults.name(path, name, both=True)
        violations.sentences += reversed(faults.sentences)  # Here the length is told first.
    elif TABLE_ARN.fullmatch(name) and is_foreign(name):
        violations.add_sentence(
            f"Value '{name}' at '{path}' failed to satisfy constraint: Invalid AWS region"
        )
