"""Once the format level has risen, no connection with an older release stays or comes up."""

import asyncio
from dataclasses import replace

from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.engine.upgraded_cluster import old_gateway, upgraded
from support.virtual_hosts import in_virtual_time


def raise_level(cluster, pod, level):
    return cluster.view.ask(pod.node_id, OperationCode.RAISE_FORMAT_LEVEL, b"%d" % level, 1.0)


@in_virtual_time
async def test_an_old_gateway_is_dropped_and_told_why_also_after_a_restart(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        pod = cluster.pods[0]
        with old_gateway(pod) as links:
            await cluster.until(lambda: links.is_up("n0"))
            await raise_level(cluster, pod, 5)
            await cluster.until(lambda: links.link("n0").refused)
        await pod.kill()
        await pod.start()
        with old_gateway(pod) as links:
            await cluster.until(lambda: links.link("n0").refused)
            assert "level 5, and old-gateway supports only level 4" in links.link("n0").refused


@in_virtual_time
async def test_nobody_keeps_a_link_to_an_old_node(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        new, old, _ = cluster.pods
        await old.kill()
        await old.start()
        old.node.server.hello = replace(old.node.server.hello, format_level=4)
        await asyncio.sleep(3)
        assert cluster.links.is_up("n1") and new.node.links.is_up("n1")

        await raise_level(cluster, new, 5)

        await asyncio.sleep(3)
        assert not cluster.links.is_up("n1") and not new.node.links.is_up("n1")


@in_virtual_time
async def test_a_level_that_the_node_does_not_support_is_refused(monkeypatch):
    async with upgraded(monkeypatch) as cluster:
        assert await raise_level(cluster, cluster.pods[0], 7) is None
        assert cluster.pods[0].level.number == 4
