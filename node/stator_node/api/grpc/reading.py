"""Reads the messages of proto/stator/v1/data.proto as DynamoDB's JSON, in steps.

`writers.py` goes the other way, and whatever the contract can say returns unchanged. Only an absent
member and an empty list or map look alike, because protobuf has no word for the difference. So
items, keys and values are wrapped in messages where it matters.
"""

from __future__ import annotations

from binascii import b2a_base64
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Final

from stator_node.api.grpc.contract import ALWAYS_PRESENT, TRANSPARENT, enum_names, is_map

VALUES_PER_STEP: Final = 512


class Reading:
    """Reads one message. `members` is complete once the `steps` have ended.

    A list or map is put in its place at once. If the step ends within it, it is filled up later.
    """

    def __init__(self, message: Any) -> None:
        self._values_left = VALUES_PER_STEP
        self._unfinished: deque[Callable[[], None]] = deque()
        self.members = _message(self, message)

    def steps(self) -> Iterator[None]:
        """Yield before each further step."""
        while self._unfinished:
            yield None
            self._values_left = VALUES_PER_STEP
            while self._unfinished and self._values_left > 0:
                self._unfinished.pop()()

    def list_of(self, elements: Any, read: Read) -> list[Any]:
        made: list[Any] = []
        self._fill_list(made, iter(elements), read)
        return made

    def map_of(self, entries: Any, read: Read) -> dict[str, Any]:
        made: dict[str, Any] = {}
        self._fill_map(made, entries, iter(entries), read)
        return made

    def _fill_list(self, made: list[Any], elements: Iterator[Any], read: Read) -> None:
        for element in elements:
            made.append(read(self, element))
            self._values_left -= 1
            if self._values_left <= 0:
                self._unfinished.append(partial(self._fill_list, made, elements, read))
                return

    def _fill_map(
        self, made: dict[str, Any], entries: Any, names: Iterator[str], read: Read
    ) -> None:
        for name in names:
            made[name] = read(self, entries[name])
            self._values_left -= 1
            if self._values_left <= 0:
                self._unfinished.append(partial(self._fill_map, made, entries, names, read))
                return


Read = Callable[[Reading, Any], Any]  # gives what a field holds as DynamoDB's JSON has it


def _attribute_map(reading: Reading, item: Any) -> dict[str, Any]:
    return reading.map_of(item.attributes, _attribute_value)


def _attribute_value(reading: Reading, value: Any) -> dict[str, Any]:
    kind: str | None = value.WhichOneof("value")
    match kind:
        case "s":
            return {"S": value.s}
        case "n":
            return {"N": value.n}
        case "m":
            return {"M": _attribute_map(reading, value.m)}
        case "l":
            return {"L": reading.list_of(value.l.values, _attribute_value)}
        case "bool":
            return {"BOOL": value.bool}
        case "null":
            return {"NULL": value.null}
        case "b":
            return {"B": _binary(reading, value.b)}
        case "ss":
            return {"SS": reading.list_of(value.ss.values, _unchanged)}
        case "ns":
            return {"NS": reading.list_of(value.ns.values, _unchanged)}
        case "bs":
            return {"BS": reading.list_of(value.bs.values, _binary)}
        case _:
            return {}


def _unchanged(_reading: Reading, value: Any) -> Any:
    return value


def _binary(_reading: Reading, value: bytes) -> str:
    return b2a_base64(value, newline=False).decode()


def _timestamp(_reading: Reading, moment: Any) -> Any:
    return (moment.seconds * 1_000_000 + moment.nanos // 1_000) / 1_000_000


def _enum(names: dict[int, str], _reading: Reading, number: int) -> str | None:
    """UNSPECIFIED is an absent member. The core refuses an unknown number in DynamoDB's words."""
    return names.get(number, str(number) if number else None)


def _message(reading: Reading, message: Any) -> dict[str, Any]:
    descriptor = message.DESCRIPTOR
    fields = _FIELDS.get(descriptor)
    if fields is None:
        fields = _FIELDS[descriptor] = {
            field: (field.json_name, _field_reader(field)) for field in descriptor.fields
        }
    members = {name: empty() for name, empty in ALWAYS_PRESENT.get(descriptor.name, {}).items()}
    for field, held in message.ListFields():
        name, read = fields[field]
        if (value := read(reading, held)) is not None:
            members[name] = value
    return members


# ------------------------------------------------------------------------------- from the contract

_FIELDS: Final[dict[Any, dict[Any, tuple[str, Read]]]] = {}  # by descriptors, with DynamoDB's names
_LEAVES: Final[dict[str, Read]] = {
    "AttributeValue": _attribute_value,
    "AttributeMap": _attribute_map,
    "Timestamp": _timestamp,
}


def _field_reader(field: Any) -> Read:
    if is_map(field):
        read = _element_reader(field.message_type.fields_by_name["value"])
        return lambda reading, entries: reading.map_of(entries, read)
    read = _element_reader(field)
    if field.is_repeated:
        return lambda reading, elements: reading.list_of(elements, read)
    return read


def _element_reader(field: Any) -> Read:
    if field.enum_type is not None:
        return partial(_enum, enum_names(field.enum_type))
    message = field.message_type
    if message is None:
        return _unchanged
    if message.name in _LEAVES:
        return _LEAVES[message.name]
    if message.name in TRANSPARENT:
        name, read = message.fields[0].name, _field_reader(message.fields[0])
        return lambda reading, wrapper: read(reading, getattr(wrapper, name))
    return _message
