"""Single values between protobuf and DynamoDB's JSON: attribute values, binary and moments.

Called by `convert.py` for the leaves of a message. Every item passes here, value by value, so these
are written out and not compiled from the contract.
"""

from __future__ import annotations

import base64
import binascii
import datetime as dt
from collections.abc import Callable, Mapping
from typing import Any

from stator_node.api.grpc.contract import NotInContract
from stator_node.api.grpc.wrong_values import (
    OF_ATTRIBUTE_TYPE,
    REFUSALS,
    at_index,
    at_key,
    at_member,
    untyped,
)

EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.UTC)
VALUES_UNBOUNDED = 1 << 62  # of messages that are our own
TYPES = ", ".join(OF_ATTRIBUTE_TYPE)


class TooManyValues(Exception):
    """A request holds more attribute values than it may."""


class AttributeValues:
    """Converts attribute values and maps of them, in one representation of binary."""

    def __init__(
        self, binary_in: Callable[[Any], bytes], binary_out: Callable[[bytes], Any], *, strict: bool
    ) -> None:
        self._binary_in = binary_in
        self._binary_out = binary_out
        self._strict = strict
        self.values_left = VALUES_UNBOUNDED  # that may be read before TooManyValues is raised

    def count(self, values: int) -> None:
        """So many are about to be read. Raises TooManyValues."""
        self.values_left -= values
        if self.values_left < 0:
            raise TooManyValues

    def into_value(self, message: Any, value: dict[str, Any]) -> None:
        """Fill an AttributeValue from `{"S": "a"}` and its like."""
        if not isinstance(value, dict):
            raise untyped(value)
        for kind, content in value.items():
            if content is None:
                continue
            try:
                match kind:
                    case "S":
                        message.s = content
                    case "N":
                        message.n = content
                    case "M":
                        self.into_map(message.m, content)
                    case "L":
                        message.l.SetInParent()
                        for element in sequence(content):
                            try:
                                self.into_value(message.l.values.add(), element)
                            except REFUSALS as error:
                                raise at_index(error, len(message.l.values) - 1, element) from None
                    case "BOOL":
                        message.bool = content
                    case "NULL":
                        message.null = content
                    case "B":
                        message.b = self._binary_in(content)
                    case "SS" | "NS":
                        members = message.ss if kind == "SS" else message.ns
                        members.SetInParent()
                        members.values.extend(sequence(content))
                    case "BS":
                        message.bs.SetInParent()
                        for element in sequence(content):
                            try:
                                message.bs.values.append(self._binary_in(element))
                            except REFUSALS as error:
                                raise at_index(error, len(message.bs.values), element) from None
                    case _:
                        raise NotInContract(f"AttributeValue has no member {kind!r}, only: {TYPES}")
            except REFUSALS as error:
                if kind not in OF_ATTRIBUTE_TYPE:
                    raise
                raise at_member(error, kind, content, OF_ATTRIBUTE_TYPE[kind]) from None
        if self._strict and len(value) > 1:
            raise NotInContract(f"AttributeValue takes one member, not {', '.join(value)}")

    def from_value(self, message: Any) -> dict[str, Any]:
        """The `{"S": "a"}` of an AttributeValue; `{}` if none of its members is set."""
        self.values_left -= 1
        if self.values_left < 0:
            raise TooManyValues
        match message.WhichOneof("value"):
            case "s":
                return {"S": message.s}
            case "n":
                return {"N": message.n}
            case "m":
                return {"M": self.from_map(message.m)}
            case "l":
                return {"L": [self.from_value(element) for element in message.l.values]}
            case "bool":
                return {"BOOL": message.bool}
            case "null":
                return {"NULL": message.null}
            case "b":
                return {"B": self._binary_out(message.b)}
            case "ss":
                return {"SS": list(message.ss.values)}
            case "ns":
                return {"NS": list(message.ns.values)}
            case "bs":
                return {"BS": [self._binary_out(element) for element in message.bs.values]}
            case _:
                return {}

    def into_map(self, message: Any, item: Mapping[str, Any]) -> None:
        if not isinstance(item, dict) and not isinstance(item, Mapping):  # The first is quicker.
            raise NotInContract(f"a map of attributes must be a dict, not {type(item).__name__}")
        message.SetInParent()  # An empty item is not an absent one.
        attributes = message.attributes
        for name, value in item.items():
            try:
                self.into_value(attributes[name], value)
            except REFUSALS as error:
                raise at_key(error, name, value) from None

    def from_map(self, message: Any) -> dict[str, Any]:
        return {name: self.from_value(value) for name, value in message.attributes.items()}


def sequence(values: Any) -> Any:
    """The values of a list or set. Refuses a text, which Python would take letter by letter."""
    if isinstance(values, str | bytes | dict):
        raise NotInContract(f"a list is due, not {type(values).__name__}")
    return values


def binary_from_base64(text: str) -> bytes:
    """Bytes of the core's base64, which is strict. Raises NotInContract for anything else."""
    try:
        return base64.b64decode(text, validate=True)
    except (binascii.Error, TypeError, ValueError) as error:
        raise NotInContract(f"binary must be base64 text: {error}") from error


def binary_from_bytes(value: Any) -> bytes:
    """What Python calls bytes. Not numbers: bytes(5) would be five zeros."""
    if not isinstance(value, bytes | bytearray | memoryview):
        raise NotInContract(f"binary must be bytes, not {type(value).__name__}")
    return bytes(value)


def base64_from_binary(value: bytes) -> str:
    return base64.b64encode(value).decode("ascii")


def seconds_from_timestamp(timestamp: Any) -> float:
    """Seconds since the epoch, to the microsecond: a double of milliseconds returns the same."""
    return _microseconds(timestamp) / 1_000_000


def set_timestamp_from_seconds(timestamp: Any, seconds: float) -> None:
    _set_microseconds(timestamp, round(seconds * 1_000_000))


def datetime_from_timestamp(timestamp: Any) -> dt.datetime:
    return EPOCH + dt.timedelta(microseconds=_microseconds(timestamp))


def set_timestamp_from_datetime(timestamp: Any, moment: dt.datetime) -> None:
    """Raises TypeError for a moment without a time zone, which is no moment."""
    _set_microseconds(timestamp, (moment - EPOCH) // dt.timedelta(microseconds=1))


def _microseconds(timestamp: Any) -> int:
    return int(timestamp.seconds * 1_000_000 + timestamp.nanos // 1_000)


def _set_microseconds(timestamp: Any, microseconds: int) -> None:
    timestamp.seconds, rest = divmod(microseconds, 1_000_000)
    timestamp.nanos = rest * 1_000
