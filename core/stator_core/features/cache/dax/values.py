"""Attribute values: from what `cbor.py` has read to DynamoDB's JSON, and from that to bytes.

Nothing is checked that DynamoDB's own rules check later, so their errors are those of the HTTP API.
"""

from __future__ import annotations

from binascii import a2b_base64, b2a_base64
from collections.abc import Callable
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.features.cache.dax import cbor
from stator_core.features.cache.dax.cbor import Malformed, Tagged, checked
from stator_core.limits import NESTING_LEVELS_MAX, NUMBER_DIGITS_MAX
from stator_core.model.expressions.update_values import TOO_DEEP
from stator_core.model.values.item import AttributeValue

STRING_SET, NUMBER_SET, BINARY_SET = 3321, 3322, 3323  # tags
_LEVELS_MAX: Final = NESTING_LEVELS_MAX + 8  # Up to here the request's own check refuses it.
_DECIMAL: Final = cbor.head(cbor.TAG, cbor.DECIMAL) + cbor.head(cbor.ARRAY, 2)


def read_value(value: Any, levels: int = _LEVELS_MAX) -> AttributeValue:
    """Convert a CBOR value into an attribute value. Raises Malformed or ValidationException."""
    kind = type(value)
    if kind is str:
        return {"S": value}
    if kind is bytes:
        return {"B": base64(value)}
    if kind is bool:
        return {"BOOL": value}
    if value is None:
        return {"NULL": True}
    if levels == 0:
        raise ValidationException(TOO_DEEP)
    if kind is list:
        return {"L": [read_value(each, levels - 1) for each in value]}
    if kind is dict:
        return {"M": {checked(n, str): read_value(each, levels - 1) for n, each in value.items()}}
    if kind is Tagged and value.tag in _SETS:
        name, read = _SETS[value.tag]
        return {name: [read(each) for each in checked(value.value, list)]}
    return {"N": read_number(value)}


def read_number(value: Any) -> str:
    match value:
        case int() if type(value) is int:
            return str(value)
        case float():  # JavaScript's client sends one where its shortest text is the number.
            return repr(value)
        case Tagged(cbor.DECIMAL, [exponent, mantissa]):
            return f"{checked(mantissa, int)}E{checked(exponent, int)}"
    raise Malformed("Expected an attribute value")


def base64(data: bytes) -> str:
    return b2a_base64(data, newline=False).decode()


_SETS: Final[dict[int, tuple[str, Callable[[Any], str]]]] = {
    STRING_SET: ("SS", lambda each: checked(each, str)),
    NUMBER_SET: ("NS", read_number),
    BINARY_SET: ("BS", lambda each: base64(checked(each, bytes))),
}


def write_value(value: AttributeValue) -> bytes:
    ((kind, content),) = value.items()
    return _WRITERS[kind](content)


def write_number(text: str) -> bytes:
    """Encode a canonical number as an integer or a decimal fraction."""
    if "." not in text and len(text) <= NUMBER_DIGITS_MAX:
        return cbor.integer(int(text))
    digits, exponent = digits_of(text)
    mantissa = -int(digits) if text[0] == "-" else int(digits)
    before = _DECIMAL + cbor.integer(exponent) if exponent else b""
    return before + cbor.integer(mantissa)


def digits_of(text: str) -> tuple[str, int]:
    """Return a canonical number's digits, and the exponent of the last one.

    Python's client takes no more than 38 digits, even if the others are zeros.
    """
    whole, _, fraction = text.lstrip("-").partition(".")
    digits = (whole + fraction).lstrip("0")
    kept = digits if len(digits) <= NUMBER_DIGITS_MAX else digits.rstrip("0")
    return kept, len(digits) - len(kept) - len(fraction)


def _write_binary(text: str) -> bytes:
    return cbor.binary(a2b_base64(text))


def _set_writer(tag: int, write: Callable[[str], bytes]) -> Callable[[list[str]], bytes]:
    before = cbor.head(cbor.TAG, tag)
    return lambda members: before + cbor.array([write(each) for each in members])


_WRITERS: Final[dict[str, Callable[[Any], bytes]]] = {
    "S": cbor.text,
    "N": write_number,
    "B": _write_binary,
    "BOOL": lambda is_true: cbor.TRUE if is_true else cbor.FALSE,
    "NULL": lambda _: cbor.NULL,
    "L": lambda members: cbor.array([write_value(each) for each in members]),
    "M": lambda members: cbor.named({name: write_value(each) for name, each in members.items()}),
    "SS": _set_writer(STRING_SET, cbor.text),
    "NS": _set_writer(NUMBER_SET, write_number),
    "BS": _set_writer(BINARY_SET, _write_binary),
}
