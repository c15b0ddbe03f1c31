"""Hands over a node's leads while its disk hangs or is slow, or its clock is wrong.

A transfer needs nothing from the old leader's disk. It is made only if a healthy peer can win the
election, so partitions keep their leaders when a majority has a problem. Raft has the other half of
the rule: such a node is slow to campaign (`Raft.set_reluctant`). A node whose disk is full also
hands over if a majority has room, because a leader cannot pause as a follower does.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from stator_core.engine.full_disk import Space
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.problems import Cause
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.peer_health import PeerHealth

LOOK_SECONDS = 0.05
# A transfer holds up the partition's writes for up to an election timeout. So each attempt that
# fails is followed by a longer pause, of at most this many election timeouts.
PAUSE_TIMEOUTS_MAX = 16


@dataclass(frozen=True, slots=True)
class _Attempts:
    """The transfers that were asked for in one term of one partition."""

    term: int
    count: int = 0
    next_at: int = 0  # milliseconds of Raft's clock


class UnfitLeader:
    """Runs as a task of the node, and sleeps while the node is well."""

    def __init__(self, host: ReplicaHost, peers: PeerHealth) -> None:
        self._host = host
        self._peers = peers
        self._attempts: dict[int, _Attempts] = {}  # by partition
        self._changed = asyncio.Event()
        host.problems.listen(self._changed.set)

    async def run(self) -> None:
        while True:
            self._changed.clear()
            while self._host.is_unfit or Cause.DISK_FULL in self._host.problems:
                led = [each for each in self._host.partitions.values() if self._must_go(each)]
                if led:
                    self._peers.ask()
                for hosted in led:
                    self._hand_over(hosted)
                await asyncio.sleep(LOOK_SECONDS)
            self._attempts.clear()
            await self._changed.wait()

    def _must_go(self, hosted: HostedReplica) -> bool:
        if not hosted.raft.leads:
            return False
        is_spared = (
            hosted.partition_id != SYSTEM_PARTITION and hosted.commit.space < self._host.space
        )
        return self._host.is_unfit or is_spared

    def _hand_over(self, hosted: HostedReplica) -> None:
        host, term = self._host, hosted.raft.term
        attempts = self._attempts.get(hosted.partition_id)
        if attempts is None or attempts.term != term:
            attempts = _Attempts(term)
        if host.now() < attempts.next_at or not (successors := self._successors(hosted)):
            return
        successor = successors[attempts.count % len(successors)]
        hosted.hand_over(lambda node_id: node_id == successor)
        pause = min(2 << attempts.count, PAUSE_TIMEOUTS_MAX) * host.settings.election_timeout
        self._attempts[hosted.partition_id] = _Attempts(
            term, attempts.count + 1, host.now() + pause
        )

    def _successors(self, hosted: HostedReplica) -> list[str]:
        """Return the nodes that could lead instead: none unless a majority can store a vote."""
        host, peers, raft = self._host, self._peers, hosted.raft
        voters = hosted.configuration.voters
        synced = {
            replica_id: node_id
            for replica_id in sorted(voters - {hosted.replica_id})
            if (node_id := hosted.node_of(replica_id)) is not None and peers.has_synced(node_id)
        }
        own_votes = 0 if Cause.DISK_HANGING in host.problems else 1
        if 2 * (len(synced) + own_votes) <= len(voters):
            return []
        able = [
            node_id
            for replica_id, node_id in synced.items()
            if peers.may_lead(node_id) and raft.is_keeping_up(replica_id)
            if host.is_unfit or peers.full.get(node_id, Space.AMPLE) < host.space
        ]
        # Each partition begins with another peer, so that the leads are spread over them.
        first = hosted.partition_id % len(able) if able else 0
        return able[first:] + able[:first]
