"""Handles requests that create, seal, scrub, rebuild and destroy replicas, and snapshots.

The supervisor and peers send them. Creation and destruction are answered once they are durable.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial

import orjson

from stator_core.engine.full_disk import Space
from stator_core.engine.partitions import state as partition_state
from stator_core.model.evidence.replicas import supervisor_ordered
from stator_core.model.formats.entry_format import EntryKind
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.replicas.scrub_comparison import WHOLE, WITHOUT_MINUTES
from stator_node.engine.replicas.snapshot_fetch import KEEP_AFTERWARDS_SECONDS
from stator_node.engine.replicas.snapshot_parts import Offer
from stator_node.engine.replicas.snapshot_transfer import (
    ALL_HERE,
    CHUNK_SECONDS_MAX,
    ChunkRefused,
    decode_chunk,
)
from stator_node.engine.storage_node.requests.control_requests import OK, Handler, led
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.interfaces import StorageDamaged

UNSYNCED_CHUNK_BYTES_MAX = 4 * 1024 * 1024
ANSWER_SECONDS_MAX = CHUNK_SECONDS_MAX / 2  # the longest that the byte limit delays an answer


def handlers(host: ReplicaHost) -> dict[int, Handler]:
    """For `NodeRequests.register`."""
    source = host.snapshots.source
    return {
        OperationCode.SNAPSHOT_CHUNK: _Chunks(host).receive,
        OperationCode.OFFER_SNAPSHOT: partial(_offer_snapshot, host),
        OperationCode.SNAPSHOT_FILE: source.file_asked,
        OperationCode.SNAPSHOT_END: source.end_asked,
        OperationCode.SNAPSHOT_LOG: source.log_asked,
        OperationCode.KEEP_LOG: partial(_keep_log, host),
        OperationCode.FILE_CHUNK: host.snapshot_resources.files.chunk_asked,
        OperationCode.CREATE_PARTITION: partial(_create_partition, host),
        OperationCode.DESTROY_REPLICA: partial(_destroy_replica, host),
        OperationCode.SEAL: partial(_seal, host),
        OperationCode.SCRUB: partial(_scrub, host),
        OperationCode.REBUILD: partial(_rebuild, host),
        OperationCode.SEND_STATE: partial(_send_state, host),
    }


def _create_partition(host: ReplicaHost, request: Request) -> None:
    state = partition_state.from_json(request.body)
    if secret := orjson.loads(request.body).get("secret", ""):
        _refuse_if_overdue(host)  # The event loop waits for the sync of the key file.
        host.adopt_secret(state, secret)
    host.lifecycle.create(state, lambda: request.answer(Status.RESULT, OK))


def _destroy_replica(host: ReplicaHost, request: Request) -> None:
    members = orjson.loads(request.body)
    replica_id, hosted = members["replica_id"], host.partitions.get(request.partition_id)
    gone = members.get("identifier")  # of a table or index of which nothing is to stay
    if gone is not None and hosted is not None and hosted.state is not None:
        if hosted.state.descriptor.table_identifier != gone:
            raise ValueError(f"it is of {hosted.state.descriptor.table_name}")
    evidence = supervisor_ordered(
        request.partition_id,
        replica_id,
        only_if_empty=members.get("only_if_empty", False),
        is_empty=hosted is None or hosted.state is None,
    )
    if evidence is None:
        raise ValueError("the replica is no longer empty")
    host.lifecycle.destroy(evidence, lambda: request.answer(Status.RESULT, OK))


def _seal(host: ReplicaHost, request: Request) -> None:
    """Seal a table. A write that it has proposed may still commit, but is not acknowledged."""
    identifier, revision = map(int, orjson.loads(request.body))
    seals = host.seals
    unsealed = [each for each in _replicas_of(host, identifier) if not seals.holds(each.state)]
    seals.seal(identifier, revision, lambda: request.answer(Status.RESULT, OK))
    for hosted in unsealed:
        if seals.holds(hosted.state) and not hosted.stopped:
            host.guard(hosted, hosted.step_down)
            host.process_now(hosted)
            hosted.commit.stand_still()


def lift_seals(host: ReplicaHost, gone: Iterable[int]) -> None:
    """Forget the seals of tables that are gone, once their replicas here are."""
    for identifier in host.seals.revisions.keys() & gone:
        if not _replicas_of(host, identifier):
            host.seals.lift(identifier)


def _replicas_of(host: ReplicaHost, identifier: int) -> list[HostedReplica]:
    return [
        hosted
        for hosted in host.partitions.values()
        if hosted.state is not None and hosted.state.descriptor.table_identifier == identifier
    ]


def _scrub(host: ReplicaHost, request: Request) -> None:
    """Have every replica take a digest of what it holds, at one index."""
    body = WITHOUT_MINUTES if request.body == WITHOUT_MINUTES else WHOLE
    led(host, request).propose_change(EntryKind.SCRUB, body)
    request.answer(Status.RESULT, OK)


def _rebuild(host: ReplicaHost, request: Request) -> None:
    """Rebuild the replica here from its peers, because a scrub found that it differs.

    A request that names the scrub's index is ignored once the replica no longer has that digest.
    """
    hosted, index = host.partitions[request.partition_id], orjson.loads(request.body).get("index")
    if index is None or (hosted.scrubbed is not None and hosted.scrubbed.index == index):
        damage = StorageDamaged(f"partition {request.partition_id} differs from its other replicas")
        host.guard(hosted, hosted.step_down)
        host.process_now(hosted)  # A paused replica would no longer tell its successor.
        hosted.commit.after_proposed(partial(host.repair, hosted, damage, at_once=True))
    request.answer(Status.RESULT, OK)


def _send_state(host: ReplicaHost, request: Request) -> None:
    """Send a snapshot to a replica that has lost its state."""
    members = orjson.loads(request.body)
    replica_id, hosted = members["replica_id"], led(host, request)
    hosted.applying.keep_log_for_other_voters(replica_id, KEEP_AFTERWARDS_SECONDS)
    message = hosted.snapshot_message(replica_id)
    if message is None or hosted.node_of(replica_id) is None:
        raise ValueError(f"replica {replica_id} gets no state from here")
    host.snapshots.send(hosted, message, is_rebuilding=True, has_files="has_files" in members)
    request.answer(Status.RESULT, OK)


def _offer_snapshot(host: ReplicaHost, request: Request) -> None:
    _refuse_if_overdue(host)
    offer = Offer.from_json(orjson.loads(request.body))
    applied = host.snapshots.offered(request.partition_id, offer)
    request.answer(Status.RESULT, orjson.dumps({"applied": applied}))


def _keep_log(host: ReplicaHost, request: Request) -> None:
    """Keep the log entries that a peer needs after the snapshot that it fetches as files."""
    members = orjson.loads(request.body)
    if members["has_ended"]:
        host.snapshots.source.forget(request.partition_id, members["replica_id"])
    kept = members["replica_id"], int(members["since"]), float(members["seconds"])
    host.partitions[request.partition_id].applying.keep_log(*kept)
    request.answer(Status.RESULT, OK)


def _refuse_if_overdue(host: ReplicaHost) -> None:
    if host.sync.times.is_overdue:
        raise ChunkRefused("a sync of this node's disk is overdue")


class _Chunks:
    """The chunks of all snapshots that arrive here."""

    def __init__(self, host: ReplicaHost) -> None:
        self._host = host
        self._unsynced_chunk_bytes = 0

    def receive(self, request: Request) -> None:
        """Store a chunk. Some answers wait for a sync, so that no sender outruns this disk."""
        host, chunk = self._host, decode_chunk(request.body)
        _refuse_if_overdue(host)
        # The first chunk may delete what the replica held, which may be what fills the disk.
        if host.space is Space.EXHAUSTED and chunk.sequence > 0:
            raise ChunkRefused("this node's disk is full")
        wanted = host.snapshots.chunk_received(request.partition_id, chunk)
        answer: Callable[[], object]
        answer = partial(request.answer, Status.RESULT, OK if wanted else ALL_HERE)
        if seconds := min(
            host.snapshot_resources.limit.charge(len(request.body)), ANSWER_SECONDS_MAX
        ):
            answer = partial(host.loop.call_at, host.loop.time() + seconds, answer)
        self._unsynced_chunk_bytes += len(request.body)
        if self._unsynced_chunk_bytes <= UNSYNCED_CHUNK_BYTES_MAX:
            answer()
            return

        def durable() -> None:
            self._unsynced_chunk_bytes = 0
            answer()

        self._host.sync.append((), durable)
