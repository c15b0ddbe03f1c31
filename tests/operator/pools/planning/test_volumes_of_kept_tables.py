"""By a real supervisor's report, a kept table holds its volumes back as a living one does."""

import asyncio
from dataclasses import replace

import pytest

from real_supervisor import NOON, RealSupervisor
from samples.sample_pool import a_pool
from stator_operator.pools.evidence import lack_of_copies, lack_of_majority
from stator_operator.pools.observation import ObservedClaim
from stator_operator.pools.reading import observed_pool
from support.deleted_tables.kept_tables import KeepingCluster
from support.deleted_tables.own_keys import lose_key, with_own_key
from support.small_cluster import CLUSTER
from support.virtual_hosts import run

pytestmark = pytest.mark.long
INDEXED = {
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "again",
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}


async def obstacles(cluster, node_id):
    """Return why the node's volume must stay if it may be sound, and why if it is damaged."""
    await asyncio.sleep(8)
    facts = await RealSupervisor(cluster, archive=False).ask(None, "GET", "/v1/pool")
    facts["nodes"] = [each | {"pod": each["node_id"]} for each in facts["nodes"]]
    seen = observed_pool(replace(a_pool(), cluster_id=CLUSTER), [], facts, 0, NOON)
    claim = ObservedClaim(f"data-{node_id}", "", "1Gi")
    return lack_of_copies(claim, seen), lack_of_majority(claim, seen)


@pytest.mark.parametrize("nodes_without_key", [0, 1, 3])
def test_a_kept_table_keeps_its_copies_and_its_majority_until_it_is_purged(nodes_without_key):
    async def story():
        async with with_own_key(KeepingCluster) as (cluster, sealed):
            await cluster.delete()
            await lose_key(sealed, cluster.pods[:nodes_without_key])
            for pod in cluster.pods:
                await pod.keys.round()

            await cluster.pods[2].kill()
            if_sound, if_damaged = await obstacles(cluster, "n2")
            assert if_sound and not if_damaged

            await cluster.pods[1].kill()
            for why in await obstacles(cluster, "n2"):
                assert "kubectl stator purge Music" in why

            await cluster.pods[1].start()  # The control store needs a majority.
            await asyncio.sleep(8)
            cluster.purge()
            await asyncio.sleep(1)
            await cluster.pods[1].kill()
            left = 1 if nodes_without_key else 2  # the system partition, and a readable stream
            if_sound, if_damaged = await obstacles(cluster, "n2")
            assert f"holds {left} replicas" in if_sound
            assert "kubectl stator purge" not in if_sound + if_damaged

    run(story())


@pytest.mark.parametrize("part", ["items", "index"])
def test_any_silent_volume_may_have_the_part_of_a_kept_table_that_nobody_reports(part):
    async def story():
        async with KeepingCluster(nodes=6) as cluster:
            await cluster.create_table(**INDEXED)
            table = cluster.catalog.tables["Music"]
            await cluster.delete()
            identifier = (table if part == "items" else table.global_indexes[0]).identifier
            holders = {each.node_id for each in cluster.view.replicas_of(identifier)}
            for pod in cluster.pods:
                if pod.node_id in holders:
                    await pod.kill()
            for node_id in holders:  # as for a supervisor that has taken over since
                cluster.view.leave(node_id)
            cluster.view.meet(cluster.supervisor.membership.members)

            assert all(await obstacles(cluster, min(holders)))

    run(story())
