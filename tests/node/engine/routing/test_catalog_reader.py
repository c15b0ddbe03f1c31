"""A gateway's copy of the catalog is one moment of it, later than the request that waits for it."""

import asyncio

import pytest

from stator_core.engine.system_partition import catalog_changes
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.errors import ServiceUnavailable
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.routing.catalog_reader import PAUSE_SECONDS, CatalogReader
from stator_node.engine.storage_node.requests import system_requests
from stator_node.engine.system_partition.client import SystemClient
from stator_node.engine.transport.links import Address
from support.engine.lost_leaders import deny_reads, lose_leader
from support.engine.scripted_links import music
from support.small_cluster import QuietCluster
from support.virtual_hosts import in_virtual_time


class NotingClient(SystemClient):
    def __init__(self, calls):
        super().__init__(calls)
        self.pages = []

    async def catalog(self, known, start=""):
        self.pages.append(page := await super().catalog(known, start))
        await self.after_page()
        return page

    async def after_page(self):
        pass


async def gateway_of(cluster):
    """Return a view that polls only once, its client, and its reader."""
    view = ClusterView(cluster.links, cluster.clock, "z0")
    for pod in cluster.pods:
        view.join(pod.node_id, pod.zone, Address("127.0.0.1", pod.port))
    await view.poll()
    client = NotingClient(PartitionCalls(view, cluster.clock, lambda: 0.5))
    return view, client, CatalogReader(client)


async def delete(cluster, name):
    await cluster.execute("DeleteTable", TableName=name)
    await cluster.until(lambda: name not in cluster.catalog.tables)
    await asyncio.sleep(0.2)


@pytest.mark.parametrize("remembered", [0, 1_000])
@in_virtual_time
async def test_a_read_brings_the_changes_or_else_the_whole(remembered, monkeypatch):
    monkeypatch.setattr(catalog_changes, "WRITES_MAX", remembered)
    async with QuietCluster() as cluster:
        for name in ("Music", "Stays"):
            await cluster.create_table(name)
        view, client, reader = await gateway_of(cluster)
        await reader.confirm()
        await cluster.create_table("New")
        await delete(cluster, "Music")

        for _ in range(2):
            await reader.confirm()

        assert view.tables.keys() == view.catalog.tables.keys() == {"New", "Stays"}
        assert (b"table/Stays" in client.pages[1].records) == (remembered == 0)


@in_virtual_time
async def test_pages_of_different_moments_make_a_copy_of_the_last(monkeypatch):
    monkeypatch.setattr(system_requests, "PAGE_BYTES", 1)
    async with QuietCluster() as cluster:
        for name in ("Films", "Music", "Plays"):
            await cluster.create_table(name)
        view, client, reader = await gateway_of(cluster)
        deleted = []

        async def delete_the_first():
            names = [name for name in client.pages[-1].records if name.startswith(b"table/")]
            if names and not deleted:
                deleted.append(names[0].decode().removeprefix("table/"))
                await delete(cluster, deleted[0])

        client.after_page = delete_the_first
        await reader.confirm()

        assert deleted and view.catalog.tables.keys() == {"Films", "Music", "Plays"} - {*deleted}


@in_virtual_time
async def test_a_flood_of_requests_costs_a_bounded_number_of_empty_reads():
    async with QuietCluster() as cluster:
        await cluster.create_table()
        _, client, reader = await gateway_of(cluster)
        await reader.confirm()
        began = cluster.clock.monotonic()
        for _ in range(500):
            waiting = [reader.confirm() for _ in range(10)]
            await asyncio.sleep(PAUSE_SECONDS / 50)
        await waiting[-1]

        assert len(client.pages) <= 3 + (cluster.clock.monotonic() - began) / PAUSE_SECONDS < 50
        assert not any(page.records for page in client.pages[1:])


@in_virtual_time
async def test_without_the_system_partitions_leader_no_read_succeeds_and_tables_stay_known():
    async with QuietCluster() as cluster:
        await cluster.create_table()
        view, _, reader = await gateway_of(cluster)
        await reader.confirm()
        for pod in cluster.pods:
            hosted = pod.node.host.partitions[SYSTEM_PARTITION]
            pod.node.host.drop(SYSTEM_PARTITION)
            hosted.end()

        with pytest.raises(ServiceUnavailable):
            await reader.confirm()
        assert view.serving("Music").name == "Music"


@in_virtual_time
async def test_a_policy_holds_for_the_eventual_reads_of_a_table_without_any_leader():
    async with QuietCluster() as cluster:
        await cluster.create_table()
        view, _, reader = await gateway_of(cluster)
        reading = asyncio.create_task(reader.run())
        await lose_leader(cluster, 1)
        await deny_reads(cluster)
        await asyncio.sleep(1.5)
        reading.cancel()

        assert not cluster.view.with_policies, "the partitions' reports cannot bring it"
        assert view.with_policies == {"Music"}


@in_virtual_time
async def test_a_deleted_table_that_is_being_removed_does_not_take_its_name_back():
    async with QuietCluster() as cluster:
        await cluster.create_table()
        cluster.supervising.cancel()
        cluster.catalog.save_deleted(music(9).changed(status="DELETING"))
        await asyncio.sleep(0.2)
        view, _, reader = await gateway_of(cluster)

        await reader.confirm()

        assert view.serving("Music").identifier == cluster.catalog.tables["Music"].identifier
        assert view.deleted.keys() == {9}
