"""Where the members of a strong table's log run in a cluster."""

import asyncio

from stator_node.features.global_tables.replication.cluster import ClusterReplication
from stator_node.features.global_tables.strong.hosted_member import HostedMember
from support.global_tables.virtual_regions import Region, in_regions, strongly_linked, until
from support.one_node import table_body
from support.small_cluster import QuietCluster
from support.table_bodies import index


@in_regions
async def test_a_global_index_gives_its_region_no_second_member(west, south, monkeypatch):
    """Two members would vote and acknowledge entries under one name."""
    run, hosts = HostedMember.run, set()

    def noted(member):
        if member.source.table().replication.region == "east":
            hosts.add(member.source.partition_id)
        return run(member)

    monkeypatch.setattr(HostedMember, "run", noted)
    east = Region("east", west.world)
    async with QuietCluster(carrier=east.carry) as cluster:
        east.node = cluster
        await until(lambda: len(cluster.view.fresh()) == 3)
        east.control(cluster.tables, ClusterReplication(cluster.partition_calls))
        indexed = table_body(GlobalSecondaryIndexes=[index("by-a", "a")])
        await strongly_linked(west, east, south, **indexed)
        await east.put("b", a="indexed")
        await asyncio.sleep(1)
        assert await east.held() == await west.held() == "ab"
        assert len(hosts) == 1
