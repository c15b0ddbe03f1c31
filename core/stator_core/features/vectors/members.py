"""The members of SearchVectors, each by itself.

DynamoDB reads this operation with other software than the rest, so its refusals have other words.
The columns that they name are those of the body without white space.
"""

from __future__ import annotations

import struct
from contextlib import suppress
from typing import Any, Final

import orjson

from stator_core.errors import SerializationException, ValidationException
from stator_core.json_types import Body
from stator_core.limits import (
    INDEX_NAME_CHARACTERS_MAX,
    INDEX_NAME_CHARACTERS_MIN,
    SEARCH_RESULTS_MAX,
    VECTOR_DIMENSIONS_MAX,
)
from stator_core.model.refusals import NumberRefused
from stator_core.model.values.number import canonical
from stator_core.model.values.rules import TYPES, check_types
from stator_core.model.values.vector import ELEMENT_BYTES, packed
from stator_core.requests.members.constraints import (
    RETURN_CONSUMED_CAPACITY,
    Violations,
    check_table_name,
    value_at_least,
)
from stator_core.requests.members.shapes import INTEGER_MAX

REQUIRED: Final = ("IndexName", "SearchVector", "TableName", "TopK")
INVALID_VECTOR: Final = (
    "Search vector contains invalid values. All values in the search vector must be a 32-bit "
    "floating-point number attribute"
)
_TYPES: Final[dict[str, type]] = {
    "TableName": str,
    "IndexName": str,
    "SearchVector": list,
    "TopK": int,
    "SearchConditionExpression": str,
    "ProjectionExpression": str,
    "ReturnConsumedCapacity": str,
    "ExpressionAttributeNames": dict,
    "ExpressionAttributeValues": dict,
}
_EXPECTED: Final = {str: "a string", list: "a sequence", int: "i32", dict: "a map"}
_OF_NUMBERS: Final = b"-+0123456789.eE,"


class WrongType(SerializationException):
    message_member = "message"

    @classmethod
    def name(cls) -> str:
        return "SerializationException"


def checked(body: Body) -> tuple[Body, bytes]:
    """Return the known members that are not null, and the packed SearchVector.

    Raises SerializationException and ValidationException.
    """
    for name in REQUIRED:
        if name not in body:
            raise ValidationException(f"missing field `{name}` {_at(body, None)}")
    known = {name: it for name, it in body.items() if name in _TYPES}
    known = {name: it for name, it in known.items() if it is not None or name in REQUIRED}
    for name, member in known.items():
        if type(member) is not _TYPES[name]:
            expected = _EXPECTED[_TYPES[name]]
            raise WrongType(
                f"invalid type: {_described(member)}, expected {expected} {_at(body, name)}"
            )
    if not -INTEGER_MAX - 1 <= known["TopK"] <= INTEGER_MAX:
        raise ValidationException(
            f"invalid value: {_described(known['TopK'])}, expected i32 {_at(body, 'TopK')}"
        )
    vector = _usual_vector(known["SearchVector"])
    if vector is None:
        _check_values(known["SearchVector"][: VECTOR_DIMENSIONS_MAX + 1])
    _check_values(list(known.get("ExpressionAttributeValues", {}).values()))
    _check_constraints(known)
    return known, vector or _any_vector(known["SearchVector"])


def _at(body: Body, last: str | None) -> str:
    """Return an error's position: where the member `last` ends, or for None the whole body."""
    names = list(body)
    before = names if last is None else names[: names.index(last) + 1]
    try:
        column = len(orjson.dumps({name: body[name] for name in before})) - (last is not None)
    except orjson.JSONEncodeError:  # orjson reads deeper values than it writes.
        column = 1
    return f"at line 1 column {column}"


def _described(member: Any) -> str:
    if member is None:
        return "null"
    if isinstance(member, list | dict):
        return "sequence" if isinstance(member, list) else "map"
    text = orjson.dumps(member).decode()
    kinds = {bool: "boolean", int: "integer", float: "floating point"}
    return f"string {text}" if isinstance(member, str) else f"{kinds[type(member)]} `{text}`"


def _check_values(values: list[Any]) -> None:
    for value in values:
        if type(value) is not dict or sum(value.get(each) is not None for each in TYPES) != 1:
            raise WrongType
        try:
            check_types(value)
        except SerializationException:
            raise WrongType from None


def _check_constraints(body: Body) -> None:
    violations = Violations()
    violations.length_without_value("TableName", body["TableName"], 1)
    violations.raise_any()
    violations.length_without_value(
        "IndexName", body["IndexName"], INDEX_NAME_CHARACTERS_MIN, INDEX_NAME_CHARACTERS_MAX
    )
    violations.length_without_value("SearchVector", body["SearchVector"], 1, VECTOR_DIMENSIONS_MAX)
    if body["TopK"] < 1:
        violations.add_without_value("TopK", value_at_least(1))
    violations.raise_any()
    check_table_name(violations, body["TableName"])
    asked = body.get("ReturnConsumedCapacity")
    violations.enum("returnConsumedCapacity", asked, RETURN_CONSUMED_CAPACITY)
    if violations:
        raise ValidationException(violations.sentences[0])
    if body["TopK"] > SEARCH_RESULTS_MAX:
        raise ValidationException(
            f"Provided TopK value '{body['TopK']}' is out of valid range. The value must be "
            f"between 1 and {SEARCH_RESULTS_MAX} inclusive"
        )


def _usual_vector(elements: list[Any]) -> bytes | None:
    """Pack a vector quickly if each element has only a number as JSON writes it, or return None."""
    if len(elements) <= VECTOR_DIMENSIONS_MAX:
        with suppress(LookupError, TypeError, ValueError, OverflowError, struct.error):
            digits = ",".join([each["N"] for each in elements])
            others = digits.encode().translate(None, _OF_NUMBERS)
            if not others and sum(map(len, elements)) == len(elements):
                vector = packed(digits)
                return vector if len(vector) == ELEMENT_BYTES * len(elements) else None
    return None


def _any_vector(elements: list[Any]) -> bytes:
    try:
        return packed(",".join([canonical(each.get("N") or "") for each in elements]))
    except NumberRefused, OverflowError:
        raise ValidationException(INVALID_VECTOR) from None
