"""A simulated pool whose volumes can be copied while it runs, and put back."""

from contextlib import contextmanager

from simulation.cluster_world import CONSOLE
from simulation.quorum_recovery.recovery_world import RecoveryWorld
from stator_core.problems import Cause
from stator_core.raft.settings import Settings
from stator_node.engine.storage_node.volume_watch import VolumeWatch

OTHERS = "s1", "s2", "c1"


class CopiedWorld(RecoveryWorld):
    def _boot_storage(self, node):
        product = super()._boot_storage(node)
        VolumeWatch(product)
        return product

    def copy(self, *names):
        return {name: self.world.nodes[name].disk.snapshot() for name in names}

    def put_back(self, copies):
        self.stop(*copies)
        for name, snapshot in copies.items():
            self.world.nodes[name].disk.put_back(snapshot)

    def restart_others(self):
        """As new pods, which remember nothing."""
        self.stop(*OTHERS)
        for name in OTHERS:
            self.world.nodes[name].lose_disk()
        self.start(*OTHERS)

    def rewound(self):
        running = [each for each in self.machines if each.running]
        return [it.name for it in running if Cause.VOLUME_REWOUND in it.product.host.problems]

    def replace_volumes(self, *names):
        for name in names:
            self.lose_volume(name)
        self.until(lambda: self.leader and not self.leader.leadership.why_away())
        membership = self.leader.supervisor.membership
        for node_id in sorted(membership.draining):  # Otherwise a zone may have no node to use.
            self.leader.node.loop.call_soon(membership.stay, node_id)
        self.until_whole()


@contextmanager
def copied_pool(seed=0, nodes=3, settings=None, **table):
    pool = CopiedWorld(seed, nodes, settings or Settings())
    try:
        pool.stop(CONSOLE)
        pool.calm_down()
        pool.create_table(**table)
        yield pool
    finally:
        pool.world.end()
