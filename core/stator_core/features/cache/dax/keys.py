"""Keys: byte strings without names or types, which both sides read by the table's key schema.

    a partition key alone   S and B as they are, N as CBOR
    with a sort key         the partition key as CBOR, then S and B as they are, N as follows

A sort key of ±0.DIGITS × 10^E is a byte for the sign and E, 32 bits where that has no room for E,
and ten bits for each three digits, plus 12. The last ten bits tell how many digits of the last
group count. All of a negative number is complemented. Zero is one byte.
"""

from __future__ import annotations

from binascii import a2b_base64
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.features.cache.dax import cbor, values
from stator_core.features.cache.dax.cbor import Malformed, Reader
from stator_core.model.tables.table import KeySchema
from stator_core.model.values.item import AttributeValue, Item

MISMATCH: Final = "The provided key element does not match the schema"
_ZEROS: Final = (b"\x80", b"\x7f")
_SMALL, _BIAS, _LARGE = 0x81, 0xC0, 0xFE  # first bytes of positive numbers
_EXPONENTS: Final = range(-62, 62)  # that are added to the bias
_GROUP_BIAS: Final = 12
_NUMBER_BYTES_MAX: Final = 256


def read_key(schema: KeySchema, data: Any) -> Item:
    """Decode a key by its table's schema. Raises Malformed or ValidationException."""
    first = schema.hash[0]
    cbor.checked(data, bytes)
    try:
        if not schema.range:
            value = _cbor(Reader().one(data), "N") if first.type == "N" else _bare(data, first.type)
            return {first.name: value}
        if first.type == "S" and (short := cbor.short_string(data, 0, cbor.TEXT)) is not None:
            value, end = {"S": short[0].decode()}, short[1]
        else:
            partition_key, end = Reader().first(data)
            value = _cbor(partition_key, first.type)
        last = schema.range[0]
        return {first.name: value, last.name: _bare(data[end:], last.type)}
    except Malformed, ValueError:
        raise ValidationException(MISMATCH) from None


def write_key(schema: KeySchema, item: Item) -> bytes:
    first = schema.hash[0]
    if schema.range:
        key = values.write_value(item[first.name]) + _write_bare(item[schema.range[0].name])
    else:
        key = (values.write_value if first.type == "N" else _write_bare)(item[first.name])
    return cbor.binary(key)


def write_schema(schema: KeySchema) -> bytes:
    return cbor.named({each.name: cbor.text(each.type) for each in schema.attributes})


def _cbor(value: Any, kind: str) -> AttributeValue:
    if kind not in (read := values.read_value(value)):
        raise ValueError(kind)
    return read


def _bare(data: bytes, kind: str) -> AttributeValue:
    if kind == "S":
        return {"S": data.decode()}
    return {"B": values.base64(data)} if kind == "B" else {"N": read_sort_number(data)}


def _write_bare(value: AttributeValue) -> bytes:
    ((kind, content),) = value.items()
    if kind == "S":
        return str.encode(content)
    return a2b_base64(content) if kind == "B" else write_sort_number(content)


def read_sort_number(data: bytes) -> str:
    """Decode a number from the ordered form of a sort key. Raises ValueError."""
    if data in _ZEROS:
        return "0"
    if not 1 < len(data) <= _NUMBER_BYTES_MAX:
        raise ValueError("no number has this length")
    sign = "" if data[0] & 0x80 else "-"
    if sign:
        data = bytes(255 - byte for byte in data)
    exponent, start = data[0] - _BIAS, 1
    if data[0] in (_SMALL, _LARGE):
        exponent, start = int.from_bytes(data[1:5]) - 2**31, 5
    bits, left, digits = int.from_bytes(data[start:]), 8 * (len(data) - start), ""
    while (left := left - 10) >= 0:
        group = bits >> left & 1023
        if group < 3 and digits and left < 8:
            digits = digits[: len(digits) - 2 + group]
            if len(digits) == exponent:  # A plain integer is checked much sooner.
                return sign + digits
            return f"{sign}{digits}E{exponent - len(digits)}"
        if not 0 <= group - _GROUP_BIAS <= 999:
            break
        digits += f"{group - _GROUP_BIAS:03}"
    raise ValueError("the digits have no end")


def write_sort_number(text: str) -> bytes:
    """Encode a canonical number in the ordered form of a sort key."""
    if text == "0":
        return _ZEROS[0]
    digits, exponent = values.digits_of(text)
    exponent += len(digits)
    if exponent in _EXPONENTS:
        bits, count = _BIAS + exponent, 8
    else:
        bits, count = (_SMALL if exponent < 0 else _LARGE) << 32 | exponent + 2**31, 40
    for at in range(0, len(digits), 3):
        bits, count = bits << 10 | int(digits[at : at + 3].ljust(3, "0")) + _GROUP_BIAS, count + 10
    bits, count = bits << 10 | (len(digits) - 1) % 3, count + 10
    if text[0] == "-":
        bits ^= (1 << count) - 1
    return (bits << -count % 8).to_bytes((count + 7) // 8)
