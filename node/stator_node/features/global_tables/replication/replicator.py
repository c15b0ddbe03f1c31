"""What runs beside the led partitions of global tables, in one process or on a storage node."""

from __future__ import annotations

from collections.abc import Iterable

from stator_core.exposition import Family
from stator_node.engine.feeds.sources import LedPartitions, Source
from stator_node.features.global_tables.replication import tombstone_sweep
from stator_node.features.global_tables.replication.applying import BatchApplier
from stator_node.features.global_tables.replication.copy_sending import CopyMeans
from stator_node.features.global_tables.replication.progress import Carrier
from stator_node.features.global_tables.replication.receiver import Deliver
from stator_node.features.global_tables.replication.senders import Senders
from stator_node.features.global_tables.strong.hosted_members import HostedMembers
from stator_node.interfaces import Clock


class Replicator:
    """Sends changes, applies other Regions' batches, and runs the members of strong tables."""

    def __init__(self, carrier: Carrier, deliver: Deliver, means: CopyMeans, clock: Clock) -> None:
        self.senders = Senders(carrier, clock, means)
        self.applier = BatchApplier(clock)
        self.members = HostedMembers(carrier, deliver, clock)

    async def run(self, partitions: LedPartitions) -> None:
        """Follow these partitions and sweep their tombstones, until cancelled."""
        unwatch = partitions.watch(lambda it: it.replication, self._wake, outlasts_table=False)
        try:
            await tombstone_sweep.run(partitions.sources)
        finally:
            unwatch()
            self.senders.stop()
            self.members.tasks.cancel()

    def families(self) -> Iterable[Family]:
        return *self.senders.families(), *self.members.families(), self.applier.family()

    def _wake(self, source: Source) -> None:
        self.senders.wake(source)
        self.members.wake(source)
