"""The contract says what DynamoDB's model says, and the generated code is made from it."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from typing import Any

from google.protobuf import descriptor_pb2
from google.protobuf.descriptor import Descriptor, FieldDescriptor

from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.contract import OPERATIONS, TRANSPARENT
from support.service_clients import model_of

PROTO = Path(__file__).resolve().parents[4] / "proto"

# Said in the contract's head: AWS keeps these for old programs alone.
LEGACY = {
    "AttributesToGet",
    "AttributeUpdates",
    "ConditionalOperator",
    "Expected",
    "KeyConditions",
    "QueryFilter",
    "ScanFilter",
}
ITEM_OPERATIONS = [
    "PutItem",
    "GetItem",
    "UpdateItem",
    "DeleteItem",
    "Query",
    "Scan",
    "SearchVectors",
    "BatchGetItem",
    "BatchWriteItem",
    "TransactWriteItems",
    "TransactGetItems",
    "ExecuteStatement",
    "BatchExecuteStatement",
    "ExecuteTransaction",
]
# The codes of a CancellationReason, which is text in DynamoDB's model too: one spelling for both.
CODE_AS_TEXT = "stator.v1.BatchStatementError.code"


def test_every_name_of_the_contract_is_dynamodbs() -> None:
    """And every member of DynamoDB's item operations is in it, but for those named above."""
    models = [model_of(name) for name in ("dynamodb", "dynamodbstreams")]
    for name, operation in OPERATIONS.items():
        model = next(each for each in models if name in each.operation_names)
        shapes = model.operation_model(name)
        complete = name in ITEM_OPERATIONS
        compare(shapes.input_shape, operation.request.DESCRIPTOR, complete)
        if shapes.output_shape is not None:
            compare(shapes.output_shape, operation.response.DESCRIPTOR, complete)


def compare(shape: Any, message: Descriptor, complete: bool) -> None:
    """One structure of DynamoDB's model beside one message, and all that is inside."""
    if message.name in ("AttributeValue", "AttributeMap", "Timestamp"):
        return
    if message.name in TRANSPARENT:
        compare_member(shape, message.fields[0], complete)
        return
    ours = {field.json_name: field for field in message.fields}
    assert set(ours) <= set(shape.members), message.name
    if complete:
        assert set(shape.members) - set(ours) <= LEGACY, message.name
    for name, field in ours.items():
        compare_member(shape.members[name], field, complete)


def compare_member(shape: Any, field: FieldDescriptor, complete: bool) -> None:
    message = field.message_type
    if message is not None and message.GetOptions().map_entry:
        assert shape.type_name == "map", field.full_name
        shape, field = shape.value, message.fields_by_name["value"]
    elif field.is_repeated:
        assert shape.type_name == "list", field.full_name
        shape = shape.member
    if field.message_type is not None:
        compare(shape, field.message_type, complete)
    elif field.enum_type is not None:
        prefix = field.enum_type.values[0].name.removesuffix("UNSPECIFIED")
        ours = [value.name.removeprefix(prefix) for value in field.enum_type.values[1:]]
        assert sorted(ours) == sorted(shape.enum), field.full_name
    else:
        types = {
            "string": FieldDescriptor.TYPE_STRING,
            "boolean": FieldDescriptor.TYPE_BOOL,
            "integer": FieldDescriptor.TYPE_INT32,
            "long": FieldDescriptor.TYPE_INT64,
            "double": FieldDescriptor.TYPE_DOUBLE,
        }
        assert types[shape.type_name] == field.type, field.full_name
        is_choice = getattr(shape, "enum", []) and field.full_name != CODE_AS_TEXT
        assert not is_choice, f"{field.full_name} should be an enum"


def test_the_generated_code_is_what_the_contract_generates(tmp_path: Path) -> None:
    """Compared as descriptors: the text differs from one protoc to the next."""
    described = tmp_path / "data.binpb"
    command = [sys.executable, "-m", "grpc_tools.protoc", f"--proto_path={PROTO}"]
    command += [f"--descriptor_set_out={described}", "stator/v1/data.proto"]
    subprocess.run(command, check=True, timeout=60)
    fresh = descriptor_pb2.FileDescriptorSet.FromString(described.read_bytes()).file[0]
    committed = descriptor_pb2.FileDescriptorProto()
    data_pb2.DESCRIPTOR.CopyToProto(committed)

    assert named(committed) == named(fresh), "run `make proto` and commit what it writes"


def named(file: Any) -> Any:
    """Without the JSON names that protoc derives by itself and writes down only sometimes."""
    for message in file.message_type:
        for field in (*message.field, *(inner for n in message.nested_type for inner in n.field)):
            words = field.name.split("_")
            if field.json_name == words[0] + "".join(word.capitalize() for word in words[1:]):
                field.ClearField("json_name")
    return file
