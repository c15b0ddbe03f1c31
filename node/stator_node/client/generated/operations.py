"""A typed method for each operation, for each that has pages, and for each waiter.

`make client` writes this file from shapes.py and proto/client/words.toml. Do not edit it.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Iterator, Mapping
from typing import Any, Unpack, cast

from stator_node.client import plans, types, waiters
from stator_node.client.pages import Pages


class AsyncOperations(ABC):
    """The methods that `Client` has by way of `call`."""

    @abstractmethod
    async def call(
        self, name: str, members: Mapping[str, Any], timeout_seconds: float | None = None
    ) -> dict[str, Any]: ...

    async def batch_execute_statement(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.BatchExecuteStatementRequest]
    ) -> types.BatchExecuteStatementResponse:
        """Run up to 25 PartiQL statements, which must be all reads or all writes.

        A statement that fails raises nothing: its entry in `Responses` has an `Error`.
        """
        return cast(types.BatchExecuteStatementResponse, await self.call("BatchExecuteStatement", members, timeout_seconds))

    async def batch_get_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.BatchGetItemRequest]
    ) -> types.BatchGetItemResponse:
        """Read up to 100 items by their keys, from one table or several.

        Pass the answer's `UnprocessedKeys` as `RequestItems` again, until it is empty.
        """
        return cast(types.BatchGetItemResponse, await self.call("BatchGetItem", members, timeout_seconds))

    async def batch_write_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.BatchWriteItemRequest]
    ) -> types.BatchWriteItemResponse:
        """Put and delete up to 25 items, each of which succeeds or fails by itself.

        Pass the answer's `UnprocessedItems` as `RequestItems` again, until it is empty.
        `batch_writer` does that for you, with any number of items.
        """
        return cast(types.BatchWriteItemResponse, await self.call("BatchWriteItem", members, timeout_seconds))

    async def cancel_bulk_operation(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CancelBulkOperationRequest]
    ) -> types.CancelBulkOperationResponse:
        """Begin to stop a bulk operation. What it has written stays."""
        return cast(types.CancelBulkOperationResponse, await self.call("CancelBulkOperation", members, timeout_seconds))

    async def create_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CreateBackupRequest]
    ) -> types.CreateBackupResponse:
        """Begin a backup of a table as it is now."""
        return cast(types.CreateBackupResponse, await self.call("CreateBackup", members, timeout_seconds))

    async def create_global_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CreateGlobalTableRequest]
    ) -> types.CreateGlobalTableResponse:
        """Join tables of one name in several Regions. Prefer `update_table`."""
        return cast(types.CreateGlobalTableResponse, await self.call("CreateGlobalTable", members, timeout_seconds))

    async def create_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CreateTableRequest]
    ) -> types.CreateTableResponse:
        """Begin to create a table. It takes requests once `wait_until_table_exists` has returned."""
        return cast(types.CreateTableResponse, await self.call("CreateTable", members, timeout_seconds))

    async def delete_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteBackupRequest]
    ) -> types.DeleteBackupResponse:
        """Delete a backup by its ARN."""
        return cast(types.DeleteBackupResponse, await self.call("DeleteBackup", members, timeout_seconds))

    async def delete_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteItemRequest]
    ) -> types.DeleteItemResponse:
        """Delete one item by its key. It is no error if there is none.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(types.DeleteItemResponse, await self.call("DeleteItem", members, timeout_seconds))

    async def delete_resource_policy(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteResourcePolicyRequest]
    ) -> types.DeleteResourcePolicyResponse:
        """Remove the policy of a table or stream."""
        return cast(types.DeleteResourcePolicyResponse, await self.call("DeleteResourcePolicy", members, timeout_seconds))

    async def delete_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteTableRequest]
    ) -> types.DeleteTableResponse:
        """Begin to delete a table with all its items."""
        return cast(types.DeleteTableResponse, await self.call("DeleteTable", members, timeout_seconds))

    async def describe_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeBackupRequest]
    ) -> types.DescribeBackupResponse:
        """Return a backup's status, and the settings that its table had."""
        return cast(types.DescribeBackupResponse, await self.call("DescribeBackup", members, timeout_seconds))

    async def describe_bulk_operation(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeBulkOperationRequest]
    ) -> types.DescribeBulkOperationResponse:
        """Return a bulk operation's status and progress."""
        return cast(types.DescribeBulkOperationResponse, await self.call("DescribeBulkOperation", members, timeout_seconds))

    async def describe_continuous_backups(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeContinuousBackupsRequest]
    ) -> types.DescribeContinuousBackupsResponse:
        """Return whether a table can be restored to a past time, and to which."""
        return cast(types.DescribeContinuousBackupsResponse, await self.call("DescribeContinuousBackups", members, timeout_seconds))

    async def describe_contributor_insights(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeContributorInsightsRequest]
    ) -> types.DescribeContributorInsightsResponse:
        """Return whether the busiest keys of a table or index are counted."""
        return cast(types.DescribeContributorInsightsResponse, await self.call("DescribeContributorInsights", members, timeout_seconds))

    async def describe_endpoints(
        self, *, timeout_seconds: float | None = None
    ) -> types.DescribeEndpointsResponse:
        """Return the address that AWS's SDKs get when they discover endpoints."""
        return cast(types.DescribeEndpointsResponse, await self.call("DescribeEndpoints", {}, timeout_seconds))

    async def describe_export(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeExportRequest]
    ) -> types.DescribeExportResponse:
        """Return an export's status, and where its files are."""
        return cast(types.DescribeExportResponse, await self.call("DescribeExport", members, timeout_seconds))

    async def describe_global_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeGlobalTableRequest]
    ) -> types.DescribeGlobalTableResponse:
        """Return the Regions of a table that `create_global_table` has joined."""
        return cast(types.DescribeGlobalTableResponse, await self.call("DescribeGlobalTable", members, timeout_seconds))

    async def describe_global_table_settings(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeGlobalTableSettingsRequest]
    ) -> types.DescribeGlobalTableSettingsResponse:
        """Return the capacity settings of a table that `create_global_table` has joined."""
        return cast(types.DescribeGlobalTableSettingsResponse, await self.call("DescribeGlobalTableSettings", members, timeout_seconds))

    async def describe_import(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeImportRequest]
    ) -> types.DescribeImportResponse:
        """Return an import's status and progress."""
        return cast(types.DescribeImportResponse, await self.call("DescribeImport", members, timeout_seconds))

    async def describe_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeKinesisStreamingDestinationRequest]
    ) -> types.DescribeKinesisStreamingDestinationResponse:
        """Return the Kinesis streams that get a table's changes."""
        return cast(types.DescribeKinesisStreamingDestinationResponse, await self.call("DescribeKinesisStreamingDestination", members, timeout_seconds))

    async def describe_limits(
        self, *, timeout_seconds: float | None = None
    ) -> types.DescribeLimitsResponse:
        """Return the most capacity units that the account and one table may have."""
        return cast(types.DescribeLimitsResponse, await self.call("DescribeLimits", {}, timeout_seconds))

    async def describe_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeTableRequest]
    ) -> types.DescribeTableResponse:
        """Return a table's status, keys, indexes and settings."""
        return cast(types.DescribeTableResponse, await self.call("DescribeTable", members, timeout_seconds))

    async def describe_table_replica_auto_scaling(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeTableReplicaAutoScalingRequest]
    ) -> types.DescribeTableReplicaAutoScalingResponse:
        """Return the auto scaling of a global table in each Region."""
        return cast(types.DescribeTableReplicaAutoScalingResponse, await self.call("DescribeTableReplicaAutoScaling", members, timeout_seconds))

    async def describe_time_to_live(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeTimeToLiveRequest]
    ) -> types.DescribeTimeToLiveResponse:
        """Return whether a table's items expire, and by which attribute."""
        return cast(types.DescribeTimeToLiveResponse, await self.call("DescribeTimeToLive", members, timeout_seconds))

    async def disable_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DisableKinesisStreamingDestinationRequest]
    ) -> types.DisableKinesisStreamingDestinationResponse:
        """Stop sending a table's changes to a Kinesis stream."""
        return cast(types.DisableKinesisStreamingDestinationResponse, await self.call("DisableKinesisStreamingDestination", members, timeout_seconds))

    async def enable_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.EnableKinesisStreamingDestinationRequest]
    ) -> types.EnableKinesisStreamingDestinationResponse:
        """Begin to send a table's changes to a Kinesis stream."""
        return cast(types.EnableKinesisStreamingDestinationResponse, await self.call("EnableKinesisStreamingDestination", members, timeout_seconds))

    async def execute_statement(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExecuteStatementRequest]
    ) -> types.ExecuteStatementResponse:
        """Run one PartiQL statement. `Parameters` has a value for each `?` in it.

        A SELECT returns one page. `execute_statement_pages` reads all pages.
        """
        return cast(types.ExecuteStatementResponse, await self.call("ExecuteStatement", members, timeout_seconds))

    async def execute_transaction(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExecuteTransactionRequest]
    ) -> types.ExecuteTransactionResponse:
        """Run up to 100 PartiQL statements, all reads or all writes, as one transaction.

        The client adds a `ClientRequestToken` unless you give one, so its retries are safe.
        """
        return cast(types.ExecuteTransactionResponse, await self.call("ExecuteTransaction", members, timeout_seconds))

    async def export_table_to_point_in_time(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExportTableToPointInTimeRequest]
    ) -> types.ExportTableToPointInTimeResponse:
        """Begin to write a table's items, or its changes, into a bucket."""
        return cast(types.ExportTableToPointInTimeResponse, await self.call("ExportTableToPointInTime", members, timeout_seconds))

    async def get_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetItemRequest]
    ) -> types.GetItemResponse:
        """Read one item by its key. The answer has no `Item` if there is none.

        The read may miss a recent write, unless `ConsistentRead` is true.
        """
        return cast(types.GetItemResponse, await self.call("GetItem", members, timeout_seconds))

    async def get_resource_policy(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetResourcePolicyRequest]
    ) -> types.GetResourcePolicyResponse:
        """Return the policy of a table or stream, with its revision."""
        return cast(types.GetResourcePolicyResponse, await self.call("GetResourcePolicy", members, timeout_seconds))

    async def import_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ImportTableRequest]
    ) -> types.ImportTableResponse:
        """Begin to create a table from the files in a bucket."""
        return cast(types.ImportTableResponse, await self.call("ImportTable", members, timeout_seconds))

    async def list_backups(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBackupsRequest]
    ) -> types.ListBackupsResponse:
        """Return one page of the backups of one table or of all."""
        return cast(types.ListBackupsResponse, await self.call("ListBackups", members, timeout_seconds))

    async def list_bulk_operations(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBulkOperationsRequest]
    ) -> types.ListBulkOperationsResponse:
        """Return one page of the bulk operations."""
        return cast(types.ListBulkOperationsResponse, await self.call("ListBulkOperations", members, timeout_seconds))

    async def list_contributor_insights(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListContributorInsightsRequest]
    ) -> types.ListContributorInsightsResponse:
        """Return one page of the tables and indexes whose keys are counted."""
        return cast(types.ListContributorInsightsResponse, await self.call("ListContributorInsights", members, timeout_seconds))

    async def list_exports(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListExportsRequest]
    ) -> types.ListExportsResponse:
        """Return one page of the exports of one table or of all."""
        return cast(types.ListExportsResponse, await self.call("ListExports", members, timeout_seconds))

    async def list_global_tables(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListGlobalTablesRequest]
    ) -> types.ListGlobalTablesResponse:
        """Return one page of the tables that `create_global_table` has joined."""
        return cast(types.ListGlobalTablesResponse, await self.call("ListGlobalTables", members, timeout_seconds))

    async def list_imports(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListImportsRequest]
    ) -> types.ListImportsResponse:
        """Return one page of the imports of one table or of all."""
        return cast(types.ListImportsResponse, await self.call("ListImports", members, timeout_seconds))

    async def list_tables(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTablesRequest]
    ) -> types.ListTablesResponse:
        """Return up to 100 table names. More follow after `LastEvaluatedTableName`."""
        return cast(types.ListTablesResponse, await self.call("ListTables", members, timeout_seconds))

    async def list_tags_of_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTagsOfResourceRequest]
    ) -> types.ListTagsOfResourceResponse:
        """Return the tags of the resource of an ARN."""
        return cast(types.ListTagsOfResourceResponse, await self.call("ListTagsOfResource", members, timeout_seconds))

    async def put_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.PutItemRequest]
    ) -> types.PutItemResponse:
        """Create an item, or replace the whole item that has its key.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(types.PutItemResponse, await self.call("PutItem", members, timeout_seconds))

    async def put_resource_policy(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.PutResourcePolicyRequest]
    ) -> types.PutResourcePolicyResponse:
        """Give a table or stream a policy, in place of any that it has."""
        return cast(types.PutResourcePolicyResponse, await self.call("PutResourcePolicy", members, timeout_seconds))

    async def query(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.QueryRequest]
    ) -> types.QueryResponse:
        """Read one page, of up to 1 MB, of a partition key's items in the sort key's order.

        More may follow if the answer has `LastEvaluatedKey`. `query_pages` reads all pages.
        """
        return cast(types.QueryResponse, await self.call("Query", members, timeout_seconds))

    async def restore_table_from_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.RestoreTableFromBackupRequest]
    ) -> types.RestoreTableFromBackupResponse:
        """Begin to create a table from a backup."""
        return cast(types.RestoreTableFromBackupResponse, await self.call("RestoreTableFromBackup", members, timeout_seconds))

    async def restore_table_to_point_in_time(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.RestoreTableToPointInTimeRequest]
    ) -> types.RestoreTableToPointInTimeResponse:
        """Begin to create a table from another as it was at a past time."""
        return cast(types.RestoreTableToPointInTimeResponse, await self.call("RestoreTableToPointInTime", members, timeout_seconds))

    async def scan(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ScanRequest]
    ) -> types.ScanResponse:
        """Read one page, of up to 1 MB, of a whole table or index.

        More may follow if the answer has `LastEvaluatedKey`. `scan_pages` reads all pages.
        """
        return cast(types.ScanResponse, await self.call("Scan", members, timeout_seconds))

    async def search_vectors(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.SearchVectorsRequest]
    ) -> types.SearchVectorsResponse:
        """Find the `TopK` items of a vector index that are nearest to `SearchVector`."""
        return cast(types.SearchVectorsResponse, await self.call("SearchVectors", members, timeout_seconds))

    async def start_bulk_put_items(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.StartBulkPutItemsRequest]
    ) -> types.StartBulkPutItemsResponse:
        """Begin to put the items of the files in a bucket into a table that exists."""
        return cast(types.StartBulkPutItemsResponse, await self.call("StartBulkPutItems", members, timeout_seconds))

    async def tag_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.TagResourceRequest]
    ) -> types.TagResourceResponse:
        """Add tags to the resource of an ARN, or replace the values of those that it has."""
        return cast(types.TagResourceResponse, await self.call("TagResource", members, timeout_seconds))

    async def transact_get_items(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.TransactGetItemsRequest]
    ) -> types.TransactGetItemsResponse:
        """Read up to 100 items as they were at one moment."""
        return cast(types.TransactGetItemsResponse, await self.call("TransactGetItems", members, timeout_seconds))

    async def transact_write_items(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.TransactWriteItemsRequest]
    ) -> types.TransactWriteItemsResponse:
        """Apply up to 100 writes and condition checks, either all of them or none.

        The client adds a `ClientRequestToken` unless you give one, so its retries are safe.
        TransactionCanceledException says for each action why it failed.
        """
        return cast(types.TransactWriteItemsResponse, await self.call("TransactWriteItems", members, timeout_seconds))

    async def untag_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UntagResourceRequest]
    ) -> types.UntagResourceResponse:
        """Remove the tags with these keys from the resource of an ARN."""
        return cast(types.UntagResourceResponse, await self.call("UntagResource", members, timeout_seconds))

    async def update_continuous_backups(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateContinuousBackupsRequest]
    ) -> types.UpdateContinuousBackupsResponse:
        """Switch a table's recovery to a point in time on or off."""
        return cast(types.UpdateContinuousBackupsResponse, await self.call("UpdateContinuousBackups", members, timeout_seconds))

    async def update_contributor_insights(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateContributorInsightsRequest]
    ) -> types.UpdateContributorInsightsResponse:
        """Switch the counting of a table's or index's busiest keys on or off."""
        return cast(types.UpdateContributorInsightsResponse, await self.call("UpdateContributorInsights", members, timeout_seconds))

    async def update_global_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateGlobalTableRequest]
    ) -> types.UpdateGlobalTableResponse:
        """Add or remove Regions of a table that `create_global_table` has joined."""
        return cast(types.UpdateGlobalTableResponse, await self.call("UpdateGlobalTable", members, timeout_seconds))

    async def update_global_table_settings(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateGlobalTableSettingsRequest]
    ) -> types.UpdateGlobalTableSettingsResponse:
        """Change the capacity settings of a table that `create_global_table` has joined."""
        return cast(types.UpdateGlobalTableSettingsResponse, await self.call("UpdateGlobalTableSettings", members, timeout_seconds))

    async def update_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateItemRequest]
    ) -> types.UpdateItemResponse:
        """Change an item's attributes by `UpdateExpression`, or create the item.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(types.UpdateItemResponse, await self.call("UpdateItem", members, timeout_seconds))

    async def update_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateKinesisStreamingDestinationRequest]
    ) -> types.UpdateKinesisStreamingDestinationResponse:
        """Change the precision of the times that a Kinesis stream gets."""
        return cast(types.UpdateKinesisStreamingDestinationResponse, await self.call("UpdateKinesisStreamingDestination", members, timeout_seconds))

    async def update_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateTableRequest]
    ) -> types.UpdateTableResponse:
        """Begin to change a table's capacity, indexes, stream or other settings."""
        return cast(types.UpdateTableResponse, await self.call("UpdateTable", members, timeout_seconds))

    async def update_table_replica_auto_scaling(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateTableReplicaAutoScalingRequest]
    ) -> types.UpdateTableReplicaAutoScalingResponse:
        """Change the auto scaling of a global table in its Regions."""
        return cast(types.UpdateTableReplicaAutoScalingResponse, await self.call("UpdateTableReplicaAutoScaling", members, timeout_seconds))

    async def update_time_to_live(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateTimeToLiveRequest]
    ) -> types.UpdateTimeToLiveResponse:
        """Switch the expiry of a table's items on or off, and name the attribute of the time."""
        return cast(types.UpdateTimeToLiveResponse, await self.call("UpdateTimeToLive", members, timeout_seconds))

    async def describe_stream(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeStreamRequest]
    ) -> types.DescribeStreamResponse:
        """Return a stream's status and shards. Read a parent shard to its end before a child."""
        return cast(types.DescribeStreamResponse, await self.call("DescribeStream", members, timeout_seconds))

    async def get_records(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetRecordsRequest]
    ) -> types.GetRecordsResponse:
        """Read a shard's next records. The shard has ended if `NextShardIterator` is absent."""
        return cast(types.GetRecordsResponse, await self.call("GetRecords", members, timeout_seconds))

    async def get_shard_iterator(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetShardIteratorRequest]
    ) -> types.GetShardIteratorResponse:
        """Return a position in a shard, from which `get_records` reads."""
        return cast(types.GetShardIteratorResponse, await self.call("GetShardIterator", members, timeout_seconds))

    async def list_streams(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListStreamsRequest]
    ) -> types.ListStreamsResponse:
        """Return the streams of one table or of all, with those disabled in the last day."""
        return cast(types.ListStreamsResponse, await self.call("ListStreams", members, timeout_seconds))

    def query_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.QueryRequest]
    ) -> AsyncIterator[types.QueryResponse]:
        """Yield every page of `query`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("Query", members, timeout_seconds))

    def scan_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ScanRequest]
    ) -> AsyncIterator[types.ScanResponse]:
        """Yield every page of `scan`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("Scan", members, timeout_seconds))

    def execute_statement_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExecuteStatementRequest]
    ) -> AsyncIterator[types.ExecuteStatementResponse]:
        """Yield every page of `execute_statement`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ExecuteStatement", members, timeout_seconds))

    def list_tables_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTablesRequest]
    ) -> AsyncIterator[types.ListTablesResponse]:
        """Yield every page of `list_tables`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListTables", members, timeout_seconds))

    def list_backups_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBackupsRequest]
    ) -> AsyncIterator[types.ListBackupsResponse]:
        """Yield every page of `list_backups`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListBackups", members, timeout_seconds))

    def list_global_tables_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListGlobalTablesRequest]
    ) -> AsyncIterator[types.ListGlobalTablesResponse]:
        """Yield every page of `list_global_tables`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListGlobalTables", members, timeout_seconds))

    def list_bulk_operations_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBulkOperationsRequest]
    ) -> AsyncIterator[types.ListBulkOperationsResponse]:
        """Yield every page of `list_bulk_operations`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListBulkOperations", members, timeout_seconds))

    def list_contributor_insights_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListContributorInsightsRequest]
    ) -> AsyncIterator[types.ListContributorInsightsResponse]:
        """Yield every page of `list_contributor_insights`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListContributorInsights", members, timeout_seconds))

    def list_exports_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListExportsRequest]
    ) -> AsyncIterator[types.ListExportsResponse]:
        """Yield every page of `list_exports`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListExports", members, timeout_seconds))

    def list_imports_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListImportsRequest]
    ) -> AsyncIterator[types.ListImportsResponse]:
        """Yield every page of `list_imports`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListImports", members, timeout_seconds))

    def list_tags_of_resource_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTagsOfResourceRequest]
    ) -> AsyncIterator[types.ListTagsOfResourceResponse]:
        """Yield every page of `list_tags_of_resource`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListTagsOfResource", members, timeout_seconds))

    def list_streams_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListStreamsRequest]
    ) -> AsyncIterator[types.ListStreamsResponse]:
        """Yield every page of `list_streams`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("ListStreams", members, timeout_seconds))

    def describe_stream_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeStreamRequest]
    ) -> AsyncIterator[types.DescribeStreamResponse]:
        """Yield every page of `describe_stream`. The timeout applies to each page."""
        return plans.follow(self.call, Pages("DescribeStream", members, timeout_seconds))

    async def wait_until_table_exists(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeTableRequest]
    ) -> types.DescribeTableResponse:
        """Wait until a table and all its indexes are ACTIVE.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeTableResponse, await plans.run(self.call, waiters.wait("table_exists", members, timeout_seconds)))

    async def wait_until_table_not_exists(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeTableRequest]
    ) -> None:
        """Wait until a table is gone.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        await plans.run(self.call, waiters.wait("table_not_exists", members, timeout_seconds))

    async def wait_until_export_completed(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeExportRequest]
    ) -> types.DescribeExportResponse:
        """Wait until an export has written its files.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeExportResponse, await plans.run(self.call, waiters.wait("export_completed", members, timeout_seconds)))

    async def wait_until_import_completed(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeImportRequest]
    ) -> types.DescribeImportResponse:
        """Wait until an import has made its table.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeImportResponse, await plans.run(self.call, waiters.wait("import_completed", members, timeout_seconds)))

    async def wait_until_bulk_operation_completed(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeBulkOperationRequest]
    ) -> types.DescribeBulkOperationResponse:
        """Wait until a bulk operation has ended, even with items that failed.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeBulkOperationResponse, await plans.run(self.call, waiters.wait("bulk_operation_completed", members, timeout_seconds)))

    async def wait_until_contributor_insights_enabled(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeContributorInsightsRequest]
    ) -> types.DescribeContributorInsightsResponse:
        """Wait until the keys of a table or index are counted.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeContributorInsightsResponse, await plans.run(self.call, waiters.wait("contributor_insights_enabled", members, timeout_seconds)))

    async def wait_until_kinesis_streaming_destination_active(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeKinesisStreamingDestinationRequest]
    ) -> types.DescribeKinesisStreamingDestinationResponse:
        """Wait until a Kinesis stream gets a table's changes.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeKinesisStreamingDestinationResponse, await plans.run(self.call, waiters.wait("kinesis_streaming_destination_active", members, timeout_seconds)))


class BlockingOperations(ABC):
    """The methods that `BlockingClient` has by way of `call`."""

    @abstractmethod
    def call(
        self, name: str, members: Mapping[str, Any], timeout_seconds: float | None = None
    ) -> dict[str, Any]: ...

    def batch_execute_statement(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.BatchExecuteStatementRequest]
    ) -> types.BatchExecuteStatementResponse:
        """Run up to 25 PartiQL statements, which must be all reads or all writes.

        A statement that fails raises nothing: its entry in `Responses` has an `Error`.
        """
        return cast(types.BatchExecuteStatementResponse, self.call("BatchExecuteStatement", members, timeout_seconds))

    def batch_get_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.BatchGetItemRequest]
    ) -> types.BatchGetItemResponse:
        """Read up to 100 items by their keys, from one table or several.

        Pass the answer's `UnprocessedKeys` as `RequestItems` again, until it is empty.
        """
        return cast(types.BatchGetItemResponse, self.call("BatchGetItem", members, timeout_seconds))

    def batch_write_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.BatchWriteItemRequest]
    ) -> types.BatchWriteItemResponse:
        """Put and delete up to 25 items, each of which succeeds or fails by itself.

        Pass the answer's `UnprocessedItems` as `RequestItems` again, until it is empty.
        `batch_writer` does that for you, with any number of items.
        """
        return cast(types.BatchWriteItemResponse, self.call("BatchWriteItem", members, timeout_seconds))

    def cancel_bulk_operation(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CancelBulkOperationRequest]
    ) -> types.CancelBulkOperationResponse:
        """Begin to stop a bulk operation. What it has written stays."""
        return cast(types.CancelBulkOperationResponse, self.call("CancelBulkOperation", members, timeout_seconds))

    def create_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CreateBackupRequest]
    ) -> types.CreateBackupResponse:
        """Begin a backup of a table as it is now."""
        return cast(types.CreateBackupResponse, self.call("CreateBackup", members, timeout_seconds))

    def create_global_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CreateGlobalTableRequest]
    ) -> types.CreateGlobalTableResponse:
        """Join tables of one name in several Regions. Prefer `update_table`."""
        return cast(types.CreateGlobalTableResponse, self.call("CreateGlobalTable", members, timeout_seconds))

    def create_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.CreateTableRequest]
    ) -> types.CreateTableResponse:
        """Begin to create a table. It takes requests once `wait_until_table_exists` has returned."""
        return cast(types.CreateTableResponse, self.call("CreateTable", members, timeout_seconds))

    def delete_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteBackupRequest]
    ) -> types.DeleteBackupResponse:
        """Delete a backup by its ARN."""
        return cast(types.DeleteBackupResponse, self.call("DeleteBackup", members, timeout_seconds))

    def delete_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteItemRequest]
    ) -> types.DeleteItemResponse:
        """Delete one item by its key. It is no error if there is none.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(types.DeleteItemResponse, self.call("DeleteItem", members, timeout_seconds))

    def delete_resource_policy(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteResourcePolicyRequest]
    ) -> types.DeleteResourcePolicyResponse:
        """Remove the policy of a table or stream."""
        return cast(types.DeleteResourcePolicyResponse, self.call("DeleteResourcePolicy", members, timeout_seconds))

    def delete_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DeleteTableRequest]
    ) -> types.DeleteTableResponse:
        """Begin to delete a table with all its items."""
        return cast(types.DeleteTableResponse, self.call("DeleteTable", members, timeout_seconds))

    def describe_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeBackupRequest]
    ) -> types.DescribeBackupResponse:
        """Return a backup's status, and the settings that its table had."""
        return cast(types.DescribeBackupResponse, self.call("DescribeBackup", members, timeout_seconds))

    def describe_bulk_operation(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeBulkOperationRequest]
    ) -> types.DescribeBulkOperationResponse:
        """Return a bulk operation's status and progress."""
        return cast(types.DescribeBulkOperationResponse, self.call("DescribeBulkOperation", members, timeout_seconds))

    def describe_continuous_backups(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeContinuousBackupsRequest]
    ) -> types.DescribeContinuousBackupsResponse:
        """Return whether a table can be restored to a past time, and to which."""
        return cast(types.DescribeContinuousBackupsResponse, self.call("DescribeContinuousBackups", members, timeout_seconds))

    def describe_contributor_insights(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeContributorInsightsRequest]
    ) -> types.DescribeContributorInsightsResponse:
        """Return whether the busiest keys of a table or index are counted."""
        return cast(types.DescribeContributorInsightsResponse, self.call("DescribeContributorInsights", members, timeout_seconds))

    def describe_endpoints(
        self, *, timeout_seconds: float | None = None
    ) -> types.DescribeEndpointsResponse:
        """Return the address that AWS's SDKs get when they discover endpoints."""
        return cast(types.DescribeEndpointsResponse, self.call("DescribeEndpoints", {}, timeout_seconds))

    def describe_export(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeExportRequest]
    ) -> types.DescribeExportResponse:
        """Return an export's status, and where its files are."""
        return cast(types.DescribeExportResponse, self.call("DescribeExport", members, timeout_seconds))

    def describe_global_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeGlobalTableRequest]
    ) -> types.DescribeGlobalTableResponse:
        """Return the Regions of a table that `create_global_table` has joined."""
        return cast(types.DescribeGlobalTableResponse, self.call("DescribeGlobalTable", members, timeout_seconds))

    def describe_global_table_settings(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeGlobalTableSettingsRequest]
    ) -> types.DescribeGlobalTableSettingsResponse:
        """Return the capacity settings of a table that `create_global_table` has joined."""
        return cast(types.DescribeGlobalTableSettingsResponse, self.call("DescribeGlobalTableSettings", members, timeout_seconds))

    def describe_import(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeImportRequest]
    ) -> types.DescribeImportResponse:
        """Return an import's status and progress."""
        return cast(types.DescribeImportResponse, self.call("DescribeImport", members, timeout_seconds))

    def describe_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeKinesisStreamingDestinationRequest]
    ) -> types.DescribeKinesisStreamingDestinationResponse:
        """Return the Kinesis streams that get a table's changes."""
        return cast(types.DescribeKinesisStreamingDestinationResponse, self.call("DescribeKinesisStreamingDestination", members, timeout_seconds))

    def describe_limits(
        self, *, timeout_seconds: float | None = None
    ) -> types.DescribeLimitsResponse:
        """Return the most capacity units that the account and one table may have."""
        return cast(types.DescribeLimitsResponse, self.call("DescribeLimits", {}, timeout_seconds))

    def describe_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeTableRequest]
    ) -> types.DescribeTableResponse:
        """Return a table's status, keys, indexes and settings."""
        return cast(types.DescribeTableResponse, self.call("DescribeTable", members, timeout_seconds))

    def describe_table_replica_auto_scaling(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeTableReplicaAutoScalingRequest]
    ) -> types.DescribeTableReplicaAutoScalingResponse:
        """Return the auto scaling of a global table in each Region."""
        return cast(types.DescribeTableReplicaAutoScalingResponse, self.call("DescribeTableReplicaAutoScaling", members, timeout_seconds))

    def describe_time_to_live(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeTimeToLiveRequest]
    ) -> types.DescribeTimeToLiveResponse:
        """Return whether a table's items expire, and by which attribute."""
        return cast(types.DescribeTimeToLiveResponse, self.call("DescribeTimeToLive", members, timeout_seconds))

    def disable_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DisableKinesisStreamingDestinationRequest]
    ) -> types.DisableKinesisStreamingDestinationResponse:
        """Stop sending a table's changes to a Kinesis stream."""
        return cast(types.DisableKinesisStreamingDestinationResponse, self.call("DisableKinesisStreamingDestination", members, timeout_seconds))

    def enable_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.EnableKinesisStreamingDestinationRequest]
    ) -> types.EnableKinesisStreamingDestinationResponse:
        """Begin to send a table's changes to a Kinesis stream."""
        return cast(types.EnableKinesisStreamingDestinationResponse, self.call("EnableKinesisStreamingDestination", members, timeout_seconds))

    def execute_statement(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExecuteStatementRequest]
    ) -> types.ExecuteStatementResponse:
        """Run one PartiQL statement. `Parameters` has a value for each `?` in it.

        A SELECT returns one page. `execute_statement_pages` reads all pages.
        """
        return cast(types.ExecuteStatementResponse, self.call("ExecuteStatement", members, timeout_seconds))

    def execute_transaction(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExecuteTransactionRequest]
    ) -> types.ExecuteTransactionResponse:
        """Run up to 100 PartiQL statements, all reads or all writes, as one transaction.

        The client adds a `ClientRequestToken` unless you give one, so its retries are safe.
        """
        return cast(types.ExecuteTransactionResponse, self.call("ExecuteTransaction", members, timeout_seconds))

    def export_table_to_point_in_time(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExportTableToPointInTimeRequest]
    ) -> types.ExportTableToPointInTimeResponse:
        """Begin to write a table's items, or its changes, into a bucket."""
        return cast(types.ExportTableToPointInTimeResponse, self.call("ExportTableToPointInTime", members, timeout_seconds))

    def get_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetItemRequest]
    ) -> types.GetItemResponse:
        """Read one item by its key. The answer has no `Item` if there is none.

        The read may miss a recent write, unless `ConsistentRead` is true.
        """
        return cast(types.GetItemResponse, self.call("GetItem", members, timeout_seconds))

    def get_resource_policy(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetResourcePolicyRequest]
    ) -> types.GetResourcePolicyResponse:
        """Return the policy of a table or stream, with its revision."""
        return cast(types.GetResourcePolicyResponse, self.call("GetResourcePolicy", members, timeout_seconds))

    def import_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ImportTableRequest]
    ) -> types.ImportTableResponse:
        """Begin to create a table from the files in a bucket."""
        return cast(types.ImportTableResponse, self.call("ImportTable", members, timeout_seconds))

    def list_backups(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBackupsRequest]
    ) -> types.ListBackupsResponse:
        """Return one page of the backups of one table or of all."""
        return cast(types.ListBackupsResponse, self.call("ListBackups", members, timeout_seconds))

    def list_bulk_operations(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBulkOperationsRequest]
    ) -> types.ListBulkOperationsResponse:
        """Return one page of the bulk operations."""
        return cast(types.ListBulkOperationsResponse, self.call("ListBulkOperations", members, timeout_seconds))

    def list_contributor_insights(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListContributorInsightsRequest]
    ) -> types.ListContributorInsightsResponse:
        """Return one page of the tables and indexes whose keys are counted."""
        return cast(types.ListContributorInsightsResponse, self.call("ListContributorInsights", members, timeout_seconds))

    def list_exports(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListExportsRequest]
    ) -> types.ListExportsResponse:
        """Return one page of the exports of one table or of all."""
        return cast(types.ListExportsResponse, self.call("ListExports", members, timeout_seconds))

    def list_global_tables(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListGlobalTablesRequest]
    ) -> types.ListGlobalTablesResponse:
        """Return one page of the tables that `create_global_table` has joined."""
        return cast(types.ListGlobalTablesResponse, self.call("ListGlobalTables", members, timeout_seconds))

    def list_imports(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListImportsRequest]
    ) -> types.ListImportsResponse:
        """Return one page of the imports of one table or of all."""
        return cast(types.ListImportsResponse, self.call("ListImports", members, timeout_seconds))

    def list_tables(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTablesRequest]
    ) -> types.ListTablesResponse:
        """Return up to 100 table names. More follow after `LastEvaluatedTableName`."""
        return cast(types.ListTablesResponse, self.call("ListTables", members, timeout_seconds))

    def list_tags_of_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTagsOfResourceRequest]
    ) -> types.ListTagsOfResourceResponse:
        """Return the tags of the resource of an ARN."""
        return cast(types.ListTagsOfResourceResponse, self.call("ListTagsOfResource", members, timeout_seconds))

    def put_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.PutItemRequest]
    ) -> types.PutItemResponse:
        """Create an item, or replace the whole item that has its key.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(types.PutItemResponse, self.call("PutItem", members, timeout_seconds))

    def put_resource_policy(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.PutResourcePolicyRequest]
    ) -> types.PutResourcePolicyResponse:
        """Give a table or stream a policy, in place of any that it has."""
        return cast(types.PutResourcePolicyResponse, self.call("PutResourcePolicy", members, timeout_seconds))

    def query(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.QueryRequest]
    ) -> types.QueryResponse:
        """Read one page, of up to 1 MB, of a partition key's items in the sort key's order.

        More may follow if the answer has `LastEvaluatedKey`. `query_pages` reads all pages.
        """
        return cast(types.QueryResponse, self.call("Query", members, timeout_seconds))

    def restore_table_from_backup(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.RestoreTableFromBackupRequest]
    ) -> types.RestoreTableFromBackupResponse:
        """Begin to create a table from a backup."""
        return cast(types.RestoreTableFromBackupResponse, self.call("RestoreTableFromBackup", members, timeout_seconds))

    def restore_table_to_point_in_time(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.RestoreTableToPointInTimeRequest]
    ) -> types.RestoreTableToPointInTimeResponse:
        """Begin to create a table from another as it was at a past time."""
        return cast(types.RestoreTableToPointInTimeResponse, self.call("RestoreTableToPointInTime", members, timeout_seconds))

    def scan(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ScanRequest]
    ) -> types.ScanResponse:
        """Read one page, of up to 1 MB, of a whole table or index.

        More may follow if the answer has `LastEvaluatedKey`. `scan_pages` reads all pages.
        """
        return cast(types.ScanResponse, self.call("Scan", members, timeout_seconds))

    def search_vectors(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.SearchVectorsRequest]
    ) -> types.SearchVectorsResponse:
        """Find the `TopK` items of a vector index that are nearest to `SearchVector`."""
        return cast(types.SearchVectorsResponse, self.call("SearchVectors", members, timeout_seconds))

    def start_bulk_put_items(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.StartBulkPutItemsRequest]
    ) -> types.StartBulkPutItemsResponse:
        """Begin to put the items of the files in a bucket into a table that exists."""
        return cast(types.StartBulkPutItemsResponse, self.call("StartBulkPutItems", members, timeout_seconds))

    def tag_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.TagResourceRequest]
    ) -> types.TagResourceResponse:
        """Add tags to the resource of an ARN, or replace the values of those that it has."""
        return cast(types.TagResourceResponse, self.call("TagResource", members, timeout_seconds))

    def transact_get_items(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.TransactGetItemsRequest]
    ) -> types.TransactGetItemsResponse:
        """Read up to 100 items as they were at one moment."""
        return cast(types.TransactGetItemsResponse, self.call("TransactGetItems", members, timeout_seconds))

    def transact_write_items(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.TransactWriteItemsRequest]
    ) -> types.TransactWriteItemsResponse:
        """Apply up to 100 writes and condition checks, either all of them or none.

        The client adds a `ClientRequestToken` unless you give one, so its retries are safe.
        TransactionCanceledException says for each action why it failed.
        """
        return cast(types.TransactWriteItemsResponse, self.call("TransactWriteItems", members, timeout_seconds))

    def untag_resource(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UntagResourceRequest]
    ) -> types.UntagResourceResponse:
        """Remove the tags with these keys from the resource of an ARN."""
        return cast(types.UntagResourceResponse, self.call("UntagResource", members, timeout_seconds))

    def update_continuous_backups(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateContinuousBackupsRequest]
    ) -> types.UpdateContinuousBackupsResponse:
        """Switch a table's recovery to a point in time on or off."""
        return cast(types.UpdateContinuousBackupsResponse, self.call("UpdateContinuousBackups", members, timeout_seconds))

    def update_contributor_insights(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateContributorInsightsRequest]
    ) -> types.UpdateContributorInsightsResponse:
        """Switch the counting of a table's or index's busiest keys on or off."""
        return cast(types.UpdateContributorInsightsResponse, self.call("UpdateContributorInsights", members, timeout_seconds))

    def update_global_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateGlobalTableRequest]
    ) -> types.UpdateGlobalTableResponse:
        """Add or remove Regions of a table that `create_global_table` has joined."""
        return cast(types.UpdateGlobalTableResponse, self.call("UpdateGlobalTable", members, timeout_seconds))

    def update_global_table_settings(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateGlobalTableSettingsRequest]
    ) -> types.UpdateGlobalTableSettingsResponse:
        """Change the capacity settings of a table that `create_global_table` has joined."""
        return cast(types.UpdateGlobalTableSettingsResponse, self.call("UpdateGlobalTableSettings", members, timeout_seconds))

    def update_item(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateItemRequest]
    ) -> types.UpdateItemResponse:
        """Change an item's attributes by `UpdateExpression`, or create the item.

        If `ConditionExpression` is false, this raises ConditionalCheckFailedException.
        """
        return cast(types.UpdateItemResponse, self.call("UpdateItem", members, timeout_seconds))

    def update_kinesis_streaming_destination(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateKinesisStreamingDestinationRequest]
    ) -> types.UpdateKinesisStreamingDestinationResponse:
        """Change the precision of the times that a Kinesis stream gets."""
        return cast(types.UpdateKinesisStreamingDestinationResponse, self.call("UpdateKinesisStreamingDestination", members, timeout_seconds))

    def update_table(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateTableRequest]
    ) -> types.UpdateTableResponse:
        """Begin to change a table's capacity, indexes, stream or other settings."""
        return cast(types.UpdateTableResponse, self.call("UpdateTable", members, timeout_seconds))

    def update_table_replica_auto_scaling(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateTableReplicaAutoScalingRequest]
    ) -> types.UpdateTableReplicaAutoScalingResponse:
        """Change the auto scaling of a global table in its Regions."""
        return cast(types.UpdateTableReplicaAutoScalingResponse, self.call("UpdateTableReplicaAutoScaling", members, timeout_seconds))

    def update_time_to_live(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.UpdateTimeToLiveRequest]
    ) -> types.UpdateTimeToLiveResponse:
        """Switch the expiry of a table's items on or off, and name the attribute of the time."""
        return cast(types.UpdateTimeToLiveResponse, self.call("UpdateTimeToLive", members, timeout_seconds))

    def describe_stream(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeStreamRequest]
    ) -> types.DescribeStreamResponse:
        """Return a stream's status and shards. Read a parent shard to its end before a child."""
        return cast(types.DescribeStreamResponse, self.call("DescribeStream", members, timeout_seconds))

    def get_records(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetRecordsRequest]
    ) -> types.GetRecordsResponse:
        """Read a shard's next records. The shard has ended if `NextShardIterator` is absent."""
        return cast(types.GetRecordsResponse, self.call("GetRecords", members, timeout_seconds))

    def get_shard_iterator(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.GetShardIteratorRequest]
    ) -> types.GetShardIteratorResponse:
        """Return a position in a shard, from which `get_records` reads."""
        return cast(types.GetShardIteratorResponse, self.call("GetShardIterator", members, timeout_seconds))

    def list_streams(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListStreamsRequest]
    ) -> types.ListStreamsResponse:
        """Return the streams of one table or of all, with those disabled in the last day."""
        return cast(types.ListStreamsResponse, self.call("ListStreams", members, timeout_seconds))

    def query_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.QueryRequest]
    ) -> Iterator[types.QueryResponse]:
        """Yield every page of `query`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("Query", members, timeout_seconds))

    def scan_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ScanRequest]
    ) -> Iterator[types.ScanResponse]:
        """Yield every page of `scan`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("Scan", members, timeout_seconds))

    def execute_statement_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ExecuteStatementRequest]
    ) -> Iterator[types.ExecuteStatementResponse]:
        """Yield every page of `execute_statement`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ExecuteStatement", members, timeout_seconds))

    def list_tables_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTablesRequest]
    ) -> Iterator[types.ListTablesResponse]:
        """Yield every page of `list_tables`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListTables", members, timeout_seconds))

    def list_backups_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBackupsRequest]
    ) -> Iterator[types.ListBackupsResponse]:
        """Yield every page of `list_backups`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListBackups", members, timeout_seconds))

    def list_global_tables_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListGlobalTablesRequest]
    ) -> Iterator[types.ListGlobalTablesResponse]:
        """Yield every page of `list_global_tables`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListGlobalTables", members, timeout_seconds))

    def list_bulk_operations_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListBulkOperationsRequest]
    ) -> Iterator[types.ListBulkOperationsResponse]:
        """Yield every page of `list_bulk_operations`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListBulkOperations", members, timeout_seconds))

    def list_contributor_insights_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListContributorInsightsRequest]
    ) -> Iterator[types.ListContributorInsightsResponse]:
        """Yield every page of `list_contributor_insights`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListContributorInsights", members, timeout_seconds))

    def list_exports_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListExportsRequest]
    ) -> Iterator[types.ListExportsResponse]:
        """Yield every page of `list_exports`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListExports", members, timeout_seconds))

    def list_imports_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListImportsRequest]
    ) -> Iterator[types.ListImportsResponse]:
        """Yield every page of `list_imports`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListImports", members, timeout_seconds))

    def list_tags_of_resource_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListTagsOfResourceRequest]
    ) -> Iterator[types.ListTagsOfResourceResponse]:
        """Yield every page of `list_tags_of_resource`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListTagsOfResource", members, timeout_seconds))

    def list_streams_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.ListStreamsRequest]
    ) -> Iterator[types.ListStreamsResponse]:
        """Yield every page of `list_streams`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("ListStreams", members, timeout_seconds))

    def describe_stream_pages(
        self, *, timeout_seconds: float | None = None, **members: Unpack[types.DescribeStreamRequest]
    ) -> Iterator[types.DescribeStreamResponse]:
        """Yield every page of `describe_stream`. The timeout applies to each page."""
        return plans.follow_blocking(self.call, Pages("DescribeStream", members, timeout_seconds))

    def wait_until_table_exists(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeTableRequest]
    ) -> types.DescribeTableResponse:
        """Wait until a table and all its indexes are ACTIVE.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeTableResponse, plans.run_blocking(self.call, waiters.wait("table_exists", members, timeout_seconds)))

    def wait_until_table_not_exists(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeTableRequest]
    ) -> None:
        """Wait until a table is gone.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        plans.run_blocking(self.call, waiters.wait("table_not_exists", members, timeout_seconds))

    def wait_until_export_completed(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeExportRequest]
    ) -> types.DescribeExportResponse:
        """Wait until an export has written its files.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeExportResponse, plans.run_blocking(self.call, waiters.wait("export_completed", members, timeout_seconds)))

    def wait_until_import_completed(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeImportRequest]
    ) -> types.DescribeImportResponse:
        """Wait until an import has made its table.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeImportResponse, plans.run_blocking(self.call, waiters.wait("import_completed", members, timeout_seconds)))

    def wait_until_bulk_operation_completed(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeBulkOperationRequest]
    ) -> types.DescribeBulkOperationResponse:
        """Wait until a bulk operation has ended, even with items that failed.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeBulkOperationResponse, plans.run_blocking(self.call, waiters.wait("bulk_operation_completed", members, timeout_seconds)))

    def wait_until_contributor_insights_enabled(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeContributorInsightsRequest]
    ) -> types.DescribeContributorInsightsResponse:
        """Wait until the keys of a table or index are counted.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeContributorInsightsResponse, plans.run_blocking(self.call, waiters.wait("contributor_insights_enabled", members, timeout_seconds)))

    def wait_until_kinesis_streaming_destination_active(
        self, *, timeout_seconds: float = waiters.WAIT_SECONDS, **members: Unpack[types.DescribeKinesisStreamingDestinationRequest]
    ) -> types.DescribeKinesisStreamingDestinationResponse:
        """Wait until a Kinesis stream gets a table's changes.

        Raises TimeoutError when the time is up, and WaitFailed if it can no longer happen.
        """
        return cast(types.DescribeKinesisStreamingDestinationResponse, plans.run_blocking(self.call, waiters.wait("kinesis_streaming_destination_active", members, timeout_seconds)))
