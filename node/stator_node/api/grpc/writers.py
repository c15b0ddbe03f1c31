"""Writes DynamoDB's JSON as the serialized messages of proto/stator/v1/data.proto.

It writes the bytes itself, because filling protobuf's objects takes several times as long. The
contract has DynamoDB's spelling as `json_name`, so the writers are made from its descriptors. A
member that is null, or that the contract lacks, is left out, as an old AWS SDK would leave it out.
"""

from __future__ import annotations

import struct
from binascii import a2b_base64
from collections.abc import Callable
from functools import partial
from typing import Any, Final

from google.protobuf.descriptor import FieldDescriptor

from stator_node.api.grpc.contract import TRANSPARENT, enum_names, is_map
from stator_node.api.grpc.wire import DELIMITED, FIXED_64, VARINT, delimited, tag_of, varint

COLLECTIONS: Final = frozenset({"StringSet", "NumberSet", "BinarySet", "AttributeList"})
_FIRST: Final = tag_of(1, DELIMITED)
_UINT64: Final = (1 << 64) - 1


class Writer:
    """Writes a JSON value as one field. This one writes nothing.

    An object or array can also be written member by member, by the last three methods.
    """

    def write(self, value: Any) -> bytes:
        return b""

    def inner(self, name: str) -> Writer:
        """Return the writer of a member. An array's members have no names."""
        return self

    def entry(self, name: str, written: bytes) -> bytes:
        """Return what stands for a member, given what its writer wrote."""
        return written

    def close(self, entries: bytes) -> bytes:
        """Return the field, given all its entries."""
        return entries


NOTHING: Final = Writer()


class _Single(Writer):
    def __init__(self, tag: bytes, encode: Callable[[bytes, Any], bytes]) -> None:
        self._tag = tag
        self._encode = encode

    def write(self, value: Any) -> bytes:
        return self._encode(self._tag, value)


class _List(Writer):
    def __init__(self, element: Writer) -> None:
        self._element = element

    def write(self, value: Any) -> bytes:
        return b"".join([self._element.write(element) for element in value])

    def inner(self, name: str) -> Writer:
        return self._element


class _Map(Writer):
    def __init__(self, tag: bytes, values: Writer) -> None:
        self._tag = tag
        self._values = values

    def write(self, value: Any) -> bytes:
        values = self._values
        return b"".join([self.entry(name, values.write(held)) for name, held in value.items()])

    def inner(self, name: str) -> Writer:
        return self._values

    def entry(self, name: str, written: bytes) -> bytes:
        return delimited(self._tag, delimited(_FIRST, name.encode()) + written)


class _Message(Writer):
    """Without a tag it writes a whole answer."""

    def __init__(self, tag: bytes, descriptor: Any) -> None:
        self._tag = tag
        self._members = _members_of(descriptor)

    def write(self, value: Any) -> bytes:
        fields = [self.inner(name).write(held) for name, held in value.items() if held is not None]
        return self.close(b"".join(fields))

    def inner(self, name: str) -> Writer:
        return self._members.get(name, NOTHING)

    def close(self, entries: bytes) -> bytes:
        return delimited(self._tag, entries) if self._tag else entries


class _Value(_Message):
    def write(self, value: Any) -> bytes:
        return self.close(_attribute_value(value))


class _Wrapper(Writer):
    """A message whose one field stands in its place in DynamoDB's JSON."""

    def __init__(self, tag: bytes, content: Writer) -> None:
        self._tag = tag
        self._content = content

    def write(self, value: Any) -> bytes:
        return delimited(self._tag, self._content.write(value))

    def inner(self, name: str) -> Writer:
        return self._content.inner(name)

    def entry(self, name: str, written: bytes) -> bytes:
        return self._content.entry(name, written)

    def close(self, entries: bytes) -> bytes:
        return delimited(self._tag, entries)


class _Item(_Wrapper):
    def write(self, value: Any) -> bytes:
        return self.close(attribute_map(value))


# ------------------------------------------------------------------------------------------- items
# Nearly all of the time is spent in these two, so they have the contract's tags written out.


def attribute_map(item: dict[str, Any]) -> bytes:
    """Return an item as a serialized AttributeMap."""
    entries = []
    for name, value in item.items():
        key, held = name.encode(), _attribute_value(value)
        entry = b"\x0a%b%b\x12%b%b" % (varint(len(key)), key, varint(len(held)), held)
        entries.append(delimited(b"\x0a", entry))
    return b"".join(entries)


def _attribute_value(value: dict[str, Any]) -> bytes:
    text: str | None = value.get("S")
    if text is not None:
        return delimited(b"\x0a", text.encode())
    text = value.get("N")
    if text is not None:
        return delimited(b"\x12", text.encode())
    if (members := value.get("M")) is not None:
        return delimited(b"\x3a", attribute_map(members))
    elements: list[Any] | None = value.get("L")
    if elements is not None:
        fields = [delimited(b"\x0a", _attribute_value(element)) for element in elements]
        return delimited(b"\x42", b"".join(fields))
    kinds = _MEMBERS["stator.v1.AttributeValue"]
    return b"".join([kinds[kind].write(held) for kind, held in value.items() if held is not None])


# ----------------------------------------------------------------------------------- single values


def _string(tag: bytes, text: str) -> bytes:
    return delimited(tag, text.encode())


def _binary(tag: bytes, text: str) -> bytes:
    return delimited(tag, a2b_base64(text, strict_mode=True))


def _integer(tag: bytes, number: int) -> bytes:
    return tag + varint(number & _UINT64)


def _double(tag: bytes, number: Any) -> bytes:
    return tag + struct.pack("<d", number)


def _enum(numbers: dict[str, int], tag: bytes, text: str) -> bytes:
    return tag + varint(numbers[text]) if text in numbers else b""


def _timestamp(tag: bytes, seconds: Any) -> bytes:
    """To the microsecond, so that a double of milliseconds returns the same."""
    whole, microseconds = divmod(round(seconds * 1_000_000), 1_000_000)
    fields = _integer(tag_of(1, VARINT), whole) + _integer(tag_of(2, VARINT), microseconds * 1_000)
    return delimited(tag, fields)


_SCALARS: Final[dict[int, tuple[int, Callable[[bytes, Any], bytes]]]] = {
    FieldDescriptor.TYPE_STRING: (DELIMITED, _string),
    FieldDescriptor.TYPE_BYTES: (DELIMITED, _binary),
    FieldDescriptor.TYPE_BOOL: (VARINT, _integer),
    FieldDescriptor.TYPE_INT32: (VARINT, _integer),
    FieldDescriptor.TYPE_INT64: (VARINT, _integer),
    FieldDescriptor.TYPE_DOUBLE: (FIXED_64, _double),
}

# ------------------------------------------------------------------------------- from the contract

_MEMBERS: Final[dict[str, dict[str, Writer]]] = {}  # of each type of message, by DynamoDB's name


def writer_of(descriptor: Any) -> Writer:
    """Return the writer of whole messages of this type."""
    return _Message(b"", descriptor)


def _members_of(descriptor: Any) -> dict[str, Writer]:
    members = _MEMBERS.get(descriptor.full_name)
    if members is None:
        members = _MEMBERS[descriptor.full_name] = {}  # first, because a value holds values
        for field in descriptor.fields:
            members[field.json_name] = _field_writer(field)
    return members


def _field_writer(field: Any) -> Writer:
    if is_map(field):
        values = _element_writer(field.message_type.fields_by_name["value"])
        return _Map(tag_of(field.number, DELIMITED), values)
    return _List(_element_writer(field)) if field.is_repeated else _element_writer(field)


def _element_writer(field: Any) -> Writer:
    if field.enum_type is not None:
        numbers = {text: number for number, text in enum_names(field.enum_type).items()}
        return _Single(tag_of(field.number, VARINT), partial(_enum, numbers))
    message = field.message_type
    if message is None:
        wire_type, encode = _SCALARS[field.type]
        return _Single(tag_of(field.number, wire_type), encode)
    tag = tag_of(field.number, DELIMITED)
    if message.name == "Timestamp":
        return _Single(tag, _timestamp)
    if message.name == "AttributeValue":
        return _Value(tag, message)
    if message.name == "AttributeMap":
        return _Item(tag, _field_writer(message.fields[0]))
    if message.name in TRANSPARENT or message.name in COLLECTIONS:
        return _Wrapper(tag, _field_writer(message.fields[0]))
    return _Message(tag, message)
