"""Converts between the messages of proto/stator/v1/data.proto and DynamoDB's JSON.

In and out: a message of the contract and a dict of DynamoDB's members. Called by `calls.py` with
`JSON` (binary as base64, moments as seconds: what the core reads and writes) and by the client
with `PYTHON` (bytes and datetimes: what boto3's users know). What must hold: a dict that the
contract can say returns unchanged; only an absent member and an empty list or map look alike, for
protobuf has no word for the difference, and items, keys and values are wrapped where it matters.

There is no table of members here. The contract carries DynamoDB's spelling as `json_name`, and the
plans below are compiled from its descriptors once, on first use. Their leaves are in `values.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from google.protobuf.descriptor import Descriptor, EnumDescriptor, FieldDescriptor
from google.protobuf.message import Message

from stator_node.api.grpc import wrong_values
from stator_node.api.grpc.contract import ALWAYS_PRESENT, TRANSPARENT, NotInContract
from stator_node.api.grpc.values import (
    VALUES_UNBOUNDED,
    AttributeValues,
    base64_from_binary,
    binary_from_base64,
    binary_from_bytes,
    datetime_from_timestamp,
    seconds_from_timestamp,
    sequence,
    set_timestamp_from_datetime,
    set_timestamp_from_seconds,
)
from stator_node.api.grpc.wrong_values import REFUSALS, Form, at_index, at_key, at_member

Put = Callable[[Message, Any], None]  # a value into its member of a message
Take = Callable[[Any], Any]  # what a member of a message holds, as DynamoDB's JSON has it

FORM_OF_SCALAR = {
    FieldDescriptor.TYPE_STRING: wrong_values.STRING,
    FieldDescriptor.TYPE_BOOL: wrong_values.BOOLEAN,
    FieldDescriptor.TYPE_INT32: Form("an int of 32 bits"),
    FieldDescriptor.TYPE_INT64: Form("an int of 64 bits"),
    FieldDescriptor.TYPE_DOUBLE: Form("a float"),
}


@dataclass(slots=True)
class MessagePlan:
    """How one message type is converted: by DynamoDB's name one way, by field number the other."""

    name: str
    put: dict[str, Put] = field(default_factory=dict)
    take: dict[int, tuple[str, Take]] = field(default_factory=dict)
    always: dict[str, type] = field(default_factory=dict)


class Converter:
    """Converts in one representation of binary and time. `strict` refuses unknown members.

    The server is not strict with answers: a member that the contract lacks is left out, as an old
    AWS SDK would leave it out. The client is strict with requests: a condition that silently did
    not travel would be a wrong write.
    """

    def __init__(
        self,
        *,
        binary_in: Callable[[Any], bytes],
        binary_out: Callable[[bytes], Any],
        time_in: Callable[[Any, Any], None],
        time_out: Callable[[Any], Any],
        strict: bool,
    ) -> None:
        self._values = AttributeValues(binary_in, binary_out, strict=strict)
        self._time_in = time_in
        self._time_out = time_out
        self._strict = strict
        self._plans: dict[str, MessagePlan] = {}

    # ------------------------------------------------------------------------------- the two ways

    def into_message(self, message: Message, members: Mapping[str, Any]) -> None:
        """Fill an empty message. Raises NotInContract, with a path, for what it cannot hold."""
        try:
            self._into_members(message, members)
        except NotInContract as error:
            error.under(message.DESCRIPTOR.name)
            raise

    def _into_members(self, message: Message, members: Mapping[str, Any]) -> None:
        plan = self._plan(message.DESCRIPTOR)
        if not isinstance(members, dict) and not isinstance(members, Mapping):
            raise NotInContract(f"{plan.name} must be a dict, not {type(members).__name__}")
        for name, value in members.items():
            put = plan.put.get(name)
            if value is None:
                continue  # DynamoDB: a null member is an absent one.
            if put is not None:
                try:
                    put(message, value)
                except REFUSALS as error:
                    raise at_member(error, name, value, _form(message, name)) from None
            elif self._strict:
                known = ", ".join(plan.put)
                raise NotInContract(f"{plan.name} has no member {name!r}, only: {known}")

    def from_request(self, message: Message, values_max: int) -> dict[str, Any]:
        """The same as `from_message`. Raises TooManyValues beyond so many attribute values.

        A message of 16 MB may hold millions, and each costs far more time here than bytes there.
        So do the members of its other lists and maps, such as actions, which count as values.
        """
        self._values.values_left = values_max
        try:
            return self.from_message(message)
        finally:
            self._values.values_left = VALUES_UNBOUNDED

    def from_message(self, message: Message) -> dict[str, Any]:
        """What the message says, in a new dict. Never fails on a message of the contract."""
        plan = self._plan(message.DESCRIPTOR)
        members: dict[str, Any] = {name: empty() for name, empty in plan.always.items()}
        for descriptor, value in message.ListFields():
            name, take = plan.take[descriptor.number]
            taken = take(value)
            if taken is not None:
                members[name] = taken
        return members

    # -------------------------------------------------------------------------------------- plans

    def _plan(self, descriptor: Descriptor) -> MessagePlan:
        plan = self._plans.get(descriptor.full_name)
        if plan is None:
            plan = MessagePlan(descriptor.name)
            plan.always = ALWAYS_PRESENT.get(descriptor.name, {})
            for member in descriptor.fields:
                plan.put[member.json_name] = self._put(member)
                plan.take[member.number] = (member.json_name, self._take(member))
            # Only now that it is whole: clients in other threads share this converter.
            self._plans[descriptor.full_name] = plan
        return plan

    def _put(self, member: FieldDescriptor) -> Put:
        """How a value gets into this member of its message."""
        name = member.name
        if is_map(member):
            value_field = member.message_type.fields_by_name["value"]
            if value_field.message_type is None:
                return lambda message, value: getattr(message, name).update(value)
            fill = self._fill(value_field.message_type)
            return lambda message, value: _fill_map(getattr(message, name), value, fill)
        if member.message_type is not None:
            fill = self._fill(member.message_type)
            if member.is_repeated:
                return lambda message, value: _fill_list(getattr(message, name), value, fill)
            return lambda message, value: _fill_one(getattr(message, name), value, fill)
        if member.is_repeated:
            return lambda message, value: getattr(message, name).extend(sequence(value))
        if member.enum_type is not None:
            return self._put_enum(name, member.enum_type)
        return lambda message, value: setattr(message, name, value)

    def _put_enum(self, name: str, enum: EnumDescriptor) -> Put:
        numbers = {text: number for number, text in enum_names(enum).items()}

        def put(message: Message, text: str) -> None:
            number = numbers.get(text)
            if number is not None:
                setattr(message, name, number)
            elif self._strict:
                raise NotInContract(f"{text!r} is not one of: {', '.join(numbers)}")

        return put

    def _take(self, member: FieldDescriptor) -> Take:
        """How to read what this member of a message holds; called only for members that are set."""
        take = self._take_uncounted(member)
        if not member.is_repeated or _holds_values(member):
            return take

        def counted(members: Any) -> Any:
            self._values.count(len(members))
            return take(members)

        return counted

    def _take_uncounted(self, member: FieldDescriptor) -> Take:
        if is_map(member):
            value_field = member.message_type.fields_by_name["value"]
            if value_field.message_type is None:
                return dict
            read = self._read(value_field.message_type)
            return lambda values: {name: read(value) for name, value in values.items()}
        if member.message_type is not None:
            read = self._read(member.message_type)
            if member.is_repeated:
                return lambda values: [read(value) for value in values]
            return read
        if member.is_repeated:
            return list
        if member.enum_type is not None:
            names = enum_names(member.enum_type)
            # A number outside the set goes on as text, so that the core refuses it with DynamoDB's
            # own words; UNSPECIFIED is an absent member.
            return lambda number: names.get(number, str(number) if number else None)
        return lambda value: value

    def _fill(self, descriptor: Descriptor) -> Put:
        match descriptor.name:
            case "AttributeValue":
                return self._values.into_value
            case "AttributeMap":
                return self._values.into_map
            case "Timestamp":
                return self._time_in
            case name if name in TRANSPARENT:
                return self._put(descriptor.fields[0])
            case _:
                return self._into_members

    def _read(self, descriptor: Descriptor) -> Take:
        match descriptor.name:
            case "AttributeValue":
                return self._values.from_value
            case "AttributeMap":
                return self._values.from_map
            case "Timestamp":
                return self._time_out
            case name if name in TRANSPARENT:
                inner, take = descriptor.fields[0].name, self._take(descriptor.fields[0])
                return lambda message: take(getattr(message, inner))
            case _:
                return self.from_message


def is_map(member: FieldDescriptor) -> bool:
    kind = member.message_type
    return kind is not None and bool(kind.GetOptions().map_entry)


def _holds_values(member: FieldDescriptor) -> bool:
    """Whether it is a list or map of attribute values, which count themselves."""
    held = member.message_type.fields_by_name["value"] if is_map(member) else member
    return held.message_type is not None and held.message_type.name == "AttributeValue"


def _fill_one(message: Message, value: Any, fill: Put) -> None:
    message.SetInParent()
    fill(message, value)


def _fill_list(messages: Any, values: list[Any], fill: Put) -> None:
    for value in sequence(values):
        try:
            fill(messages.add(), value)
        except REFUSALS as error:
            raise at_index(error, len(messages) - 1, value) from None


def _fill_map(messages: Any, values: dict[str, Any], fill: Put) -> None:
    for name, value in values.items():
        try:
            fill(messages[name], value)
        except REFUSALS as error:
            # Of the maps' values, only lists are not checked for their type before they are used.
            raise at_key(error, name, value, wrong_values.LIST) from None


def _form(message: Message, name: str) -> Form:
    """Return what the value of a member must be."""
    member = next(each for each in message.DESCRIPTOR.fields if each.json_name == name)
    if is_map(member):
        holds_strings = member.message_type.fields_by_name["value"].message_type is None
        return wrong_values.STRINGS_BY_NAME if holds_strings else wrong_values.DICT
    if member.is_repeated:
        holds_strings = member.type == FieldDescriptor.TYPE_STRING
        return wrong_values.STRINGS if holds_strings else wrong_values.LIST
    if member.enum_type is not None:
        return Form(f"one of {', '.join(enum_names(member.enum_type).values())}")
    if member.message_type is not None and member.message_type.name == "Timestamp":
        return wrong_values.MOMENT
    return FORM_OF_SCALAR.get(member.type, wrong_values.DICT)


def enum_names(enum: EnumDescriptor) -> dict[int, str]:
    """DynamoDB's names by number, without UNSPECIFIED and the prefix that protobuf asks for."""
    prefix = enum.values_by_number[0].name.removesuffix("UNSPECIFIED")
    return {value.number: value.name.removeprefix(prefix) for value in enum.values if value.number}


JSON = Converter(
    binary_in=binary_from_base64,
    binary_out=base64_from_binary,
    time_in=set_timestamp_from_seconds,
    time_out=seconds_from_timestamp,
    strict=False,
)
PYTHON = Converter(
    binary_in=binary_from_bytes,
    binary_out=bytes,
    time_in=set_timestamp_from_datetime,
    time_out=datetime_from_timestamp,
    strict=True,
)
