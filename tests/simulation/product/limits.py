"""Small values for the product's limits, so that a hundred items take a large table's paths."""

import contextlib
import pkgutil
from dataclasses import replace

import pytest

from simulation.product.client import RESENT
from stator_core.clock import stamp_at
from stator_node.api.invocations import with_invocation
from stator_node.engine.feeds.portions import Limit

# Members of Raft's `Settings` and of the planner's `Configuration`, names of `CONSTANTS`, and the
# speeds of the simulated world. Those of one line are set together.
LIMITS = (
    {
        "log_entries_kept": (0, 3),
        "compact_every": (1, 7),
        "absent_peer_bytes_kept": (0,),
        "log_bytes_kept": (0,),
    },
    {"append_bytes_max": (1, 700), "inflight_messages_max": (1, 3)},
    {"apply_bytes_max": (1, 3_000), "tail_bytes_max": (0, 2_000)},
    {"quiesce_after": (300, 1_000), "busy_groups": (1, 50)},
    {"snapshot_chunk_bytes": (3_001, 20_000)},
    {"snapshot_files_from_bytes": (0,), "snapshot_file_bytes": (5_000, 1 << 20)},
    {"split_bytes": (5_000, 30_000), "partitions_per_table_max": (2, 4)},
    {"merge_rest_seconds": (3.0,)},
    {"caught_up_entries": (5, 20), "moves_per_node_max": (1, 4)},
    {"files_from_bytes": (0,), "run_bytes": (4_000, 1 << 20)},
    {"feed_batch_entries": (3, 7)},
    {"slice_bytes": (5_000,), "segment_bytes": (2_000, 9_000)},
    {"part_bytes": (700, 3_000)},
    {"base_weight": (5_000, 30_000)},
    {"archive_interval": (1, 2, 5)},
    {"job_step_bytes": (3_000,), "export_file_bytes": (3_000,)},
    {"scrub_seconds": (2, 5)},
    {"backfill_seconds": (6,)},
    {"sync_seconds": (0.004, 0.015)},
    {"store_seconds": (0.05, 0.15)},
    {"region_seconds": (0.1, 0.2)},
    {"undivided_bytes": (1, 3_000), "step_bytes": (500, 4_000), "entries_at_once": (0,)},
    {"step_entries": (2, 7)},
    {"group_bytes": (1, 2_000)},
    {"round_bytes": (2_000, 9_000)},
    {"roll_stamps": (stamp_at(12_000),)},
    {"vector_changes": (2, 9)},
    {"large_pool_replicas": (0,), "reports_per_second": (1, 4)},
    {"pod_log_bytes_max": (2_000, 50_000), "pod_tail_bytes_max": (0, 5_000)},
    {"link_streams": (1, 3, 256), "stream_sweep_seconds": (0.3, 3.0)},
    {"kept_seconds": (0, 0, 6, 30)},  # for which deleted tables are kept, instead of a day
)
ALWAYS = {"key_wait_seconds": 0}  # A start would wait in real time, so it fails and is repeated.
ALWAYS |= {"bucket_items": 1}  # so that scrubs remember small partitions too
ENGINE, FEATURES = "stator_node.engine", "stator_node.features"
# What each name sets. A module that imports a constant by its name must be listed too.
CONSTANTS = {
    "key_wait_seconds": [f"{FEATURES}.encryption.encrypted_folder.START_SECONDS"],
    "bucket_items": [f"{ENGINE}.replicas.scrub_sums.memories.BUCKET_ITEMS_MIN"],
    "files_from_bytes": [f"{ENGINE}.ingestion.file_sinks.TABLE_BYTES_MIN"],
    "run_bytes": [f"{ENGINE}.ingestion.file_sinks.RUN_BYTES"],
    "feed_batch_entries": [
        f"{ENGINE}.feeds.consumer.BatchConsumer.limit",
        f"{ENGINE}.feeds.index_feeder.IndexConsumer.limit",
        f"{ENGINE}.feeds.local_index_filling.LocalIndexFilling.limit",
        f"{FEATURES}.global_tables.replication.sender.Sender.limit",
    ],
    "slice_bytes": [f"{FEATURES}.backups.archive.writing.slices.OBJECT_BYTES"],
    "segment_bytes": [f"{FEATURES}.backups.archive.writing.archiver.SEGMENT_BYTES"],
    "part_bytes": [f"{FEATURES}.backups.archive.writing.archiver.PART_BYTES"],
    "base_weight": ["stator_core.features.backups.archive.schedule.BASE_WEIGHT_MIN"],
    "job_step_bytes": [f"{FEATURES}.backups.jobs.tasks.STEP_BYTES"],
    "export_file_bytes": [f"{FEATURES}.backups.jobs.transfer.export_task.FILE_BYTES"],
    "undivided_bytes": [
        f"{ENGINE}.operations.write_portions.UNDIVIDED_BYTES",
        f"{ENGINE}.operations.statements.UNDIVIDED_BYTES",
        f"{ENGINE}.transactions.coordinator.UNDIVIDED_BYTES",
    ],
    "step_bytes": [
        f"{ENGINE}.commit.request_steps.portions.__defaults__",
        f"{ENGINE}.operations.write_portions.PORTION_BYTES",
        f"{ENGINE}.operations.items.STEP_BYTES",
        f"{ENGINE}.operations.statements.STEP_BYTES",
        f"{ENGINE}.transactions.coordinator.ROUND_BYTES",
        f"{ENGINE}.transactions.participant.STEP_BYTES",
    ],
    "entries_at_once": [f"{ENGINE}.transactions.index_preparation.ENTRIES_AT_ONCE_MAX"],
    "step_entries": [
        f"{ENGINE}.commit.item_executor.SLICE_ENTRIES",
        f"{ENGINE}.commit.item_executor.STEP_ENTRIES",
        f"{ENGINE}.feeds.expiry_filling.SLICE_ENTRIES",
        f"{ENGINE}.feeds.expiry_sweep.SLICE_ENTRIES",
        f"{ENGINE}.feeds.index_feeder.REQUEST_ENTRIES_MAX",
        f"{FEATURES}.checks.checker.FIRST_LIMIT",
    ],
    "group_bytes": [
        f"{ENGINE}.commit.group_commit.COLLECTED_BYTES_MAX",
        f"{ENGINE}.commit.raft_commit.GROUP_BYTES_MAX",
    ],
    "round_bytes": [
        f"{ENGINE}.feeds.index_rounds.PORTION_BYTES",
        f"{ENGINE}.feeds.index_rounds.ROUND_BYTES",
        f"{ENGINE}.replicas.snapshot_source.LOG_BYTES_MAX",
    ],
    "link_streams": [f"{ENGINE}.transport.compression.STREAMS_MAX"],
    "stream_sweep_seconds": [f"{ENGINE}.transport.connection.SWEEP_SECONDS"],
    "roll_stamps": ["stator_core.model.feeds.stream_shards.ROLL_STAMPS"],
    "vector_changes": [f"{FEATURES}.vectors.loaded_range.CHANGES_MAX"],
    "large_pool_replicas": [
        f"{ENGINE}.supervisor.supervisor.CALM_REPLICAS_MIN",
        f"{ENGINE}.supervisor.supervisor.PLAN_IN_THREAD_REPLICAS",
    ],
    "backlog_seconds": [
        "stator_core.features.global_tables.membership.repair_rounds.BACKLOG_SECONDS_MAX"
    ],
    "reports_per_second": [f"{ENGINE}.cluster_client.view.REPORTS_PER_SECOND"],
}


def _in_the_form_of(usual, value):
    if isinstance(usual, Limit):
        return Limit(value, usual.size)
    return (value,) if isinstance(usual, tuple) else value


def _as_the_stream_would(caller, sent):
    caller = with_invocation(caller, sent.removesuffix(RESENT.encode()))
    return replace(caller, is_resent=True) if sent.endswith(RESENT.encode()) else caller


@contextlib.contextmanager
def in_force(limits):
    """Set the product's constants for one run. All modules are imported before any is changed."""
    wanted = {
        target: _in_the_form_of(pkgutil.resolve_name(target), value)
        for name, value in (ALWAYS | limits).items()
        for target in CONSTANTS.get(name, ())
    }
    with pytest.MonkeyPatch.context() as constants:
        for target, value in wanted.items():
            constants.setattr(target, value)
        constants.setattr("stator_node.api.http.request.with_invocation", _as_the_stream_would)
        yield
