"""The operations of proto/stator/v1/data.proto, and where it differs from DynamoDB's JSON.

`OPERATIONS` is read from the contract, so a new call there is served by `calls.py` and known to
`client.py` without a line here.
"""

from __future__ import annotations

from dataclasses import dataclass

from google.protobuf import message_factory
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


class NotInContract(ValueError):
    """A dict holds what the gRPC contract cannot say. The text names the message and the member."""


@dataclass(frozen=True, slots=True)
class Operation:
    """One operation of the contract: its messages, and whether repeating it changes nothing."""

    name: str
    method: str  # the path of the call: /stator.v1.DynamoDB/PutItem
    request: type[Message]
    response: type[Message]
    repeatable: bool


OPERATIONS: dict[str, Operation] = {
    method.name: Operation(
        name=method.name,
        method=f"/{SERVICE.full_name}/{method.name}",
        request=message_factory.GetMessageClass(method.input_type),
        response=message_factory.GetMessageClass(method.output_type),
        # The contract says it as `idempotency_level`; 0 is unknown.
        repeatable=method.GetOptions().idempotency_level != 0,
    )
    for method in SERVICE.methods
}
