"""A gateway that has missed a deletion and an undeletion reaches nothing by the old name."""

import pytest

from stator_core.errors import ResourceNotFoundException, ServiceUnavailable
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.routing.router import ClusterRouter
from stator_node.pending import answer_to
from support.deleted_tables.kept_tables import KeepingCluster
from support.engine.two_tables import add, at, put
from support.small_cluster import CALLER
from support.virtual_hosts import in_virtual_time

pytestmark = pytest.mark.long


def requests(name):
    return {
        "PutItem": put(name)["Put"],
        "GetItem": at(name),
        "UpdateItem": add(name)["Update"],
        "BatchWriteItem": {"RequestItems": {name: [{"PutRequest": {"Item": at(name)["Key"]}}]}},
        "TransactWriteItems": {"TransactItems": [put(name), put("Other")]},
        "TransactGetItems": {"TransactItems": [{"Get": at(name)}, {"Get": at("Other")}]},
    }


async def frozen_gateway(cluster):
    view = ClusterView(cluster.links, cluster.clock, "z0")
    view.meet(cluster.view.members())
    await view.poll()
    return ClusterRouter(view, PartitionCalls(view, cluster.clock, lambda: 0.5), {})


@in_virtual_time
async def test_each_kind_of_request_is_refused_for_the_old_name_and_served_for_the_new():
    async with KeepingCluster() as cluster:
        await cluster.create_table()
        await cluster.create_table("Other")
        gateways = {each: await frozen_gateway(cluster) for each in requests("Music")}
        await cluster.delete()
        await cluster.undelete("Back")

        for operation, body in requests("Music").items():
            with pytest.raises((ServiceUnavailable, ResourceNotFoundException)):
                await answer_to(gateways[operation].execute(operation, body, CALLER))

        assert (await cluster.execute("Scan", TableName="Back", ConsistentRead=True))["Count"] == 0
        await cluster.until(cluster.is_at_rest)
        for operation, body in requests("Back").items():
            await cluster.execute(operation, **body)


@pytest.mark.parametrize("operation", ["BatchWriteItem", "TransactWriteItems", "TransactGetItems"])
@in_virtual_time
async def test_a_request_does_not_follow_its_table_when_its_gateway_hears_of_that(operation):
    async with KeepingCluster() as cluster:
        await cluster.create_table()
        await cluster.create_table("Other")
        at_arrival = dict(cluster.view.tables)
        await cluster.delete()
        await cluster.undelete("Back")
        await cluster.until(cluster.is_at_rest)
        view = ClusterView(cluster.links, cluster.clock, "z0")
        view.meet(cluster.view.members())
        await view.poll()
        view.serving = at_arrival.__getitem__
        gateway = ClusterRouter(view, PartitionCalls(view, cluster.clock, lambda: 0.5), {})

        with pytest.raises(ServiceUnavailable, match="undeleted"):
            await answer_to(gateway.execute(operation, requests("Music")[operation], CALLER))

        for name in ("Back", "Other"):
            assert not (await cluster.execute("Scan", TableName=name, ConsistentRead=True))["Count"]
