"""Stator's own operations on the archive, at DynamoDB's endpoint. Times are epoch seconds.

StatorDescribeArchive {} asks nothing of the store. It answers
    Configured   false in a pool without an archive
    Trouble?     {Reason, Message}
    Tables       [{TableName, TableId, RecoveryPeriodInDays, EarliestRestorableDateTime,
                   LatestRestorableDateTime, LagSeconds}], those with recovery
    Restores     [RESTORE], all that run and the last hundred that have ended

StatorListArchive {TableName?} reads the store, whoever wrote it. It answers
    Tables       [{Owner, TableName, TableId, EarliestRestorableDateTime, LatestRestorableDateTime}]
    Backups      [a BackupSummary of ListBackups, and Owner]
    Unreadable   [why an object cannot be read, such as the key that it needs]

StatorCreateBackup {TableName, BackupName, ClientToken?} answers {BackupDetails}. With the same
token it answers with that backup as it is by now, as long as it exists.

StatorRestore {TargetTableName, ClientToken?, DryRun?, DynamoDB's overrides, and either BackupArn,
or SourceTableName, SourceTableId? and one of RestoreDateTime and UseLatestRestorableTime} answers
{Restore: RESTORE}; with the same token, that restore as it is by now. What is not feasible is
refused with a status of 400 and the reason. A dry run makes nothing, and answers with the Status
FEASIBLE and `TableDefinition`, the CreateTable request of the new table.

    RESTORE      {Status: IN_PROGRESS | COMPLETED | FAILED, TargetTableName, SourceTableName,
                  SourceTableId, SourceBackupArn?, RestoreDateTime, ClientToken, TargetTableId,
                  StartTime, EndTime?, Items, Bytes, Percent, Message? (why it waits, or failed)}

Reading the store may take longer than a request. Then the answer is ServiceUnavailable, the reading
goes on, and the same request gets its result later.
"""
