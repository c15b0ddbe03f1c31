"""A cache node's metrics: for Prometheus, and under DAX's names for CloudWatch (`AWS/DAX`)."""

from __future__ import annotations

import time
from collections.abc import Iterator

from stator_core.exposition import Family
from stator_core.features.cache.contents import Contents
from stator_core.model.samples import CLUSTER_ID, Point, Sample, events, series, value
from stator_node.features.cache.counters import Counters, Lookups
from stator_node.interfaces import Clock


class CacheMetrics:
    def __init__(self, contents: Contents, counters: Counters, clock: Clock, node: str) -> None:
        self._contents = contents
        self._counters = counters
        self._clock = clock
        self._node = node
        self._told: dict[str, int] = {}
        self._busy_at = clock.monotonic(), time.process_time()

    def families(self) -> Iterator[Family]:
        counters, entries = self._counters, self._contents.entries
        own = {"cache": self._contents.rules.name}
        lookups = [
            (own | {"kind": kind.lower(), "result": result}, count)
            for kind, each in self._lookups().items()
            for result, count in (("hit", each.hits), ("miss", each.misses))
        ]
        yield Family("stator_cache_lookups_total", "counter", "items and pages looked for", lookups)
        requests = [(own | {"operation": name}, it) for name, it in counters.requests.items()]
        said = "requests at the cache's ports that were allowed"
        yield Family("stator_cache_requests_total", "counter", said, requests)
        failures = [(own | {"cause": "caller"}, counters.errors)]
        failures.append((own | {"cause": "server"}, counters.faults))
        yield Family("stator_cache_failures_total", "counter", "those that failed", failures)
        said = "bytes that were dropped for room"
        evicted = [(own, entries.evicted_bytes)]
        yield Family("stator_cache_evicted_bytes_total", "counter", said, evicted)
        said = "leases that a leader did not give: reads of its partition were not kept"
        refused = [(own, counters.refused_leases)]
        yield Family("stator_cache_refused_leases_total", "counter", said, refused)
        for name, said, figure in (
            ("entries", "items and pages that are kept", len(entries)),
            ("bytes", "the memory that they take", entries.bytes),
            ("limit_bytes", "the most that they may take", entries.bytes_max),
            ("connections", "clients at the DAX port", counters.connections),
        ):
            yield Family(f"stator_cache_{name}", "gauge", said, [(own, figure)])

    def samples(self) -> Iterator[Sample]:
        """Yield what is new since the last call, for the cache and for this node."""
        cluster = {CLUSTER_ID: self._contents.rules.name}
        for metric, point in self._points():
            yield series(metric, **cluster), point
            yield series(metric, **cluster, NodeId=self._node), point

    def _points(self) -> Iterator[tuple[str, Point]]:
        totals, entries = self._totals(), self._contents.entries
        for metric, total in totals.items():
            if new := total - self._told.get(metric, 0):
                yield metric, value(new) if metric.startswith(("Net", "Evicted")) else events(new)
        self._told = totals
        yield "ClientConnections", value(self._counters.connections)
        yield "EstimatedDbSize", value(entries.bytes)
        yield "CacheMemoryUtilization", value(100 * entries.bytes / entries.bytes_max)
        (at, busy), self._busy_at = self._busy_at, (self._clock.monotonic(), time.process_time())
        if self._busy_at[0] > at:
            yield "CPUUtilization", value(100 * (self._busy_at[1] - busy) / (self._busy_at[0] - at))

    def _totals(self) -> dict[str, int]:
        counters = self._counters
        totals = {
            "TotalRequestCount": counters.requests.total(),
            "ErrorRequestCount": counters.errors,
            "FaultRequestCount": counters.faults,
            "FailedRequestCount": counters.errors + counters.faults,
            "ThrottledRequestCount": counters.throttled,
            "EvictedSize": self._contents.entries.evicted_bytes,
            "NetworkBytesIn": counters.bytes_in,
            "NetworkBytesOut": counters.bytes_out,
        }
        for kind, each in self._lookups().items():
            totals |= {f"{kind}CacheHits": each.hits, f"{kind}CacheMisses": each.misses}
        for name, count in counters.requests.items():
            if name.startswith("Transact"):
                totals[f"{name}Count"] = count
            elif name.endswith(("Item", "Query", "Scan")):
                totals[f"{name}RequestCount"] = count
        return totals

    def _lookups(self) -> dict[str, Lookups]:
        counters = self._counters
        return {"Item": counters.items, "Query": counters.queries, "Scan": counters.scans}
