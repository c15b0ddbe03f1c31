"""Sets and clears the problem DiskHanging. `stator_core.engine.hanging_disk` has the rule."""

from __future__ import annotations

import asyncio

from stator_core.engine import hanging_disk
from stator_core.problems import Cause
from stator_node.engine.commit.sync_times import LOOK_SECONDS
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.peer_health import PeerHealth


async def run(host: ReplicaHost, peers: PeerHealth) -> None:
    """Watch the node's syncs for as long as it runs."""
    times = host.sync.times
    while True:
        await asyncio.sleep(LOOK_SECONDS)
        times.look()
        was_hanging = Cause.DISK_HANGING in host.problems
        if not was_hanging and times.waited_seconds < hanging_disk.LATE_SECONDS:
            continue
        peers.ask()
        syncs = hanging_disk.Syncs(
            times.waited_seconds, times.slowest_seconds, peers.sync_seconds(), len(peers.in_reach())
        )
        if hanging_disk.is_hanging(syncs, was_hanging=was_hanging):
            detail = f"A sync of the disk of node {host.node_id} has taken {syncs.slowest:.0f} s."
            host.problems.set(Cause.DISK_HANGING, detail)
            if not times.is_syncing:
                host.sync.probe(lambda: None)  # Only syncs can show that the disk is well again.
        else:
            host.problems.clear(Cause.DISK_HANGING)
