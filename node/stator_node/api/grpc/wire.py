"""Protobuf's wire format: its lengths and tags, and what a request shows before it is parsed.

See https://protobuf.dev/programming-guides/encoding.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from stator_core.errors import (
    RequestEntityTooLargeException,
    SerializationException,
    ValidationException,
)
from stator_core.model.values.rules import NESTING

VARINT: Final = 0
FIXED_64: Final = 1
DELIMITED: Final = 2
FIXED_32: Final = 5

TOO_MANY_VALUES: Final = "The request holds too many attribute values."
DEPTH_MAX: Final = 100  # of messages, as protobuf's parser has it
FIELDS_PER_VALUE_MAX: Final = 8  # An attribute has four, and an action some more.
FIELDS_PER_STEP: Final = 4_096

_SHORT_VARINTS: Final = [bytes([number]) for number in range(128)]
# The first field is the table's name, or a batch's first entry, which begins with the name.
_TABLE: Final = re.compile(rb"\n(?:[\x80-\xff]{0,3}.\n)??[\x80-\xff]?.([\w.:/-]{1,255})", re.DOTALL)


def varint(number: int) -> bytes:
    """Encode a number that is not negative."""
    if number < 128:
        return _SHORT_VARINTS[number]
    return bytes([number & 127 | 128]) + varint(number >> 7)


def tag_of(field_number: int, wire_type: int) -> bytes:
    return varint(field_number << 3 | wire_type)


def delimited(tag: bytes, content: bytes) -> bytes:
    """Encode a field that is a string, bytes or a message."""
    return b"%b%b%b" % (tag, varint(len(content)), content)


def table_in(request: bytes) -> bytes:
    """Return the table that a request seems to name. It is unchecked, and only chooses a queue."""
    named = _TABLE.match(request)
    return named[1] if named else b""


class Layout:
    """The fields of one type of message that are repeated, and those that are messages."""

    def __init__(self) -> None:
        self.repeated: set[int] = set()
        self.messages: dict[int, Layout] = {}


_LAYOUTS: Final[dict[str, Layout]] = {}


def layout_of(descriptor: Any) -> Layout:
    layout = _LAYOUTS.get(descriptor.full_name)
    if layout is None:
        layout = _LAYOUTS[descriptor.full_name] = Layout()
        for field in descriptor.fields:
            if field.is_repeated:
                layout.repeated.add(field.number)
            if field.message_type is not None:
                layout.messages[field.number] = layout_of(field.message_type)
    return layout


class ValueCount:
    """Counts a request's values: the members of all its lists, maps and sets. It builds nothing.

    Parsing costs by the value, not by the byte. 16 MB may hold eight million, which would take
    seconds, and hundreds of megabytes.
    """

    def __init__(self, request: bytes, layout: Layout, values_max: int) -> None:
        self._request = request
        self._at = 0
        self._values_left = values_max
        self._fields_left = values_max * FIELDS_PER_VALUE_MAX
        self._open = [(layout, len(request))]  # the messages that `_at` is in, with their ends

    def steps(self) -> Iterator[None]:
        """Yield before each step. Raises DynamoDBError for too many, and for what is no message."""
        while self._open:
            yield None
            self._step()
            if self._values_left < 0 or self._fields_left < 0:
                raise RequestEntityTooLargeException(TOO_MANY_VALUES)
            if len(self._open) > DEPTH_MAX + 1:
                raise ValidationException(NESTING)

    def _step(self) -> None:
        layout, end = self._open[-1]
        for _ in range(FIELDS_PER_STEP):
            while self._at == end:
                self._open.pop()
                if not self._open:
                    return
                layout, end = self._open[-1]
            tag = self._varint(end)
            field_end = self._end_of_field(tag & 7, end)
            self._fields_left -= 1
            if tag >> 3 in layout.repeated:
                self._values_left -= 1
            inner = layout.messages.get(tag >> 3)
            if inner is not None and tag & 7 == DELIMITED:
                layout, end = inner, field_end
                self._open.append((layout, end))
            else:
                self._at = field_end

    def _end_of_field(self, wire_type: int, end: int) -> int:
        if wire_type == DELIMITED:
            length = self._varint(end)
        elif wire_type == VARINT:
            self._varint(end)
            length = 0
        elif wire_type in (FIXED_32, FIXED_64):
            length = 4 if wire_type == FIXED_32 else 8
        else:
            raise SerializationException(f"The contract has no field of wire type {wire_type}")
        if self._at + length > end:
            raise SerializationException("A field is longer than its message")
        return self._at + length

    def _varint(self, end: int) -> int:
        number = shift = 0
        while self._at < end and shift < 64:
            byte = self._request[self._at]
            self._at += 1
            number |= (byte & 127) << shift
            if byte < 128:
                return number
            shift += 7
        raise SerializationException("A number does not end")
