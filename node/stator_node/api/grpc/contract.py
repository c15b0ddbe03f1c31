"""The operations of proto/stator/v1/data.proto, and where it differs from DynamoDB's JSON.

`OPERATIONS` is read from the contract, so a new call there is served by `calls.py` without a line
here.
"""

from __future__ import annotations

from dataclasses import dataclass

from google.protobuf import message_factory
from google.protobuf.descriptor import EnumDescriptor, FieldDescriptor
from google.protobuf.message import Message

from stator_node.api.generated.stator.v1 import data_pb2

SERVICE = data_pb2.DESCRIPTOR.services_by_name["DynamoDB"]


# Messages that exist because protobuf cannot repeat a map or tell an empty list from an absent one.
# DynamoDB's JSON has their one member in their place.
TRANSPARENT = frozenset(
    {"AttributeMap", "ItemList", "ItemCollectionMetricsList", "WriteRequestList"}
)

# Lists and maps that DynamoDB always answers with though empty; the last three it always wants.
ALWAYS_PRESENT: dict[str, dict[str, type]] = {
    "QueryResponse": {"Items": list},
    "ScanResponse": {"Items": list},
    "SearchVectorsResponse": {"SearchResults": list},
    "BatchGetItemResponse": {"Responses": dict, "UnprocessedKeys": dict},
    "BatchWriteItemResponse": {"UnprocessedItems": dict},
    "ExecuteStatementResponse": {"Items": list},
    "ExecuteTransactionResponse": {"Responses": list},
    "ListTablesResponse": {"TableNames": list},
    "ListTagsOfResourceResponse": {"Tags": list},
    "DescribeEndpointsResponse": {"Endpoints": list},
    "ListStreamsResponse": {"Streams": list},
    "StreamDescription": {"Shards": list},
    "GetRecordsResponse": {"Records": list},
    "SearchVectorsRequest": {"SearchVector": list},
    "PutRequest": {"Item": dict},
    "DeleteRequest": {"Key": dict},
}


@dataclass(frozen=True, slots=True)
class Operation:
    """One operation of the contract, with its messages."""

    name: str
    method: str  # the path of the call: /stator.v1.DynamoDB/PutItem
    request: type[Message]
    response: type[Message]


OPERATIONS: dict[str, Operation] = {
    method.name: Operation(
        name=method.name,
        method=f"/{SERVICE.full_name}/{method.name}",
        request=message_factory.GetMessageClass(method.input_type),
        response=message_factory.GetMessageClass(method.output_type),
    )
    for method in SERVICE.methods
}


def is_map(member: FieldDescriptor) -> bool:
    kind = member.message_type
    return kind is not None and bool(kind.GetOptions().map_entry)


def enum_names(enum: EnumDescriptor) -> dict[int, str]:
    """DynamoDB's names by number, without UNSPECIFIED and the prefix that protobuf asks for."""
    prefix = enum.values_by_number[0].name.removesuffix("UNSPECIFIED")
    return {value.number: value.name.removeprefix(prefix) for value in enum.values if value.number}
