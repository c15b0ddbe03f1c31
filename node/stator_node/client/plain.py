"""Converts between plain Python values and DynamoDB's attribute values.

Nothing is rounded either way, and what was read can be written back unchanged. A number that
DynamoDB has no room for is sent as it is, and the server refuses it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Set
from decimal import Decimal
from typing import Any

from stator_node.client import types
from stator_node.client.checks import checked_dict, checked_list
from stator_node.client.wrong_values import NotInContract, must_be, type_of

PLAIN = "a str, int, Decimal, float, bool, None, bytes, list, dict or set"


def to_item(values: Mapping[str, Any]) -> types.Item:
    """Give each plain value its type, such as `{"a": {"N": "1"}}` for `{"a": 1}`.

    Raises NotInContract for a value that DynamoDB has no type for.
    """
    return checked_dict(_typed, values)


def from_item(item: Mapping[str, Any]) -> dict[str, Any]:
    """Return the plain values of an item. A whole number is an int, and any other a Decimal."""
    return {name: _plain(value) for name, value in item.items()}


def _typed(value: Any) -> dict[str, Any]:
    if isinstance(value, str):
        return {"S": value}
    if isinstance(value, bool):  # Before the numbers, since it is an int too.
        return {"BOOL": value}
    if isinstance(value, (int, Decimal, float)):
        return {"N": _text_of(value)}
    if isinstance(value, (list, tuple)):
        return {"L": checked_list(_typed, value)}
    if isinstance(value, (dict, Mapping)):
        return {"M": checked_dict(_typed, value)}
    if value is None:
        return {"NULL": True}
    if isinstance(value, (bytes, bytearray, memoryview)):
        return {"B": bytes(value)}
    if isinstance(value, Set):
        return _typed_set(value)
    raise must_be(PLAIN, value)


def _text_of(number: int | Decimal | float) -> str:
    # A float is taken for the shortest decimal that gives it back: 0.1, as Python prints it.
    exact = Decimal(float.__repr__(number) if isinstance(number, float) else number)
    if not exact.is_finite():
        raise NotInContract(f"a number must be finite, not {number}")
    return str(exact)


def _typed_set(values: Set[Any]) -> dict[str, Any]:
    if not values:
        raise NotInContract("DynamoDB has no empty set. Leave the attribute out, or use a list")
    elements = [_typed(value) for value in values]
    for kind in ("S", "N", "B"):
        if all(kind in element for element in elements):
            return {f"{kind}S": [element[kind] for element in elements]}
    held = " and ".join(sorted(set(map(type_of, values))))
    raise NotInContract(f"a set must hold only str, only numbers or only bytes, not {held}")


def _plain(value: Mapping[str, Any]) -> Any:
    (kind,) = value
    return value[kind] if kind == "S" else _PLAIN_OF_TYPE[kind](value[kind])


def _number_of(text: str) -> int | Decimal:
    """The server writes a whole number with neither a point nor an exponent."""
    return int(text) if text.lstrip("-").isdigit() else Decimal(text)


_PLAIN_OF_TYPE: dict[str, Callable[[Any], Any]] = {
    "N": _number_of,
    "B": bytes,
    "SS": set,
    "NS": lambda texts: set(map(_number_of, texts)),
    "BS": set,
    "M": from_item,
    "L": lambda values: list(map(_plain, values)),
    "BOOL": bool,
    "NULL": lambda _: None,
}
