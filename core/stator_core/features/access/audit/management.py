"""The requestParameters and responseElements of a management event: the members that are shown.

Left out on purpose: secret keys, session and web identity tokens, ExternalId, TokenCode, the
tokens of pages, a trigger's filters, which quote values of items,
and all that is answered to a read.
"""

from __future__ import annotations

from typing import Any, Final

from stator_core.features.access.audit.data import lowered
from stator_core.json_types import Body

_DEPTH_MAX: Final = 12
_OF_TABLES: Final = """
AttributeDefinitions BackupArn BackupName BackupType BillingMode BillingModeOverride ClientToken
ConfirmRemoveSelfResourceAccess ContributorInsightsAction ContributorInsightsMode
DeletionProtectionEnabled ExclusiveStartBackupArn ExclusiveStartGlobalTableName
ExclusiveStartShardId ExclusiveStartStreamArn ExclusiveStartTableName ExpectedRevisionId ExportArn
ExportFormat ExportTime ExportType GlobalSecondaryIndexOverride GlobalSecondaryIndexUpdates
GlobalSecondaryIndexes GlobalTableBillingMode GlobalTableGlobalSecondaryIndexSettingsUpdate
GlobalTableName GlobalTableProvisionedWriteCapacityAutoScalingSettingsUpdate
GlobalTableProvisionedWriteCapacityUnits GlobalTableWitnessUpdates ImportArn
IncrementalExportSpecification IndexName InputCompressionType InputFormat InputFormatOptions
KeySchema Limit LocalSecondaryIndexOverride LocalSecondaryIndexes MaxResults MultiRegionConsistency
OnDemandThroughput OnDemandThroughputOverride PageSize PointInTimeRecoverySpecification Policy
ProvisionedThroughput ProvisionedThroughputOverride ProvisionedWriteCapacityAutoScalingUpdate
RegionName ReplicaSettingsUpdate ReplicaUpdates ReplicationGroup ResourceArn ResourcePolicy
RestoreDateTime S3Bucket S3BucketOwner S3BucketSource S3Prefix S3SseAlgorithm S3SseKmsKeyId
SSESpecification SSESpecificationOverride ShardFilter SourceTableArn SourceTableName StreamArn
StreamSpecification TableArn TableClass TableCreationParameters TableName TagKeys Tags
TargetTableName TimeRangeLowerBound TimeRangeUpperBound TimeToLiveSpecification
UseLatestRestorableTime VectorIndexOverride VectorIndexUpdates VectorIndexes WarmThroughput
"""
_OF_BULK_PUTS: Final = """
BulkOperationArn InputS3Configuration MaxWriteRequestUnits OutputS3Configuration PerformanceTier
"""
_OF_KINESIS: Final = "EnableKinesisStreamingConfiguration UpdateKinesisStreamingConfiguration"
_OF_KMS: Final = "KeyId "
_OF_STATOR: Final = """
AcceptLoss Action Cancel DryRun FullSpeed Minutes Owner SourceTableId WindowSeconds
AcceptEmpty AcceptOutdated FormatLevel Level PlanId TableId
"""
_OF_ACCESS: Final = """
AccessKeyId ActionNames AssumeRolePolicyDocument ClientID ClientIDList Description DurationSeconds
EntityFilter GroupName MaxItems MaxSessionDuration NewGroupName NewPath NewUserName OnlyAttached
OpenIDConnectProviderArn Path PathPrefix PermissionsBoundary PolicyArn PolicyArns PolicyDocument
PolicyName PolicySourceArn ProviderId ResourceArns RoleArn RoleName RoleSessionName Scope
SetAsDefault SourceIdentity Status ThumbprintList TransitiveTagKeys Url UserName VersionId
"""
_OF_MONITORING: Final = """
ActionsEnabled AlarmActions AlarmDescription AlarmName AlarmNamePrefix AlarmNames ComparisonOperator
DatapointsToAlarm Dimensions EndTime EvaluationPeriods ExtendedStatistic ExtendedStatistics
InsufficientDataActions MetricDataQueries MetricName Metrics Namespace OKActions Period ResourceARN
RuleDefinition RuleName RuleNames RuleState StartTime StateReason StateValue Statistic Statistics
Threshold TreatMissingData Unit
"""
_OF_SCALING: Final = """
MaxCapacity MinCapacity PolicyNames PolicyType ResourceId ResourceIds RoleARN ScalableDimension
ScalableTargetAction Schedule ScheduledActionName ScheduledActionNames ServiceNamespace
SuspendedState TargetTrackingScalingPolicyConfiguration Timezone
"""
_OF_TRIGGERS: Final = """
BatchSize BisectBatchOnFunctionError Continue DestinationConfig Enabled EventSourceArn FunctionName
FunctionResponseTypes KMSKeyArn MaximumBatchingWindowInSeconds MaximumRecordAgeInSeconds
MaximumRetryAttempts MetricsConfig ParallelizationFactor Resource StartingPosition
StartingPositionTimestamp TumblingWindowInSeconds UUID
"""
_OF_CACHES: Final = """
AvailabilityZones ClusterEndpointEncryptionType ClusterName ClusterNames Duration IamRoleArn
NetworkType NewReplicationFactor NodeId NodeIdsToRemove NodeType NotificationTopicArn
NotificationTopicStatus ParameterGroupName ParameterGroupNames ParameterNameValues
PreferredMaintenanceWindow ReplicationFactor ResourceName SecurityGroupIds Source SourceName
SourceType SubnetGroupName SubnetGroupNames SubnetIds
"""
_OF_ANSWERS: Final = """
Cluster DeletionMessage ParameterGroup SubnetGroup
Deleted Delivered EventSourceArn EventSourceMappingArn FunctionArn State UUID
Alarms AssumedRoleUser Audience BackupDescription BackupDetails ContinuousBackupsDescription
ContributorInsightsStatus ExportDescription GlobalTableDescription GlobalTableName Group
ImportTableDescription IndexName OpenIDConnectProviderArn Policy PolicyARN PolicyVersion Provider
ReplicaSettings RevisionId Role ScalableTargetARN SourceIdentity SubjectFromWebIdentityToken
TableAutoScalingDescription TableDescription TableName TimeToLiveSpecification User
DestinationStatus StreamArn FormatLevel ConfirmedBy LostNodes DeletedTable
BulkOperationArn BulkOperationDescription BulkOperationStatus
"""
ASKED: Final = frozenset(
    (_OF_TABLES + _OF_KMS + _OF_STATOR + _OF_ACCESS + _OF_MONITORING + _OF_SCALING).split()
).union(_OF_TRIGGERS.split(), _OF_KINESIS.split(), _OF_CACHES.split(), _OF_BULK_PUTS.split())
_ANSWERED: Final = frozenset(_OF_ANSWERS.split())
_WITH_SECRETS: Final = ("AccessKey", "Credentials")
_BESIDE_SECRETS: Final = frozenset(
    ("AccessKeyId", "UserName", "Status", "CreateDate", "Expiration")
)


def parameters(body: Body) -> Body:
    return _only(ASKED, body)


def elements(answer: Body) -> Body:
    keys = (name for name in _WITH_SECRETS if name in answer)
    beside = {lowered(name): _only(_BESIDE_SECRETS, answer[name]) for name in keys}
    return _only(_ANSWERED, answer) | beside


def _only(names: frozenset[str], members: Body) -> Body:
    return {lowered(name): _copied(each) for name, each in members.items() if name in names}


def _copied(value: Any, depth: int = 0) -> Any:
    if depth > _DEPTH_MAX:
        return None
    if isinstance(value, dict):
        return {lowered(name): _copied(each, depth + 1) for name, each in value.items()}
    return [_copied(each, depth + 1) for each in value] if isinstance(value, list) else value
