"""What a cache node tells Prometheus and CloudWatch."""

from stator_core.features.monitoring.cloudwatch.statistics import namespace_of, unit_of
from stator_node.features.cache.metrics import CacheMetrics
from support.cache.caching import CachedCluster, song
from support.monitoring.metrics_page import MetricsPage
from support.virtual_hosts import in_virtual_time


def sums(metrics):
    """Of the whole cache, by name."""
    found = [*metrics.samples()]
    assert {namespace_of(series) for series, _ in found} == {"AWS/DAX"}
    own = (("ClusterId", "orders"),)
    return {series.metric: point.total for series, point in found if series.dimensions == own}


@in_virtual_time
async def test_hits_and_misses_are_told_to_prometheus_and_once_under_daxs_names():
    async with CachedCluster(name="orders") as cluster:
        (cache,) = cluster.caches
        metrics = CacheMetrics(cache.node.contents, cache.counters, cluster.clock, "pod")
        for _ in range(3):
            await cache.get()
        await cache("Scan", TableName="Music")
        await cache(
            "TransactGetItems", TransactItems=[{"Get": {"TableName": "Music", "Key": song()}}]
        )

        page, first, second = MetricsPage(cache.role.families()), sums(metrics), sums(metrics)

        assert page.of("stator_cache_lookups_total", kind="item", result="hit") == 2
        assert page.of("stator_cache_lookups_total", cache="orders", result="miss") == 2
        assert page.of("stator_cache_bytes") == first["EstimatedDbSize"] == cache.entries.bytes > 0
        counted = {"ItemCacheHits": 2, "ItemCacheMisses": 1, "ScanCacheMisses": 1}
        counted |= {"GetItemRequestCount": 3, "TransactGetItemsCount": 1, "TotalRequestCount": 5}
        assert counted.items() <= first.items() and not counted.keys() & second.keys()
        assert unit_of("EstimatedDbSize") == unit_of("NetworkBytesIn") == "Bytes"
