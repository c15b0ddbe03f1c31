"""The types of the client's requests and answers, which are plain dicts when a program runs.

`PutItemRequest` has the keywords of `put_item`, and `PutItemResponse` is its answer. A name that
ends in `Input` is the wider type that a request accepts, and the type without that ending fits it.

`make proto` writes this file from proto/stator/v1/data.proto. Do not edit it.
"""

import datetime
from collections.abc import Iterable, Mapping, Set
from typing import Literal, Required, TypeAlias

from typing_extensions import ReadOnly, TypedDict

Binary: TypeAlias = bytes | bytearray | memoryview
# Iterable[str] would admit a single str, which the client refuses.
Strings: TypeAlias = list[str] | tuple[str, ...] | Set[str]


class AttributeValue(TypedDict, total=False):
    """One value with its type, such as `{"S": "text"}` or `{"N": "1"}`. It has one member."""

    S: str
    N: str
    B: bytes
    SS: list[str]
    NS: list[str]
    BS: list[bytes]
    M: dict[str, "AttributeValue"]
    L: list["AttributeValue"]
    BOOL: bool
    NULL: Literal[True]


class AttributeValueInput(TypedDict, total=False):
    """One value with its type, such as `{"S": "text"}` or `{"N": "1"}`. Set one member."""

    S: ReadOnly[str]
    N: ReadOnly[str]
    B: ReadOnly[Binary]
    SS: ReadOnly[Strings]
    NS: ReadOnly[Strings]
    BS: ReadOnly[Iterable[Binary]]
    M: ReadOnly[Mapping[str, "AttributeValueInput"]]
    L: ReadOnly[Iterable["AttributeValueInput"]]
    BOOL: ReadOnly[bool]
    NULL: ReadOnly[Literal[True]]


Item: TypeAlias = dict[str, AttributeValue]
"""An item or a key: values by attribute name."""
ItemInput: TypeAlias = Mapping[str, AttributeValueInput]
"""An item or a key in a request."""


ReturnValue: TypeAlias = Literal[
    "NONE",
    "ALL_OLD",
    "UPDATED_OLD",
    "ALL_NEW",
    "UPDATED_NEW",
]


ReturnConsumedCapacity: TypeAlias = Literal[
    "INDEXES",
    "TOTAL",
    "NONE",
]


ReturnItemCollectionMetrics: TypeAlias = Literal[
    "SIZE",
    "NONE",
]


ReturnValuesOnConditionCheckFailure: TypeAlias = Literal[
    "ALL_OLD",
    "NONE",
]


class PutItemRequest(TypedDict, total=False):
    TableName: Required[str]
    """A name or an ARN; so in every request."""
    Item: Required[ItemInput]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    """By placeholder: `#name`."""
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    """By placeholder: `:value`."""
    ReturnValues: ReturnValue | None
    """NONE or ALL_OLD."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class Capacity(TypedDict, total=False):
    ReadCapacityUnits: float
    WriteCapacityUnits: float
    CapacityUnits: float


class VectorCapacity(TypedDict, total=False):
    """A vector index counts bytes, not units."""
    VectorSearchRequestBytes: float
    VectorWriteRequestBytes: float


class ConsumedCapacity(TypedDict, total=False):
    TableName: str
    CapacityUnits: float
    ReadCapacityUnits: float
    WriteCapacityUnits: float
    Table: Capacity
    LocalSecondaryIndexes: dict[str, Capacity]
    """By index name."""
    GlobalSecondaryIndexes: dict[str, Capacity]
    VectorIndexes: dict[str, VectorCapacity]


class ItemCollectionMetrics(TypedDict, total=False):
    """How large the items of one partition key are together; only tables with local indexes have
    it."""
    ItemCollectionKey: Item
    SizeEstimateRangeGB: list[float]
    """The lower and the upper bound of the estimate, in gigabytes."""


class PutItemResponse(TypedDict, total=False):
    Attributes: Item
    ConsumedCapacity: ConsumedCapacity
    ItemCollectionMetrics: ItemCollectionMetrics


class GetItemRequest(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    ConsistentRead: bool | None
    ProjectionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class GetItemResponse(TypedDict, total=False):
    Item: Item
    """Not set: there is no such item. Set and empty: the projection left nothing of it."""
    ConsumedCapacity: ConsumedCapacity


class UpdateItemRequest(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    UpdateExpression: str | None
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    ReturnValues: ReturnValue | None
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class UpdateItemResponse(TypedDict, total=False):
    Attributes: Item
    ConsumedCapacity: ConsumedCapacity
    ItemCollectionMetrics: ItemCollectionMetrics


class DeleteItemRequest(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    ReturnValues: ReturnValue | None
    """NONE or ALL_OLD."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class DeleteItemResponse(TypedDict, total=False):
    Attributes: Item
    ConsumedCapacity: ConsumedCapacity
    ItemCollectionMetrics: ItemCollectionMetrics


Select: TypeAlias = Literal[
    "ALL_ATTRIBUTES",
    "ALL_PROJECTED_ATTRIBUTES",
    "SPECIFIC_ATTRIBUTES",
    "COUNT",
]


class QueryRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: str | None
    KeyConditionExpression: str | None
    FilterExpression: str | None
    ProjectionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    Select: Select | None
    Limit: int | None
    """How many items to look at, before the filter."""
    ConsistentRead: bool | None
    ScanIndexForward: bool | None
    """Absent or true: ascending."""
    ExclusiveStartKey: ItemInput | None
    """The `LastEvaluatedKey` of the page before."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class QueryResponse(TypedDict, total=False):
    Items: list[Item]
    """With Select COUNT there are none, and the Python client leaves the member out."""
    Count: Required[int]
    ScannedCount: Required[int]
    LastEvaluatedKey: Item
    """Set: there may be more, begin there. Not set: this was the last page."""
    ConsumedCapacity: ConsumedCapacity


class ScanRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: str | None
    FilterExpression: str | None
    ProjectionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    Select: Select | None
    Limit: int | None
    ConsistentRead: bool | None
    Segment: int | None
    """A parallel scan: this caller's part of `TotalSegments`, from 0."""
    TotalSegments: int | None
    ExclusiveStartKey: ItemInput | None
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class ScanResponse(TypedDict, total=False):
    Items: list[Item]
    """With Select COUNT there are none, and the Python client leaves the member out."""
    Count: Required[int]
    ScannedCount: Required[int]
    LastEvaluatedKey: Item
    ConsumedCapacity: ConsumedCapacity


class SearchVectorsRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: Required[str]
    SearchVector: Required[Iterable[AttributeValueInput]]
    """As many numbers as the index has dimensions."""
    TopK: Required[int]
    SearchConditionExpression: str | None
    ProjectionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class SearchResultItem(TypedDict, total=False):
    Item: Item
    Score: float


class SearchVectorsResponse(TypedDict, total=False):
    SearchResults: Required[list[SearchResultItem]]
    """The nearest first."""
    ConsumedCapacity: VectorCapacity


class KeysAndAttributesInput(TypedDict, total=False):
    """The items wanted of one table."""
    Keys: ReadOnly[Required[Iterable[ItemInput]]]
    ConsistentRead: ReadOnly[bool | None]
    ProjectionExpression: ReadOnly[str | None]
    ExpressionAttributeNames: ReadOnly[Mapping[str, str] | None]


class BatchGetItemRequest(TypedDict, total=False):
    RequestItems: Required[Mapping[str, KeysAndAttributesInput]]
    """By table name."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class KeysAndAttributes(TypedDict, total=False):
    """The items wanted of one table."""
    Keys: Required[list[Item]]
    ConsistentRead: bool
    ProjectionExpression: str
    ExpressionAttributeNames: dict[str, str]


class BatchGetItemResponse(TypedDict, total=False):
    Responses: Required[dict[str, list[Item]]]
    """By table name; in no particular order within a table."""
    UnprocessedKeys: Required[dict[str, KeysAndAttributes]]
    """Ask for these again."""
    ConsumedCapacity: list[ConsumedCapacity]


class PutRequestInput(TypedDict, total=False):
    Item: ReadOnly[Required[Mapping[str, AttributeValueInput]]]


class DeleteRequestInput(TypedDict, total=False):
    Key: ReadOnly[Required[Mapping[str, AttributeValueInput]]]


class WriteRequestInput(TypedDict, total=False):
    """Exactly one member must be set."""
    PutRequest: ReadOnly[PutRequestInput | None]
    DeleteRequest: ReadOnly[DeleteRequestInput | None]


class BatchWriteItemRequest(TypedDict, total=False):
    RequestItems: Required[Mapping[str, Iterable[WriteRequestInput]]]
    """By table name."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None


class PutRequest(TypedDict, total=False):
    Item: Required[dict[str, AttributeValue]]


class DeleteRequest(TypedDict, total=False):
    Key: Required[dict[str, AttributeValue]]


class WriteRequest(TypedDict, total=False):
    """Exactly one member must be set."""
    PutRequest: PutRequest
    DeleteRequest: DeleteRequest


class BatchWriteItemResponse(TypedDict, total=False):
    UnprocessedItems: Required[dict[str, list[WriteRequest]]]
    """Send these again."""
    ItemCollectionMetrics: dict[str, list[ItemCollectionMetrics]]
    """By table name."""
    ConsumedCapacity: list[ConsumedCapacity]


class ConditionCheck(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    ConditionExpression: Required[str]
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class Put(TypedDict, total=False):
    TableName: Required[str]
    Item: Required[ItemInput]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class Delete(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class Update(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    UpdateExpression: Required[str]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: Mapping[str, AttributeValueInput] | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class TransactWriteItem(TypedDict, total=False):
    """Exactly one member must be set."""
    ConditionCheck: ConditionCheck | None
    Put: Put | None
    Delete: Delete | None
    Update: Update | None


class TransactWriteItemsRequest(TypedDict, total=False):
    TransactItems: Required[Iterable[TransactWriteItem]]
    ClientRequestToken: str | None
    """Up to 36 characters. For ten minutes the same request under the same token is done once."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None


class TransactWriteItemsResponse(TypedDict, total=False):
    ConsumedCapacity: list[ConsumedCapacity]
    ItemCollectionMetrics: dict[str, list[ItemCollectionMetrics]]
    """By table name."""


class Get(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    ProjectionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None


class TransactGetItem(TypedDict, total=False):
    Get: Required[Get]


class TransactGetItemsRequest(TypedDict, total=False):
    TransactItems: Required[Iterable[TransactGetItem]]
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class ItemResponse(TypedDict, total=False):
    Item: Item
    """Not set: nothing was found."""


class TransactGetItemsResponse(TypedDict, total=False):
    Responses: Required[list[ItemResponse]]
    """In the order of the request."""
    ConsumedCapacity: list[ConsumedCapacity]


class ExecuteStatementRequest(TypedDict, total=False):
    Statement: Required[str]
    Parameters: Iterable[AttributeValueInput] | None
    """One for each `?`, in order."""
    ConsistentRead: bool | None
    Limit: int | None
    NextToken: str | None
    """Of the page before."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class ExecuteStatementResponse(TypedDict, total=False):
    Items: Required[list[Item]]
    NextToken: str
    """Set: there may be more. Not set: this was the last page."""
    LastEvaluatedKey: Item
    ConsumedCapacity: ConsumedCapacity


class BatchStatementRequest(TypedDict, total=False):
    Statement: Required[str]
    Parameters: Iterable[AttributeValueInput] | None
    ConsistentRead: bool | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class BatchExecuteStatementRequest(TypedDict, total=False):
    Statements: Required[Iterable[BatchStatementRequest]]
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class BatchStatementError(TypedDict, total=False):
    Code: str
    """Text, as in CancellationReason: "ConditionalCheckFailed", "DuplicateItem" and their like."""
    Message: str
    Item: Item


class BatchStatementResponse(TypedDict, total=False):
    TableName: str
    Item: Item
    Error: BatchStatementError


class BatchExecuteStatementResponse(TypedDict, total=False):
    Responses: Required[list[BatchStatementResponse]]
    """In the order of the request."""
    ConsumedCapacity: list[ConsumedCapacity]


class ParameterizedStatement(TypedDict, total=False):
    Statement: Required[str]
    Parameters: Iterable[AttributeValueInput] | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class ExecuteTransactionRequest(TypedDict, total=False):
    TransactStatements: Required[Iterable[ParameterizedStatement]]
    ClientRequestToken: str | None
    """As in TransactWriteItemsRequest."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class ExecuteTransactionResponse(TypedDict, total=False):
    Responses: Required[list[ItemResponse]]
    """Of reads, in the order of the request. Empty for writes."""
    ConsumedCapacity: list[ConsumedCapacity]


ScalarAttributeType: TypeAlias = Literal[
    "S",
    "N",
    "B",
]


class AttributeDefinitionInput(TypedDict, total=False):
    AttributeName: ReadOnly[Required[str]]
    AttributeType: ReadOnly[Required[ScalarAttributeType]]


KeyType: TypeAlias = Literal[
    "HASH",
    "RANGE",
]


class KeySchemaElementInput(TypedDict, total=False):
    AttributeName: ReadOnly[Required[str]]
    KeyType: ReadOnly[Required[KeyType]]


ProjectionType: TypeAlias = Literal[
    "ALL",
    "KEYS_ONLY",
    "INCLUDE",
]


class ProjectionInput(TypedDict, total=False):
    ProjectionType: ReadOnly[ProjectionType | None]
    NonKeyAttributes: ReadOnly[Strings | None]


class LocalSecondaryIndex(TypedDict, total=False):
    IndexName: Required[str]
    KeySchema: Required[Iterable[KeySchemaElementInput]]
    Projection: Required[ProjectionInput]


class ProvisionedThroughput(TypedDict, total=False):
    ReadCapacityUnits: Required[int]
    WriteCapacityUnits: Required[int]


class OnDemandThroughputInput(TypedDict, total=False):
    MaxReadRequestUnits: ReadOnly[int | None]
    """-1 takes a limit away."""
    MaxWriteRequestUnits: ReadOnly[int | None]


class WarmThroughput(TypedDict, total=False):
    ReadUnitsPerSecond: int | None
    WriteUnitsPerSecond: int | None


class GlobalSecondaryIndex(TypedDict, total=False):
    IndexName: Required[str]
    KeySchema: Required[Iterable[KeySchemaElementInput]]
    Projection: Required[ProjectionInput]
    ProvisionedThroughput: ProvisionedThroughput | None
    OnDemandThroughput: OnDemandThroughputInput | None
    WarmThroughput: WarmThroughput | None


BillingMode: TypeAlias = Literal[
    "PROVISIONED",
    "PAY_PER_REQUEST",
]


StreamViewType: TypeAlias = Literal[
    "NEW_IMAGE",
    "OLD_IMAGE",
    "NEW_AND_OLD_IMAGES",
    "KEYS_ONLY",
]


class StreamSpecificationInput(TypedDict, total=False):
    StreamEnabled: ReadOnly[Required[bool]]
    StreamViewType: ReadOnly[StreamViewType | None]


SSEType: TypeAlias = Literal[
    "AES256",
    "KMS",
]


class SSESpecification(TypedDict, total=False):
    Enabled: bool | None
    SSEType: SSEType | None
    KMSMasterKeyId: str | None


class TagInput(TypedDict, total=False):
    Key: ReadOnly[Required[str]]
    Value: ReadOnly[Required[str]]


TableClass: TypeAlias = Literal[
    "STANDARD",
    "STANDARD_INFREQUENT_ACCESS",
]


class VectorAttributeDefinitionInput(TypedDict, total=False):
    AttributeName: ReadOnly[Required[str]]


SearchSchemaElementType: TypeAlias = Literal[
    "HASH",
    "INLINE_FILTER",
]


class SearchSchemaElementInput(TypedDict, total=False):
    AttributeName: ReadOnly[Required[str]]
    SearchSchemaElementType: ReadOnly[Required[SearchSchemaElementType]]


VectorDistanceFunction: TypeAlias = Literal[
    "COSINE",
    "DOT_PRODUCT",
    "EUCLIDEAN",
]


class VectorIndex(TypedDict, total=False):
    IndexName: Required[str]
    VectorAttribute: Required[VectorAttributeDefinitionInput]
    SearchSchema: Iterable[SearchSchemaElementInput] | None
    Projection: Required[ProjectionInput]
    Dimensions: Required[int]
    DistanceFunction: Required[VectorDistanceFunction]


class CreateTableRequest(TypedDict, total=False):
    AttributeDefinitions: Iterable[AttributeDefinitionInput] | None
    TableName: Required[str]
    KeySchema: Iterable[KeySchemaElementInput] | None
    LocalSecondaryIndexes: Iterable[LocalSecondaryIndex] | None
    GlobalSecondaryIndexes: Iterable[GlobalSecondaryIndex] | None
    BillingMode: BillingMode | None
    ProvisionedThroughput: ProvisionedThroughput | None
    StreamSpecification: StreamSpecificationInput | None
    SSESpecification: SSESpecification | None
    Tags: Iterable[TagInput] | None
    TableClass: TableClass | None
    DeletionProtectionEnabled: bool | None
    OnDemandThroughput: OnDemandThroughputInput | None
    WarmThroughput: WarmThroughput | None
    VectorIndexes: Iterable[VectorIndex] | None


class AttributeDefinition(TypedDict, total=False):
    AttributeName: Required[str]
    AttributeType: Required[ScalarAttributeType]


class KeySchemaElement(TypedDict, total=False):
    AttributeName: Required[str]
    KeyType: Required[KeyType]


TableStatus: TypeAlias = Literal[
    "CREATING",
    "UPDATING",
    "DELETING",
    "ACTIVE",
    "INACCESSIBLE_ENCRYPTION_CREDENTIALS",
    "ARCHIVING",
    "ARCHIVED",
    "REPLICATION_NOT_AUTHORIZED",
]


class ProvisionedThroughputDescription(TypedDict, total=False):
    LastIncreaseDateTime: datetime.datetime
    LastDecreaseDateTime: datetime.datetime
    NumberOfDecreasesToday: int
    ReadCapacityUnits: int
    WriteCapacityUnits: int


class BillingModeSummary(TypedDict, total=False):
    BillingMode: BillingMode
    LastUpdateToPayPerRequestDateTime: datetime.datetime


class Projection(TypedDict, total=False):
    ProjectionType: ProjectionType
    NonKeyAttributes: list[str]


class LocalSecondaryIndexDescription(TypedDict, total=False):
    IndexName: str
    KeySchema: list[KeySchemaElement]
    Projection: Projection
    IndexSizeBytes: int
    ItemCount: int
    IndexArn: str


IndexStatus: TypeAlias = Literal[
    "CREATING",
    "UPDATING",
    "DELETING",
    "ACTIVE",
]


class OnDemandThroughput(TypedDict, total=False):
    MaxReadRequestUnits: int
    """-1 takes a limit away."""
    MaxWriteRequestUnits: int


class GlobalSecondaryIndexWarmThroughputDescription(TypedDict, total=False):
    ReadUnitsPerSecond: int
    WriteUnitsPerSecond: int
    Status: IndexStatus


class GlobalSecondaryIndexDescription(TypedDict, total=False):
    IndexName: str
    KeySchema: list[KeySchemaElement]
    Projection: Projection
    IndexStatus: IndexStatus
    Backfilling: bool
    ProvisionedThroughput: ProvisionedThroughputDescription
    IndexSizeBytes: int
    ItemCount: int
    IndexArn: str
    OnDemandThroughput: OnDemandThroughput
    WarmThroughput: GlobalSecondaryIndexWarmThroughputDescription


class StreamSpecification(TypedDict, total=False):
    StreamEnabled: Required[bool]
    StreamViewType: StreamViewType


SSEStatus: TypeAlias = Literal[
    "ENABLING",
    "ENABLED",
    "DISABLING",
    "DISABLED",
    "UPDATING",
]


class SSEDescription(TypedDict, total=False):
    Status: SSEStatus
    SSEType: SSEType
    KMSMasterKeyArn: str
    InaccessibleEncryptionDateTime: datetime.datetime


class TableClassSummary(TypedDict, total=False):
    TableClass: TableClass
    LastUpdateDateTime: datetime.datetime


class TableWarmThroughputDescription(TypedDict, total=False):
    ReadUnitsPerSecond: int
    WriteUnitsPerSecond: int
    Status: TableStatus


class VectorAttributeDefinition(TypedDict, total=False):
    AttributeName: Required[str]


class SearchSchemaElement(TypedDict, total=False):
    AttributeName: Required[str]
    SearchSchemaElementType: Required[SearchSchemaElementType]


class VectorIndexDescription(TypedDict, total=False):
    IndexName: str
    VectorAttribute: VectorAttributeDefinition
    SearchSchema: list[SearchSchemaElement]
    Projection: Projection
    Dimensions: int
    DistanceFunction: VectorDistanceFunction
    IndexStatus: IndexStatus
    Backfilling: bool
    IndexSizeBytes: int
    ItemCount: int
    IndexArn: str


class TableDescription(TypedDict, total=False):
    AttributeDefinitions: list[AttributeDefinition]
    TableName: Required[str]
    KeySchema: list[KeySchemaElement]
    TableStatus: Required[TableStatus]
    CreationDateTime: datetime.datetime
    ProvisionedThroughput: ProvisionedThroughputDescription
    TableSizeBytes: int
    ItemCount: int
    TableArn: Required[str]
    TableId: str
    BillingModeSummary: BillingModeSummary
    LocalSecondaryIndexes: list[LocalSecondaryIndexDescription]
    GlobalSecondaryIndexes: list[GlobalSecondaryIndexDescription]
    StreamSpecification: StreamSpecification
    LatestStreamLabel: str
    LatestStreamArn: str
    SSEDescription: SSEDescription
    TableClassSummary: TableClassSummary
    DeletionProtectionEnabled: bool
    OnDemandThroughput: OnDemandThroughput
    WarmThroughput: TableWarmThroughputDescription
    VectorIndexes: list[VectorIndexDescription]


class CreateTableResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class DescribeTableRequest(TypedDict, total=False):
    TableName: Required[str]


class DescribeTableResponse(TypedDict, total=False):
    Table: Required[TableDescription]


class ListTablesRequest(TypedDict, total=False):
    ExclusiveStartTableName: str | None
    Limit: int | None
    """1 to 100; absent: 100."""


class ListTablesResponse(TypedDict, total=False):
    TableNames: Required[list[str]]
    LastEvaluatedTableName: str


class UpdateGlobalSecondaryIndexAction(TypedDict, total=False):
    IndexName: Required[str]
    ProvisionedThroughput: ProvisionedThroughput | None
    OnDemandThroughput: OnDemandThroughputInput | None
    WarmThroughput: WarmThroughput | None


class CreateGlobalSecondaryIndexAction(TypedDict, total=False):
    IndexName: Required[str]
    KeySchema: Required[Iterable[KeySchemaElementInput]]
    Projection: Required[ProjectionInput]
    ProvisionedThroughput: ProvisionedThroughput | None
    OnDemandThroughput: OnDemandThroughputInput | None
    WarmThroughput: WarmThroughput | None


class DeleteGlobalSecondaryIndexAction(TypedDict, total=False):
    IndexName: Required[str]


class GlobalSecondaryIndexUpdate(TypedDict, total=False):
    """Exactly one member must be set."""
    Update: UpdateGlobalSecondaryIndexAction | None
    Create: CreateGlobalSecondaryIndexAction | None
    Delete: DeleteGlobalSecondaryIndexAction | None


class CreateVectorIndexAction(TypedDict, total=False):
    IndexName: Required[str]
    VectorAttribute: Required[VectorAttributeDefinitionInput]
    SearchSchema: Iterable[SearchSchemaElementInput] | None
    Projection: Required[ProjectionInput]
    Dimensions: Required[int]
    DistanceFunction: Required[VectorDistanceFunction]


class DeleteVectorIndexAction(TypedDict, total=False):
    IndexName: Required[str]


class VectorIndexUpdate(TypedDict, total=False):
    """Exactly one of the two."""
    Create: CreateVectorIndexAction | None
    Delete: DeleteVectorIndexAction | None


class UpdateTableRequest(TypedDict, total=False):
    AttributeDefinitions: Iterable[AttributeDefinitionInput] | None
    TableName: Required[str]
    BillingMode: BillingMode | None
    ProvisionedThroughput: ProvisionedThroughput | None
    GlobalSecondaryIndexUpdates: Iterable[GlobalSecondaryIndexUpdate] | None
    StreamSpecification: StreamSpecificationInput | None
    SSESpecification: SSESpecification | None
    TableClass: TableClass | None
    DeletionProtectionEnabled: bool | None
    OnDemandThroughput: OnDemandThroughputInput | None
    WarmThroughput: WarmThroughput | None
    VectorIndexUpdates: Iterable[VectorIndexUpdate] | None


class UpdateTableResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class DeleteTableRequest(TypedDict, total=False):
    TableName: Required[str]


class DeleteTableResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class TagResourceRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    Tags: Required[Iterable[TagInput]]


class TagResourceResponse(TypedDict, total=False):
    pass


class UntagResourceRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    TagKeys: Required[Strings]


class UntagResourceResponse(TypedDict, total=False):
    pass


class ListTagsOfResourceRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    NextToken: str | None


class Tag(TypedDict, total=False):
    Key: Required[str]
    Value: Required[str]


class ListTagsOfResourceResponse(TypedDict, total=False):
    Tags: Required[list[Tag]]
    NextToken: str


class DescribeLimitsRequest(TypedDict, total=False):
    pass


class DescribeLimitsResponse(TypedDict, total=False):
    AccountMaxReadCapacityUnits: int
    AccountMaxWriteCapacityUnits: int
    TableMaxReadCapacityUnits: int
    TableMaxWriteCapacityUnits: int


class DescribeEndpointsRequest(TypedDict, total=False):
    pass


class Endpoint(TypedDict, total=False):
    Address: Required[str]
    CachePeriodInMinutes: Required[int]


class DescribeEndpointsResponse(TypedDict, total=False):
    Endpoints: Required[list[Endpoint]]


class TimeToLiveSpecificationInput(TypedDict, total=False):
    Enabled: ReadOnly[Required[bool]]
    AttributeName: ReadOnly[Required[str]]


class UpdateTimeToLiveRequest(TypedDict, total=False):
    TableName: Required[str]
    TimeToLiveSpecification: Required[TimeToLiveSpecificationInput]


class TimeToLiveSpecification(TypedDict, total=False):
    Enabled: Required[bool]
    AttributeName: Required[str]


class UpdateTimeToLiveResponse(TypedDict, total=False):
    TimeToLiveSpecification: Required[TimeToLiveSpecification]


class DescribeTimeToLiveRequest(TypedDict, total=False):
    TableName: Required[str]


TimeToLiveStatus: TypeAlias = Literal[
    "ENABLING",
    "DISABLING",
    "ENABLED",
    "DISABLED",
]


class TimeToLiveDescription(TypedDict, total=False):
    TimeToLiveStatus: Required[TimeToLiveStatus]
    AttributeName: str


class DescribeTimeToLiveResponse(TypedDict, total=False):
    TimeToLiveDescription: Required[TimeToLiveDescription]


class ListStreamsRequest(TypedDict, total=False):
    TableName: str | None
    Limit: int | None
    ExclusiveStartStreamArn: str | None


class Stream(TypedDict, total=False):
    StreamArn: Required[str]
    TableName: Required[str]
    StreamLabel: Required[str]


class ListStreamsResponse(TypedDict, total=False):
    Streams: Required[list[Stream]]
    LastEvaluatedStreamArn: str


ShardFilterType: TypeAlias = Literal[
    "CHILD_SHARDS",
]


class ShardFilter(TypedDict, total=False):
    """Only the shards that follow one."""
    Type: ShardFilterType | None
    ShardId: str | None


class DescribeStreamRequest(TypedDict, total=False):
    StreamArn: Required[str]
    Limit: int | None
    ExclusiveStartShardId: str | None
    ShardFilter: ShardFilter | None


StreamStatus: TypeAlias = Literal[
    "ENABLING",
    "ENABLED",
    "DISABLING",
    "DISABLED",
]


class SequenceNumberRange(TypedDict, total=False):
    StartingSequenceNumber: str
    EndingSequenceNumber: str
    """Of a closed shard only."""


class Shard(TypedDict, total=False):
    ShardId: Required[str]
    SequenceNumberRange: Required[SequenceNumberRange]
    ParentShardId: str
    """May be gone already."""


class StreamDescription(TypedDict, total=False):
    StreamArn: Required[str]
    StreamLabel: str
    StreamStatus: Required[StreamStatus]
    StreamViewType: StreamViewType
    CreationRequestDateTime: datetime.datetime
    TableName: Required[str]
    KeySchema: list[KeySchemaElement]
    Shards: Required[list[Shard]]
    LastEvaluatedShardId: str


class DescribeStreamResponse(TypedDict, total=False):
    StreamDescription: Required[StreamDescription]


ShardIteratorType: TypeAlias = Literal[
    "TRIM_HORIZON",
    "LATEST",
    "AT_SEQUENCE_NUMBER",
    "AFTER_SEQUENCE_NUMBER",
    "AT_TIMESTAMP",
]


class GetShardIteratorRequest(TypedDict, total=False):
    StreamArn: Required[str]
    ShardId: Required[str]
    ShardIteratorType: Required[ShardIteratorType]
    SequenceNumber: str | None
    Timestamp: datetime.datetime | None


class GetShardIteratorResponse(TypedDict, total=False):
    ShardIterator: Required[str]


class GetRecordsRequest(TypedDict, total=False):
    ShardIterator: Required[str]
    Limit: int | None


OperationType: TypeAlias = Literal[
    "INSERT",
    "MODIFY",
    "REMOVE",
]


class StreamRecord(TypedDict, total=False):
    ApproximateCreationDateTime: datetime.datetime
    Keys: Required[Item]
    NewImage: Item
    OldImage: Item
    SequenceNumber: Required[str]
    SizeBytes: int
    StreamViewType: StreamViewType


class Identity(TypedDict, total=False):
    """Who wrote, where it was not a client."""
    PrincipalId: str
    Type: str


class Record(TypedDict, total=False):
    eventID: Required[str]
    eventName: Required[OperationType]
    eventVersion: str
    eventSource: str
    awsRegion: str
    dynamodb: Required[StreamRecord]
    userIdentity: Identity


class GetRecordsResponse(TypedDict, total=False):
    Records: Required[list[Record]]
    NextShardIterator: str
