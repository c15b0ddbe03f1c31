"""Checks a request against its shape, in one walk that also copies it.

The copy has only dicts, lists and immutable values, without the members that are absent. So it can
be sent again though the original was a generator, or has changed since. A copy passes the check.
"""

from __future__ import annotations

import datetime as dt
import functools
import math
import operator
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from stator_node.client.generated.shapes import ENUMS, REQUIRED, STRUCTURES
from stator_node.client.wrong_values import REFUSALS, NotInContract, at, must_be, type_of, untyped

Check = Callable[[Any], Any]  # returns the copy, or raises NotInContract

# Where one of these is optional, an empty one is absent, as in a unary call. That does not suit all
# lists: an empty GlobalSecondaryIndexOverride restores a table without its indexes.
ABSENT_IF_EMPTY = """
AttributeDefinitions ExpressionAttributeNames ExpressionAttributeValues GlobalSecondaryIndexUpdates
GlobalSecondaryIndexes LocalSecondaryIndexes NonKeyAttributes Parameters SearchSchema Tags
VectorIndexUpdates VectorIndexes
"""


def checked_request(operation: str, members: Mapping[str, Any]) -> dict[str, Any]:
    """Return the copy of a request. Raises NotInContract, with the path of the wrong value."""
    structure = f"{operation}Request"
    if structure not in STRUCTURES:
        raise NotInContract(f'there is no operation {operation!r}. Names are spelt like "PutItem"')
    try:
        copy: dict[str, Any] = _check_of(structure)(members)
    except REFUSALS as refusal:
        raise at(structure, refusal) from None
    return copy


def checked_item(item: Any) -> dict[str, Any]:
    """Return the copy of an item or key."""
    return checked_dict(_attribute_value, item)


def checked_dict(check: Check, values: Any, form: str = "a dict") -> dict[str, Any]:
    """Return a dict with the names of a mapping, and what `check` makes of each value."""
    if type(values) is not dict and not isinstance(values, Mapping):  # The first is quicker.
        raise must_be(form, values)
    copy = {}
    for name, value in values.items():
        try:
            copy[name if type(name) is str and name.isascii() else _name(name)] = check(value)
        except REFUSALS as refusal:
            raise at(f"[{name!r}]", refusal) from None
    return copy


def checked_list(check: Check, values: Any, form: str = "a list") -> list[Any]:
    """Return a list of what `check` makes of each value of an iterable."""
    if type(values) is not list and (
        # Python would take a text letter by letter, and of a mapping only the names.
        isinstance(values, str | bytes | Mapping) or not isinstance(values, Iterable)
    ):
        raise must_be(form, values)
    copy: list[Any] = []
    for value in values:
        try:
            copy.append(check(value))
        except REFUSALS as refusal:
            raise at(f"[{len(copy)}]", refusal) from None
    return copy


@functools.cache
def _check_of(kind: str) -> Check:
    if kind in _KNOWN:
        return _KNOWN[kind]
    if kind in ENUMS:
        return functools.partial(_choice, ENUMS[kind])
    if kind in STRUCTURES:
        checks = {member: _check_of(held) for member, held in STRUCTURES[kind].items()}
        absent_if_empty = set(ABSENT_IF_EMPTY.split()).difference(REQUIRED.get(kind, ()))
        return functools.partial(_structure, kind, checks, absent_if_empty)
    container, _, held = kind.removesuffix("]").partition("[")
    check: Callable[..., Any] = checked_list if container == "list" else checked_dict
    form = f"a {container} of str" if held == "string" else f"a {container}"
    return functools.partial(check, _check_of(held), form=form)


def _structure(
    structure: str, checks: dict[str, Check], absent_if_empty: set[str], members: Any
) -> dict[str, Any]:
    if type(members) is not dict and not isinstance(members, Mapping):
        raise must_be("a dict", members)
    copy = {}
    for member, value in members.items():
        if value is None:
            continue
        check = checks.get(member)
        if check is None:
            raise NotInContract(f"{structure} has no member {member!r}, only: {', '.join(checks)}")
        try:
            copy[member] = check(value)
        except REFUSALS as refusal:
            raise at(f".{member}", refusal) from None
        if member in absent_if_empty and not copy[member]:
            del copy[member]
    return copy


def _attribute_value(value: Any) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise untyped(value)
    if len(value) != 1:
        raise NotInContract(f"AttributeValue takes one member, not {list(value)}")
    (kind,) = value
    content = value[kind]
    if (kind == "S" or kind == "N") and type(content) is str and content.isascii():
        return {kind: content}  # Most values are such, and a call would double their cost.
    check = _OF_ATTRIBUTE_TYPE.get(kind)
    if check is None:
        known = ", ".join(_OF_ATTRIBUTE_TYPE)
        raise NotInContract(f"AttributeValue has no member {kind!r}, only: {known}")
    try:
        return {kind: check(content)}
    except REFUSALS as refusal:
        raise at(f".{kind}", refusal) from None


def _string(value: Any) -> str:
    if not isinstance(value, str):
        raise must_be("a str", value)
    if not value.isascii():
        try:
            value.encode()
        except UnicodeError as error:  # Half a surrogate pair.
            raise NotInContract(f"text must be valid in UTF-8, but here {error}") from None
    return value


def _name(name: Any) -> str:
    if not isinstance(name, str):
        raise NotInContract(f"a name must be a str, not {type_of(name)}")
    return str.__str__(_string(name))  # orjson takes no subclass for a name, such as a StrEnum.


def _number(value: Any) -> str:
    if not isinstance(value, str):
        raise must_be('a number in a str, such as "1"', value)
    return _string(value)


def _choice(choices: list[str], value: Any) -> str:
    if not isinstance(value, str):
        raise must_be(f"one of {', '.join(choices)}", value)
    if value not in choices:
        raise NotInContract(f"{value!r} is not one of: {', '.join(choices)}")
    return value


def _binary(value: Any) -> bytes:
    if not isinstance(value, bytes | bytearray | memoryview):  # bytes(5) would be five zeros.
        raise NotInContract(f"binary must be bytes, not {type_of(value)}")
    return bytes(value)


def _boolean(value: Any) -> bool:
    if not isinstance(value, bool):
        raise must_be("True or False", value)
    return value


def _integer(bits: int, value: Any) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise must_be(f"an int of {bits} bits", value)
    if not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise NotInContract(f"is out of range, and must be an int of {bits} bits")
    return operator.index(value)


def _double(value: Any) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise must_be("a float", value)
    if not math.isfinite(value):  # orjson would write null, which leaves the member out.
        raise NotInContract(f"must be finite, not {value}")
    return float(value)


def _moment(value: Any) -> dt.datetime:
    if not isinstance(value, dt.datetime) or value.utcoffset() is None:
        raise must_be("a datetime with a time zone", value)
    return value


_OF_ATTRIBUTE_TYPE: dict[str, Check] = {
    "S": _string,
    "N": _number,
    "B": _binary,
    "SS": lambda values: checked_list(_string, values, "a list of str"),
    "NS": lambda values: checked_list(_number, values, 'a list of numbers in str, such as ["1"]'),
    "BS": lambda values: checked_list(_binary, values, "a list of bytes"),
    "M": functools.partial(checked_dict, _attribute_value),
    "L": functools.partial(checked_list, _attribute_value),
    "BOOL": _boolean,
    "NULL": _boolean,
}
_KNOWN: dict[str, Check] = {
    "AttributeValue": _attribute_value,
    "dict[AttributeValue]": checked_item,
    "string": _string,
    "boolean": _boolean,
    "integer": functools.partial(_integer, 32),
    "long": functools.partial(_integer, 64),
    "double": _double,
    "timestamp": _moment,
}
