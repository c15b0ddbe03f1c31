"""Deltas wait for an absent supervisor, and none is delivered twice."""

import asyncio

from stator_core.errors import ServiceUnavailable
from stator_node.engine.usage import delivery
from stator_node.engine.usage.deltas import ROUND_SECONDS, Sinks, Sources
from support.small_cluster import SmallCluster
from support.virtual_hosts import run


def drain_of(counted):
    return lambda: [counted.pop(0) for _ in range(len(counted))]


def test_a_gateway_keeps_what_it_has_not_sent_and_repeats_nothing_that_may_have_arrived():
    counted, sent, sources, there = [], [], Sources(), asyncio.Event()
    sources.add("topic", drain_of(counted))

    async def tell(deltas):
        sent.append(deltas)
        raise ServiceUnavailable("the answer was lost")

    async def story():
        pushing = asyncio.create_task(delivery.push(sources, there.is_set, tell))
        for number in (1, 2, 3):
            counted.append(number)
            await asyncio.sleep(2.1 * ROUND_SECONDS)
            there.set()
        pushing.cancel()

    run(story())
    assert sent == [{"topic": [1, 2]}, {"topic": [3]}]


def test_a_dead_node_is_passed_over():
    taken, sinks = [], Sinks()
    sinks.add("topic", taken.extend)

    async def story():
        async with SmallCluster() as cluster:
            for pod in cluster.pods:
                pod.node.sources.add("topic", drain_of([pod.node_id]))
            await cluster.until(lambda: len(cluster.view.fresh()) == 3)
            await cluster.pods[1].kill()
            await delivery.fetch(cluster.view, sinks)

    run(story())
    assert sorted(taken) == ["n0", "n2"]
