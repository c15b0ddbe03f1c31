"""The part of CBOR (RFC 8949) that DAX's protocol uses.

Not cbor2, which CloudWatch's protocol uses: it cannot count the values that it builds, it makes
objects of tags that a client must not choose, and it cannot go on with a value that has come in
part. Results need maps of both forms, and values within byte strings, which are joined here.
"""

from __future__ import annotations

import struct
from typing import Any, Final, NamedTuple

from stator_core.errors import SerializationException

# The major types, in the top three bits of a value's first byte.
UNSIGNED: Final = 0 << 5
NEGATIVE: Final = 1 << 5
BYTES: Final = 2 << 5
TEXT: Final = 3 << 5
ARRAY: Final = 4 << 5
MAP: Final = 5 << 5
TAG: Final = 6 << 5
SIMPLE: Final = 7 << 5
OPEN: Final = 31  # in the place of a length: until a BREAK
FALSE, TRUE, NULL, BREAK = b"\xf4", b"\xf5", b"\xf6", b"\xff"
OPEN_MAP: Final = b"\xbf"
BIGNUM, NEGATIVE_BIGNUM, DECIMAL = 2, 3, 4  # tags

# An expression may nest all of its 300 operators, and Python has 1,000 frames.
DEPTH_MAX: Final = 350
# Of one request, with those within its byte strings. A number with a fraction counts as four, so
# an item with more than 125,000 of them is refused here, although the HTTP API takes it.
VALUES_MAX: Final = 500_000
BIGNUM_BYTES_MAX: Final = 512

_SIMPLE: Final = {FALSE[0]: False, TRUE[0]: True, NULL[0]: None}
_FLOATS: Final = {0xF9: struct.Struct(">e"), 0xFA: struct.Struct(">f"), 0xFB: struct.Struct(">d")}
_ONE_BYTE: Final = [bytes([each]) for each in range(256)]


class Malformed(SerializationException):
    """The bytes are not what any DAX client sends, so the connection is ended."""

    @classmethod
    def name(cls) -> str:
        return "SerializationException"


class Tagged(NamedTuple):
    tag: int
    value: Any


class Reader:
    """Reads the values of one request. Every method raises Malformed."""

    __slots__ = ("_left",)

    def __init__(self) -> None:
        self._left = VALUES_MAX

    def all(self, data: Any) -> list[Any]:
        """Return all the values that follow each other in a byte string."""
        values, at, end = [], 0, len(checked(data, bytes))
        while at < end:
            value, at = self.first(data, at)
            values.append(value)
        return values

    def one(self, data: Any) -> Any:
        value, end = self.first(checked(data, bytes))
        if end != len(data):
            raise Malformed("Bytes follow the end of a value")
        return value

    def first(self, data: bytes, at: int = 0) -> tuple[Any, int]:
        """Return the value that begins at `at`, and its end."""
        try:
            return self._read(data, at, DEPTH_MAX)
        except IndexError, struct.error:
            raise Malformed("A value is cut short") from None
        except UnicodeDecodeError:
            raise Malformed("A text is not UTF-8") from None

    def _read(self, data: bytes, at: int, depth: int) -> tuple[Any, int]:
        self._left -= 1
        if self._left < 0 or depth < 0:
            raise Malformed("The request has too many values, or nests them too deeply")
        first = data[at]
        major, number, at = first & 0xE0, first & 31, at + 1
        if major == SIMPLE:
            return _simple(data, first, at)
        if number > 23:
            number, at = argument(data, first, at)
        if major == UNSIGNED:
            return number, at
        if major in (TEXT, BYTES):
            if (end := at + number) > len(data):
                raise IndexError
            return (data[at:end].decode() if major == TEXT else data[at:end]), end
        if major == NEGATIVE:
            return -1 - number, at
        if major == TAG:
            value, at = self._read(data, at, depth - 1)
            return _tagged(number, value), at
        values = []
        number *= 2 if major == MAP else 1
        while number > 0 or (number < 0 and data[at] != BREAK[0]):
            value, at = self._read(data, at, depth - 1)
            values.append(value)
            number -= 1
        return (values if major == ARRAY else _map(values)), at + (number < 0)


def argument(data: bytes | bytearray, first: int, at: int) -> tuple[int, int]:
    """Return the number that follows a first byte, and its end. An OPEN length gives -1.

    Raises IndexError where the data end before it, and Malformed.
    """
    if first in (ARRAY | OPEN, MAP | OPEN):
        return -1, at
    if first & 31 > 27:
        raise Malformed(f"No value begins with the byte {first:#x}")
    if (end := at + (1 << (first & 3))) > len(data):
        raise IndexError
    return int.from_bytes(data[at:end]), end


def short_string(data: bytes, at: int, major: int) -> tuple[bytes, int] | None:
    """Return the content and end of a whole string under 256 bytes, or None. It is a fast path."""
    if at >= len(data) or not 0 <= (size := data[at] - major) <= 24:
        return None
    if size == 24:
        at += 1
        size = data[at] if at < len(data) else 0
    end = at + 1 + size
    return (data[at + 1 : end], end) if end <= len(data) else None


def checked(value: Any, kind: type) -> Any:
    if type(value) is not kind:
        raise Malformed(f"Expected a value of type {kind.__name__}, not {type(value).__name__}")
    return value


def utf8(value: Any) -> str:
    """Return a name as text. Clients send some names as bytes, and some as text."""
    try:
        return value if type(value) is str else str(checked(value, bytes), "utf-8")
    except UnicodeDecodeError:
        raise Malformed("A text is not UTF-8") from None


def _simple(data: bytes, first: int, at: int) -> tuple[Any, int]:
    if first in _SIMPLE:
        return _SIMPLE[first], at
    if (form := _FLOATS.get(first)) is None:
        raise Malformed(f"No value begins with the byte {first:#x}")
    return form.unpack_from(data, at)[0], at + form.size


def _tagged(tag: int, value: Any) -> Any:
    if tag not in (BIGNUM, NEGATIVE_BIGNUM):
        return Tagged(tag, value)
    if len(checked(value, bytes)) > BIGNUM_BYTES_MAX:
        raise Malformed("A number is too long")
    number = int.from_bytes(value)
    return number if tag == BIGNUM else -1 - number


def _map(values: list[Any]) -> dict[int | str, Any]:
    """Build a map from alternating keys and values.

    Of equal keys the last counts, because Python's client sends a condition's text and then its
    tree.
    """
    keys = values[::2]
    # Large integers can be chosen so that their hashes are equal, and none is a key here.
    if len(values) % 2 or not all(
        type(key) is str or (type(key) is int and 0 <= key <= VALUES_MAX) for key in keys
    ):
        raise Malformed("A map must have pairs whose keys are texts or small integers")
    return dict(zip(keys, values[1::2], strict=True))


def head(major: int, number: int) -> bytes:
    if number < 24:
        return _ONE_BYTE[major | number]
    if number < 256:
        return _ONE_BYTE[major | 24] + _ONE_BYTE[number]
    size = 1 if number < 1 << 16 else 2 if number < 1 << 32 else 3
    return _ONE_BYTE[major | 24 + size] + number.to_bytes(1 << size)


def integer(number: int) -> bytes:
    major, magnitude = (UNSIGNED, number) if number >= 0 else (NEGATIVE, -1 - number)
    if magnitude < 1 << 63:  # Java's client has no more in a long.
        return head(major, magnitude)
    digits = magnitude.to_bytes((magnitude.bit_length() + 7) // 8)
    return head(TAG, BIGNUM if number >= 0 else NEGATIVE_BIGNUM) + binary(digits)


def double(number: float) -> bytes:
    return b"\xfb" + _FLOATS[0xFB].pack(number)


def binary(data: bytes) -> bytes:
    return head(BYTES, len(data)) + data


def text(value: str) -> bytes:
    data = value.encode()
    return head(TEXT, len(data)) + data


def array(values: list[bytes]) -> bytes:
    """Encode an array of values that are already encoded."""
    return head(ARRAY, len(values)) + b"".join(values)


def named(members: dict[str, bytes]) -> bytes:
    pairs = [text(name) + value for name, value in members.items()]
    return head(MAP, len(pairs)) + b"".join(pairs)


def numbered(members: dict[int, bytes], *, is_open: bool = True) -> bytes:
    pairs = b"".join([head(UNSIGNED, key) + value for key, value in members.items()])
    return OPEN_MAP + pairs + BREAK if is_open else head(MAP, len(members)) + pairs
