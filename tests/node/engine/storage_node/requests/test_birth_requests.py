"""One node's answer to a birth is all that a pool needs, and it outlasts a loss of power."""

import asyncio

import orjson

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.requests.birth_requests import incarnation_operation
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.transport.frame_format import Status
from support.birth.unborn_pods import unborn_pods
from support.small_cluster import INCARNATION
from support.virtual_hosts import in_virtual_time


async def ask(view, nodes):
    body = orjson.dumps({"incarnation": INCARNATION, "nodes": nodes, "members": view.members()})
    return await view.links.request("n0", 0, OperationCode.BIRTH, 0, body, 1.0)


def test_version_1_keeps_its_bytes():
    assert (
        incarnation_operation("x")[2].hex()
        == "0112748446ba2892217b2276657273696f6e223a312c226e616d65223a2278227d"
    )


@in_virtual_time
async def test_the_first_node_finishes_the_birth_once_a_supervisor_has_told_the_addresses():
    async with unborn_pods() as made:
        assert (await ask(await made.look(), ["n0", "n1", "n2"])).status is Status.RESULT
        await asyncio.sleep(0.1)
        await ClusterActions(await made.look()).tell_addresses()
        await asyncio.sleep(3)
        assert made.with_system_partition() == ["n0", "n1", "n2"]

        for pod in made.pods:
            await pod.kill()
        for pod in made.pods:
            await pod.start()
        assert made.incarnations() == [INCARNATION] * 3


@in_virtual_time
async def test_an_answered_birth_outlasts_a_loss_of_power():
    async with unborn_pods() as made:
        await ask(await made.look(), ["n0", "n1", "n2"])
        await made.pods[0].kill()
        await made.pods[0].start()
        assert (made.incarnations()[0], made.with_system_partition()[0]) == (INCARNATION, "n0")


@in_virtual_time
async def test_a_node_that_the_birth_does_not_name_refuses_it():
    async with unborn_pods() as made:
        assert b"does not name node n0" in (await ask(await made.look(), ["n1", "n2"])).body
        assert made.incarnations() == [""] * 3
