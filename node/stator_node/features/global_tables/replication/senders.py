"""Runs the senders of one process, and reports their metrics."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from stator_core.exposition import Family
from stator_core.model.samples import Sample, series
from stator_node.engine.feeds.consumer import Consumers
from stator_node.engine.feeds.sources import Source
from stator_node.features.global_tables.replication.copy_sending import CopyMeans
from stator_node.features.global_tables.replication.progress import Carrier, Progress
from stator_node.features.global_tables.replication.sender import Sender
from stator_node.interfaces import Clock


class Senders:
    def __init__(self, carrier: Carrier, clock: Clock, means: CopyMeans) -> None:
        self._means = means
        self._carrier = carrier
        self._clock = clock
        self._running: Consumers[Sender] = Consumers()

    def wake(self, source: Source) -> None:
        """It is led here, and has changes or another description."""
        replication = source.table().replication
        for peer in replication.peers if replication else ():
            make = partial(Sender, source, peer.region, self._carrier, self._clock, self._means)
            self._running.wake(source, peer.consumer_name, make)

    def stop(self) -> None:
        self._running.stop()

    def progress(self) -> list[Progress]:
        return [each.progress() for each in self._current()]

    def samples(self) -> Iterator[Sample]:
        """ReplicationLatency: a value for each batch that has arrived since the last call."""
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
            lag = max(lag, report.lag_seconds)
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

    def _current(self) -> list[Sender]:
        return [each for each in self._running if each.is_current()]
