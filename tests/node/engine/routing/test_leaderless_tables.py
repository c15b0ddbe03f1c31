"""A policy reaches a gateway though no partition of its table can store it."""

import asyncio
from types import SimpleNamespace

from stator_core.errors import ServiceUnavailable
from stator_node.engine.routing.leaderless_tables import (
    follow_access,
    learn_stored_access,
    newer_access,
)
from stator_node.engine.system_partition.client import Page
from support.engine.lost_leaders import deny_reads, lose_leader
from support.small_cluster import QuietCluster
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_policy_holds_for_the_eventual_reads_of_a_table_without_any_leader():
    asked = []

    def supervisor(body, caller):
        asked.append(body)
        if len(asked) == 1:
            raise ServiceUnavailable("The supervisor is being replaced.")
        return newer_access(cluster.catalog, body, caller)

    async with QuietCluster() as cluster:
        await cluster.create_table()
        heal = await lose_leader(cluster, 1)
        arn = await deny_reads(cluster)
        await asyncio.sleep(1)
        assert await cluster.execute("GetItem", TableName="Music", Key={"pk": {"S": "a"}}) == {}
        assert not cluster.view.with_policies, "the partitions' reports cannot bring it"

        following = asyncio.create_task(follow_access(cluster.view, supervisor, lambda: True))
        await asyncio.sleep(2.5)
        assert cluster.view.with_policies == {"Music"}

        heal()
        await cluster.until(lambda: not cluster.view.leaderless_tables())
        assert cluster.view.with_policies == {"Music"}
        asked.clear()
        await cluster.execute("DeleteResourcePolicy", ResourceArn=arn)
        await asyncio.sleep(1.5)
        assert not cluster.view.with_policies and not asked
        following.cancel()


@in_virtual_time
async def test_a_table_is_leaderless_as_soon_as_the_link_to_its_leader_is_down():
    async with QuietCluster() as cluster:
        await cluster.create_table()
        leader = cluster.leader()
        await next(each for each in cluster.pods if each is not leader).kill()
        await asyncio.sleep(0.5)
        assert not cluster.view.leaderless_tables()

        await leader.kill()
        await asyncio.sleep(0.5)

        assert [each.name for each in cluster.view.leaderless_tables()] == ["Music"]


@in_virtual_time
async def test_a_new_gateway_learns_a_policy_that_only_the_control_store_has():
    async def page(_section, start, by):
        if not start:
            return Page(None, {}, "the rest")
        return Page(None, dict(cluster.store.cursor("meta", b"", b"\xff")), None)

    async with QuietCluster() as cluster:
        await cluster.create_table()
        cluster.supervising.cancel()
        await deny_reads(cluster)
        await cluster.view.poll()
        assert not (cluster.view.with_policies or cluster.view.leaderless_tables())
        cluster.view.epoch = 1

        await learn_stored_access(SimpleNamespace(view=cluster.view, page=page))

        assert cluster.view.with_policies == {"Music"}
