"""What the contract can say is written so that protobuf parses it, and is read back unchanged."""

from __future__ import annotations

import base64
from typing import Any

import pytest
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import DecodeError
from hypothesis import given
from hypothesis import strategies as st

from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.contract import ALWAYS_PRESENT, OPERATIONS, TRANSPARENT
from support.api.unary_json import members_of, serialized

UTF8 = st.text(st.characters(codec="utf-8"), max_size=5)
NAMES = st.text(st.characters(codec="utf-8"), min_size=1, max_size=3)

# ------------------------------------------------------------------------------------ strategies


def attribute_values(binary: st.SearchStrategy[Any]) -> st.SearchStrategy[dict[str, Any]]:
    def one(kind: str, content: st.SearchStrategy[Any]) -> st.SearchStrategy[dict[str, Any]]:
        return st.fixed_dictionaries({kind: content})

    leaves = st.one_of(
        one("S", UTF8),
        one("N", st.integers().map(str)),
        one("B", binary),
        one("BOOL", st.booleans()),
        one("NULL", st.just(True)),
        one("SS", st.lists(UTF8, max_size=2)),
        one("NS", st.lists(st.integers().map(str), max_size=2)),
        one("BS", st.lists(binary, max_size=2)),
    )
    return st.recursive(
        leaves,
        lambda values: st.one_of(
            one("L", st.lists(values, max_size=2)),
            one("M", st.dictionaries(UTF8, values, max_size=2)),
        ),
        max_leaves=4,
    )


class Dicts:
    """Dicts that a message of the contract can say, drawn from its descriptors."""

    def __init__(self, binary: st.SearchStrategy[Any], time: st.SearchStrategy[Any]) -> None:
        self.values = attribute_values(binary)
        self.time = time

    def of_message(self, descriptor: Descriptor) -> st.SearchStrategy[Any]:
        if descriptor.name == "AttributeValue":
            return self.values
        if descriptor.name == "AttributeMap":
            return st.dictionaries(UTF8, self.values, max_size=3)
        if descriptor.name == "Timestamp":
            return self.time
        if descriptor.name in TRANSPARENT:
            return self.of_field(descriptor.fields[0], empty=True)
        always = ALWAYS_PRESENT.get(descriptor.name, {})
        names = {field.json_name: field for field in descriptor.fields}
        return st.fixed_dictionaries(
            {name: self.of_field(names[name], empty=True) for name in always},
            optional={
                name: self.of_field(field, empty=False)
                for name, field in names.items()
                if name not in always
            },
        )

    def of_field(self, field: FieldDescriptor, *, empty: bool) -> st.SearchStrategy[Any]:
        message = field.message_type
        if message is not None and message.GetOptions().map_entry:
            inner = self.of_single(message.fields_by_name["value"])
            return st.dictionaries(NAMES, inner, min_size=0 if empty else 1, max_size=2)
        if field.is_repeated:
            return st.lists(self.of_single(field), min_size=0 if empty else 1, max_size=2)
        return self.of_single(field)

    def of_single(self, field: FieldDescriptor) -> st.SearchStrategy[Any]:
        if field.message_type is not None:
            return self.of_message(field.message_type)
        if field.enum_type is not None:
            prefix = field.enum_type.values[0].name.removesuffix("UNSPECIFIED")
            known = [value.name.removeprefix(prefix) for value in field.enum_type.values[1:]]
            return st.sampled_from(known)
        return {
            FieldDescriptor.TYPE_STRING: UTF8,
            FieldDescriptor.TYPE_BOOL: st.booleans(),
            FieldDescriptor.TYPE_INT32: st.integers(-(2**31), 2**31 - 1),
            FieldDescriptor.TYPE_INT64: st.integers(-(2**63), 2**63 - 1),
            FieldDescriptor.TYPE_DOUBLE: st.floats(allow_nan=False),
        }[field.type]


MILLISECONDS = st.integers(0, 4_102_444_800_000)
BINARY = st.binary(max_size=5).map(lambda value: base64.b64encode(value).decode())
DICTS = Dicts(BINARY, MILLISECONDS.map(lambda ms: ms / 1000))
MESSAGES = {
    message.DESCRIPTOR.name: message
    for operation in OPERATIONS.values()
    for message in (operation.request, operation.response)
}

# ------------------------------------------------------------------------------------ round trips


@given(data=st.data())
def test_whatever_the_contract_can_say_returns_unchanged(data: st.DataObject) -> None:
    message = MESSAGES[data.draw(st.sampled_from(sorted(MESSAGES)))]
    members = data.draw(DICTS.of_message(message.DESCRIPTOR))

    assert through_the_wire(message, members) == members


def through_the_wire(cls: Any, members: dict[str, Any]) -> dict[str, Any]:
    return members_of(cls.FromString(serialized(cls, members)))


@pytest.mark.parametrize("length", [0, 118, 127, 128, 16_383, 16_384, 2_097_152])
def test_a_length_of_any_number_of_bytes_is_written_as_protobuf_does(length: int) -> None:
    text = "x" * length
    item = data_pb2.AttributeMap(attributes={text: data_pb2.AttributeValue(s=text)})
    written = serialized(data_pb2.GetItemResponse, {"Item": {text: {"S": text}}})
    assert written == data_pb2.GetItemResponse(item=item).SerializeToString()


@given(name=st.sampled_from(sorted(MESSAGES)), received=st.binary(max_size=200))
def test_any_bytes_are_a_request_or_a_decode_error(name: str, received: bytes) -> None:
    try:
        message = MESSAGES[name].FromString(received)
    except DecodeError:
        return
    assert isinstance(members_of(message), dict)


def test_an_absent_item_and_an_empty_item_stay_apart() -> None:
    response = OPERATIONS["GetItem"].response

    assert through_the_wire(response, {}) == {}
    assert through_the_wire(response, {"Item": {}}) == {"Item": {}}


def test_an_empty_answer_still_has_its_lists() -> None:
    assert members_of(OPERATIONS["Query"].response()) == {"Items": []}
    assert members_of(OPERATIONS["BatchWriteItem"].response()) == {"UnprocessedItems": {}}


def test_null_is_absent() -> None:
    members = {"TableName": "t", "Key": None}
    assert through_the_wire(OPERATIONS["GetItem"].request, members) == {"TableName": "t"}


def test_the_deepest_legal_item_fits_into_the_deepest_message() -> None:
    """DynamoDB: 31 maps around a value, or 32 if the innermost is empty; protobuf: 100 messages."""
    cls = OPERATIONS["BatchWriteItem"].request
    for levels, innermost in ((31, {"S": "x"}), (31, {"M": {}}), (31, {"L": []})):
        value: dict[str, Any] = innermost
        for _ in range(levels):
            value = {"M": {"a": value}}
        members = {"RequestItems": {"t": [{"PutRequest": {"Item": {"a": value}}}]}}
        assert through_the_wire(cls, members) == members


# ------------------------------------------------------------------------------ what is not said


def test_an_unknown_enum_number_reaches_the_core_as_text_and_zero_as_nothing() -> None:
    request = OPERATIONS["PutItem"].request()
    request.return_values = 99
    assert members_of(request) == {"ReturnValues": "99"}
    request.return_values = 0
    assert members_of(request) == {}


def test_an_answer_with_members_the_contract_lacks_loses_only_those() -> None:
    members = {"Table": {"TableName": "t", "TableStatus": "NEW_STATUS", "Replicas": [{}]}}
    response = OPERATIONS["DescribeTable"].response
    assert through_the_wire(response, members) == {"Table": {"TableName": "t"}}
