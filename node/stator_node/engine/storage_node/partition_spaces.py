"""Works out which writes each partition may take, from the free space of its voters' disks.

A partition takes writes for as long as a majority of its voters has room. A follower whose disk is
full pauses if a majority has more room, so that its node does not run out of space and end. The
system partition is small, and never pauses.
"""

from __future__ import annotations

from stator_core.engine.full_disk import Space, space_of_majority
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.peer_health import PeerHealth

ASK_SECONDS = 1.0  # between the questions by which nodes notify each other of a full disk
# A replica that has paused this long may lack more than an exhausted disk can take, so it waits for
# room even when it is needed. Nodes that filled up together know of each other by then.
FAR_BEHIND_SECONDS = 5.0
# Deletes give equal disks room one after another. The last follows for this long, because once it
# has paused it would never get the deletes that make its own room.
FOLLOW_SECONDS = 1.0


class PartitionSpaces:
    """Driven by `storage/space_watch.py`. It costs nothing while no disk is full."""

    def __init__(self, host: ReplicaHost, peers: PeerHealth) -> None:
        self._host = host
        self._peers = peers
        self._was_any_full = False
        self._still_since: dict[int, float] = {}  # by partition
        self._follows_until: dict[int, float] = {}  # likewise
        peers.on_space_changed = self._update

    def measured(self, space: Space) -> None:
        """Take a new measurement of this node's disk."""
        has_changed, self._host.space = space is not self._host.space, space
        if has_changed or space is not Space.AMPLE:
            self._peers.ask(0.0 if has_changed else ASK_SECONDS)
        elif self._peers.full:
            self._peers.ask(ASK_SECONDS, only=self._peers.full)
        self._update()

    def shorten_logs(self) -> None:
        """Compact all logs, whose second copy of recent writes a full disk has no room for."""
        for hosted in tuple(self._host.partitions.values()):
            if hosted.state is not None and not hosted.rebuilding:
                self._host.guard(hosted, hosted.applying.shorten_log)

    def _update(self) -> None:
        is_peer_full = any(map(self._host.links.is_up, self._peers.full))
        is_any_full = is_peer_full or self._host.space is not Space.AMPLE
        if is_any_full or self._was_any_full:
            for hosted in self._host.partitions.values():
                if hosted.partition_id != SYSTEM_PARTITION:
                    self._update_one(hosted)
        self._was_any_full = is_any_full

    def _update_one(self, hosted: HostedReplica) -> None:
        own, voters = self._host.space, hosted.configuration.voters
        others = [
            self._peers.full.get(node_id, Space.AMPLE)
            for replica_id in voters - {hosted.replica_id}
            if (node_id := hosted.node_of(replica_id)) and self._host.links.is_up(node_id)
        ]
        hosted.commit.space = space_of_majority([own, *others], len(voters))
        now = self._host.clock.monotonic()
        is_spared = own > hosted.commit.space  # The others are a majority, and have more room.
        if own is Space.FULL and not is_spared:
            self._follows_until[hosted.partition_id] = now + FOLLOW_SECONDS
        elif own is Space.FULL and now < self._follows_until.get(hosted.partition_id, now):
            is_spared = False
        else:
            self._follows_until.pop(hosted.partition_id, None)
        is_far_behind = now - self._still_since.get(hosted.partition_id, now) > FAR_BEHIND_SECONDS
        lacks_room = not hosted.raft.leads and (
            is_spared or (is_far_behind and own is Space.EXHAUSTED)
        )
        if lacks_room:
            self._still_since.setdefault(hosted.partition_id, now)
        else:
            self._still_since.pop(hosted.partition_id, None)
        if lacks_room and not hosted.lacks_room:
            hosted.raft.doubt()  # From now on it drops its leader's messages.
        elif hosted.lacks_room and not lacks_room:
            hosted.raft.stay_awake(self._host.now())
            self._host.keep_time(hosted)
        hosted.lacks_room = lacks_room
