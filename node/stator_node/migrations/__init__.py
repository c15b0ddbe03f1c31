"""Reads what earlier releases have stored, and hands the engine today's types.

Only `processes/` and `cli/` import this package, so nothing else knows of an earlier format.
`converters.py` lists the functions for records that cannot be rewritten in place. `folders.py`
migrates a data directory, and `control_records.py` a control store, by the list in `steps.py`.
`archived_kinds.py` has the kinds of records that a restore meets only in earlier archives.

The earlier releases have no tags. 0.1.0 is the commit `e30f333`, 0.1.1 is `5cc1aab`, 0.2.0 is
`a8fa3c1b`, 0.3.0 is `0c4d3587`, 0.4.0 is `4f512e1e` and 0.5.0 is `36baed34`.
docs/production/upgrade.md has the steps to take. The following still differs after the upgrade,
by the release that wrote the data.

Up to 0.5.0:
- A table that asked for encryption in vain gets the default key if the upgrade brings one.
  `restore --all` to a time before the upgrade needs a pool with a key.
- A retained table whose spec was paused, by a recovery or a cancelled deletion, gets a new Table.
- A write-ahead log that is cut short cannot be told from one that a crash has left.

Below format level 3:
- A stream keeps shard ids without their creation time. So Flink's `LATEST` may replay old records,
  and the Kinesis adapter keeps old leases. To change that, pause the writes, and disable and enable
  the stream. Its readers then need the new ARN.

Up to 0.4.0:
- Only an administrator can restore the backups of a team's tables that were deleted before.
- If a table that had lost its last replica is put back to that time, its later Regions report
  `GivenUp` or `RegionSeparated` in place of `ReplicaMissing`.
- A cluster keeps its archive interval of 2 seconds. Its object store is not on record, so the
  supervisor checks the whole archive once. Do not move the archive meanwhile.
- A pool's restore from such an archive may lack the settings and revocations of its last second.
- Velero's copy of a Backup finds its backup by name only.

Up to 0.3.0:
- In a cluster, a table's first global or vector index may be wrong if it was added during writes.
  Every indexed table is checked and repaired right after the upgrade: see `stator check --status`.
- `stator verify` needs much memory for a directory of 0.3.0 that was killed after days of running.
  Start and stop the server on it first.

Up to 0.2.0:
- Until a compaction rewrites one of RocksDB's files, its index and filter are read whole, and
  ranges in it are read on the event loop.
- An encrypted table has a different secret in each directory, so moving a replica decrypts and
  encrypts every item.
- Start a `stator migrate run` of 0.2.0 again with this release before you `finish` it.

Up to 0.1.1:
- A restore that was unfinished begins again.
- An archive has no control records. A pool's restore brings back only tables with recovery or
  backups, with their last settings. That includes a deleted table with a backup and no recovery.
- An idle table's window ends at its last write. A table whose window ends over ten seconds before
  the latest is restored as of its own end, with a warning.
- 0.1.0 never enforced the `ResourcePolicy` of CreateTable, so it is dropped. Use PutResourcePolicy.
"""
