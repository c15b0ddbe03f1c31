"""Decides when a damaged replica pauses to be rebuilt, and then requests its snapshot.

A rebuilding replica serves no items, and is at most a witness in Raft. So a pause while another
voter is missing would cost an election, and leave the partition with one copy of its items.

The promise: damaged items never cause such a pause. Votes and entries do not depend on them, so the
replica goes on as a follower until a majority of the voters, without it, say that they are whole.
It does not say so of itself while it asks, so of two that ask together at most one pauses.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from dataclasses import dataclass

import orjson

from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.host import Host
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.snapshot_parts import End, without_checksum
from stator_node.engine.replicas.snapshot_resources import ANSWER_SECONDS_MAX, SnapshotResources
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer, Links
from stator_node.pending import Pending, doubling_pauses

logger = logging.getLogger(__name__)

REQUEST_MILLISECONDS = 1_000
RESIGN_PAUSE_SECONDS = 0.25, 30.0  # the first and the longest


@dataclass(slots=True)
class _Waiting:
    task: asyncio.Task[None]
    pauses: Iterator[float]  # between resignations: two damaged replicas would only hold elections
    resign_at: float = 0.0


class DamagedReplicas:
    """The replicas of one pod that wait until their partitions can do without them."""

    def __init__(self, resources: SnapshotResources) -> None:
        self._resources, self._host = resources, resources.host
        self.waiting: dict[HostedReplica, _Waiting] = {}

    def add(self, hosted: HostedReplica, damage: Exception) -> None:
        """Leave the lead to a peer, which can read the items, and rebuild when that is safe."""
        if (waiting := self.waiting.get(hosted)) is None:
            task = periodic.start(self._rebuild, hosted)
            task.add_done_callback(lambda _: self.waiting.pop(hosted))
            pauses = doubling_pauses(*RESIGN_PAUSE_SECONDS)
            waiting = self.waiting[hosted] = _Waiting(task, pauses)
        self._resign(hosted, waiting)

    def stop(self) -> None:
        for waiting in self.waiting.values():
            waiting.task.cancel()

    def _resign(self, hosted: HostedReplica, waiting: _Waiting) -> None:
        now = self._host.loop.time()
        if hosted.raft.leads and len(hosted.configuration.voters) > 1 and now >= waiting.resign_at:
            waiting.resign_at = now + next(waiting.pauses)
            hosted.step_down()

    async def _rebuild(self, hosted: HostedReplica) -> None:
        host, raft, has_logged = self._host, hosted.raft, False
        while True:
            # A pause would leave the clients of its last writes without their outcome.
            hosted.commit.after_proposed((answered := asyncio.Event()).set)
            await answered.wait()
            hosted.asks_to_pause = True
            may_pause = await self._has_majority_without(hosted)
            hosted.asks_to_pause = False
            if hosted.raft is not raft or hosted.rebuilding or hosted.stopped or hosted.has_ended:
                return
            if may_pause:
                host.guard(hosted, host.rebuild, hosted)
                return
            if not has_logged:
                has_logged = True
                logger.warning(
                    "partition %d: the repair waits until the other replicas are a majority. Start "
                    "their nodes. If those are lost, restore the table, or stop this node and run "
                    "`stator recover`",
                    hosted.partition_id,
                )
            # At random, or two damaged replicas could refuse each other for ever.
            pause = REQUEST_MILLISECONDS + host.random_below(REQUEST_MILLISECONDS)
            await asyncio.sleep(pause / 1000)

    async def _has_majority_without(self, hosted: HostedReplica) -> bool:
        if hosted.state is None:
            return False
        voters = len(hosted.state.descriptor.voters)
        return 2 * await self._resources.whole_peers(hosted, hosted.log.applied) > voters


class SnapshotRequests:
    """Asks all peers of a rebuilding replica for a snapshot. Those that do not lead refuse."""

    def __init__(self, links: Links, peer_nodes: dict[int, dict[int, str]]) -> None:
        """`peer_nodes`: who has sent messages, by partition and replica; kept by the caller."""
        self._links = links
        self._peer_nodes = peer_nodes
        self._ask_at: dict[int, int] = {}  # partition: when to ask for its state again
        self._position_at: dict[int, int] = {}  # and for its leader's position

    def forget(self, partition_id: int) -> None:
        self._ask_at.pop(partition_id, None)
        self._position_at.pop(partition_id, None)

    def ask(self, hosted: HostedReplica, now: int) -> None:
        """Ask the peers if a request is due. `now` is in milliseconds."""
        partition_id = hosted.partition_id
        if now < self._ask_at.get(partition_id, 0):
            return
        self._ask_at[partition_id] = now + REQUEST_MILLISECONDS
        # Its state may be missing, or too old to name the leader. So nodes that have sent it
        # messages are asked too.
        asked = set(self._peer_nodes.get(partition_id, {}).values())
        if hosted.state is not None:
            asked |= {member.node_id for member in hosted.state.descriptor.replicas}
        asked.discard(self._links.hello.sender_id)
        has_files = {"has_files": True} if hosted.received is not None else {}
        body = orjson.dumps({"replica_id": hosted.replica_id} | has_files)
        seconds = REQUEST_MILLISECONDS / 1000
        for node_id in sorted(asked):
            self._links.request(node_id, partition_id, OperationCode.SEND_STATE, 0, body, seconds)

    def ask_for_position(self, host: Host, hosted: HostedReplica, now: int) -> None:
        """Ask how far a witness's leader has applied, if the witness gets no entries from it."""
        partition_id, leader = hosted.partition_id, hosted.witness.take_stalled_leader()
        node_id = self._peer_nodes.get(partition_id, {}).get(leader)
        if node_id is None or now < self._position_at.get(partition_id, 0):
            return
        self._position_at[partition_id] = now + REQUEST_MILLISECONDS

        def answered(pending: Pending[Answer]) -> None:
            if (answer := pending.result()).status is Status.RESULT:
                end = End.from_json(orjson.loads(without_checksum(answer.body)))
                host.guard(hosted, hosted.skip_log_to, leader, end.snapshot, end.timestamp)

        asked = OperationCode.SNAPSHOT_END, 0, b'{"at_least":0}', ANSWER_SECONDS_MAX
        self._links.request(node_id, partition_id, *asked).listen(answered)
