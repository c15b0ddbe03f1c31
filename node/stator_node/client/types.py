"""The types of the client's requests and answers, which are plain dicts when a program runs.

`PutItemRequest` has the keywords of `put_item`, and `PutItemResponse` is its answer. A name that
ends in `Input` is the wider type that a request accepts, and the type without that ending fits it.

`make client` writes this file from generated/shapes.py and proto/client/words.toml. Do not edit it.
"""

import datetime
from collections.abc import Iterable, Mapping, Set
from typing import Literal, ReadOnly, Required, TypeAlias, TypedDict

from stator_core.errors import CancellationReason as CancellationReason
from stator_core.errors import ThrottlingReason as ThrottlingReason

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


ReturnValuesOnConditionCheckFailure: TypeAlias = Literal[
    "ALL_OLD",
    "NONE",
]


class BatchStatementRequest(TypedDict, total=False):
    Statement: Required[str]
    Parameters: Iterable[AttributeValueInput] | None
    ConsistentRead: bool | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


ReturnConsumedCapacity: TypeAlias = Literal[
    "INDEXES",
    "TOTAL",
    "NONE",
]


class BatchExecuteStatementRequest(TypedDict, total=False):
    Statements: Required[Iterable[BatchStatementRequest]]
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class BatchStatementError(TypedDict, total=False):
    Code: str
    """Text, as in CancellationReason: "ConditionalCheckFailed", "DuplicateItem" and their
    like.
    """
    Message: str
    Item: Item


class BatchStatementResponse(TypedDict, total=False):
    Error: BatchStatementError
    TableName: str
    Item: Item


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


class BatchExecuteStatementResponse(TypedDict, total=False):
    Responses: Required[list[BatchStatementResponse]]
    """In the order of the request."""
    ConsumedCapacity: list[ConsumedCapacity]


class KeysAndAttributesInput(TypedDict, total=False):
    """The items wanted of one table."""
    Keys: ReadOnly[Required[Iterable[ItemInput]]]
    AttributesToGet: ReadOnly[Strings | None]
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
    AttributesToGet: list[str]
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
    Item: ReadOnly[Required[ItemInput]]


class DeleteRequestInput(TypedDict, total=False):
    Key: ReadOnly[Required[ItemInput]]


class WriteRequestInput(TypedDict, total=False):
    """Exactly one member must be set."""
    PutRequest: ReadOnly[PutRequestInput | None]
    DeleteRequest: ReadOnly[DeleteRequestInput | None]


ReturnItemCollectionMetrics: TypeAlias = Literal[
    "SIZE",
    "NONE",
]


class BatchWriteItemRequest(TypedDict, total=False):
    RequestItems: Required[Mapping[str, Iterable[WriteRequestInput]]]
    """By table name."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    StatorSkipIndexViolations: bool | None
    """Store an item whose attributes do not fit an index's key, and leave it out of that
    index.
    """


class PutRequest(TypedDict, total=False):
    Item: Required[Item]


class DeleteRequest(TypedDict, total=False):
    Key: Required[Item]


class WriteRequest(TypedDict, total=False):
    """Exactly one member must be set."""
    PutRequest: PutRequest
    DeleteRequest: DeleteRequest


class ItemCollectionMetrics(TypedDict, total=False):
    """How large the items of one partition key are together; only tables with local indexes
    have it.
    """
    ItemCollectionKey: Item
    SizeEstimateRangeGB: list[float]
    """The lower and the upper bound of the estimate, in gigabytes."""


class BatchWriteItemResponse(TypedDict, total=False):
    UnprocessedItems: Required[dict[str, list[WriteRequest]]]
    """Send these again."""
    ItemCollectionMetrics: dict[str, list[ItemCollectionMetrics]]
    """By table name."""
    ConsumedCapacity: list[ConsumedCapacity]


class CancelBulkOperationRequest(TypedDict, total=False):
    BulkOperationArn: Required[str]


BulkOperationStatus: TypeAlias = Literal[
    "IN_PROGRESS",
    "COMPLETED",
    "COMPLETED_WITH_ERRORS",
    "CANCELLING",
    "CANCELLED",
    "FAILED",
]


class CancelBulkOperationResponse(TypedDict, total=False):
    BulkOperationArn: Required[str]
    BulkOperationStatus: Required[BulkOperationStatus]


class CreateBackupRequest(TypedDict, total=False):
    TableName: Required[str]
    BackupName: Required[str]


BackupStatus: TypeAlias = Literal[
    "CREATING",
    "DELETED",
    "AVAILABLE",
]


BackupType: TypeAlias = Literal[
    "USER",
    "SYSTEM",
    "AWS_BACKUP",
]


class BackupDetails(TypedDict, total=False):
    BackupArn: Required[str]
    BackupName: Required[str]
    BackupSizeBytes: int
    BackupStatus: Required[BackupStatus]
    BackupType: Required[BackupType]
    BackupCreationDateTime: Required[datetime.datetime]
    BackupExpiryDateTime: datetime.datetime


class CreateBackupResponse(TypedDict, total=False):
    BackupDetails: Required[BackupDetails]


class ReplicaInput(TypedDict, total=False):
    RegionName: ReadOnly[str | None]


class CreateGlobalTableRequest(TypedDict, total=False):
    GlobalTableName: Required[str]
    ReplicationGroup: Required[Iterable[ReplicaInput]]


ReplicaStatus: TypeAlias = Literal[
    "CREATING",
    "CREATION_FAILED",
    "UPDATING",
    "DELETING",
    "ACTIVE",
    "REGION_DISABLED",
    "INACCESSIBLE_ENCRYPTION_CREDENTIALS",
    "ARCHIVING",
    "ARCHIVED",
    "REPLICATION_NOT_AUTHORIZED",
]


class ProvisionedThroughputOverride(TypedDict, total=False):
    ReadCapacityUnits: int


class OnDemandThroughputOverride(TypedDict, total=False):
    MaxReadRequestUnits: int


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


class TableWarmThroughputDescription(TypedDict, total=False):
    ReadUnitsPerSecond: int
    WriteUnitsPerSecond: int
    Status: TableStatus


IndexStatus: TypeAlias = Literal[
    "CREATING",
    "UPDATING",
    "DELETING",
    "ACTIVE",
]


class GlobalSecondaryIndexWarmThroughputDescription(TypedDict, total=False):
    ReadUnitsPerSecond: int
    WriteUnitsPerSecond: int
    Status: IndexStatus


class ReplicaGlobalSecondaryIndexDescription(TypedDict, total=False):
    IndexName: str
    ProvisionedThroughputOverride: ProvisionedThroughputOverride
    OnDemandThroughputOverride: OnDemandThroughputOverride
    WarmThroughput: GlobalSecondaryIndexWarmThroughputDescription


TableClass: TypeAlias = Literal[
    "STANDARD",
    "STANDARD_INFREQUENT_ACCESS",
]


class TableClassSummary(TypedDict, total=False):
    TableClass: TableClass
    LastUpdateDateTime: datetime.datetime


GlobalTableSettingsReplicationMode: TypeAlias = Literal[
    "ENABLED",
    "DISABLED",
    "ENABLED_WITH_OVERRIDES",
]


class ReplicaDescription(TypedDict, total=False):
    RegionName: str
    ReplicaStatus: ReplicaStatus
    ReplicaArn: str
    ReplicaStatusDescription: str
    ReplicaStatusPercentProgress: str
    KMSMasterKeyId: str
    ProvisionedThroughputOverride: ProvisionedThroughputOverride
    OnDemandThroughputOverride: OnDemandThroughputOverride
    WarmThroughput: TableWarmThroughputDescription
    GlobalSecondaryIndexes: list[ReplicaGlobalSecondaryIndexDescription]
    ReplicaInaccessibleDateTime: datetime.datetime
    ReplicaTableClassSummary: TableClassSummary
    GlobalTableSettingsReplicationMode: GlobalTableSettingsReplicationMode


GlobalTableStatus: TypeAlias = Literal[
    "CREATING",
    "ACTIVE",
    "DELETING",
    "UPDATING",
]


class GlobalTableDescription(TypedDict, total=False):
    ReplicationGroup: list[ReplicaDescription]
    GlobalTableArn: str
    CreationDateTime: datetime.datetime
    GlobalTableStatus: GlobalTableStatus
    GlobalTableName: str


class CreateGlobalTableResponse(TypedDict, total=False):
    GlobalTableDescription: GlobalTableDescription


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
    WarmThroughput: WarmThroughput | None
    ResourcePolicy: str | None
    OnDemandThroughput: OnDemandThroughputInput | None
    GlobalTableSourceArn: str | None
    GlobalTableSettingsReplicationMode: GlobalTableSettingsReplicationMode | None
    VectorIndexes: Iterable[VectorIndex] | None


class AttributeDefinition(TypedDict, total=False):
    AttributeName: Required[str]
    AttributeType: Required[ScalarAttributeType]


class KeySchemaElement(TypedDict, total=False):
    AttributeName: Required[str]
    KeyType: Required[KeyType]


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


class OnDemandThroughput(TypedDict, total=False):
    MaxReadRequestUnits: int
    """-1 takes a limit away."""
    MaxWriteRequestUnits: int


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


WitnessStatus: TypeAlias = Literal[
    "CREATING",
    "DELETING",
    "ACTIVE",
]


class GlobalTableWitnessDescription(TypedDict, total=False):
    RegionName: str
    WitnessStatus: WitnessStatus


class RestoreSummary(TypedDict, total=False):
    SourceBackupArn: str
    SourceTableArn: str
    RestoreDateTime: Required[datetime.datetime]
    RestoreInProgress: Required[bool]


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


class ArchivalSummary(TypedDict, total=False):
    ArchivalDateTime: datetime.datetime
    ArchivalReason: str
    ArchivalBackupArn: str


MultiRegionConsistency: TypeAlias = Literal[
    "EVENTUAL",
    "STRONG",
]


class SearchSchemaElement(TypedDict, total=False):
    AttributeName: Required[str]
    SearchSchemaElementType: Required[SearchSchemaElementType]


class VectorAttributeDefinition(TypedDict, total=False):
    AttributeName: Required[str]


class VectorIndexDescription(TypedDict, total=False):
    IndexName: str
    SearchSchema: list[SearchSchemaElement]
    Projection: Projection
    VectorAttribute: VectorAttributeDefinition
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
    GlobalTableVersion: str
    Replicas: list[ReplicaDescription]
    GlobalTableWitnesses: list[GlobalTableWitnessDescription]
    GlobalTableSettingsReplicationMode: GlobalTableSettingsReplicationMode
    RestoreSummary: RestoreSummary
    SSEDescription: SSEDescription
    ArchivalSummary: ArchivalSummary
    TableClassSummary: TableClassSummary
    DeletionProtectionEnabled: bool
    DisassociationProtectionEnabled: bool
    OnDemandThroughput: OnDemandThroughput
    WarmThroughput: TableWarmThroughputDescription
    MultiRegionConsistency: MultiRegionConsistency
    VectorIndexes: list[VectorIndexDescription]


class CreateTableResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class DeleteBackupRequest(TypedDict, total=False):
    BackupArn: Required[str]


class ProvisionedThroughputOutput(TypedDict, total=False):
    ReadCapacityUnits: Required[int]
    WriteCapacityUnits: Required[int]


class SourceTableDetails(TypedDict, total=False):
    TableName: Required[str]
    TableId: Required[str]
    TableArn: str
    TableSizeBytes: int
    KeySchema: Required[list[KeySchemaElement]]
    TableCreationDateTime: Required[datetime.datetime]
    ProvisionedThroughput: Required[ProvisionedThroughputOutput]
    OnDemandThroughput: OnDemandThroughput
    ItemCount: int
    BillingMode: BillingMode


class LocalSecondaryIndexInfo(TypedDict, total=False):
    IndexName: str
    KeySchema: list[KeySchemaElement]
    Projection: Projection


class GlobalSecondaryIndexInfo(TypedDict, total=False):
    IndexName: str
    KeySchema: list[KeySchemaElement]
    Projection: Projection
    ProvisionedThroughput: ProvisionedThroughputOutput
    OnDemandThroughput: OnDemandThroughput


TimeToLiveStatus: TypeAlias = Literal[
    "ENABLING",
    "DISABLING",
    "ENABLED",
    "DISABLED",
]


class TimeToLiveDescription(TypedDict, total=False):
    TimeToLiveStatus: Required[TimeToLiveStatus]
    AttributeName: str


class VectorIndexInfo(TypedDict, total=False):
    IndexName: str
    VectorAttribute: VectorAttributeDefinition
    SearchSchema: list[SearchSchemaElement]
    Projection: Projection
    Dimensions: int
    DistanceFunction: VectorDistanceFunction


class SourceTableFeatureDetails(TypedDict, total=False):
    LocalSecondaryIndexes: list[LocalSecondaryIndexInfo]
    GlobalSecondaryIndexes: list[GlobalSecondaryIndexInfo]
    StreamDescription: StreamSpecification
    TimeToLiveDescription: TimeToLiveDescription
    SSEDescription: SSEDescription
    VectorIndexes: list[VectorIndexInfo]


class BackupDescription(TypedDict, total=False):
    BackupDetails: BackupDetails
    SourceTableDetails: SourceTableDetails
    SourceTableFeatureDetails: SourceTableFeatureDetails


class DeleteBackupResponse(TypedDict, total=False):
    BackupDescription: Required[BackupDescription]


ComparisonOperator: TypeAlias = Literal[
    "EQ",
    "NE",
    "IN",
    "LE",
    "LT",
    "GE",
    "GT",
    "BETWEEN",
    "NOT_NULL",
    "NULL",
    "CONTAINS",
    "NOT_CONTAINS",
    "BEGINS_WITH",
]


class ExpectedAttributeValue(TypedDict, total=False):
    Value: AttributeValueInput | None
    Exists: bool | None
    ComparisonOperator: ComparisonOperator | None
    AttributeValueList: Iterable[AttributeValueInput] | None


ConditionalOperator: TypeAlias = Literal[
    "AND",
    "OR",
]


ReturnValue: TypeAlias = Literal[
    "NONE",
    "ALL_OLD",
    "UPDATED_OLD",
    "ALL_NEW",
    "UPDATED_NEW",
]


class DeleteItemRequest(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    Expected: Mapping[str, ExpectedAttributeValue] | None
    ConditionalOperator: ConditionalOperator | None
    ReturnValues: ReturnValue | None
    """NONE or ALL_OLD."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class DeleteItemResponse(TypedDict, total=False):
    Attributes: Item
    ConsumedCapacity: ConsumedCapacity
    ItemCollectionMetrics: ItemCollectionMetrics


class DeleteResourcePolicyRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    ExpectedRevisionId: str | None


class DeleteResourcePolicyResponse(TypedDict, total=False):
    RevisionId: str


class DeleteTableRequest(TypedDict, total=False):
    TableName: Required[str]


class DeleteTableResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class DescribeBackupRequest(TypedDict, total=False):
    BackupArn: Required[str]


class DescribeBackupResponse(TypedDict, total=False):
    BackupDescription: Required[BackupDescription]


class DescribeBulkOperationRequest(TypedDict, total=False):
    BulkOperationArn: Required[str]


class BulkOperationTableDetail(TypedDict, total=False):
    TableName: str
    TableId: str


BulkOperationInputFormat: TypeAlias = Literal[
    "DYNAMODB_JSON",
    "ION",
]


InputCompressionType: TypeAlias = Literal[
    "GZIP",
    "ZSTD",
    "NONE",
]


class InputS3Configuration(TypedDict, total=False):
    S3BucketOwner: str
    S3Bucket: Required[str]
    S3KeyPrefix: str
    InputFormat: Required[BulkOperationInputFormat]
    InputCompressionType: InputCompressionType


S3SseAlgorithm: TypeAlias = Literal[
    "AES256",
    "KMS",
]


OutputTypeEnum: TypeAlias = Literal[
    "ERROR",
    "CONDITION_CHECK_FAILURE",
]


class OutputS3Configuration(TypedDict, total=False):
    S3BucketOwner: str
    S3Bucket: str
    S3KeyPrefix: str
    S3SseAlgorithm: S3SseAlgorithm
    S3SseKmsKeyId: str
    OutputType: Required[list[OutputTypeEnum]]


class BulkOperationBytes(TypedDict, total=False):
    BulkPutBytes: int


class BulkOperationVectorBytes(TypedDict, total=False):
    BulkPutVectorBytes: int


class BulkOperationUsage(TypedDict, total=False):
    TableName: str
    BulkPutBytes: int
    Table: BulkOperationBytes
    LocalSecondaryIndexes: dict[str, BulkOperationBytes]
    GlobalSecondaryIndexes: dict[str, BulkOperationBytes]
    VectorIndexes: dict[str, BulkOperationVectorBytes]


BulkOperationPerformanceTier: TypeAlias = Literal[
    "STANDARD",
    "ACCELERATED",
]


class BulkOperationDescription(TypedDict, total=False):
    BulkOperationArn: str
    BulkOperationStatus: BulkOperationStatus
    TableDetails: list[BulkOperationTableDetail]
    ClientToken: str
    InputS3Configuration: InputS3Configuration
    OutputS3Configuration: OutputS3Configuration
    StartTime: datetime.datetime
    EndTime: datetime.datetime
    ProcessedItemCount: int
    ProcessedInputBytes: int
    TotalInputBytes: int
    BulkOperationUsage: list[BulkOperationUsage]
    FailedItemCount: int
    FailureCode: str
    FailureMessage: str
    MaxWriteRequestUnits: int
    PerformanceTier: BulkOperationPerformanceTier


class DescribeBulkOperationResponse(TypedDict, total=False):
    BulkOperationDescription: Required[BulkOperationDescription]


class DescribeContinuousBackupsRequest(TypedDict, total=False):
    TableName: Required[str]


ContinuousBackupsStatus: TypeAlias = Literal[
    "ENABLED",
    "DISABLED",
]


PointInTimeRecoveryStatus: TypeAlias = Literal[
    "ENABLED",
    "DISABLED",
]


class PointInTimeRecoveryDescription(TypedDict, total=False):
    PointInTimeRecoveryStatus: PointInTimeRecoveryStatus
    RecoveryPeriodInDays: int
    EarliestRestorableDateTime: datetime.datetime
    LatestRestorableDateTime: datetime.datetime


class ContinuousBackupsDescription(TypedDict, total=False):
    ContinuousBackupsStatus: Required[ContinuousBackupsStatus]
    PointInTimeRecoveryDescription: PointInTimeRecoveryDescription


class DescribeContinuousBackupsResponse(TypedDict, total=False):
    ContinuousBackupsDescription: Required[ContinuousBackupsDescription]


class DescribeContributorInsightsRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: str | None


ContributorInsightsStatus: TypeAlias = Literal[
    "ENABLING",
    "ENABLED",
    "DISABLING",
    "DISABLED",
    "FAILED",
]


class FailureException(TypedDict, total=False):
    ExceptionName: str
    ExceptionDescription: str


ContributorInsightsMode: TypeAlias = Literal[
    "ACCESSED_AND_THROTTLED_KEYS",
    "THROTTLED_KEYS",
]


class DescribeContributorInsightsResponse(TypedDict, total=False):
    TableName: str
    IndexName: str
    ContributorInsightsRuleList: list[str]
    ContributorInsightsStatus: ContributorInsightsStatus
    LastUpdateDateTime: datetime.datetime
    FailureException: FailureException
    ContributorInsightsMode: ContributorInsightsMode


class DescribeEndpointsRequest(TypedDict, total=False):
    pass


class Endpoint(TypedDict, total=False):
    Address: Required[str]
    CachePeriodInMinutes: Required[int]


class DescribeEndpointsResponse(TypedDict, total=False):
    Endpoints: Required[list[Endpoint]]


class DescribeExportRequest(TypedDict, total=False):
    ExportArn: Required[str]


ExportStatus: TypeAlias = Literal[
    "IN_PROGRESS",
    "COMPLETED",
    "FAILED",
]


ExportFormat: TypeAlias = Literal[
    "DYNAMODB_JSON",
    "ION",
]


ExportType: TypeAlias = Literal[
    "FULL_EXPORT",
    "INCREMENTAL_EXPORT",
]


ExportViewType: TypeAlias = Literal[
    "NEW_IMAGE",
    "NEW_AND_OLD_IMAGES",
]


class IncrementalExportSpecification(TypedDict, total=False):
    ExportFromTime: datetime.datetime
    ExportToTime: datetime.datetime
    ExportViewType: ExportViewType


class FilterSpecification(TypedDict, total=False):
    FilterExpression: str
    ProjectionExpression: str
    KeyConditionExpression: str
    ExpressionAttributeNames: dict[str, str]
    ExpressionAttributeValues: Item


class ExportDescription(TypedDict, total=False):
    ExportArn: str
    ExportStatus: ExportStatus
    StartTime: datetime.datetime
    EndTime: datetime.datetime
    ExportManifest: str
    TableArn: str
    TableId: str
    ExportTime: datetime.datetime
    ClientToken: str
    S3Bucket: str
    S3BucketOwner: str
    S3Prefix: str
    S3SseAlgorithm: S3SseAlgorithm
    S3SseKmsKeyId: str
    FailureCode: str
    FailureMessage: str
    ExportFormat: ExportFormat
    BilledSizeBytes: int
    ItemCount: int
    ExportType: ExportType
    IncrementalExportSpecification: IncrementalExportSpecification
    FilterSpecification: FilterSpecification
    DestinationType: str


class DescribeExportResponse(TypedDict, total=False):
    ExportDescription: Required[ExportDescription]


class DescribeGlobalTableRequest(TypedDict, total=False):
    GlobalTableName: Required[str]


class DescribeGlobalTableResponse(TypedDict, total=False):
    GlobalTableDescription: GlobalTableDescription


class DescribeGlobalTableSettingsRequest(TypedDict, total=False):
    GlobalTableName: Required[str]


class AutoScalingTargetTrackingScalingPolicyConfigurationDescription(TypedDict, total=False):
    DisableScaleIn: bool
    ScaleInCooldown: int
    ScaleOutCooldown: int
    TargetValue: Required[float]


class AutoScalingPolicyDescription(TypedDict, total=False):
    PolicyName: str
    TargetTrackingScalingPolicyConfiguration: AutoScalingTargetTrackingScalingPolicyConfigurationDescription


class AutoScalingSettingsDescription(TypedDict, total=False):
    MinimumUnits: int
    MaximumUnits: int
    AutoScalingDisabled: bool
    AutoScalingRoleArn: str
    ScalingPolicies: list[AutoScalingPolicyDescription]


class ReplicaGlobalSecondaryIndexSettingsDescription(TypedDict, total=False):
    IndexName: Required[str]
    IndexStatus: IndexStatus
    ProvisionedReadCapacityUnits: int
    ProvisionedReadCapacityAutoScalingSettings: AutoScalingSettingsDescription
    ProvisionedWriteCapacityUnits: int
    ProvisionedWriteCapacityAutoScalingSettings: AutoScalingSettingsDescription


class ReplicaSettingsDescription(TypedDict, total=False):
    RegionName: Required[str]
    ReplicaStatus: ReplicaStatus
    ReplicaBillingModeSummary: BillingModeSummary
    ReplicaProvisionedReadCapacityUnits: int
    ReplicaProvisionedReadCapacityAutoScalingSettings: AutoScalingSettingsDescription
    ReplicaProvisionedWriteCapacityUnits: int
    ReplicaProvisionedWriteCapacityAutoScalingSettings: AutoScalingSettingsDescription
    ReplicaGlobalSecondaryIndexSettings: list[ReplicaGlobalSecondaryIndexSettingsDescription]
    ReplicaTableClassSummary: TableClassSummary


class DescribeGlobalTableSettingsResponse(TypedDict, total=False):
    GlobalTableName: str
    ReplicaSettings: list[ReplicaSettingsDescription]


class DescribeImportRequest(TypedDict, total=False):
    ImportArn: Required[str]


ImportStatus: TypeAlias = Literal[
    "IN_PROGRESS",
    "COMPLETED",
    "CANCELLING",
    "CANCELLED",
    "FAILED",
]


class S3BucketSource(TypedDict, total=False):
    S3BucketOwner: str
    S3Bucket: Required[str]
    S3KeyPrefix: str


InputFormat: TypeAlias = Literal[
    "DYNAMODB_JSON",
    "ION",
    "CSV",
]


class CsvOptions(TypedDict, total=False):
    Delimiter: str
    HeaderList: list[str]


class InputFormatOptions(TypedDict, total=False):
    Csv: CsvOptions


class SSESpecificationOutput(TypedDict, total=False):
    Enabled: bool
    SSEType: SSEType
    KMSMasterKeyId: str


class WarmThroughputOutput(TypedDict, total=False):
    ReadUnitsPerSecond: int
    WriteUnitsPerSecond: int


class GlobalSecondaryIndexOutput(TypedDict, total=False):
    IndexName: Required[str]
    KeySchema: Required[list[KeySchemaElement]]
    Projection: Required[Projection]
    ProvisionedThroughput: ProvisionedThroughputOutput
    OnDemandThroughput: OnDemandThroughput
    WarmThroughput: WarmThroughputOutput


class VectorIndexOutput(TypedDict, total=False):
    IndexName: Required[str]
    VectorAttribute: Required[VectorAttributeDefinition]
    SearchSchema: list[SearchSchemaElement]
    Projection: Required[Projection]
    Dimensions: Required[int]
    DistanceFunction: Required[VectorDistanceFunction]


class TableCreationParameters(TypedDict, total=False):
    TableName: Required[str]
    AttributeDefinitions: Required[list[AttributeDefinition]]
    KeySchema: Required[list[KeySchemaElement]]
    BillingMode: BillingMode
    ProvisionedThroughput: ProvisionedThroughputOutput
    OnDemandThroughput: OnDemandThroughput
    SSESpecification: SSESpecificationOutput
    GlobalSecondaryIndexes: list[GlobalSecondaryIndexOutput]
    VectorIndexes: list[VectorIndexOutput]


class ImportTableDescription(TypedDict, total=False):
    ImportArn: str
    ImportStatus: ImportStatus
    TableArn: str
    TableId: str
    ClientToken: str
    S3BucketSource: S3BucketSource
    ErrorCount: int
    CloudWatchLogGroupArn: str
    InputFormat: InputFormat
    InputFormatOptions: InputFormatOptions
    InputCompressionType: InputCompressionType
    TableCreationParameters: TableCreationParameters
    StartTime: datetime.datetime
    EndTime: datetime.datetime
    ProcessedSizeBytes: int
    ProcessedItemCount: int
    ImportedItemCount: int
    FailureCode: str
    FailureMessage: str


class DescribeImportResponse(TypedDict, total=False):
    ImportTableDescription: Required[ImportTableDescription]


class DescribeKinesisStreamingDestinationRequest(TypedDict, total=False):
    TableName: Required[str]


DestinationStatus: TypeAlias = Literal[
    "ENABLING",
    "ACTIVE",
    "DISABLING",
    "DISABLED",
    "ENABLE_FAILED",
    "UPDATING",
]


ApproximateCreationDateTimePrecision: TypeAlias = Literal[
    "MILLISECOND",
    "MICROSECOND",
]


class KinesisDataStreamDestination(TypedDict, total=False):
    StreamArn: str
    DestinationStatus: DestinationStatus
    DestinationStatusDescription: str
    ApproximateCreationDateTimePrecision: ApproximateCreationDateTimePrecision


class DescribeKinesisStreamingDestinationResponse(TypedDict, total=False):
    TableName: str
    KinesisDataStreamDestinations: list[KinesisDataStreamDestination]


class DescribeLimitsRequest(TypedDict, total=False):
    pass


class DescribeLimitsResponse(TypedDict, total=False):
    AccountMaxReadCapacityUnits: int
    AccountMaxWriteCapacityUnits: int
    TableMaxReadCapacityUnits: int
    TableMaxWriteCapacityUnits: int


class DescribeTableRequest(TypedDict, total=False):
    TableName: Required[str]


class DescribeTableResponse(TypedDict, total=False):
    Table: Required[TableDescription]


class DescribeTableReplicaAutoScalingRequest(TypedDict, total=False):
    TableName: Required[str]


class ReplicaGlobalSecondaryIndexAutoScalingDescription(TypedDict, total=False):
    IndexName: str
    IndexStatus: IndexStatus
    ProvisionedReadCapacityAutoScalingSettings: AutoScalingSettingsDescription
    ProvisionedWriteCapacityAutoScalingSettings: AutoScalingSettingsDescription


class ReplicaAutoScalingDescription(TypedDict, total=False):
    RegionName: str
    GlobalSecondaryIndexes: list[ReplicaGlobalSecondaryIndexAutoScalingDescription]
    ReplicaProvisionedReadCapacityAutoScalingSettings: AutoScalingSettingsDescription
    ReplicaProvisionedWriteCapacityAutoScalingSettings: AutoScalingSettingsDescription
    ReplicaStatus: ReplicaStatus


class TableAutoScalingDescription(TypedDict, total=False):
    TableName: str
    TableStatus: TableStatus
    Replicas: list[ReplicaAutoScalingDescription]


class DescribeTableReplicaAutoScalingResponse(TypedDict, total=False):
    TableAutoScalingDescription: TableAutoScalingDescription


class DescribeTimeToLiveRequest(TypedDict, total=False):
    TableName: Required[str]


class DescribeTimeToLiveResponse(TypedDict, total=False):
    TimeToLiveDescription: Required[TimeToLiveDescription]


class EnableKinesisStreamingConfigurationInput(TypedDict, total=False):
    ApproximateCreationDateTimePrecision: ReadOnly[ApproximateCreationDateTimePrecision | None]


class DisableKinesisStreamingDestinationRequest(TypedDict, total=False):
    TableName: Required[str]
    StreamArn: Required[str]
    EnableKinesisStreamingConfiguration: EnableKinesisStreamingConfigurationInput | None


class EnableKinesisStreamingConfiguration(TypedDict, total=False):
    ApproximateCreationDateTimePrecision: ApproximateCreationDateTimePrecision


class DisableKinesisStreamingDestinationResponse(TypedDict, total=False):
    TableName: str
    StreamArn: str
    DestinationStatus: DestinationStatus
    EnableKinesisStreamingConfiguration: EnableKinesisStreamingConfiguration


class EnableKinesisStreamingDestinationRequest(TypedDict, total=False):
    TableName: Required[str]
    StreamArn: Required[str]
    EnableKinesisStreamingConfiguration: EnableKinesisStreamingConfigurationInput | None


class EnableKinesisStreamingDestinationResponse(TypedDict, total=False):
    TableName: str
    StreamArn: str
    DestinationStatus: DestinationStatus
    EnableKinesisStreamingConfiguration: EnableKinesisStreamingConfiguration


class ExecuteStatementRequest(TypedDict, total=False):
    Statement: Required[str]
    Parameters: Iterable[AttributeValueInput] | None
    """One for each `?`, in order."""
    ConsistentRead: bool | None
    NextToken: str | None
    """Of the page before."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    Limit: int | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class ExecuteStatementResponse(TypedDict, total=False):
    Items: Required[list[Item]]
    NextToken: str
    """Set: there may be more. Not set: this was the last page."""
    ConsumedCapacity: ConsumedCapacity
    LastEvaluatedKey: Item


class ParameterizedStatement(TypedDict, total=False):
    Statement: Required[str]
    Parameters: Iterable[AttributeValueInput] | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class ExecuteTransactionRequest(TypedDict, total=False):
    TransactStatements: Required[Iterable[ParameterizedStatement]]
    ClientRequestToken: str | None
    """As in TransactWriteItemsRequest."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class ItemResponse(TypedDict, total=False):
    Item: Item
    """Not set: nothing was found."""


class ExecuteTransactionResponse(TypedDict, total=False):
    Responses: Required[list[ItemResponse]]
    """Of reads, in the order of the request. Empty for writes."""
    ConsumedCapacity: list[ConsumedCapacity]


class IncrementalExportSpecificationInput(TypedDict, total=False):
    ExportFromTime: ReadOnly[datetime.datetime | None]
    ExportToTime: ReadOnly[datetime.datetime | None]
    ExportViewType: ReadOnly[ExportViewType | None]


class FilterSpecificationInput(TypedDict, total=False):
    FilterExpression: ReadOnly[str | None]
    ProjectionExpression: ReadOnly[str | None]
    KeyConditionExpression: ReadOnly[str | None]
    ExpressionAttributeNames: ReadOnly[Mapping[str, str] | None]
    ExpressionAttributeValues: ReadOnly[ItemInput | None]


class ExportTableToPointInTimeRequest(TypedDict, total=False):
    TableArn: Required[str]
    ExportTime: datetime.datetime | None
    ClientToken: str | None
    S3Bucket: Required[str]
    S3BucketOwner: str | None
    S3Prefix: str | None
    S3SseAlgorithm: S3SseAlgorithm | None
    S3SseKmsKeyId: str | None
    ExportFormat: ExportFormat | None
    ExportType: ExportType | None
    IncrementalExportSpecification: IncrementalExportSpecificationInput | None
    FilterSpecification: FilterSpecificationInput | None


class ExportTableToPointInTimeResponse(TypedDict, total=False):
    ExportDescription: Required[ExportDescription]


class GetItemRequest(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    AttributesToGet: Strings | None
    ConsistentRead: bool | None
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ProjectionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None


class GetItemResponse(TypedDict, total=False):
    Item: Item
    """Not set: there is no such item. Set and empty: the projection left nothing of it."""
    ConsumedCapacity: ConsumedCapacity


class GetResourcePolicyRequest(TypedDict, total=False):
    ResourceArn: Required[str]


class GetResourcePolicyResponse(TypedDict, total=False):
    Policy: Required[str]
    RevisionId: str


class S3BucketSourceInput(TypedDict, total=False):
    S3BucketOwner: ReadOnly[str | None]
    S3Bucket: ReadOnly[Required[str]]
    S3KeyPrefix: ReadOnly[str | None]


class CsvOptionsInput(TypedDict, total=False):
    Delimiter: ReadOnly[str | None]
    HeaderList: ReadOnly[Strings | None]


class InputFormatOptionsInput(TypedDict, total=False):
    Csv: ReadOnly[CsvOptionsInput | None]


class TableCreationParametersInput(TypedDict, total=False):
    TableName: ReadOnly[Required[str]]
    AttributeDefinitions: ReadOnly[Required[Iterable[AttributeDefinitionInput]]]
    KeySchema: ReadOnly[Required[Iterable[KeySchemaElementInput]]]
    BillingMode: ReadOnly[BillingMode | None]
    ProvisionedThroughput: ReadOnly[ProvisionedThroughput | None]
    OnDemandThroughput: ReadOnly[OnDemandThroughputInput | None]
    SSESpecification: ReadOnly[SSESpecification | None]
    GlobalSecondaryIndexes: ReadOnly[Iterable[GlobalSecondaryIndex] | None]
    VectorIndexes: ReadOnly[Iterable[VectorIndex] | None]


class ImportTableRequest(TypedDict, total=False):
    ClientToken: str | None
    S3BucketSource: Required[S3BucketSourceInput]
    InputFormat: Required[InputFormat]
    InputFormatOptions: InputFormatOptionsInput | None
    InputCompressionType: InputCompressionType | None
    TableCreationParameters: Required[TableCreationParametersInput]


class ImportTableResponse(TypedDict, total=False):
    ImportTableDescription: Required[ImportTableDescription]


BackupTypeFilter: TypeAlias = Literal[
    "USER",
    "SYSTEM",
    "AWS_BACKUP",
    "ALL",
]


class ListBackupsRequest(TypedDict, total=False):
    TableName: str | None
    Limit: int | None
    TimeRangeLowerBound: datetime.datetime | None
    TimeRangeUpperBound: datetime.datetime | None
    ExclusiveStartBackupArn: str | None
    BackupType: BackupTypeFilter | None


class BackupSummary(TypedDict, total=False):
    TableName: str
    TableId: str
    TableArn: str
    BackupArn: str
    BackupName: str
    BackupCreationDateTime: datetime.datetime
    BackupExpiryDateTime: datetime.datetime
    BackupStatus: BackupStatus
    BackupType: BackupType
    BackupSizeBytes: int


class ListBackupsResponse(TypedDict, total=False):
    BackupSummaries: Required[list[BackupSummary]]
    LastEvaluatedBackupArn: str


class ListBulkOperationsRequest(TypedDict, total=False):
    MaxResults: int | None
    NextToken: str | None


class BulkOperationSummary(TypedDict, total=False):
    BulkOperationArn: Required[str]
    BulkOperationStatus: Required[BulkOperationStatus]
    StartTime: Required[datetime.datetime]
    EndTime: datetime.datetime


class ListBulkOperationsResponse(TypedDict, total=False):
    BulkOperationsSummaryList: list[BulkOperationSummary]
    NextToken: str


class ListContributorInsightsRequest(TypedDict, total=False):
    TableName: str | None
    NextToken: str | None
    MaxResults: int | None


class ContributorInsightsSummary(TypedDict, total=False):
    TableName: str
    IndexName: str
    ContributorInsightsStatus: ContributorInsightsStatus
    ContributorInsightsMode: ContributorInsightsMode


class ListContributorInsightsResponse(TypedDict, total=False):
    ContributorInsightsSummaries: list[ContributorInsightsSummary]
    NextToken: str


class ListExportsRequest(TypedDict, total=False):
    TableArn: str | None
    MaxResults: int | None
    NextToken: str | None


class ExportSummary(TypedDict, total=False):
    ExportArn: str
    ExportStatus: ExportStatus
    ExportType: ExportType


class ListExportsResponse(TypedDict, total=False):
    ExportSummaries: list[ExportSummary]
    NextToken: str


class ListGlobalTablesRequest(TypedDict, total=False):
    ExclusiveStartGlobalTableName: str | None
    Limit: int | None
    RegionName: str | None


class Replica(TypedDict, total=False):
    RegionName: str


class GlobalTable(TypedDict, total=False):
    GlobalTableName: str
    ReplicationGroup: list[Replica]


class ListGlobalTablesResponse(TypedDict, total=False):
    GlobalTables: list[GlobalTable]
    LastEvaluatedGlobalTableName: str


class ListImportsRequest(TypedDict, total=False):
    TableArn: str | None
    PageSize: int | None
    NextToken: str | None


class ImportSummary(TypedDict, total=False):
    ImportArn: str
    ImportStatus: ImportStatus
    TableArn: str
    S3BucketSource: S3BucketSource
    CloudWatchLogGroupArn: str
    InputFormat: InputFormat
    StartTime: datetime.datetime
    EndTime: datetime.datetime


class ListImportsResponse(TypedDict, total=False):
    ImportSummaryList: list[ImportSummary]
    NextToken: str


class ListTablesRequest(TypedDict, total=False):
    ExclusiveStartTableName: str | None
    Limit: int | None
    """1 to 100; absent: 100."""


class ListTablesResponse(TypedDict, total=False):
    TableNames: Required[list[str]]
    LastEvaluatedTableName: str


class ListTagsOfResourceRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    NextToken: str | None


class Tag(TypedDict, total=False):
    Key: Required[str]
    Value: Required[str]


class ListTagsOfResourceResponse(TypedDict, total=False):
    Tags: Required[list[Tag]]
    NextToken: str


class PutItemRequest(TypedDict, total=False):
    TableName: Required[str]
    """A name or an ARN; so in every request."""
    Item: Required[ItemInput]
    Expected: Mapping[str, ExpectedAttributeValue] | None
    ReturnValues: ReturnValue | None
    """NONE or ALL_OLD."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    ConditionalOperator: ConditionalOperator | None
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    """By placeholder: `#name`."""
    ExpressionAttributeValues: ItemInput | None
    """By placeholder: `:value`."""
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class PutItemResponse(TypedDict, total=False):
    Attributes: Item
    ConsumedCapacity: ConsumedCapacity
    ItemCollectionMetrics: ItemCollectionMetrics


class PutResourcePolicyRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    Policy: Required[str]
    ExpectedRevisionId: str | None
    ConfirmRemoveSelfResourceAccess: bool | None


class PutResourcePolicyResponse(TypedDict, total=False):
    RevisionId: str


Select: TypeAlias = Literal[
    "ALL_ATTRIBUTES",
    "ALL_PROJECTED_ATTRIBUTES",
    "SPECIFIC_ATTRIBUTES",
    "COUNT",
]


class Condition(TypedDict, total=False):
    AttributeValueList: Iterable[AttributeValueInput] | None
    ComparisonOperator: Required[ComparisonOperator]


class QueryRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: str | None
    Select: Select | None
    AttributesToGet: Strings | None
    Limit: int | None
    """How many items to look at, before the filter."""
    ConsistentRead: bool | None
    KeyConditions: Mapping[str, Condition] | None
    QueryFilter: Mapping[str, Condition] | None
    ConditionalOperator: ConditionalOperator | None
    ScanIndexForward: bool | None
    """Absent or true: ascending."""
    ExclusiveStartKey: ItemInput | None
    """The `LastEvaluatedKey` of the page before."""
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ProjectionExpression: str | None
    FilterExpression: str | None
    KeyConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None


class QueryResponse(TypedDict, total=False):
    Items: list[Item]
    """With Select COUNT the member is absent."""
    Count: Required[int]
    ScannedCount: Required[int]
    LastEvaluatedKey: Item
    """Set: there may be more, begin there. Not set: this was the last page."""
    ConsumedCapacity: ConsumedCapacity


class RestoreTableFromBackupRequest(TypedDict, total=False):
    TargetTableName: Required[str]
    BackupArn: Required[str]
    BillingModeOverride: BillingMode | None
    GlobalSecondaryIndexOverride: Iterable[GlobalSecondaryIndex] | None
    LocalSecondaryIndexOverride: Iterable[LocalSecondaryIndex] | None
    ProvisionedThroughputOverride: ProvisionedThroughput | None
    OnDemandThroughputOverride: OnDemandThroughputInput | None
    SSESpecificationOverride: SSESpecification | None
    VectorIndexOverride: Iterable[VectorIndex] | None


class RestoreTableFromBackupResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class RestoreTableToPointInTimeRequest(TypedDict, total=False):
    SourceTableArn: str | None
    SourceTableName: str | None
    TargetTableName: Required[str]
    UseLatestRestorableTime: bool | None
    RestoreDateTime: datetime.datetime | None
    BillingModeOverride: BillingMode | None
    GlobalSecondaryIndexOverride: Iterable[GlobalSecondaryIndex] | None
    LocalSecondaryIndexOverride: Iterable[LocalSecondaryIndex] | None
    ProvisionedThroughputOverride: ProvisionedThroughput | None
    OnDemandThroughputOverride: OnDemandThroughputInput | None
    SSESpecificationOverride: SSESpecification | None
    VectorIndexOverride: Iterable[VectorIndex] | None


class RestoreTableToPointInTimeResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class ScanRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: str | None
    AttributesToGet: Strings | None
    Limit: int | None
    Select: Select | None
    ScanFilter: Mapping[str, Condition] | None
    ConditionalOperator: ConditionalOperator | None
    ExclusiveStartKey: ItemInput | None
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    TotalSegments: int | None
    Segment: int | None
    """A parallel scan: this caller's part of `TotalSegments`, from 0."""
    ProjectionExpression: str | None
    FilterExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ConsistentRead: bool | None


class ScanResponse(TypedDict, total=False):
    Items: list[Item]
    """With Select COUNT the member is absent."""
    Count: Required[int]
    ScannedCount: Required[int]
    LastEvaluatedKey: Item
    ConsumedCapacity: ConsumedCapacity


class SearchVectorsRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: Required[str]
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ProjectionExpression: str | None
    SearchVector: Required[Iterable[AttributeValueInput]]
    """As many numbers as the index has dimensions."""
    SearchConditionExpression: str | None
    TopK: Required[int]


class SearchResultItem(TypedDict, total=False):
    Item: Item
    Score: float


class SearchVectorsResponse(TypedDict, total=False):
    ConsumedCapacity: VectorCapacity
    SearchResults: Required[list[SearchResultItem]]
    """The nearest first."""


class InputS3ConfigurationInput(TypedDict, total=False):
    S3BucketOwner: ReadOnly[str | None]
    S3Bucket: ReadOnly[Required[str]]
    S3KeyPrefix: ReadOnly[str | None]
    InputFormat: ReadOnly[Required[BulkOperationInputFormat]]
    InputCompressionType: ReadOnly[InputCompressionType | None]


class OutputS3ConfigurationInput(TypedDict, total=False):
    S3BucketOwner: ReadOnly[str | None]
    S3Bucket: ReadOnly[str | None]
    S3KeyPrefix: ReadOnly[str | None]
    S3SseAlgorithm: ReadOnly[S3SseAlgorithm | None]
    S3SseKmsKeyId: ReadOnly[str | None]
    OutputType: ReadOnly[Required[Iterable[OutputTypeEnum]]]


class StartBulkPutItemsRequest(TypedDict, total=False):
    ClientToken: str | None
    InputS3Configuration: Required[InputS3ConfigurationInput]
    OutputS3Configuration: Required[OutputS3ConfigurationInput]
    TableName: Required[str]
    MaxWriteRequestUnits: int | None
    PerformanceTier: BulkOperationPerformanceTier | None


class StartBulkPutItemsResponse(TypedDict, total=False):
    BulkOperationDescription: Required[BulkOperationDescription]


class TagResourceRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    Tags: Required[Iterable[TagInput]]


class TagResourceResponse(TypedDict, total=False):
    pass


class Get(TypedDict, total=False):
    Key: Required[ItemInput]
    TableName: Required[str]
    ProjectionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None


class TransactGetItem(TypedDict, total=False):
    Get: Required[Get]


class TransactGetItemsRequest(TypedDict, total=False):
    TransactItems: Required[Iterable[TransactGetItem]]
    ReturnConsumedCapacity: ReturnConsumedCapacity | None


class TransactGetItemsResponse(TypedDict, total=False):
    ConsumedCapacity: list[ConsumedCapacity]
    Responses: Required[list[ItemResponse]]
    """In the order of the request."""


class ConditionCheck(TypedDict, total=False):
    Key: Required[ItemInput]
    TableName: Required[str]
    ConditionExpression: Required[str]
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class Put(TypedDict, total=False):
    Item: Required[ItemInput]
    TableName: Required[str]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class Delete(TypedDict, total=False):
    Key: Required[ItemInput]
    TableName: Required[str]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class Update(TypedDict, total=False):
    Key: Required[ItemInput]
    UpdateExpression: Required[str]
    TableName: Required[str]
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class TransactWriteItem(TypedDict, total=False):
    """Exactly one member must be set."""
    ConditionCheck: ConditionCheck | None
    Put: Put | None
    Delete: Delete | None
    Update: Update | None


class TransactWriteItemsRequest(TypedDict, total=False):
    TransactItems: Required[Iterable[TransactWriteItem]]
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    ClientRequestToken: str | None
    """Up to 36 characters. For ten minutes the same request under the same token is done once."""


class TransactWriteItemsResponse(TypedDict, total=False):
    ConsumedCapacity: list[ConsumedCapacity]
    ItemCollectionMetrics: dict[str, list[ItemCollectionMetrics]]
    """By table name."""


class UntagResourceRequest(TypedDict, total=False):
    ResourceArn: Required[str]
    TagKeys: Required[Strings]


class UntagResourceResponse(TypedDict, total=False):
    pass


class PointInTimeRecoverySpecification(TypedDict, total=False):
    PointInTimeRecoveryEnabled: Required[bool]
    RecoveryPeriodInDays: int | None


class UpdateContinuousBackupsRequest(TypedDict, total=False):
    TableName: Required[str]
    PointInTimeRecoverySpecification: Required[PointInTimeRecoverySpecification]


class UpdateContinuousBackupsResponse(TypedDict, total=False):
    ContinuousBackupsDescription: ContinuousBackupsDescription


ContributorInsightsAction: TypeAlias = Literal[
    "ENABLE",
    "DISABLE",
]


class UpdateContributorInsightsRequest(TypedDict, total=False):
    TableName: Required[str]
    IndexName: str | None
    ContributorInsightsAction: Required[ContributorInsightsAction]
    ContributorInsightsMode: ContributorInsightsMode | None


class UpdateContributorInsightsResponse(TypedDict, total=False):
    TableName: str
    IndexName: str
    ContributorInsightsStatus: ContributorInsightsStatus
    ContributorInsightsMode: ContributorInsightsMode


class CreateReplicaAction(TypedDict, total=False):
    RegionName: Required[str]


class DeleteReplicaAction(TypedDict, total=False):
    RegionName: Required[str]


class ReplicaUpdate(TypedDict, total=False):
    Create: CreateReplicaAction | None
    Delete: DeleteReplicaAction | None


class UpdateGlobalTableRequest(TypedDict, total=False):
    GlobalTableName: Required[str]
    ReplicaUpdates: Required[Iterable[ReplicaUpdate]]


class UpdateGlobalTableResponse(TypedDict, total=False):
    GlobalTableDescription: GlobalTableDescription


class AutoScalingTargetTrackingScalingPolicyConfigurationUpdate(TypedDict, total=False):
    DisableScaleIn: bool | None
    ScaleInCooldown: int | None
    ScaleOutCooldown: int | None
    TargetValue: Required[float]


class AutoScalingPolicyUpdate(TypedDict, total=False):
    PolicyName: str | None
    TargetTrackingScalingPolicyConfiguration: Required[AutoScalingTargetTrackingScalingPolicyConfigurationUpdate]


class AutoScalingSettingsUpdate(TypedDict, total=False):
    MinimumUnits: int | None
    MaximumUnits: int | None
    AutoScalingDisabled: bool | None
    AutoScalingRoleArn: str | None
    ScalingPolicyUpdate: AutoScalingPolicyUpdate | None


class GlobalTableGlobalSecondaryIndexSettingsUpdate(TypedDict, total=False):
    IndexName: Required[str]
    ProvisionedWriteCapacityUnits: int | None
    ProvisionedWriteCapacityAutoScalingSettingsUpdate: AutoScalingSettingsUpdate | None


class ReplicaGlobalSecondaryIndexSettingsUpdate(TypedDict, total=False):
    IndexName: Required[str]
    ProvisionedReadCapacityUnits: int | None
    ProvisionedReadCapacityAutoScalingSettingsUpdate: AutoScalingSettingsUpdate | None


class ReplicaSettingsUpdate(TypedDict, total=False):
    RegionName: Required[str]
    ReplicaProvisionedReadCapacityUnits: int | None
    ReplicaProvisionedReadCapacityAutoScalingSettingsUpdate: AutoScalingSettingsUpdate | None
    ReplicaGlobalSecondaryIndexSettingsUpdate: Iterable[ReplicaGlobalSecondaryIndexSettingsUpdate] | None
    ReplicaTableClass: TableClass | None


class UpdateGlobalTableSettingsRequest(TypedDict, total=False):
    GlobalTableName: Required[str]
    GlobalTableBillingMode: BillingMode | None
    GlobalTableProvisionedWriteCapacityUnits: int | None
    GlobalTableProvisionedWriteCapacityAutoScalingSettingsUpdate: AutoScalingSettingsUpdate | None
    GlobalTableGlobalSecondaryIndexSettingsUpdate: Iterable[GlobalTableGlobalSecondaryIndexSettingsUpdate] | None
    ReplicaSettingsUpdate: Iterable[ReplicaSettingsUpdate] | None


class UpdateGlobalTableSettingsResponse(TypedDict, total=False):
    GlobalTableName: str
    ReplicaSettings: list[ReplicaSettingsDescription]


AttributeAction: TypeAlias = Literal[
    "ADD",
    "PUT",
    "DELETE",
]


class AttributeValueUpdate(TypedDict, total=False):
    Value: AttributeValueInput | None
    Action: AttributeAction | None


class UpdateItemRequest(TypedDict, total=False):
    TableName: Required[str]
    Key: Required[ItemInput]
    AttributeUpdates: Mapping[str, AttributeValueUpdate] | None
    Expected: Mapping[str, ExpectedAttributeValue] | None
    ConditionalOperator: ConditionalOperator | None
    ReturnValues: ReturnValue | None
    ReturnConsumedCapacity: ReturnConsumedCapacity | None
    ReturnItemCollectionMetrics: ReturnItemCollectionMetrics | None
    UpdateExpression: str | None
    ConditionExpression: str | None
    ExpressionAttributeNames: Mapping[str, str] | None
    ExpressionAttributeValues: ItemInput | None
    ReturnValuesOnConditionCheckFailure: ReturnValuesOnConditionCheckFailure | None


class UpdateItemResponse(TypedDict, total=False):
    Attributes: Item
    ConsumedCapacity: ConsumedCapacity
    ItemCollectionMetrics: ItemCollectionMetrics


class UpdateKinesisStreamingConfigurationInput(TypedDict, total=False):
    ApproximateCreationDateTimePrecision: ReadOnly[ApproximateCreationDateTimePrecision | None]


class UpdateKinesisStreamingDestinationRequest(TypedDict, total=False):
    TableName: Required[str]
    StreamArn: Required[str]
    UpdateKinesisStreamingConfiguration: UpdateKinesisStreamingConfigurationInput | None


class UpdateKinesisStreamingConfiguration(TypedDict, total=False):
    ApproximateCreationDateTimePrecision: ApproximateCreationDateTimePrecision


class UpdateKinesisStreamingDestinationResponse(TypedDict, total=False):
    TableName: str
    StreamArn: str
    DestinationStatus: DestinationStatus
    UpdateKinesisStreamingConfiguration: UpdateKinesisStreamingConfiguration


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


class ProvisionedThroughputOverrideInput(TypedDict, total=False):
    ReadCapacityUnits: ReadOnly[int | None]


class OnDemandThroughputOverrideInput(TypedDict, total=False):
    MaxReadRequestUnits: ReadOnly[int | None]


class ReplicaGlobalSecondaryIndex(TypedDict, total=False):
    IndexName: Required[str]
    ProvisionedThroughputOverride: ProvisionedThroughputOverrideInput | None
    OnDemandThroughputOverride: OnDemandThroughputOverrideInput | None


class CreateReplicationGroupMemberAction(TypedDict, total=False):
    RegionName: Required[str]
    KMSMasterKeyId: str | None
    ProvisionedThroughputOverride: ProvisionedThroughputOverrideInput | None
    OnDemandThroughputOverride: OnDemandThroughputOverrideInput | None
    GlobalSecondaryIndexes: Iterable[ReplicaGlobalSecondaryIndex] | None
    TableClassOverride: TableClass | None


class UpdateReplicationGroupMemberAction(TypedDict, total=False):
    RegionName: Required[str]
    KMSMasterKeyId: str | None
    ProvisionedThroughputOverride: ProvisionedThroughputOverrideInput | None
    OnDemandThroughputOverride: OnDemandThroughputOverrideInput | None
    GlobalSecondaryIndexes: Iterable[ReplicaGlobalSecondaryIndex] | None
    TableClassOverride: TableClass | None


class DeleteReplicationGroupMemberAction(TypedDict, total=False):
    RegionName: Required[str]


DisassociationMode: TypeAlias = Literal[
    "WAIT_FOR_REPLICATION",
]


class DisassociateReplicationGroupMemberAction(TypedDict, total=False):
    RegionName: Required[str]
    DisassociationMode: Required[DisassociationMode]


class ReplicationGroupUpdate(TypedDict, total=False):
    Create: CreateReplicationGroupMemberAction | None
    Update: UpdateReplicationGroupMemberAction | None
    Delete: DeleteReplicationGroupMemberAction | None
    Disassociate: DisassociateReplicationGroupMemberAction | None


class CreateGlobalTableWitnessGroupMemberAction(TypedDict, total=False):
    RegionName: Required[str]


class DeleteGlobalTableWitnessGroupMemberAction(TypedDict, total=False):
    RegionName: Required[str]


class GlobalTableWitnessGroupUpdate(TypedDict, total=False):
    Create: CreateGlobalTableWitnessGroupMemberAction | None
    Delete: DeleteGlobalTableWitnessGroupMemberAction | None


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
    ReplicaUpdates: Iterable[ReplicationGroupUpdate] | None
    TableClass: TableClass | None
    DeletionProtectionEnabled: bool | None
    MultiRegionConsistency: MultiRegionConsistency | None
    GlobalTableWitnessUpdates: Iterable[GlobalTableWitnessGroupUpdate] | None
    OnDemandThroughput: OnDemandThroughputInput | None
    WarmThroughput: WarmThroughput | None
    GlobalTableSettingsReplicationMode: GlobalTableSettingsReplicationMode | None
    DisassociationProtectionEnabled: bool | None
    VectorIndexUpdates: Iterable[VectorIndexUpdate] | None


class UpdateTableResponse(TypedDict, total=False):
    TableDescription: Required[TableDescription]


class GlobalSecondaryIndexAutoScalingUpdate(TypedDict, total=False):
    IndexName: str | None
    ProvisionedWriteCapacityAutoScalingUpdate: AutoScalingSettingsUpdate | None


class ReplicaGlobalSecondaryIndexAutoScalingUpdate(TypedDict, total=False):
    IndexName: str | None
    ProvisionedReadCapacityAutoScalingUpdate: AutoScalingSettingsUpdate | None


class ReplicaAutoScalingUpdate(TypedDict, total=False):
    RegionName: Required[str]
    ReplicaGlobalSecondaryIndexUpdates: Iterable[ReplicaGlobalSecondaryIndexAutoScalingUpdate] | None
    ReplicaProvisionedReadCapacityAutoScalingUpdate: AutoScalingSettingsUpdate | None


class UpdateTableReplicaAutoScalingRequest(TypedDict, total=False):
    GlobalSecondaryIndexUpdates: Iterable[GlobalSecondaryIndexAutoScalingUpdate] | None
    TableName: Required[str]
    ProvisionedWriteCapacityAutoScalingUpdate: AutoScalingSettingsUpdate | None
    ReplicaUpdates: Iterable[ReplicaAutoScalingUpdate] | None


class UpdateTableReplicaAutoScalingResponse(TypedDict, total=False):
    TableAutoScalingDescription: TableAutoScalingDescription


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
