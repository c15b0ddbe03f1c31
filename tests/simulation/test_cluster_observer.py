"""The observer takes a replica for destroyed only when a power cut cannot bring it back."""

from random import Random

import pytest

from simulation.cluster_observer import ClusterObserver, ObservedDisk
from simulation.machines.disk import SimulatedDisk
from simulation.promise import PromiseBroken
from stator_core.raft.membership import Configuration
from stator_node.engine.storage.log_store import ReplicaRecord, replica_operation

TOMBSTONE = replica_operation(2, ReplicaRecord(3, None, Configuration(), destroyed=True))
ALIVE = replica_operation(2, ReplicaRecord(3, None, Configuration()))


@pytest.mark.parametrize("syncs", ["before a restart", "after a restart", "never"])
def test_a_destroyed_replica_may_act_again_only_if_its_tombstone_was_lost(syncs):
    disk, observer = SimulatedDisk(Random(1)), ClusterObserver()
    observed = ObservedDisk(disk, observer)
    observed.write([ALIVE], sync=True)
    observed.write([TOMBSTONE], sync=syncs == "before a restart")
    if syncs == "never":
        disk.keep_batches(0)
    ObservedDisk(disk, observer).sync()

    if syncs == "never":
        observer.saw("term", 2, 3, term=2)
    else:
        with pytest.raises(PromiseBroken, match="forgotten replica 3 acts"):
            observer.saw("term", 2, 3, term=2)
