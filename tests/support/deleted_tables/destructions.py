"""The steps that destroy data, and the only functions that may take each. See `test_deletions.py`.

A step is a pattern for a name, a string, a keyword argument, or an attribute with its receiver.
A place is the end of a module's path, and then any of its functions; without them, all of it.
"""

from typing import NamedTuple


class Guarded(NamedTuple):
    step: str
    with_evidence: tuple[str, ...] = ()  # Each must have a parameter of a type of evidence.
    others: tuple[str, ...] = ()


GUARDED = {
    "table": Guarded(
        r"status=.*('DELETING'|DELETED).*|(\w*\.)?table_(deleting|dropped|deleted|purged)",
        (
            "evidence/tables table_dropped",
            "tables/states drop purge",
        ),
        (
            # These only propose it. `TableLifecycle.save` refuses what they return.
            *("tables/delete_table apply", "membership/membership _parted"),
            "membership/strong described",
            # A copy stands for a table that was deleted, and a source is kept without an end.
            "quorum_recovery/copies kept_copy replaced",
            # These go on with a deletion that the catalog or a partition has on record.
            *("model/tables/deleted", "tables/states _delete"),
            *("migrations/deleted_feeds changes", "migrations/half_deleted"),
            "cluster_client/catalog_copy as_deleted",  # for a view, which stores nothing
        ),
    ),
    "table's record": Guarded(
        r"\w*\.(save|remove)_deleted|\w*work\.(purge|remove_index)",
        (
            "tables/states purge",
            "supervisor/deleted_tables _destroy_partitions",
        ),
        (
            *("tables/states _step _delete resume", "table_work purge"),
            *("local/streams _trim", "timeline_maintenance save"),
            "job/living_tables refill",  # gives a kept table new indexes
        ),
    ),
    "recorded deletion": Guarded(  # An entry there becomes the evidence `DeletionRecorded`.
        r"\w*record\.gone|\w*\._?record_gone",
        ("supervisor/deleted_tables _destroy_partitions",),
        others=(
            "supervisor/supervisor __init__ _execute _facts _left_over record_gone",
            "supervisor/supervisor _note_index_gone",
            "supervisor/deleted_tables __init__",
            "job/living_tables refill",  # an index whose loss a person has confirmed
        ),
    ),
    "index": Guarded(
        r"'deletion begun'|(\w*\.)?(index_removed|without_index|with_new_indexes)",
        others=(
            *("model/tables/status", "tables/index_updates updated_indexes"),
            "table_work remove_index",
            "job/living_tables refill",  # to fill it again
            "templates/changes _at_rest",  # only to compare
        ),
    ),
    "request": Guarded(  # Stator must not pass for a client.
        r"'Delete(Table|Backup)'|\w*\.delete_(table|backup)"
        r"|(\w*\.)?(\w+_)?(deletion|purge)_requested",
        ("stator_operator/backups/reconcile drop_backup",),
        (
            # These answer, judge or count a request.
            *("tables/lifecycle", "jobs/table_backups operations _delete", "jobs/operations"),
            *("authorization/backups", "authorization/replicas", "authorization/tables"),
            *("authorization/copies", "monitoring/deleters"),
            *("strict/executor", "change_requests _said", "deleted_tables/operations _purge"),
            # These pass on a person's request.
            *("cli/backups/actions", "views/backups delete"),
            *("views/overview delete", "operator_api/backups delete_of"),
            "table_specs _delete_table",
            *("replica_changes receive_leave", "strong_tables _step"),
            "job/recovering _purge",  # at `--accept` and `--cancel`
            # This is a client, with a person's key, and removes only what it has named itself.
            "smoke_test/scratch _removals",
        ),
    ),
    "replica": Guarded(
        r"\w*\.(wipe|DESTROY_REPLICA)|destroyed=True",
        ("replicas/lifecycle destroy", "supervisor/actions delete destroy"),
        (
            # A committed split or merge has given its keys to another partition.
            *("replicas/lifecycle _tombstone_of end _wipe_merged_log", "log_store ended_record"),
            *("replica_requests handlers", "system_partition/epochs"),
        ),
    ),
    "order": Guarded(
        r"(\w*\.)?(supervisor_ordered|copy_accepted)",
        others=("replica_requests _destroy_replica", "source/seals _change"),
    ),
    "range of keys": Guarded(
        r"(\w*\.)?(delete_range|delete_owned|delete_held|delete_data)",
        others=(
            # The layers of the store.
            *("queued_store delete_range", "rocksdb _delete", "overwritten delete_range"),
            *("encryption/store delete_range", "replicas/owned_data"),
            # These follow a recorded deletion or a committed entry.
            *("local/table_work _delete_identifier close", "local/streams _delete_trimmed"),
            "replicas/applying _note_change_of_state _without_expiries forget",
            "replicas/lifecycle _clear_destroyed child_refused delete_data",
            # A leader's snapshot replaces the range.
            "snapshot_fetch _empty _take_over",
            "snapshots _begin_receiving _make_room chunk_received",
            "replicas/lifecycle _end_first_snapshot",
            # These hold no items.
            *("local/expiries _advance", "folder_copy load", "usage/history _remove_excess"),
        ),
    ),
    "backup": Guarded(
        r"\w*\.((remove|forget)_retained_point|drop_point)|\w*points\.remove",
        ("archive_manager drop_point", "table_backups drop"),
        (
            *("archive_manager release", "retained_points remove"),
            *("finding _check", "management/record remove_retained_point"),
        ),
    ),
    "object or volume": Guarded(
        r"\w*\.delete(_async)?",
        ("management/removal remove_objects", "pools/dropping drop_volume drop_pool"),
        (
            # The layers of the object store, and its empty claims and probes.
            *("obstore_buckets delete", "object_store/s3 _delete delete"),
            *("object_store/store delete", "confirmed_objects delete", "archive/problems delete"),
            *("management/removal _renew keep_up", "archive/probes"),
            # Kubernetes' objects that hold no data.
            *("backups/context delete", "backups/reconcile _scheduled_backup _prune"),
            *("caches/cluster_sync", "partitions/publishing", "pools/apply _carry_out _restart"),
            *("tables/change_handler _delete", "tables/writing _carry_out"),
            "tables/mirroring follow_deletion",
            # Other methods of that name.
            *("placement/planner _plan_tables", "supervisor/supervisor _execute"),
            *("tables/lifecycle _policy_deletion", "storage/write_batches"),
            *("accounts/operations", "migration/actions _forget", "cloudwatch/service"),
            *("console/items/bulk", "views/many_items", "triggers/dead_letter_operations"),
            *("operator_api/requests __init__", "operator_api/tables", "operator_api/triggers"),
            *("triggers/destinations", "triggers/operations"),
        ),
    ),
    "volume": Guarded(
        r"[dD]elete\((CLAIM|'(PersistentVolume\w*|StoragePool)')",
        ("pools/dropping drop_volume drop_pool",),
    ),
    "key or file": Guarded(
        r"(\w*\.)?(unlink|rmtree)|(os|\w*files)\.remove",
        ("encryption/key_sets remove", "quorum_recovery/directories _remove"),
        (
            *("key_files remove sweep", "key_sources/local_files _move"),
            # Temporary files, and those that can be made again.
            *("atomic_files", "folder_staging", "kept_files", "still_view", "worker_walks"),
            *("task_requests reader_of", "encryption/purge", "vectors/graph_files"),
            *("processes/in_memory", "processes/table_seeds"),
            "quorum_recovery/directories _put_back",
        ),
    ),
    "expiry": Guarded(r"by_service=(?!by_service$).*", ("expiry_sweep _expire",)),
}

# The kinds of evidence that another module than their own constructs.
MADE_ELSEWHERE = {"DeleteStray": "placement/tables clear_stray _clear_abandoned"}
