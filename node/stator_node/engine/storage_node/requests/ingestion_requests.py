"""Has a node take table files: registers the requests and the log entry of `ingestion/`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path

from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.ingestion.file_receiver import FileReceiver
from stator_node.engine.ingestion.file_sinks import RUNS, HandOver
from stator_node.engine.ingestion.ingest_entries import IngestEntries
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage.staged_files.kept_files import (
    FolderKeptFiles,
    KeptFiles,
    MemoryKeptFiles,
)
from stator_node.engine.storage_node.requests.node_requests import NodeRequests
from stator_node.engine.storage_node.requests.partition_requests import (
    PartitionRequests,
    RequestKinds,
)
from stator_node.pending import when_cancelled


def register(
    host: ReplicaHost,
    items: PartitionRequests,
    requests: NodeRequests,
    folder: Path | None,
    room_bytes: Callable[[], int],
    background: list[asyncio.Task[None]],
) -> HandOver:
    """Register them, and add their tasks to `background`. Raises OSError."""
    staging = host.snapshot_resources.walker.staging
    kept: KeptFiles = (
        MemoryKeptFiles(host.store)
        if folder is None
        else FolderKeptFiles(folder, is_sealed=staging.is_sealed)
    )
    entries = IngestEntries(host, staging, kept)
    receiver = FileReceiver(host, kept, room_bytes, entries.news.set)
    host.register(EntryKind.INGEST, entries.apply)
    writes = OperationCode.RUN_TICKET, OperationCode.RUN_INGEST
    items.register(RequestKinds(entries.requests_of, writes=writes))
    requests.register({OperationCode.RUN_STAGE: receiver.receive})
    requests.reported[RUNS] = lambda: 1
    background += host.loop.create_task(entries.run()), when_cancelled(receiver.stop)
    return receiver.hand_over
