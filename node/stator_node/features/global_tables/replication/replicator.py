"""What runs beside the led partitions of global tables, in one process or on a storage node."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from stator_core.exposition import Family
from stator_core.model.replicas.time_to_live import setting_version
from stator_core.model.samples import Sample, series
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.feeds.consumer import Consumers
from stator_node.engine.feeds.sources import LedPartitions, Source
from stator_node.features.global_tables.replication import tombstone_sweep
from stator_node.features.global_tables.replication.applying import BatchApplier
from stator_node.features.global_tables.replication.copy_sending import CopyMeans
from stator_node.features.global_tables.replication.progress import Carrier, Progress
from stator_node.features.global_tables.replication.receiver import Deliver
from stator_node.features.global_tables.replication.sender import Sender
from stator_node.features.global_tables.strong.hosted_members import HostedMembers
from stator_node.interfaces import Clock


class Replicator:
    """Sends changes, applies other Regions' batches, and runs the members of strong tables."""

    def __init__(self, carrier: Carrier, deliver: Deliver, means: CopyMeans, clock: Clock) -> None:
        self._carrier = carrier
        self._means = means
        self._clock = clock
        self._senders: Consumers[Sender] = Consumers()
        self.applier = BatchApplier(clock)
        self.members = HostedMembers(carrier, deliver, clock)

    async def run(self, partitions: LedPartitions) -> None:
        """Follow these partitions and sweep their tombstones, until cancelled."""
        unwatch = partitions.watch(lambda it: it.replication, self._wake, outlasts_table=False)
        try:
            await periodic.restarting(tombstone_sweep.run, partitions.sources)
        finally:
            unwatch()
            self._senders.stop()
            self.members.tasks.cancel()

    def progress(self) -> list[Progress]:
        return [each.progress() for each in self._current()]

    def confirmed_at(self, partition_id: int, table: Table) -> float:
        """Return when all peers last confirmed the time to live. See `expiry_sweep.ConfirmedAt`."""
        assert table.replication is not None
        version, peers = setting_version(table), table.replication.peers
        senders = (self._senders.get(partition_id, each.consumer_name) for each in peers)
        return min(each.confirmed_at(version) if each else 0.0 for each in senders)

    def samples(self) -> Iterator[Sample]:
        """Yield ReplicationLatency, with a value for each batch delivered since the last call."""
        for each in self._current():
            if (point := each.untold) is not None:
                each.untold, table = None, each.source.table().name
                yield (
                    series("ReplicationLatency", TableName=table, ReceivingRegion=each.region),
                    point,
                )

    def families(self) -> Iterator[Family]:
        links: dict[tuple[str, str], tuple[float, float, int]] = {}
        for each in self._current():
            link, report = (each.source.table().name, each.region), each.progress()
            latency, lag, pending = links.get(link, (0.0, 0.0, 0))
            lag = max(lag, each.true_lag_seconds())
            links[link] = max(latency, each.latency), lag, pending + report.pending
        names = {
            "latency_seconds": "ReplicationLatency: how long the last change took to arrive",
            "lag_seconds": "age of the oldest change that a Region lacks",
            "pending": "PendingReplicationCount: changes that a Region lacks",
        }
        for column, (name, said) in enumerate(names.items()):
            samples = [
                ({"table": table, "receiving_region": region}, metrics[column])
                for (table, region), metrics in links.items()
            ]
            yield Family(f"stator_replication_{name}", "gauge", said, samples)
        yield from self.members.families()
        yield self.applier.family()

    def _current(self) -> list[Sender]:
        return [each for each in self._senders if each.is_current()]

    def _wake(self, source: Source) -> None:
        """Wake the senders and member of a led partition with changes or a new description."""
        replication = source.table().replication
        for peer in replication.peers if replication else ():
            make = partial(Sender, source, peer.region, self._carrier, self._clock, self._means)
            self._senders.wake(source, peer.consumer_name, make)
        self.members.wake(source)
