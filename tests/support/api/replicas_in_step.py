"""Waits until eventual reads and global indexes of `stator local --zones 3` show every write.

So a test that writes and then reads asserts the same on three zones as in one process. The storage
processes are asked for their reports; the server runs as it does for anybody.
"""

from __future__ import annotations

import threading
import time
from pathlib import Path

from cluster.frames import FramePeer
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.processes import cluster_file
from support.blackbox import Connection, wait_for

READS = ("GetItem", "BatchGetItem", "Query", "Scan", "ExecuteStatement", "BatchExecuteStatement")
READS += ("GetRecords", "SearchVectors")
IDLE_SECONDS_MAX = 3.0  # a node drops a connection that is silent for ten


class ReplicasInStep:
    def __init__(self, data: Path) -> None:
        self._cluster = cluster_file.read(data / "control")
        self._lock = threading.Lock()
        self._ends: dict[int, int] | None = None  # what the last look returned
        self._connect()

    def _connect(self) -> None:
        self._peers = [FramePeer(self._cluster, place) for place in self._cluster.nodes.values()]
        self._used_at = time.monotonic()

    def close(self) -> None:
        for peer in self._peers:
            peer.__exit__()

    def before_reads_of(self, client) -> None:
        """`client`: boto3's, or a `Connection`."""
        if not isinstance(client, Connection):
            client.meta.events.register(
                "before-parameter-build",
                lambda model, params, **_: self._before(model.name, params),
            )
            return
        call = client.call

        def waiting_call(operation, body, **headers):
            self._before(operation, body)
            return call(operation, body, **headers)

        client.call = waiting_call

    def _before(self, operation: str, body: object) -> None:
        is_strong = isinstance(body, dict) and body.get("ConsistentRead") is True
        if operation in READS and not is_strong:
            with self._lock:
                wait_for(lambda: self._are_in_step() or None, "replicas in step")

    def _are_in_step(self) -> bool:
        """It takes two looks: an index may get entries just after its replicas were looked at.

        The last look counts as the first of them if no log has grown since.
        """
        before, self._ends = self._ends, self._look()
        if self._ends not in (None, before):
            self._ends = self._look()
        return self._ends is not None

    def _look(self) -> dict[int, int] | None:
        """Where each partition's log ends, or None while a replica or an index is behind."""
        if time.monotonic() - self._used_at > IDLE_SECONDS_MAX:
            self.close()
            self._connect()
        self._used_at = time.monotonic()
        for peer in self._peers:
            peer.send(OperationCode.REPORT, None)  # Whole: in a delta, figures may be late.
        held = [
            (said["descriptor"]["partition_id"], said)
            for peer in self._peers
            for said in peer.answer().body["partitions"]
        ]
        last = {partition_id: said["last"] for partition_id, said in held if said["leads"]}
        are_in_step = all(
            said["applied"] >= last.get(partition_id, 0)
            and not any(lag["records"] for lag in said.get("index_lags", {}).values())
            for partition_id, said in held
        )
        return last if are_in_step else None
