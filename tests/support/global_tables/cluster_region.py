"""A Region of three storage nodes, beside those of `virtual_regions.py`."""

from contextlib import asynccontextmanager

from stator_node.features.global_tables.replication.cluster import ClusterReplication
from support.global_tables.virtual_regions import Region, until
from support.small_cluster import SmallCluster


@asynccontextmanager
async def cluster_region(name, world):
    region = Region(name, world)
    async with SmallCluster(carrier=region.carry) as cluster:
        region.node = cluster
        await until(lambda: len(cluster.view.fresh()) == 3)
        region.control(cluster.tables, ClusterReplication(cluster.partition_calls))
        try:
            yield region
        finally:
            region.running[0].cancel()
