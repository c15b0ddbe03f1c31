"""The operations of proto/stator/v1/data.proto, and where it differs from DynamoDB's JSON.

`OPERATIONS` is read from the contract, so a new call there is served by `calls.py` and known to
the client without a line here.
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

# A value that contains itself has a path of hundreds of steps.
PATH_CHARACTERS_MAX = 300


class NotInContract(ValueError):
    """A request has a member or a value that the gRPC contract has no place for.

    The text begins with the path of that value, such as `PutItemRequest.Item['Year'].N`.
    """

    _path = ""

    def under(self, step: str) -> NotInContract:
        """Put the step that led to the wrong value in front of its path, and return this error."""
        self._path = step + self._path
        return self

    def __str__(self) -> str:
        path = self._path
        if len(path) > PATH_CHARACTERS_MAX:
            path = f"{path[: PATH_CHARACTERS_MAX // 2]}…{path[-PATH_CHARACTERS_MAX // 2 :]}"
        return f"{path}: {super().__str__()}" if path else super().__str__()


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
