"""Notifies this pod's replicas of lost and new connections, and works out how current they are.

Quiet groups send no heartbeats, so the contact between two nodes stands in for them, in both
directions (`transport/contacts.py`). Invariants: a replica whose leader's node is out of contact is
awake, so that it can elect another. A leader sends a round after every new connection with a
follower's node, so that a follower which doubts learns again that it lacks nothing.

An unbroken connection may be congested, so a follower is current only up to its leader's latest
PING, which queues with the appends. After a broken connection or a late append, even a current
follower passes reads on, for as long as its group stays awake without writes.
"""

from __future__ import annotations

import logging
import math

from stator_core.raft.quorum import joint_reached
from stator_core.raft.state import LONG_AGO
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.transport.contacts import Contacts

logger = logging.getLogger(__name__)


class PeerContact:
    """One for each storage node."""

    def __init__(self, host: ReplicaHost, contacts: Contacts) -> None:
        self._host = host
        self.contacts = contacts
        contacts.on_lost, contacts.on_made = self._lost, self._made
        contacts.on_busy = self._busy

    def age_of(self, hosted: HostedReplica) -> int:
        """Return how many milliseconds ago a replica was last sure to have all committed writes.

        This also advances `hosted.current_at`, which spares the next reads this call.
        """
        now, raft = self._host.now(), hosted.raft
        self._note_currency(hosted, now)
        if raft.quiesced and not raft.leads and raft.current_at(now) < now:
            # It doubts, and its quiet leader may never send a round. A pre-vote provokes one.
            raft.stay_awake(now)
            self._host.keep_time(hosted)
        return now - hosted.current_at

    def _note_currency(self, hosted: HostedReplica, now: int) -> None:
        raft = hosted.raft
        if raft.lease_valid(now):
            sure_at = now
        elif raft.quiesced and hosted.is_closed:
            sure_at = LONG_AGO  # A neighbour may have taken it over without another word.
        elif raft.leads:
            configuration = raft.configuration
            contact_at = joint_reached(
                [self._contact_at(hosted, each, now) for each in configuration.voters],
                [self._contact_at(hosted, each, now) for each in configuration.voters_outgoing],
            )
            sure_at = min(raft.current_at(now), contact_at)
        else:
            sure_at = min(raft.current_at(now), self._contact_at(hosted, raft.leader, now))
        hosted.current_at = max(hosted.current_at, sure_at)

    def _contact_at(self, hosted: HostedReplica, replica_id: int, now: int) -> int:
        if replica_id == hosted.replica_id:
            return now
        seconds = self.contacts.confirmed_at(hosted.node_of(replica_id) or "")
        return int(seconds * 1000) if math.isfinite(seconds) else LONG_AGO

    def _busy(self, node_id: str) -> None:
        """Keep the leaders of the node's partitions while it works on a large item."""
        for hosted, replica_id in self._replicas_on(node_id):
            if hosted.raft.leads or hosted.raft.leader == replica_id:
                hosted.raft.expect_silence(self._host.now())

    def _lost(self, node_id: str, reason: str) -> None:
        """Wake the quiet groups that the node led, and have leaders probe its replicas."""
        host = self._host
        # When all of a cluster stops, every pod sees every other one go.
        level = logging.DEBUG if host.is_ending else logging.INFO
        logger.log(level, "no link to node %s: %s", node_id, reason)
        now = host.now()
        for hosted, replica_id in self._replicas_on(node_id):
            hosted.raft.disconnected(now, replica_id)
            if hosted.raft.leader == replica_id:
                self._doubt(hosted)
                hosted.raft.wake(now)
            host.process_soon(hosted)

    def _made(self, node_id: str, is_new: bool) -> None:
        """Have leaders update the node's replicas. Those that it leads doubt a new connection."""
        host = self._host
        now, can_call = host.now(), host.links.is_up(node_id)
        for hosted, replica_id in self._replicas_on(node_id):
            raft = hosted.raft
            if raft.leads and can_call:
                raft.connected(now, replica_id)
                if raft.quiesced:
                    raft.extend_lease(now)
                host.process_soon(hosted)
            elif raft.leader == replica_id and is_new:
                self._doubt(hosted)

    def _doubt(self, hosted: HostedReplica) -> None:
        self._note_currency(hosted, self._host.now())  # Keep what was certain until now.
        hosted.raft.doubt()

    def _replicas_on(self, node_id: str) -> list[tuple[HostedReplica, int]]:
        """Return the partitions that have a replica on that node too, with that replica's id."""
        return [
            (hosted, member.replica_id)
            for hosted in self._host.partitions.values()
            if hosted.state and (member := hosted.state.descriptor.replica_on(node_id))
        ]
